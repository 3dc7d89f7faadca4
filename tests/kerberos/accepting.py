"""A node that accepts Kerberos, and a connection that logs in to it message by message."""

import contextlib
import os
from unittest import mock

from tests.kerberos.gss import Initiator
from tests.lib.harness import expect
from tests.lib.kdc import SERVICES, Kdc, jaas
from tests.lib.node import Node, ports
from tests.sasl.raw import Connection, RefusedError

NO_LAYER = b"\1\0\0\0"
RULES = "sasl.kerberos.principal.to.local.rules"


@contextlib.contextmanager
def realm(folder):
    """This process, and all that it starts meanwhile, use this KDC."""
    with Kdc(folder) as kdc, mock.patch.dict(os.environ, kdc.environment):
        yield kdc


def tickets(kdc, user, cache=None):
    """The path of a new cache of that user."""
    return kdc.kinit(user, kdc.keytab(cache or user, user), cache=cache or user)


def kerberos_node(folder, keytab, overrides=(), listeners=("KRB",)):
    """Not started. `bootstrap` needs no login, and `at` has the addresses that need Kerberos."""
    node = Node(folder, "node")
    node.at = {name: f"127.0.0.1:{ports.free_ports(1)[0]}" for name in listeners}
    node.overrides[0] += "".join(f",{name}://{address}" for name, address in node.at.items())
    node.overrides += [
        "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT"
        + "".join(f",{name}:SASL_PLAINTEXT" for name in listeners),
        "node.id=1", "moldau.cores=2", "moldau.sasl.login.timeout.ms=120000",
        "connection.failed.authentication.delay.ms=0", "delegation.token.secret.key=signing-secret",
        *(f"listener.name.{name.lower()}.gssapi.sasl.jaas.config={jaas(keytab, SERVICES[0])}"
          for name in listeners if keytab), *overrides]
    return node


class Login(Connection):
    def begin(self, message):
        self.handshake("GSSAPI")
        self.say(message)
        return self

    def kerberos(self, cache, service=SERVICES[0], mutual=True, version=1, choice=NO_LAYER):
        """`version` is that of SaslHandshake, or None to send none."""
        client = Initiator(cache, service, mutual)
        if version is None:
            self.bare = True
        else:
            self.handshake("GSSAPI", version)
        reply = self.say(client.step())
        if mutual:
            reply = self.say(client.step(reply))
        expect(client.unwrap(reply) == NO_LAYER, "the node offers a security layer")
        self.say(client.wrap(choice), has_reply=False)
        return self

    def owner(self):
        """Whom the cluster takes this connection for: the owner of a token that it asks for."""
        made = self.call("CreateDelegationToken", 1, renewers=[], max_lifetime_ms=-1)
        expect(made["error_code"] == 0, f"CreateDelegationToken: error {made['error_code']}")
        return made["principal_name"]


def user_at(address, cache, **options):
    """None when the login is refused."""
    try:
        return Login(address).kerberos(cache, **options).owner()
    except RefusedError:
        return None
