"""Real clients log in with each mechanism that they have, with and without TLS.

A program reads cases from standard input, one a line, with tabs between: address, protocol,
mechanism, user, password or token, the CA's file, and the path of a certificate without .crt and
.key. It writes a record to the topic `logins`, and prints a line for each case: "ok", "refused" for
its library's authentication error, or any other error. Only alice may write.
"""

import base64
import os
import subprocess

from tests.lib.harness import guards
from tests.lib.node import ROOT
from tests.sasl.place import expect

BUILT, SOURCES = ROOT / "build" / "clients", ROOT / "tests" / "clients"
PYTHON = [BUILT / "python" / "bin" / "python", SOURCES / "python" / "logins.py"]
PROGRAMS = {
    "java": [SOURCES / "java" / "run.sh", "Logins"],
    "librdkafka": [*PYTHON, "confluent"],
    "kcat": [*PYTHON, "kcat"],
    "kafka-python": [*PYTHON, "kafkapython"],
    "franz-go": [BUILT / "go-logins", "franz"],
    "sarama": [BUILT / "go-logins", "sarama"],
    "kafkajs": ["node", SOURCES / "node" / "logins.js"],
}
# Debian's kcat makes only unsigned tokens.
WITHOUT_TOKENS = {"kcat"}
WITH_DELEGATION = {"java", "franz-go"}


def cases_of(name, place, node, delegation):
    """Each with what it has to end in."""
    cases = [((node.mutual, "SSL", "", "", ""), "ok")]
    secrets = dict.fromkeys(("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"), ("alice-secret", "wrong"))
    if name not in WITHOUT_TOKENS:
        secrets["OAUTHBEARER"] = (place.rsa.token(), place.rsa.token(aud="other"))
    for mechanism, (right, wrong) in secrets.items():
        cases += [((node.bootstrap, "SASL_PLAINTEXT", mechanism, "alice", right), "ok"),
                  ((node.secure, "SASL_SSL", mechanism, "alice", right), "ok"),
                  ((node.bootstrap, "SASL_PLAINTEXT", mechanism, "alice", wrong), "refused")]
    if name in WITH_DELEGATION:
        cases.append(((node.secure, "SASL_SSL", "DELEGATION", *delegation), "ok"))
    return cases


@guards("access")
def test_clients(place):
    node = place.started("clients", [
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users=User:node;User:alice", "ssl.principal.mapping.rules=RULE:^CN=(.*)$/$1/",
        "connections.max.reauth.ms=60000"])
    _, token, mac = node.connect().plain("alice", "alice-secret").create_token()
    files = (str(place.authority.ca), str(place.authority.alice))
    environment = {**os.environ, "NODE_PATH": str(BUILT / "node" / "node_modules"),
                   "KAFKA_LOG_LEVEL": "OFF"}
    wrong = []
    for name in os.environ.get("CLIENTS", " ".join(PROGRAMS)).split():
        cases = cases_of(name, place, node, (token, base64.b64encode(mac).decode()))
        given = "".join("\t".join(case + files) + "\n" for case, _ in cases)
        done = subprocess.run(PROGRAMS[name], input=given, capture_output=True, text=True,
                              timeout=240, env=environment, check=False)
        lines = done.stdout.splitlines()
        if len(lines) != len(cases):
            wrong.append(f"{name}: {done.stdout} {done.stderr[-2000:]}")
            continue
        wrong += [f"{name} {case[1:3]}: {line}, not {wanted}"
                  for (case, wanted), line in zip(cases, lines, strict=True) if line != wanted]
    node.stop()
    expect(not wrong, "\n".join(wrong))
