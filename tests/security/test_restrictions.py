"""A restriction that matches nothing is refused, and one that denies leaves an audit entry."""

import json
import shlex
import urllib.error
import urllib.request

from tests.lib.client import Client
from tests.lib.harness import WAIT_SECONDS_MAX, Cluster, expect
from tests.security.test_audit import AUDITED, TOPIC, trail, wait_for_entry

OPEN = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "allow.everyone.if.no.acl.found": "true", "super.users": "User:root",
        "broker.rack": "eu/a"}
BINDINGS = "moldau.residency.principals"
BIND = f"config set broker all {BINDINGS}="


def mismatches(cluster, *words):
    found = json.loads(cluster.run("check", *words, "--json", status=None).stdout)
    return [each for each in found if each["rule"] == "matches-nothing"]


def deny_as_other_tools(node, topic, principal, host="*", prefixed=False):
    with Client(node.bootstrap) as raw:
        error = raw.create_acls([topic], principal, host=host, resource_pattern_type=3 + prefixed,
                                permission_type=2)
    expect(not error, f"the ACL of {principal} on {topic} gets the error {error}")


def refusal_of_console(node, principal):
    acl = {"principal": principal, "permission": "deny", "operation": "read", "type": "topic",
           "name": "a", "confirm": principal}
    request = urllib.request.Request(f"http://127.0.0.1:{node.http}/v1/acls",
                                     json.dumps(acl).encode(), {"Content-Type": "application/json"})
    try:
        with urllib.request.urlopen(request, timeout=WAIT_SECONDS_MAX):
            return ""
    except urllib.error.HTTPError as error:
        return error.read().decode()


def test_what_matches_nothing_is_refused_or_can_be_removed(folder):
    with Cluster(folder, 1, OPEN | {"moldau.console.write": "true"}) as cluster:
        node = cluster[1]
        for line in ("acl deny CN=ann,O=bank read topic:a topic:b* group:g --host ::1",
                     "quota set --user ann --any-client produce=1MB",
                     BIND + "User:ann=us;User:CN=bob,O=bank=us"):
            expect(not cluster.run(*line.split()).stderr, f"{line} warns")
        expect("matches nothing" not in node.log.read_text(), "the log warns")

        for line in ("acl deny ann read topic:a topic:patients,cards", "acl deny root read topic:a",
                     "acl deny ann read topic:a,b --literal", "acl deny ann,bob read topic:a",
                     "acl deny app-* read topic:a --dry-run", "acl deny ann read group:a,b",
                     "acl deny ann read topic:a --host ::ffff:10.0.0.7",
                     "acl allow ann read topic:a,b",
                     "quota set --user User:ann --any-client produce=1MB",
                     "quota set --user ann,bob produce=1MB"):
            expect("matches nothing" in cluster.run(*line.split(), status=2).stderr, line)
        said = cluster.run(*(BIND + "User:ann=us,User:bob=us").split(), status=1).stderr
        expect("matches nothing" in said, said)
        for principal in ("Group:ops", "User:root", "User:ann,bob"):
            expect("matches nothing" in refusal_of_console(node, principal), principal)
        expect(len(cluster.query("acl", "list")) == 3, "a refused ACL is stored")

        for line in ("quota set --user ann,bob produce=1MB --literal",
                     "acl deny ann@EXAMPLE.COM read topic:a"):
            expect("probably matches" in cluster.run(*line.split()).stderr, f"{line} is quiet")
        deny_as_other_tools(node, "a", "User:root")
        deny_as_other_tools(node, "a", "user:o'hara")
        deny_as_other_tools(node, "pay*", "User:ann")
        deny_as_other_tools(node, "*", "User:ann", prefixed=True)
        deny_as_other_tools(node, "a", "User:ann", host="db.example")
        for rule in ("db.example", "ann,bob"):
            cluster.wait_for_line(node, f"WARN.*{rule}.* matches nothing")

        found = cluster.wait("check has all",
                             lambda: len(all_ := mismatches(cluster)) == 7 and all_)
        expect([each["gravity"] for each in found] == ["warning"] * 5 + ["note"] * 2, f"{found}")
        for finding in found:
            cluster.run(*shlex.split(finding["fix"].partition("moldau ")[2]))
        cluster.wait("check is quiet", lambda: not mismatches(cluster))
        expect(len(cluster.query("acl", "list")) == 3, "a sound denial is gone")


def test_refusals_by_residency_are_audited_and_explained(folder):
    with Cluster(folder, 1, OPEN) as cluster:
        cluster.run("topic", "create", "patients", "-p", 3, "--config", "moldau.residency=eu")
        cluster.run("produce", "patients", text="1\n")
        consume = ("consume", "patients", "--from", "beginning", "--exit")
        cluster.run(*consume)
        cluster.run(*(BIND + "User:ANONYMOUS=us").split())
        wait_for_entry(cluster, "User:ANONYMOUS=us")
        expect(all(each["event"] != "denial" for each in trail(cluster)), "nothing was refused")

        said = cluster.wait("it is denied", lambda: cluster.run(
            "acl", "explain", "ANONYMOUS", "read", "topic:patients", status=1).stdout)
        expect(said.startswith("denied: the rule moldau.residency=eu"), said)
        cluster.run("acl", "explain", "ANONYMOUS", "write", "topic:patients")
        cluster.run("acl", "explain", "bob", "read", "topic:patients")
        for request, words in (
                ("Fetch", consume), ("StageFork", ("topic", "fork", "patients", "copy")),
                ("CreateTopics", ("topic", "create", "far", "--config", "moldau.residency=us")),
                ("IncrementalAlterConfigs", ("config", "set", "topic", "patients",
                                             "moldau.residency=us"))):
            cluster.run(*words, status=1)
            found = wait_for_entry(cluster, "moldau.residency=", event="denial", request=request)
            expect(len(found) == 1 and found[0]["principal"] == "User:ANONYMOUS", f"{found}")

        cluster.run("acl", "deny", "*", "all", "topic:patients")
        cluster.wait("a denial is no missing topic", lambda: "ACLs do not let" in cluster.run(
            "topic", "fork", "patients", "copy", status=1).stderr)


def test_attempts_on_the_trail_and_a_repair_are_audited(folder):
    with Cluster(folder, 1, AUDITED) as cluster:
        node = cluster[1]
        cluster.wait("the topic is there", lambda: trail(cluster))
        for request, line in (
                ("DeleteTopics", f"topic delete {TOPIC}"), ("Produce", f"produce {TOPIC}"),
                ("DeleteRecords", f"topic trim {TOPIC} --partition 0 --before 1 --execute"),
                ("IncrementalAlterConfigs", f"config set topic {TOPIC} retention.ms=1")):
            cluster.run(*line.split(), text="forged\n", status=1)
            wait_for_entry(cluster, "", event="denial", request=request, resource=f"topic:{TOPIC}")
        said = cluster.run("topic", "alter", TOPIC, "--partitions", 2).stderr
        expect("uses only partition 0" in said, said)

        cluster.create_topic("hurt", 1)
        for value in "01":
            cluster.run("produce", "hurt", text=value)
        node.stop()
        notes, segment = node.data / "moldau.audit-notes", node.data / "hurt-0" / f"{0:020}.log"
        content = bytearray(segment.read_bytes())
        content[66] ^= 1  # in the first batch, behind its header
        segment.write_bytes(content)
        cluster.run("log", "repair", node.data, "--dry-run")
        expect(not notes.exists(), "a dry run gives nothing up")
        cluster.run("log", "repair", node.data)
        cluster.start()
        wait_for_entry(cluster, f"log repair gave up 1 offset from 0 on in {segment}")
        cluster.wait("the next start repeats nothing", lambda: not notes.exists())


def test_a_name_cannot_forge_or_reorder_a_line(folder):
    name, file = "a\nb\x9bc\u202ed", folder / "trail.jsonl"
    with Cluster(folder, 1, OPEN | {"moldau.audit.file": file}) as cluster:
        done = cluster.run("acl", "deny", "ann", "read", f"group:{name}", "--literal")
        cluster.wait("the broker has it", lambda: mismatches(cluster))
        for said in (done.stdout, done.stderr, cluster.run("check", status=None).stdout,
                     cluster.run("topic", "describe", name, status=1).stderr,
                     cluster.run("topic", name, status=2).stderr):
            expect(r"a\nb\xc2\x9bc\xe2\x80\xaed" in said and said.isascii(), ascii(said))
        for path in (cluster[1].log, file):
            cluster.wait(f"{path} has it", lambda p=path: r"b\u009bc\u202ed" in p.read_text())
            expect(path.read_text().isascii(), f"{path} has it as it is")
