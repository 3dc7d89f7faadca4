"""A node names its Kerberos users as Kafka's KerberosShortNamer does."""

import itertools
import subprocess

from tests.kerberos.accepting import RULES, kerberos_node, realm, tickets, user_at
from tests.lib.balancers import moldau
from tests.lib.harness import ROOT, WAIT_SECONDS_MAX, expect, guards
from tests.lib.kdc import REALM, SERVICES

USERS = ("anna", "App.Billing-7", "kafka/node1.example.com", "Anna/admin", "a/b/c", "PC1$",
         "Žofie-Weiß")
RULE_LISTS = r"""
DEFAULT
RULE:[1:$1]
RULE:[2:$2-$1-$0]
RULE:[3:$1]
RULE:[0:x], DEFAULT
RULE:[01:$01]
RULE:[1:$1]/L,RULE:[2:$1]/U
RULE:[1:$1]U
RULE:[1:$1]/
RULE:[1:$1@$0](.*@MOLDAU\.TEST)s/@.*//,DEFAULT
RULE:[1:$1@$0](.*@OTHER)s/@.*//
RULE:[2:$1@$0](kafka@.*)s/.*/broker/,DEFAULT
RULE:[2:$1/$2](.*/admin)s/\x2f/_//L
RULE:[1:$1](nn),RULE:[1:other]
RULE:[1:$1](an|anna)
RULE:[1:$1]()
RULE:[1:$1](App\..*)s/App\.(.*)-(\d+)/$2$1/g/U
RULE:[1:$1]s/.*/x/g
RULE:[1:$1]s//-/g
RULE:[1:$1]s/n/N/
RULE:[1:$1]s/n*/./gL
RULE:[1:$1]s/^.|.$/<$0>/g
RULE:[1:$1]s/(?i)A/$0$0/g
RULE:[1:$1]s/(?<first>.)(x)?/${first}$2$12/
RULE:[1:$1]s/\$/\$\\/
RULE:[1:$1]s/[^\w]+?/_/g
RULE:[1:$1]s/a/$1/,DEFAULT
RULE:[1:$1]s/a/$/,DEFAULT
RULE:[1:$1]s/a/\/,DEFAULT
RULE:[1:$1]s/a/${none}/,DEFAULT
RULE:[1:$1@$0],DEFAULT
RULE:[1:$2],DEFAULT
RULE:[2:$](x),DEFAULT
default
DEFAULT/L
RULE:[:$1]
RULE:[-1:$1]
RULE:[2147483648:$1]
RULE:[1:$1
RULE:[1:$1]((a|b).*)
RULE:[1:$1](*)
RULE:[1:$1](a{1,2})
RULE:[1:$1]s/a/b
RULE:[1:$1]s/(/b/
RULE:[1:$1]/LU
RULE:[1:$1]g
RULE:[1:$1] DEFAULT
""".strip().splitlines()


def verdicts_of_kafka():
    cases = list(itertools.product(RULE_LISTS, USERS))
    home = subprocess.check_output([ROOT / "tests/kafka/home.sh", "4.4.0"], text=True).strip()
    lines = subprocess.check_output(
        ["java", "-XX:TieredStopAtLevel=1", "-cp", f"{home}/libs/kafka-clients-4.4.0.jar",
         ROOT / "tests/kerberos/ShortNames.java", REALM], encoding="utf-8",
        input="".join(f"{rules}\t{user}@{REALM}\n" for rules, user in cases),
        timeout=2 * WAIT_SECONDS_MAX)
    return dict(zip(cases, lines.splitlines(), strict=True))


@guards("access")
def test_names_are_those_of_kafka(folder):
    wanted = verdicts_of_kafka()
    invalid = [rules for rules in RULE_LISTS if wanted[rules, USERS[0]] == "@invalid"]
    valid = {f"L{number}": rules for number, rules in enumerate(RULE_LISTS) if rules not in invalid}
    expect(valid and invalid, f"{wanted}")
    with realm(folder) as kdc:
        settings = [f"listener.name.{name.lower()}.{RULES}={each}" for name, each in valid.items()]
        node = kerberos_node(folder, kdc.keytab("node", *SERVICES), settings, valid)
        node.start()
        differences = []
        for number, user in enumerate(USERS):
            cache = tickets(kdc, user, f"user{number}")
            for listener, rules in valid.items():
                ours = user_at(node.at[listener], cache) or "@refused"
                if ours != wanted[rules, user]:
                    differences.append(f"{rules} for {user}: {ours}, not {wanted[rules, user]}")
        expect(not differences, "\n".join(differences))
        for rules in invalid:
            done = moldau("config", "set", "broker", 1, f"listener.name.l0.{RULES}={rules}",
                          "-b", node.bootstrap, status=None)
            expect(done.returncode and f"{RULES}: rule 1" in done.stderr, f"{rules}: {done}")
        node.stop()
