# An image that contains only conform. Build it from the repository root:
#
#   docker build -f deploy/conform/Dockerfile -t conform \
#     --build-arg VERSION=$(git describe --tags --always | sed 's|.*/||') .
#   docker run --rm --network host conform http://localhost:8181
FROM golang:1.27-bookworm AS build
WORKDIR /src
ENV GOWORK=off CGO_ENABLED=0
COPY go.mod go.sum ./
RUN go mod download
COPY . .
ARG VERSION=
RUN go build -trimpath -ldflags="-s -X main.release=${VERSION}" -o /out/conform ./cmd/conform
RUN scripts/licenses ./cmd/conform >/out/LICENSES.txt

# The base image includes CA certificates. 65532 is its nonroot user.
FROM gcr.io/distroless/static-debian13
COPY --from=build /out/conform /usr/local/bin/conform
COPY --from=build /out/LICENSES.txt /usr/share/doc/onceberg/LICENSES.txt
USER 65532:65532
ENTRYPOINT ["/usr/local/bin/conform"]
