"""What the SASL tests share: keys, an identity provider, and nodes with every mechanism."""

import subprocess

from tests.lib.messages import ClosedError
from tests.lib.node import MOLDAU, Node, ports
from tests.lib.polling import wait_for
from tests.sasl.provider import AUDIENCE, ISSUER, Authority, Provider, Signer
from tests.sasl.raw import Connection, RefusedError

PLAIN = "org.apache.kafka.common.security.plain.PlainLoginModule required"
SCRAM = "org.apache.kafka.common.security.scram.ScramLoginModule required"
BEARER = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required"
PLAIN_USERS = (f'{PLAIN} username="node" password="node-secret" user_node="node-secret" '
               'user_alice="alice-secret" user_bob="bob-secret";')
CLUSTER_ID = "c2FzbC10ZXN0cy1jbHVzdA"


def expect(condition, what):
    if not condition:
        raise AssertionError(what)


def refusal(attempt, *arguments, **options):
    """What the client is told; "closed" when it is told nothing."""
    try:
        attempt(*arguments, **options)
    except RefusedError as error:
        return str(error)
    except ClosedError:
        return "closed"
    raise AssertionError(f"{attempt.__name__} has let in {arguments} {options}")


def until(condition, what):
    wait_for(what, condition, 60, AssertionError)


def moldau(*arguments, given="", status=0):
    done = subprocess.run([MOLDAU, *arguments], input=given, capture_output=True, text=True,
                          timeout=120, check=False)
    expect(done.returncode == status, f"{arguments}: {done.returncode} {done.stderr}")
    return done.stdout + done.stderr


def format_node(node, users):
    arguments = ["storage", "format", "-t", CLUSTER_ID, "--data-dir", str(node.data)]
    for override in node.overrides:
        arguments += ["--override", override]
    for user in users:
        for bits in (256, 512):
            arguments += ["--add-scram", f"SCRAM-SHA-{bits}=[name={user},password={user}-secret]"]
    moldau(*arguments)


class Place:
    def __init__(self, folder):
        self.folder = folder
        self.authority = Authority(folder)
        self.rsa = Signer(folder, "rsa", "RSA")
        self.curve = Signer(folder, "curve", "EC")
        self.provider = Provider(self.authority, [self.rsa, self.curve])
        self.trust = f'ssl.truststore.type="PEM" ssl.truststore.location="{self.authority.ca}"'
        self.bearer_settings = [
            f"sasl.oauthbearer.jwks.endpoint.url={self.provider.url}/keys",
            f"sasl.oauthbearer.expected.issuer={ISSUER}",
            f"sasl.oauthbearer.expected.audience={AUDIENCE}"]

    def node(self, name, overrides=(), environment=None):
        """Not started. Its listeners: `bootstrap` SASL_PLAINTEXT, `secure` SASL_SSL, `mutual` SSL
        and `open` PLAINTEXT."""
        node = Node(self.folder / name, name, environment=environment)
        node.secure, node.mutual, node.open = (f"127.0.0.1:{port}" for port in ports.free_ports(3))
        node.overrides += [
            f"listeners=SASL://{node.bootstrap},SECURE://{node.secure},MUTUAL://{node.mutual},"
            f"OPEN://{node.open},CONTROLLER://{node.controller}",
            "listener.security.protocol.map=SASL:SASL_PLAINTEXT,SECURE:SASL_SSL,MUTUAL:SSL,"
            "OPEN:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
            "inter.broker.listener.name=SASL", "moldau.cores=2",
            "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER",
            "listener.name.controller.sasl.enabled.mechanisms=PLAIN",
            "sasl.mechanism.controller.protocol=PLAIN",
            "sasl.mechanism.inter.broker.protocol=PLAIN",
            *(f"listener.name.{listener}.plain.sasl.jaas.config={PLAIN_USERS}"
              for listener in ("sasl", "secure", "controller")),
            *(f"listener.name.{listener}.oauthbearer.sasl.jaas.config={BEARER} {self.trust};"
              for listener in ("sasl", "secure")),
            *self.bearer_settings,
            "ssl.keystore.type=PEM", f"ssl.keystore.location={self.authority.node}",
            "ssl.truststore.type=PEM", f"ssl.truststore.location={self.authority.ca}",
            "listener.name.mutual.ssl.client.auth=required",
            "delegation.token.secret.key=signing-secret", *overrides]
        node.connect = lambda: Connection(node.bootstrap)
        return node

    def started(self, name, overrides=()):
        node = self.node(name, overrides)
        format_node(node, ("alice", "bob"))
        node.start()
        return node
