"""Certificates and stores made by openssl and keytool, and nodes that use them."""

import socket
import ssl
import struct
import subprocess
import time

from tests.lib import ports
from tests.lib.harness import Cluster

PASSWORD = "store-secret"
ISSUING = """[ca]
default_ca=own
[own]
database={name}.index
new_certs_dir=.
rand_serial=yes
unique_subject=no
default_md=sha256
copy_extensions=copy
policy=any
[any]
countryName=optional
organizationName=optional
commonName=supplied
"""


def tool(folder, *arguments):
    return subprocess.run(list(map(str, arguments)), cwd=folder, check=True, capture_output=True,
                          text=True, stdin=subprocess.DEVNULL).stdout


class Authority:
    """`pem` is its certificate."""

    def __init__(self, folder, name="ca"):
        self.folder, self.name, self.pem = folder, name, folder / f"{name}.pem"
        (folder / f"{name}.cnf").write_text(ISSUING.format(name=name))
        (folder / f"{name}.index").touch()
        tool(folder, "openssl", "req", "-x509", *self.new_key(name), "-subj", f"/CN={name}",
             "-days", 900, "-out", self.pem)

    @staticmethod
    def new_key(name, rsa=False):
        kind = ["rsa:2048"] if rsa else ["ec", "-pkeyopt", "ec_paramgen_curve:P-256"]
        return ["-newkey", *kind, "-nodes", "-keyout", f"{name}.key"]

    def issue(self, name, subject="/CN=node", names="IP:127.0.0.1", days=365, rsa=False):
        """NAME.pem with the key and the certificate; NAME.key and NAME.crt lie beside it."""
        def day(number):
            return time.strftime("%Y%m%d%H%M%SZ", time.gmtime(time.time() + number * 86400))

        tool(self.folder, "openssl", "req", "-new", *self.new_key(name, rsa), "-subj", subject,
             "-addext", f"subjectAltName={names}", "-out", f"{name}.csr")
        tool(self.folder, "openssl", "ca", "-batch", "-notext", "-preserveDN", "-config",
             f"{self.name}.cnf", "-cert", self.pem, "-keyfile", f"{self.name}.key", "-in",
             f"{name}.csr", "-startdate", day(-10), "-enddate", day(days), "-out", f"{name}.crt")
        both = self.folder / f"{name}.pem"
        both.write_text("".join(both.with_suffix(end).read_text() for end in (".key", ".crt")))
        return both


def certify(folder, name, subject, issuer=None, extensions=(), days=365, key=None, digest="sha256"):
    """NAME.pem, NAME.key and NAME.crt with these extensions and no others, not even key ids.

    `issuer` is the name of another one, else it signs itself; so is `key`, else it has a new one.
    """
    if key:
        (folder / f"{name}.key").write_text((folder / f"{key}.key").read_text())
    own = ["-key", f"{name}.key"] if key else Authority.new_key(name)
    tool(folder, "openssl", "req", "-new", *own, "-subj", subject, "-out", f"{name}.csr")
    lines = ["subjectKeyIdentifier=none", "authorityKeyIdentifier=none", *extensions]
    (folder / f"{name}.ext").write_text("".join(f"{line}\n" for line in lines))
    signer = (["-CA", f"{issuer}.crt", "-CAkey", f"{issuer}.key"] if issuer
              else ["-signkey", f"{name}.key"])
    tool(folder, "openssl", "x509", "-req", "-in", f"{name}.csr", *signer, "-days", days,
         f"-{digest}", "-extfile", f"{name}.ext", "-out", f"{name}.crt")
    return joined(folder, f"{name}.pem", f"{name}.key", f"{name}.crt")


def joined(folder, name, *parts):
    """Appears whole, for a node may be watching it."""
    (folder / "partial").write_text("".join((folder / part).read_text() for part in parts))
    return (folder / "partial").rename(folder / name)


def keytool(folder, *arguments):
    return tool(folder, "keytool", "-J-XX:TieredStopAtLevel=1", "-noprompt", *arguments)


def as_pkcs12(pem, *options):
    store = pem.with_suffix(".p12")
    tool(pem.parent, "openssl", "pkcs12", "-export", "-in", pem, "-name", "own", "-passout",
         f"pass:{PASSWORD}", "-out", store, *options)
    return store


def tls_settings(authority, own):
    return {"listener.security.protocol.map": "PLAINTEXT:SSL,CONTROLLER:SSL",
            "ssl.keystore.type": "PEM", "ssl.keystore.location": own,
            "ssl.truststore.type": "PEM", "ssl.truststore.location": authority.pem}


class TlsCluster(Cluster):
    """All of its listeners for clients and nodes use TLS. Commands show the nodes' certificate."""

    def __init__(self, folder, roles=1, settings=None, **options):
        self.authority = Authority(folder)
        self.own = self.authority.issue("node")
        self.flags = ["--tls-ca", self.authority.pem, "--tls-cert", self.authority.issue("admin")]
        super().__init__(folder, roles, tls_settings(self.authority, self.own) | (settings or {}),
                         **options)

    def run(self, *arguments, flags=None, **options):
        return super().run(*arguments, *(self.flags if flags is None else flags), **options)

    def add_listeners(self, keys_by_name):
        """More SSL listeners on node 1, each with its own ssl.* keys. Gives their addresses."""
        node, addresses = self[1], {}
        for name, keys in keys_by_name.items():
            addresses[name] = f"127.0.0.1:{ports.free_ports(1)[0]}"
            node.settings["listeners"] += f",{name}://{addresses[name]}"
            node.settings["listener.security.protocol.map"] += f",{name}:SSL"
            node.settings |= {f"listener.name.{name}.ssl.{key}": keys[key] for key in keys}
        return addresses


def endpoint(address):
    host, port = address.rsplit(":", 1)
    return host, int(port)


def client_context(authority, own=None, version=None):
    context = ssl.create_default_context(cafile=authority.pem)
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    context.set_ciphers("DEFAULT:@SECLEVEL=0")  # What is too weak, the node has to refuse.
    if version:
        context.minimum_version = context.maximum_version = version
    if own:
        context.load_cert_chain(own)
    return context


def connect(address, authority, own=None, version=None):
    """A TLS connection on which a request has had its response."""
    context = client_context(authority, own, version)
    connection = context.wrap_socket(socket.create_connection(endpoint(address), timeout=30),
                                     server_hostname="127.0.0.1")
    try:
        ask_versions(connection)
    except OSError:
        connection.close()
        raise
    return connection


def ask_versions(connection):
    connection.sendall(struct.pack(">ihhih", 10, 18, 0, 7, -1))
    with connection.makefile("rb") as stream:
        size = stream.read(4)
        if len(size) < 4 or stream.read(int.from_bytes(size, "big"))[:6] != b"\0\0\0\7\0\0":
            raise ConnectionError("no response to ApiVersions")


def is_served(*arguments, **options):
    try:
        connect(*arguments, **options).close()
    except (ssl.SSLError, ConnectionError):
        return False
    return True


def serial(address, authority):
    with connect(address, authority) as connection:
        return connection.getpeercert()["serialNumber"]
