"""Identity providers as they are: down at a start, behind a redirect, with any kind of key."""

import base64
import contextlib
import json
import time
import urllib.error
import urllib.request
from concurrent.futures import ThreadPoolExecutor

from tests.lib.authority import Authority
from tests.lib.balancers import Edge, add_listener
from tests.lib.harness import Cluster, expect, guards, thorough
from tests.sasl.place import BEARER, refusal
from tests.sasl.provider import AUDIENCE, ISSUER, Signer
from tests.sasl.raw import Connection
from tests.security.test_credentials import Sources, findings, problems
from tests.tier.stores import Mock, Reply

KEYS_URL = "sasl.oauthbearer.jwks.endpoint.url"
INVALID = '58: {"status":"invalid_token"}'


def token_settings(url):
    return {"sasl.enabled.mechanisms": "OAUTHBEARER", KEYS_URL: url,
            "sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms": 0,
            "sasl.oauthbearer.expected.issuer": ISSUER,
            "sasl.oauthbearer.expected.audience": AUDIENCE}


def key_set(*signers):
    return Reply(200, json.dumps({"keys": [signer.jwk for signer in signers]}).encode())


def logs_in(address, token):
    return Connection(address).bearer(token).is_served()


def http_status(node, token):
    request = urllib.request.Request(f"http://127.0.0.1:{node.http}/v1/whoami",
                                     headers={"Authorization": f"Bearer {token}"})
    try:
        with urllib.request.urlopen(request, timeout=60) as page:
            return page.status
    except urllib.error.HTTPError as error:
        return error.code


def expect_no_start(node, url, words):
    node.settings[KEYS_URL] = url
    node.launch()
    status = node.process.wait(timeout=60)
    expect(status > 0 and words in node.tail(), f"{url}: {status} {node.tail()}")
    node.process = None


def test_a_node_and_an_edge_start_while_the_provider_is_down(folder):
    signer = Signer(folder, "signer", "EC")
    replies = {"/page": Reply(200, b"<p>Back soon</p>"), "/empty": key_set(), "/keys": Reply(503),
               "/discovery": Reply(200, b'{"issuer": "x"}'), "/typo": Reply(404)}
    with contextlib.ExitStack() as stack:
        provider = stack.enter_context(Mock(lambda request: replies.get(request.target)))
        settings = token_settings(f"{provider.url}/keys")
        cluster = stack.enter_context(Cluster(folder, 1, settings, start=False))
        for_edges = add_listener(cluster, "EDGES",
                                 settings={"moldau.edge.principals": "User:ANONYMOUS"})[1]
        node, door = cluster[1], f"127.0.0.1:{add_listener(cluster, 'DOOR', 'SASL_PLAINTEXT')[1]}"
        cluster.format()
        expect_no_start(node, f"{provider.url}/typo", "404")
        expect_no_start(node, f"{provider.url}/discovery", "not a key set")
        for path in ("/page", "/empty", "/hangs-up", "/keys"):
            if node.is_up:
                node.kill()
            node.settings[KEYS_URL] = provider.url + path
            cluster.start()
            expect("credential-expired" in problems(node), f"{path}: no problem is reported")
        edge = stack.enter_context(Edge(folder, [for_edges], settings, "SASL_PLAINTEXT")).start()
        cluster.create_topic("t", 1)
        expect("credential-expired" in problems(edge), "the edge reports no problem")
        expect("503" in findings(cluster), "check does not name the cause")
        token = signer.token()
        for address in (door, edge.bootstrap):
            expect(refusal(logs_in, address, token) == "closed", "clients would not try again")
        expect(http_status(node, token) == 503, "HTTP does not say that the token may be good")
        replies["/keys"] = key_set(signer)
        cluster.wait("the keys arrive", lambda: not problems(node) and not problems(edge))
        expect(logs_in(door, token) and logs_in(edge.bootstrap, token), "a good token is refused")


@thorough
def test_nodes_that_log_in_with_tokens_wait_for_the_provider(folder):
    with Sources([Signer(folder, "signer", "EC")]) as sources, Cluster(
            folder, ["controller", "broker"], {
                **token_settings(f"{sources.url}/keys"), **sources.login("node"),
                "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
                "initial.broker.registration.timeout.ms": 10_000,
                "sasl.mechanism.controller.protocol": "OAUTHBEARER"}, start=False) as cluster:
        cluster.format()
        sources.life, sources.away = 3600, True
        for node in cluster:
            node.launch()
        # Each node asks once a second at most, so this outlasts the timeout.
        cluster.wait("the nodes keep asking", lambda: sources.refused.count("node") > 26)
        sources.away = False
        cluster.wait("the broker joins", lambda: all(node.is_ready() for node in cluster))
        cluster.create_topic("t", 1)


@guards("access")
def test_key_sets_of_every_kind(folder):
    authority = Authority(folder)
    good = [Signer(folder, kind, kind) for kind in ("Ed25519", "Ed448", "RSA")]
    modulus = base64.urlsafe_b64decode(good[2].jwk["n"] + "==")
    good[2].jwk |= {"n": base64.b64encode(modulus).decode(), "key_ops": ["verify"]}
    not_for_tokens = Signer(folder, "other", "EC")
    not_for_tokens.jwk["key_ops"] = ["deriveKey"]

    def respond(request):
        if request.target in redirects:
            return Reply(302, fields={"location": redirects[request.target]})
        if "application/jwk-set+json" not in request.fields["accept"]:
            return Reply(406)
        return key_set(*good, not_for_tokens)

    with (Mock(respond) as plain, Mock(respond, authority.issue("provider")) as secure,
          Cluster(folder, 1, {**token_settings(""), "sasl.jaas.config": (
              f'{BEARER} ssl.truststore.type="PEM" ssl.truststore.location="{authority.pem}";')},
              start=False) as cluster):
        redirects = {"/old": f"{secure.url}/a/moved", "/a/moved": "keys", "/loop": "/loop",
                     "/down": f"{plain.url}/keys"}
        node, door = cluster[1], f"127.0.0.1:{add_listener(cluster, 'DOOR', 'SASL_PLAINTEXT')[1]}"
        cluster.format()
        expect_no_start(node, f"{secure.url}/loop", "redirects more than")
        expect_no_start(node, f"{secure.url}/down", "has no TLS")
        node.settings[KEYS_URL] = f"{plain.url}/old"
        cluster.start()
        expect(not problems(node), f"a healthy provider is a problem: {problems(node)}")
        large = good[0].token(groups=[f"{number:036}" for number in range(2000)])
        for token in (large, *(signer.token() for signer in good)):
            expect(logs_in(door, token) and http_status(node, token) == 200, token[:60])
        fetches = len(plain.requests)
        foreign = not_for_tokens.token(iss="https://other.example")
        expect(refusal(logs_in, door, foreign) == INVALID and len(plain.requests) == fetches,
               "a foreign token causes a fetch")
        expect(refusal(logs_in, door, not_for_tokens.token()) == INVALID, "key_ops are ignored")

        # That token has caused a fetch. The provider now replaces a key, and keeps its id.
        (folder / "next").mkdir()
        good[0] = Signer(folder / "next", "Ed25519", "Ed25519")
        heavy, began = good[0].token(groups="x" * 360_000), time.monotonic()

        def outcome(_):
            with contextlib.suppress(AssertionError):
                return refusal(logs_in, door, heavy)
            return "served"

        with ThreadPoolExecutor(6) as clients:
            outcomes = list(clients.map(outcome, range(6)))
        expect(outcomes.count("served") >= 4 and set(outcomes) <= {"served", "closed"}, outcomes)
        # On a slow machine, some may have come after the next fetch.
        expect("closed" in outcomes or time.monotonic() - began > 6, "any number may wait")
