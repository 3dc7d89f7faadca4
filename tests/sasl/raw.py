"""A Kafka connection that sends exactly what a test tells it to, with a SCRAM of its own."""

import base64
import hashlib
import hmac
import os

from tests.lib import messages


class RefusedError(Exception):
    pass


class Connection(messages.Connection):
    def __init__(self, address, client_id="raw"):
        super().__init__(address, client_id=client_id)
        self.open()
        self.lifetime = None
        self.sent = []  # the messages of the mechanism
        self.bare = False

    def is_served(self):
        try:
            self.call("Metadata", 1, topics=[])
        except messages.ClosedError:
            return False
        return True

    def handshake(self, mechanism, version=1):
        response = self.call("SaslHandshake", version, mechanism=mechanism)
        if response["error_code"]:
            raise RefusedError(f"{response['error_code']}: {response['mechanisms']}")
        self.bare = version == 0

    def say(self, message, has_reply=True):
        """Text for text, and bytes for bytes."""
        self.sent.append(message)
        data = message.encode() if isinstance(message, str) else message
        if self.bare:
            self.write(messages.sized(data))
            reply = self.read_frame() if has_reply else b""
        else:
            response = self.call("SaslAuthenticate", 1, auth_bytes=data)
            if response["error_code"]:
                raise RefusedError(f"{response['error_code']}: {response['error_message'] or ''}")
            reply, self.lifetime = response["auth_bytes"], response["session_lifetime_ms"]
        return reply.decode() if isinstance(message, str) else reply

    def plain(self, user, password, version=1):
        self.handshake("PLAIN", version)
        self.say(f"\0{user}\0{password}")
        return self

    def bearer(self, token):
        self.handshake("OAUTHBEARER")
        if self.say(f"n,,\x01auth=Bearer {token}\x01\x01"):
            self.say("\x01")
        return self

    def scram(self, user, password, bits=256, version=1, extension="", nonce_of=None):
        """nonce_of(the client's nonce, the server's) is the nonce of the last message."""
        self.handshake(f"SCRAM-SHA-{bits}", version)
        digest, own = f"sha{bits}", os.urandom(12).hex()
        hello = f"n={user.replace('=', '=3D').replace(',', '=2C')},r={own}{extension}"
        challenge = self.say("n,," + hello)
        nonce, salt, count = (part[2:] for part in challenge.split(","))
        salted = hashlib.pbkdf2_hmac(digest, password.encode(), base64.b64decode(salt), int(count))
        key = hmac.digest(salted, b"Client Key", digest)
        last = f"c=biws,r={nonce_of(own, nonce) if nonce_of else nonce}"
        signed = f"{hello},{challenge},{last}".encode()
        signature = hmac.digest(hashlib.new(digest, key).digest(), signed, digest)
        proof = bytes(a ^ b for a, b in zip(key, signature, strict=True))
        reply = self.say(f"{last},p={base64.b64encode(proof).decode()}")
        wanted = hmac.digest(hmac.digest(salted, b"Server Key", digest), signed, digest)
        if reply != "v=" + base64.b64encode(wanted).decode():
            raise AssertionError(f"the server's proof is wrong: {reply}")
        return self

    def create_token(self, renewer=None, lifetime=-1):
        """The error, the token's id and its HMAC."""
        renewers = [{"principal_type": "User", "principal_name": renewer}] if renewer else []
        made = self.call("CreateDelegationToken", 1, renewers=renewers, max_lifetime_ms=lifetime)
        return made["error_code"], made["token_id"], made["hmac"]

    def create_token_for(self, kind, owner):
        """The error, as of the next two."""
        return self.call("CreateDelegationToken", 3, owner_principal_type=kind, renewers=[],
                         owner_principal_name=owner, max_lifetime_ms=-1)["error_code"]

    def renew_token(self, mac, period):
        return self.call("RenewDelegationToken", 1, hmac=mac, renew_period_ms=period)["error_code"]

    def expire_token(self, mac, period):
        return self.call("ExpireDelegationToken", 1, hmac=mac,
                         expiry_time_period_ms=period)["error_code"]

    def tokens(self):
        """HMACs by id."""
        response = self.call("DescribeDelegationToken", 1, owners=None)
        if response["error_code"]:
            raise RefusedError(str(response["error_code"]))
        return {each["token_id"]: each["hmac"] for each in response["tokens"]}
