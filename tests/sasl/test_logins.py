"""The mechanisms on the wire, what is refused, and what a start refuses."""

import base64
import hashlib
import hmac
import json
import struct
import time
import urllib.error
import urllib.request
from concurrent.futures import ThreadPoolExecutor

from tests.lib.harness import guards
from tests.lib.messages import frame, sized
from tests.sasl.place import PLAIN_USERS, expect, format_node, moldau, refusal, until
from tests.sasl.provider import Signer, url64
from tests.sasl.raw import Connection

HANDSHAKE, API_VERSIONS = 17, 18


def stop_without_secrets(node, *secrets):
    with urllib.request.urlopen(f"http://127.0.0.1:{node.http}/metrics?names=both",
                                timeout=60) as page:
        metrics = page.read().decode()
    node.stop()
    log = node.log.read_text(encoding="utf-8", errors="replace")
    for secret in ("-secret", *secrets):
        expect(secret not in log + metrics, f"{secret} is in {node.log} or in the metrics")
    return log, metrics


@guards("access")
def test_passwords(place):
    node = place.started("passwords", ["connection.failed.authentication.delay.ms=200"])
    moldau("config", "set", "logger", "1", "root=TRACE", "-b", node.open)
    for version in (0, 1):
        expect(node.connect().plain("alice", "alice-secret", version).is_served(), "PLAIN")
        for bits in (256, 512):
            expect(node.connect().scram("bob", "bob-secret", bits, version).is_served(), "SCRAM")
    began = time.monotonic()
    told = refusal(node.connect().plain, "alice", "bob-secret")
    expect(time.monotonic() - began >= 0.2, "a failure is slowed")
    expect(told == "58: Authentication failed: Invalid username or password", told)
    expect(refusal(node.connect().plain, "nobody", "nobody") == told, "names do not leak")
    expect(refusal(node.connect().plain, "alice", "wrong-secret", 0) == "closed", "version 0")
    told = refusal(node.connect().scram, "alice", "bob-secret")
    expect(told.startswith("58: ") and refusal(node.connect().scram, "nobody", "x") == told, told)

    other = node.connect()
    other.handshake("PLAIN")
    expect("authorization id" in refusal(other.say, "bob\0alice\0alice-secret"), "as another")
    expect(not other.is_served(), "a failure is final")

    doubled = node.connect().scram("alice", "alice-secret", nonce_of=lambda own, both: own + both)
    expect(doubled.is_served(), "the nonce of the old librdkafka")
    for wrong in (lambda own, _: own, lambda _, both: "x" + both, lambda own, both: both + own):
        refusal(node.connect().scram, "alice", "alice-secret", nonce_of=wrong)
    for recorded in (doubled.sent, node.connect().scram("alice", "alice-secret").sent):
        replay = node.connect()
        replay.handshake("SCRAM-SHA-256")
        replay.say(recorded[0])
        refusal(replay.say, recorded[1])

    told = refusal(node.connect().handshake, "GSSAPI")
    expect(told == "33: ['PLAIN', 'SCRAM-SHA-256', 'SCRAM-SHA-512', 'OAUTHBEARER']", told)
    expect(refusal(Connection(node.open).handshake, "PLAIN") == "34: []", "a listener without SASL")
    described = moldau("config", "describe", "broker", "1", "--all", "-b", node.open)
    expect("sasl.jaas.config" in described and "-secret" not in described, "DescribeConfigs")
    log, metrics = stop_without_secrets(node, doubled.sent[1].split("p=")[1])
    expect('as "alice" with PLAIN: the password is wrong' in log, "the log has the reason")
    for name in ("moldau_failed_logins_total",
                 "kafka_server_socket_server_metrics_failed_authentication_total"):
        failed = sum(float(line.split()[-1]) for line in metrics.splitlines()
                     if line.startswith(name))
        expect(failed == 12, f"{name} counts {failed} failed logins")


@guards("access")
def test_nothing_is_served_before_a_login(place):
    node = place.started("before", ["connection.failed.authentication.delay.ms=0",
                                    "moldau.sasl.login.timeout.ms=3000"])
    silent, halfway, patient = node.connect(), node.connect(), node.connect()
    halfway.handshake("PLAIN")
    patient.plain("alice", "alice-secret")
    for address in (node.bootstrap, node.controller):
        apis = [(each["api_key"], each["max_version"])
                for each in Connection(address).call("ApiVersions", 0)["api_keys"]]
        expect(len(apis) > 30, f"{len(apis)} APIs")
        # The last one is the link between nodes.
        for key, newest in [*apis, (32000, 0)]:
            if key not in (HANDSHAKE, API_VERSIONS):
                zeros = sized(struct.pack(">hhi", key, newest, 7) + bytes(67))
                expect(refusal(Connection(address).exchange, zeros) == "closed", f"API {key}")
    midway = node.connect()
    midway.handshake("PLAIN")
    expect(not midway.is_served(), "after the handshake alone")
    large = frame("ApiVersions", 0, bytes(530_000))
    expect(refusal(node.connect().exchange, large) == "closed", "a large frame")
    for connection in (silent, halfway):
        expect(refusal(connection.receive) == "closed", "the time for a login is over")
    patient.exchange(large)
    log, _ = stop_without_secrets(node)
    expect("the client does not use SASL" in log, "the log says what is wrong")


@guards("access")
def test_bearer_tokens(place):
    node = place.started("bearer", ["connection.failed.authentication.delay.ms=0"])
    rsa, now = place.rsa, int(time.time())
    good = [rsa.token(), rsa.token({"alg": "PS256"}), place.curve.token(aud=["other", "kafka"])]
    for token in good:
        connection = node.connect().bearer(token)
        expect(connection.is_served() and 3_000_000 < connection.lifetime <= 3_600_000, "a token")
    header, claims, signature = rsa.token().split(".")
    by_hmac = f"{url64({'alg': 'HS256', 'kid': 'rsa'})}.{claims}"
    foreign = Signer(place.folder, "foreign", "EC")
    forged = [
        f"{url64({'alg': 'none'})}.{claims}.", f"{url64({'alg': 'none'})}.{claims}.{signature}",
        f"{by_hmac}.{url64(hmac.digest(rsa.jwk['n'].encode(), by_hmac.encode(), 'sha256'))}",
        f"{header}.{rsa.token(sub='node').split('.')[1]}.{signature}", f"{header}.{claims}.",
        foreign.token({"kid": "curve"}), rsa.token({"crit": ["b64"]}),
        rsa.token(exp=now - 60), rsa.token(exp=None), rsa.token(nbf=now + 600),
        rsa.token(iss="https://other.example"), rsa.token(iss=None), rsa.token(aud="other"),
        rsa.token(aud=None), rsa.token(sub=None), "nonsense", *[foreign.token()] * 10]
    fetches, began = place.provider.key_fetches, time.monotonic()
    # Together, because one that a new key could explain waits for the next fetch.
    with ThreadPoolExecutor(len(forged)) as clients:
        for told in clients.map(lambda token: refusal(node.connect().bearer, token), forged):
            expect(told == '58: {"status":"invalid_token"}', told)
    expect(place.provider.key_fetches - fetches <= 1 + (time.monotonic() - began) / 5,
           "unknown keys do not flood the provider")
    stubborn = node.connect()
    stubborn.handshake("OAUTHBEARER")
    stubborn.say("n,,\x01auth=Bearer nonsense\x01\x01")
    expect(not stubborn.is_served(), "a client that ignores the refusal")

    rotated = Signer(place.folder, "rotated", "EC")
    place.provider.signers.append(rotated)
    expect(node.connect().bearer(rotated.token()).is_served(), "a new key just after a fetch")
    stop_without_secrets(node, *(token.split(".")[2] for token in good))


@guards("access")
def test_signing_keys_come_and_go(place):
    keys = place.folder / "changing-keys.json"
    keys.write_text(json.dumps({"keys": [place.curve.jwk]}))
    node = place.started("keys", [f"sasl.oauthbearer.jwks.endpoint.url=file://{keys}"])

    def whoami(token):
        """The response, or the challenge."""
        request = urllib.request.Request(
            f"http://127.0.0.1:{node.http}/v1/whoami",
            headers={"Authorization": f"Bearer {token}"} if token else {})
        try:
            with urllib.request.urlopen(request, timeout=60) as page:
                return page.read().decode()
        except urllib.error.HTTPError as error:
            return error.headers["WWW-Authenticate"]

    invalid = 'Bearer realm="Moldau", error="invalid_token"'
    expect(whoami(None) == 'Bearer realm="Moldau"' and whoami("nonsense") == invalid, "challenges")
    expect("User: admin" in whoami(place.curve.token(sub=" admin")), "the subject is trimmed")
    successor = Signer(place.folder, "successor", "EC")
    keys.write_text(json.dumps({"keys": [successor.jwk]}))
    nameless, unknown = successor.token({"kid": None}), place.curve.token()
    expect(node.connect().bearer(nameless).is_served(), "a token without kid causes no fetch")
    keys.write_text('{"keys": []}')
    until(lambda: whoami(unknown) == whoami(nameless) == invalid, "the last key is withdrawn")
    expect('{kind="credential-expired"} 1' in stop_without_secrets(node)[1], "nothing tells of it")


@guards("access")
def test_sessions_end(place):
    node = place.started("sessions", ["listener.name.sasl.plain.connections.max.reauth.ms=1500"])
    renewing, idle, changing = (node.connect().plain("alice", "alice-secret") for _ in range(3))
    endless = node.connect().scram("alice", "alice-secret")
    expect(idle.lifetime == 1500 and endless.lifetime == 0, "lifetimes")
    expect(refusal(endless.handshake, "SCRAM-SHA-256") == "34: []", "nothing to renew")
    time.sleep(1.6)
    expect(not idle.is_served(), "a session that has ended")
    expect(renewing.plain("alice", "alice-secret").is_served(), "a renewed session")
    expect("Cannot change principals" in refusal(changing.plain, "bob", "bob-secret"), "another")
    expect(endless.is_served(), "a session without an end")
    node.stop()


@guards("access")
def test_delegation_tokens(place):
    node = place.started("tokens", ["delegation.token.expiry.check.interval.ms=200"])
    alice, bob = (node.connect().plain(user, f"{user}-secret") for user in ("alice", "bob"))
    error, name, mac = alice.create_token()
    expect(error == 0 and mac == hmac.digest(b"signing-secret", name.encode(), hashlib.sha512),
           f"the HMAC is Kafka's: {error}")
    password = base64.b64encode(mac).decode()

    def by_token(secret=password):
        return node.connect().scram(name, secret, 512, extension=",tokenauth=true")

    expect(by_token().create_token()[0] == 64, "no token for a token")
    expect(Connection(node.open).create_token()[0] == 64, "no token without a login")
    refusal(by_token, "wrong")
    refusal(node.connect().scram, name, password)
    expect(bob.renew_token(mac, 1000) == 63, "bob is no renewer")
    expect(bob.expire_token(mac, -1) == 63, "bob is no renewer")
    expect(alice.renew_token(bytes(64), 1000) == 62, "an unknown token")
    expect(bob.renew_token(alice.create_token("bob")[2], -1) == 0, "a renewer")
    brief = alice.create_token(lifetime=1)[1]
    until(lambda: brief not in alice.tokens(), "an expired token is removed")
    node.stop()

    node.overrides += ["authorizer.class.name=org.apache.kafka.metadata.authorizer."
                       "StandardAuthorizer", "super.users=User:node"]
    node.start()
    alice, bob = (node.connect().plain(user, f"{user}-secret") for user in ("alice", "bob"))
    expect(alice.tokens()[name] == mac and by_token().is_served(), "after a restart")
    expect(len(bob.tokens()) == 1 and name not in bob.tokens(), "bob sees what he may renew")
    root = node.connect().plain("node", "node-secret")
    expect(bob.create_token_for("User", "node") == 65, "no token for another without the right")
    expect(root.create_token_for("Group", "bob") == 67, "only users own tokens")
    expect(root.create_token_for("User", "bob") == 0 and len(bob.tokens()) == 2, "for another")
    expect(alice.expire_token(mac, -1) == 0, "the owner ends it")
    refusal(by_token)
    stop_without_secrets(node, password)


@guards("access")
def test_the_user_command(place):
    node = place.started("users")
    where = ("-b", node.open)
    moldau("user", "set", "a,b=ü", *where, given="\ufeffpäss word\r\n")
    for bits in (256, 512):
        expect(node.connect().scram("a,b=ü", "päss word", bits).is_served(), "a new user")
    made = json.loads(moldau("user", "set", "alice", "--generate", "--scram", "512",
                             "--iterations", "8192", "--json", *where))
    node.connect().scram("alice", made["password"], 512)
    refusal(node.connect().scram, "alice", "alice-secret", 512)
    moldau("user", "set", "carol", *where, status=2)
    moldau("user", "delete", "bob", *where)
    moldau("user", "delete", "bob", *where, status=1)
    node.kill()
    node.start()
    refusal(node.connect().scram, "bob", "bob-secret")
    listed = [tuple(each.values()) for each in json.loads(moldau("user", "list", "--json", *where))]
    expect(listed == [("a,b=ü", "SCRAM-SHA-256", 4096), ("a,b=ü", "SCRAM-SHA-512", 4096),
                      ("alice", "SCRAM-SHA-256", 4096), ("alice", "SCRAM-SHA-512", 8192)], listed)
    stop_without_secrets(node, made["password"])


@guards("access")
def test_files(place):
    """A JAAS file as Kafka's scripts name it, and keys in a file, both as Windows saves them."""
    jaas, keys = place.folder / "server.jaas", place.folder / "keys.json"
    jaas.write_text(f"// users\r\nKafkaServer {{\r\n {PLAIN_USERS}\r\n}};\r\n",
                    encoding="utf-8-sig")
    keys.write_text(json.dumps(place.provider.key_set()), encoding="utf-8-sig")
    node = place.node("files", [f"sasl.oauthbearer.jwks.endpoint.url=file://{keys}"],
                      {"KAFKA_OPTS": f"-Xss1m -Djava.security.auth.login.config={jaas} -Dx=y"})
    node.overrides = [each for each in node.overrides if "sasl.jaas.config" not in each]
    node.start()
    expect(node.connect().plain("bob", "bob-secret").is_served(), "a user of the file")
    expect(node.connect().bearer(place.curve.token()).is_served(), "a key of the file")
    key = "listener.name.sasl.plain.sasl.jaas.config"
    moldau("config", "set", "broker", "1", f"{key}={PLAIN_USERS.replace('bob', 'carol')}",
           "-b", node.open)
    expect(node.connect().plain("carol", "carol-secret").is_served(), "a user without a restart")
    refusal(node.connect().plain, "bob", "bob-secret")
    moldau("config", "set", "broker", "1", "sasl.enabled.mechanisms=OAUTHBEARER", "-b", node.open)
    refusal(node.connect().plain, "carol", "carol-secret")
    stop_without_secrets(node)


@guards("access")
def test_what_cannot_be_honoured_stops_the_start(place):
    own = "listener.name.sasl"
    for setting, named in (
            ("sasl.enabled.mechanisms=PLAIN,GSSAPI", "Kerberos"),
            ("sasl.mechanism.controller.protocol=GSSAPI", "Kerberos"),
            (f"{own}.plain.sasl.server.callback.handler.class=com.example.Ldap", "example.Ldap"),
            *((f"{key}=com.example.Own", key) for key in (
                "authorizer.class.name", "principal.builder.class", "sasl.login.class",
                "sasl.client.callback.handler.class", "sasl.login.callback.handler.class",
                "sasl.oauthbearer.jwt.validator.class")),
            (f'{own}.plain.sasl.jaas.config=com.example.Own required a="b-secret";', "example.Own"),
            (f"{own}.plain.sasl.jaas.config={PLAIN_USERS[:-2]}", "closing quote"),
            ("sasl.oauthbearer.expected.audience=", "expected.audience"),
            (f"sasl.oauthbearer.jwks.endpoint.url=file://{place.folder}/absent", "absent")):
        node = place.node("refused", [setting])
        node.launch()
        status, log = node.process.wait(timeout=60), node.tail()
        expect(status > 0 and named in log and "-secret" not in log, f"{setting}: {status} {log}")
    node = place.node("unused", ["sasl.kerberos.service.name=kafka",
                                 f"{own}.gssapi.sasl.server.callback.handler.class=com.example.A"])
    format_node(node, ())
    node.start()
    node.stop()
