"""An SMTP server on loopback that prints its port, then each mail as a line of JSON.

Arguments: the encryption (none, starttls or tls), and the files of its certificate and key. With
encryption it requires authentication. It defers the first mail to a recipient named "busy", and
rejects a recipient named "unknown". XOAUTH2 accepts the tokens that begin with "valid". It refuses
those that begin with "google" with a challenge, as Gmail does, and others as Microsoft 365 does.
"""

import asyncio
import base64
import collections
import email
import email.policy
import json
import logging
import ssl
import sys

from aiosmtpd.smtp import SMTP, AuthResult

ENCRYPTION, CERTIFICATE, KEY = sys.argv[1:]
deferred = set()


class Handler:
    async def auth_XOAUTH2(self, server: SMTP, arguments: list[str]) -> AuthResult:
        response = base64.b64decode(arguments[1])
        token = response.removeprefix(b"user=code\x01auth=Bearer ")
        if token.startswith(b"valid") and token.endswith(b"\x01\x01"):
            return AuthResult(success=True)
        if token.startswith(b"google"):
            await server.challenge_auth(json.dumps({"status": "400", "schemes": "Bearer"}))
        return AuthResult(success=False, handled=False, message="535 5.7.3 Authentication unsuccessful")

    async def handle_RCPT(self, server, session, envelope, address, options):
        if address.startswith("unknown@"):
            return "550 5.1.1 no such mailbox"
        if address.startswith("busy@") and address not in deferred:
            deferred.add(address)
            return "451 4.3.0 try again later"
        envelope.rcpt_tos.append(address)
        return "250 OK"

    async def handle_DATA(self, server, session, envelope):
        message = email.message_from_bytes(envelope.content, policy=email.policy.default)
        mail = {
            "to": ",".join(envelope.rcpt_tos),
            "from": message["From"],
            "subject": message["Subject"],
            "body": message.get_content(),
            "headers": {name.lower(): str(value).strip() for name, value in message.items()},
        }
        print(json.dumps(mail), flush=True)
        return "250 OK"


def authenticate(server, session, envelope, mechanism, data):
    return AuthResult(success=(data.login, data.password) == (b"code", b"smtp secret"), handled=False)


async def main():
    logging.disable(logging.CRITICAL)
    # RFC 4954 allows this length, which access tokens need.
    SMTP.line_length_limit = 12288
    SMTP.command_size_limits = collections.defaultdict(lambda: SMTP.line_length_limit)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(CERTIFICATE, KEY)
    options = {"hostname": "localhost"}
    if ENCRYPTION != "none":
        options.update(authenticator=authenticate, auth_required=True)
    if ENCRYPTION == "starttls":
        options.update(tls_context=context, require_starttls=True)
    if ENCRYPTION == "tls":
        # aiosmtpd counts only STARTTLS as encryption.
        options.update(auth_require_tls=False)
    loop = asyncio.get_running_loop()
    wrapper = context if ENCRYPTION == "tls" else None
    server = await loop.create_server(lambda: SMTP(Handler(), **options), "127.0.0.1", 0, ssl=wrapper)
    print(server.sockets[0].getsockname()[1], flush=True)
    # Ends when the test does.
    await loop.run_in_executor(None, sys.stdin.read)


asyncio.run(main())
