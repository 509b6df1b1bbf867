#!/usr/bin/env bash
# Runs a write command of conform engine through cmd/proxy, so that the faults are between the proxy
# and the catalog:
#
#   conform engine --catalog URL --check '...' -- through_proxy.sh bin/proxy python duckdb_rows.py write
set -eu
exec 3< <(exec "$1" --catalog "$CONFORM_URL" --listen 127.0.0.1:0)
proxy=$!
trap 'kill "$proxy"' EXIT
read -r _ _ CONFORM_URL <&3
"${@:2}"
