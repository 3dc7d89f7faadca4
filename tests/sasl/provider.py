"""An identity provider and a certificate authority for the tests, made with the openssl command."""

import base64
import http.server
import json
import ssl
import subprocess
import threading
import time

ISSUER = "https://idp.example"
AUDIENCE = "kafka"


def openssl(*arguments, given=None):
    return subprocess.run(["openssl", *map(str, arguments)], input=given, capture_output=True,
                          check=True).stdout


def url64(data):
    if not isinstance(data, bytes):
        data = json.dumps(data).encode()
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


def new_key(path, kind):
    option = {"RSA": "rsa_keygen_bits:2048", "EC": "ec_paramgen_curve:P-256"}.get(kind)
    openssl("genpkey", "-algorithm", kind, *(["-pkeyopt", option] if option else []), "-out", path)
    return path


class Authority:
    """ca.pem, and NAME.key, NAME.crt and NAME.pem (both) for a node and for alice."""

    def __init__(self, folder):
        self.ca = folder / "ca.pem"
        key = new_key(folder / "ca.key", "EC")
        openssl("req", "-x509", "-key", key, "-subj", "/CN=authority", "-out", self.ca,
                "-addext", "keyUsage=keyCertSign")
        for name in ("node", "alice"):
            own = new_key(folder / f"{name}.key", "EC")
            signed = openssl("req", "-x509", "-key", own, "-subj", f"/CN={name}", "-CA", self.ca,
                             "-CAkey", key, "-addext", "basicConstraints=CA:FALSE",
                             "-addext", "subjectAltName=IP:127.0.0.1,DNS:localhost")
            (folder / f"{name}.crt").write_bytes(signed)
            (folder / f"{name}.pem").write_bytes(own.read_bytes() + signed)
        self.node = folder / "node.pem"
        self.alice = folder / "alice"


class Signer:
    """One signing key, "RSA", "EC", "Ed25519" or "Ed448"."""

    def __init__(self, folder, name, kind):
        self.name, self.kind = name, kind
        self.key = new_key(folder / f"{name}.key", kind)
        public = openssl("pkey", "-in", self.key, "-pubout", "-outform", "DER")
        if kind == "RSA":
            self.jwk = {"n": url64(public[-261:-5]), "e": "AQAB"}
        elif kind == "EC":
            self.jwk = {"crv": "P-256", "x": url64(public[-64:-32]), "y": url64(public[-32:])}
        else:
            self.jwk = {"kty": "OKP", "crv": kind, "x": url64(public[12:])}
        self.jwk = {"kty": kind, "kid": name} | self.jwk

    def token(self, header=None, **claims):
        """A claim or a field of the header that is None is left out."""
        header = {"alg": {"RSA": "RS256", "EC": "ES256"}.get(self.kind, "EdDSA"), "kid": self.name,
                  **(header or {})}
        header = {key: value for key, value in header.items() if value is not None}
        now = int(time.time())
        claims = {"sub": "alice", "iss": ISSUER, "aud": AUDIENCE, "iat": now, "exp": now + 3600,
                  **claims}
        signed = f"{url64(header)}.{url64({k: v for k, v in claims.items() if v is not None})}"
        if self.kind.startswith("Ed"):
            content = self.key.with_suffix(".content")  # EdDSA signs no stream.
            content.write_text(signed)
            signature = openssl("pkeyutl", "-sign", "-rawin", "-inkey", self.key, "-in", content)
            return f"{signed}.{url64(signature)}"
        padding = ["-sigopt", "rsa_padding_mode:pss", "-sigopt", "rsa_pss_saltlen:digest"]
        signature = openssl("dgst", "-sha256", "-sign", self.key,
                            *(padding if header["alg"] == "PS256" else []), given=signed.encode())
        if self.kind == "EC":
            end = 4 + signature[3]
            signature = b"".join(number[-32:].rjust(32, b"\0")
                                 for number in (signature[4:end], signature[end + 2:]))
        return f"{signed}.{url64(signature)}"


class Provider(http.server.ThreadingHTTPServer):
    """Serves the keys of `signers` at /keys, and tokens at /token, over HTTPS. A client's secret is
    its id with "-secret" behind it."""

    def __init__(self, authority, signers):
        super().__init__(("127.0.0.1", 0), Handler)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(authority.node)
        self.socket = context.wrap_socket(self.socket, server_side=True)
        self.signers = list(signers)
        self.lifetime = 3600
        self.key_fetches = 0
        self.url = f"https://127.0.0.1:{self.server_address[1]}"
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def key_set(self):
        return {"keys": [signer.jwk for signer in self.signers]}


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.server.key_fetches += 1
        self.respond(200, self.server.key_set())

    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        given = base64.b64decode(self.headers["Authorization"].split()[1]).decode()
        client, secret = given.split(":")
        if secret != f"{client}-secret":
            self.respond(401, {"error": "invalid_client"})
            return
        end = int(time.time()) + self.server.lifetime
        self.respond(200, {"access_token": self.server.signers[0].token(sub=client, exp=end)})

    def respond(self, status, document):
        body = json.dumps(document).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass
