# An image that contains only the server. Build it from the repository root:
#
#   docker build -f deploy/Dockerfile -t onceberg-server \
#     --build-arg VERSION=$(git describe --tags --always --dirty | sed 's|.*/||') .
#
# The build has no Git history, so VERSION sets the version that the server reports.
#
# There is no HEALTHCHECK because the image has no shell. Probe /readyz from outside.
FROM golang:1.27-bookworm AS build
WORKDIR /src
COPY go.mod go.sum go.work go.work.sum ./
COPY cmd/server/go.mod cmd/server/go.sum cmd/server/
RUN go mod download
COPY . .
ARG VERSION=
RUN CGO_ENABLED=0 go build -tags gcs,azure -ldflags="-s -X main.release=${VERSION}" -o /out/server ./cmd/server
RUN CGO_ENABLED=0 scripts/licenses -tags gcs,azure ./cmd/server >/out/LICENSES.txt
RUN mkdir /out/data

# The base image includes CA certificates and time zone data. 65532 is its nonroot user.
FROM gcr.io/distroless/static-debian13
COPY --from=build /out/server /usr/local/bin/server
COPY --from=build /out/LICENSES.txt /usr/share/doc/onceberg/LICENSES.txt
COPY --from=build --chown=65532:65532 /out/data /var/lib/onceberg
USER 65532:65532
ENV ONCEBERG_LISTEN=0.0.0.0:8181
ENV ONCEBERG_DATA_FOLDER=/var/lib/onceberg
VOLUME /var/lib/onceberg
EXPOSE 8181
ENTRYPOINT ["/usr/local/bin/server"]
