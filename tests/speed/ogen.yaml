# Only the server, without OpenTelemetry: the fastest code that ogen generates.
generator:
  features:
    disable_all: true
    enable: [paths/server]
