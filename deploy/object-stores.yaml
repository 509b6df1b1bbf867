# Object store properties for the catalog server. Copy the lines that you need into server.yaml.
# docs/server/storage.md#object-stores lists the permissions that the server needs.
#
# A location gets a 400 if the store would alter or reject one of its characters: control characters
# on Azure, line breaks on Google Cloud Storage, and backslashes on Azure or with s3.endpoint (Azure
# and SeaweedFS treat them as slashes).
catalog:
  warehouse: s3://lake/warehouse
  io:
    s3.region: eu-central-1

    # SSE-S3:
    # s3.sse.type: s3

    # SSE-KMS, or dsse-kms for two layers. The key ID, ARN or alias is optional. The server needs
    # kms:GenerateDataKey and kms:Decrypt.
    # s3.sse.type: kms
    # s3.sse.key: alias/lake

    # SSE-C, which needs HTTPS. The server can still read files written without a key, but not those
    # written with another key. s3.sse.md5 is optional: S3 requires that checksum, so the server
    # computes it, even under GODEBUG=fips140=only.
    # s3.sse.type: custom
    # s3.sse.key: 32-BYTES-IN-BASE64

    # Azure and Google Cloud Storage need a server built with -tags gcs,azure. Without a clone, add
    # the tags to "go install".

    # Azure account key:
    # adls.auth.shared-key.account.name: ACCOUNT
    # adls.auth.shared-key.account.key: KEY

    # Azure SAS token. The host must match the one in your locations.
    # adls.sas-token.ACCOUNT.dfs.core.windows.net: TOKEN

    # Azure connection string:
    # adls.connection-string.ACCOUNT: CONNECTION-STRING

    # Azure managed identity. Only a user-assigned one needs the client ID.
    # adls.auth.managed-identity.enabled: "true"
    # adls.client-id: CLIENT-ID

    # Another Azure cloud:
    # adls.endpoint: blob.core.usgovcloudapi.net
    # adls.protocol: https

    # Google service account. gcs.jsonkey takes the file's contents instead.
    # gcs.keypath: /etc/onceberg/key.json

    # Google access token, which is never refreshed:
    # gcs.oauth2.token: TOKEN

    # Google Cloud Storage emulator:
    # gcs.endpoint: URL
    # gcs.no-auth: "true"
