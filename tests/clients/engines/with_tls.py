"""Runs a write command of conform engine with an HTTPS address in CONFORM_URL:

conform engine --catalog URL --check '...' -- python3 with_tls.py ./through_proxy.sh bin/proxy COMMAND

It relays bytes, so that the command sees each fault. SSL_CERT_FILE has the certificate.
"""

import asyncio
import contextlib
import os
import ssl
import subprocess
import sys
import tempfile
from urllib.parse import urlsplit


async def copy(source: asyncio.StreamReader, sink: asyncio.StreamWriter) -> None:
    with contextlib.suppress(OSError), contextlib.closing(sink):
        while data := await source.read(1 << 16):
            sink.write(data)
            await sink.drain()


async def relay(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    target = urlsplit(os.environ["CONFORM_URL"])
    far_reader, far_writer = await asyncio.open_connection(target.hostname, target.port)
    with contextlib.suppress(asyncio.CancelledError):  # at the end of the command
        await asyncio.gather(copy(reader, far_writer), copy(far_reader, writer))


async def main(folder: str) -> int:
    certificate, key = f"{folder}/certificate.pem", f"{folder}/key.pem"
    request = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=test -addext subjectAltName=IP:127.0.0.1"
    subprocess.run(["openssl", *request.split(), "-out", certificate, "-keyout", key], check=True, capture_output=True)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificate, key)
    server = await asyncio.start_server(relay, "127.0.0.1", 0, ssl=context)
    settings = {"CONFORM_URL": f"https://127.0.0.1:{server.sockets[0].getsockname()[1]}", "SSL_CERT_FILE": certificate}
    command = await asyncio.create_subprocess_exec(*sys.argv[1:], env=os.environ | settings)
    return await command.wait()


with tempfile.TemporaryDirectory() as temporary:
    sys.exit(asyncio.run(main(temporary)))
