"""`moldau acl` against a node with an authorizer, and the audit trail that it leaves."""

import json
import time
import urllib.error
import urllib.request

from tests.commands.client import Client, expect
from tests.lib.node import Node

AUTHORIZER = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"
ALL = ("--from", "beginning", "--exit")
WAIT_SECONDS_MAX = 30


def guarded(commands, name, *overrides):
    """The client is User:ANONYMOUS, and may do what no ACL is about."""
    node = Node(commands.folder / name, "server",
                [AUTHORIZER, "allow.everyone.if.no.acl.found=true", "super.users=User:root",
                 *overrides])
    node.start()
    return node, Client(commands.folder / name, node.bootstrap)


def acls_decide_as_explain_says(commands):
    node, client = guarded(commands, "acls")

    def explained(*words, status):
        return client.run("acl", "explain", *words, status=status).stdout.decode()

    client.run("topic", "create", "pay-eu", "pay-us", "-p", "1")
    expect("has no ACL" in explained("ANONYMOUS", "write", "topic:pay-eu", status=0), "open")
    client.run("acl", "allow", "ANONYMOUS", "read,write", "topic:pay-*", "group:billing")
    client.run("acl", "deny", "*", "write", "topic:pay-eu", "--host", "127.0.0.1")
    client.run("acl", "deny", "*", "all", "topic:*", "--dry-run")
    node.kill()
    node.start()
    client.run("produce", "pay-us", text=b"1\n")
    refused = client.run("produce", "pay-eu", text=b"1\n", status=1).stderr
    expect(b"TOPIC_AUTHORIZATION_FAILED" in refused, f"{refused}")
    said = explained("ANONYMOUS", "write", "topic:pay-eu", "--host", "127.0.0.1", status=1)
    expect(said == "denied by the rule: deny User:* write on topic:pay-eu from 127.0.0.1\n", said)
    said = explained("ANONYMOUS", "write", "topic:pay-eu", status=0)
    expect("allow User:ANONYMOUS write on topic:pay-*\nnote: from 127.0.0.1 it is denied" in said,
           said)
    expect("none of the" in explained("bob", "describe", "topic:pay-us", status=1), "no rule")
    expect("super.users" in explained("root", "write", "topic:pay-eu", status=0), "a super user")
    rule = client.document("acl", "explain", "ANONYMOUS", "describe", "group:billing")["rule"]
    expect((rule["operation"], rule["pattern"]) == ("read", "literal"), f"{rule}")

    expect(len(client.document("acl", "list")) == 4, "four ACLs")
    expect(len(client.document("acl", "list", "topic:pay-us")) == 2, "those of the prefix")
    expect(len(client.document("acl", "list", "--principal", "bob")) == 1, "that of everybody")
    client.run("acl", "remove", "ANONYMOUS", "write", "topic:pay-us", status=1)
    expect(len(client.document("acl", "remove", "any", "any", "any", "--dry-run")) == 4, "dry")
    expect(len(client.document("acl", "remove", "any", "any", "any", "--deny")) == 1, "the denial")
    client.run("produce", "pay-eu", text=b"1\n")

    client.run("acl", "allow", "alice", "write", "group:billing", status=2)
    client.run("acl", "allow", "ANONYMOUS", "describe,action", "cluster", status=2)
    client.run("acl", "allow", "ANONYMOUS", "describe,cluster-action", "cluster")
    refused = client.run("acl", "remove", "any", "any", "any", status=1).stderr
    expect(b"changing them needs alter" in refused, f"{refused}")
    node.stop()
    refused = commands.run("acl", "list", status=1).stderr
    expect(AUTHORIZER.encode() in refused, f"without an authorizer: {refused}")


def acls_leave_an_audit_trail(commands):
    file = commands.folder / "audit" / "trail.jsonl"
    file.unlink(missing_ok=True)
    node, client = guarded(commands, "audit", f"moldau.audit.file={file}")
    client.run("acl", "deny", "*", "all", "group:a\"\n\x1b[2J", "--literal")
    client.run("acl", "allow", "alice", "all", "topic:secret")
    client.run("topic", "describe", "secret", status=1)
    client.run("produce", "__moldau_audit", text=b"{}\n", status=1)
    until = time.monotonic() + WAIT_SECONDS_MAX
    while b'"denial"' not in (kept := client.run("consume", "__moldau_audit", *ALL).stdout):
        expect(time.monotonic() < until, f"the topic has only {kept}")
        time.sleep(0.1)
    node.stop()
    expect(file.read_bytes().startswith(kept) and b"\x1b" not in kept, f"{kept}")
    entries = [json.loads(line) for line in kept.splitlines()]
    details = [entry["detail"] for entry in entries if entry["event"] == "change"]
    expect("added the ACL: deny User:* all on group:a\"\n\x1b[2J" in details, f"{details}")
    denial = next(entry for entry in entries if entry["event"] == "denial")
    wanted = {"principal": "User:ANONYMOUS", "address": "127.0.0.1", "resource": "topic:secret"}
    expect(wanted.items() <= denial.items() and denial["time"].endswith("Z"), f"{denial}")

    node.overrides.append(f"moldau.audit.file={file}/nowhere")
    node.launch()
    expect(node.process.wait(WAIT_SECONDS_MAX) != 0 and "moldau.audit.file" in node.tail(),
           node.tail())


def status_of(node, path, **headers):
    request = urllib.request.Request(f"http://127.0.0.1:{node.http}{path}", headers=headers)
    try:
        with urllib.request.urlopen(request, timeout=WAIT_SECONDS_MAX) as page:
            return page.status
    except urllib.error.HTTPError as refusal:
        return refusal.code


def acls_and_http_without_logins(commands):
    """A port that gave only metrics gives other machines nothing more."""
    expect(status_of(commands.node, "/v1/whoami") == 200, "on a loopback listener")
    expect(status_of(commands.node, "/v1/whoami", Host="other.example") == 403, "by another name")
    node = Node(commands.folder / "http", "server")
    node.overrides.append(f"moldau.http.listener=:{node.http}")
    for setting, status in ("moldau.http.data=false", 403), ("moldau.http.data=true", 200):
        node.overrides.append(setting)
        node.start()
        found = [status_of(node, path) for path in ("/v1/whoami", "/metrics", "/healthz")]
        node.stop()
        expect(found == [status, 200, 200], f"{setting}: {found}")


CHECKS = (acls_decide_as_explain_says, acls_leave_an_audit_trail, acls_and_http_without_logins)
