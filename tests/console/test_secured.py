"""The console of a secured cluster: logins, sessions, and what ACLs hide."""

import contextlib
import json
import re
import subprocess
import time

from tests.console.api import Api
from tests.console.browser import see, tab_of
from tests.lib import ports
from tests.lib.harness import MOLDAU, WAIT_SECONDS_MAX, expect, guards, thorough
from tests.lib.polling import wait_for

PASSWORD = "pässword: of alice"
ACL = {"principal": "bob", "permission": "allow", "operation": "read", "type": "topic",
       "name": "secret"}


class Secured:
    """alice may read the topic `hers` and describe the group `readers`, which reads both topics."""

    def __init__(self, folder):
        self.folder, self.secrets = folder, folder / "security"
        self.port, *_, self.http = ports.free_ports(4)

    def run(self, *arguments, text=""):
        return subprocess.run([MOLDAU, *arguments, "--profile", self.secrets / "admin.properties"],
                              input=text, stdout=subprocess.PIPE, text=True, check=True).stdout

    def api(self, login=None):
        return Api(self.http, self.secrets / "ca.pem", login)

    @contextlib.contextmanager
    def serving(self):
        subprocess.run([MOLDAU, "security", "init", self.secrets, "--port", str(self.port)],
                       stdout=subprocess.DEVNULL, check=True)
        log = self.folder / "server.log"
        with log.open("w") as out, subprocess.Popen(
                [MOLDAU, "start", self.secrets / "node1.properties", "--cores", "1", "--data-dir",
                 self.folder / "data", "--override", f"moldau.http.listener=127.0.0.1:{self.http}",
                 "--override", "moldau.console.write=true"], stdout=out, stderr=out) as node:
            try:
                wait_for("the node serves", lambda: "Kafka Server started" in log.read_text(),
                         WAIT_SECONDS_MAX)
                self.run("user", "set", "alice", text=PASSWORD)
                self.run("acl", "allow", "alice", "read", "topic:hers")
                self.run("acl", "allow", "alice", "describe", "group:readers")
                self.run("topic", "create", "hers", "secret")
                for topic, lines in (("hers", "for alice\n"), ("secret", "a\nb\n")):
                    self.run("produce", topic, text=lines)
                    for group in ("readers", "secret-readers"):
                        self.run("group", "reset", group, "-t", topic, "--to", "beginning",
                                 "--execute")
                yield self
            finally:
                node.terminate()
        expect(node.returncode == 0, log.read_text()[-2000:])


def log_in(api):
    """An Api that has only the cookie."""
    status, headers, _ = api.raw("POST", "/v1/session")
    cookie = headers["Set-Cookie"]
    expect(status == 200, status)
    expect(all(word in cookie for word in ("HttpOnly", "Secure", "Strict")), cookie)
    api.headers = {"Cookie": cookie.split(";")[0]}
    return api


def check_what_alice_sees(node):
    nobody = node.api()
    for path, operations in nobody.description["paths"].items():
        for method in operations.keys() - ({"post"} if path == "/v1/session" else set()):
            status = nobody.raw(method.upper(), re.sub(r"\{\w+\}", "hers", path))[0]
            expect(status == 401, f"{method} {path} without a login: {status}")
    node.api("alice:wrong").call("POST", "/v1/session", status=401)
    alice = log_in(node.api(f"alice:{PASSWORD}"))
    seen = [alice.get(f"/v1/{path}") for path in
            ("cluster", "topics", "topics/hers", "topics/hers/records", "groups", "groups/readers")]
    expect("secret" not in json.dumps(seen), seen)
    expect(seen[-1]["lag"] == 1 and not seen[-1]["history"], seen[-1])
    audit = node.run("consume", "__moldau_audit", "--from", "beginning", "--exit")
    expect('"denial"' not in audit, "what a page shows by itself has made denials")
    for path in ("topics/secret", "topics/secret/records", "topics/secret/histogram", "load",
                 "acls", "topics/missing", "topics/hers/settings", "groups/secret-readers", "users",
                 "topics/__moldau_audit/records"):
        alice.get(f"/v1/{path}", status=403)
    alice.call("DELETE", "/v1/topics/hers", confirm="hers", status=403)
    alice.call("POST", "/v1/topics/hers/produce", {"value": "v"}, 403)
    alice.call("POST", "/v1/acls", ACL | {"principal": "alice"}, 403)
    alice.call("POST", "/v1/acls/remove", ACL | {"confirm": "User:bob"}, 403)
    alice.call("POST", "/v1/users", {"name": "admin", "password": "p", "confirm": "admin"}, 403)
    alice.call("DELETE", "/v1/users/admin", confirm="admin", status=403)
    expect(alice.raw("DELETE", "/v1/session", Origin="https://other.example")[0] == 403, "Origin")
    alice.call("DELETE", "/v1/session")
    alice.get("/v1/topics", status=401)


def check_changes_of_access(node):
    admin = log_in(node.api("admin:" + (node.secrets / "admin-password").read_text().strip()))
    admin.call("POST", "/v1/users", {"name": "bob", "password": "first-of-bob"})
    admin.call("POST", "/v1/users", {"name": "bob", "password": "second-of-bob"}, 428)
    admin.call("POST", "/v1/users", {"name": "eve", "password": ""}, 400)
    bob = node.api("bob:first-of-bob")
    for wrong in ({"host": "web-1"}, {"name": "sec*"}, {"operation": "cluster-action"},
                  {"principal": "user:bob"}, {"type": "any"}, {"name": ""}, {"hosts": "*"}):
        admin.call("POST", "/v1/acls", ACL | wrong, 400)
    admin.call("POST", "/v1/acls", ACL | {"permission": "deny"}, 428)
    admin.call("POST", "/v1/acls", ACL)
    wait_for("bob may read", lambda: "items" in bob.get("/v1/topics/secret/records", status=None),
             WAIT_SECONDS_MAX)
    admin.call("POST", "/v1/acls/remove", ACL, 428)
    admin.call("POST", "/v1/acls/remove", ACL | {"confirm": "User:bob", "prefixed": True}, 404)
    admin.call("POST", "/v1/acls/remove", ACL | {"confirm": "User:bob"})
    admin.call("DELETE", "/v1/users/bob", status=428)
    admin.call("DELETE", "/v1/users/bob", confirm="bob")
    admin.call("DELETE", "/v1/users/bob", confirm="bob", status=404)
    bob.get("/v1/topics", status=401)

    def audited():
        trail = node.run("consume", "__moldau_audit", "--from", "beginning", "--exit")
        expect("of-bob" not in trail + (node.folder / "server.log").read_text(), "a password")
        return {entry.get("request") for entry in map(json.loads, trail.splitlines())
                if entry.get("principal") == "User:admin" and "bob" in json.dumps(entry)
                } >= {"CreateAcls", "DeleteAcls", "AlterUserScramCredentials"}

    wait_for("the audit trail has the changes", audited, WAIT_SECONDS_MAX)


def walk_access(tab, node, pictures):
    tab.open("/users")
    tab.button("Add user").click()
    tab.fill(name="carol", password="päss of carol", again="päss")
    see(tab.button("Add")).to_be_disabled()
    tab.fill(again="päss of carol")
    see(tab.page.locator("dialog")).not_to_contain_text("of carol")
    tab.inspect("add-user", pictures)
    tab.button("Add").click()
    tab.shows("Set the password of carol")
    tab.open("/acls")
    tab.button("Add ACL").click()
    tab.fill(principal="carol", name="sec*")
    tab.shows("moldau acl allow User:carol read 'topic:sec*'")
    tab.inspect("add-acl", pictures)
    tab.button("Add").click()
    see(tab.rows("ACLs").filter(has_text="carol")).to_contain_text("beginning with sec")
    expect(node.api("carol:päss of carol").names("/v1/topics") == ["secret"], "what carol sees")
    tab.button("Remove: allow User:carol read on topic:sec*").click()
    tab.fill(confirm="User:carol")
    tab.button("Remove", "dialog").click()
    see(tab.rows("ACLs")).to_have_count(2)
    tab.open("/users")
    tab.button("Set password of carol").click()
    tab.fill(password="other", again="other", confirm="carol")
    tab.button("Set").click()
    tab.shows("Set the password of carol")
    node.api("carol:other").get("/v1/topics")
    tab.button("Delete carol").click()
    tab.fill(confirm="carol")
    tab.button("Delete", "dialog").click()
    see(tab.rows("Users").filter(has_text="carol")).to_have_count(0)


def walk_secured(folder, pictures):
    with Secured(folder).serving() as node, tab_of(node.api().origin, folder) as tab:
        check_what_alice_sees(node)
        tab.open("/topics/hers/records", "Log in")
        tab.fill(user="alice", password="wrong")
        tab.button("Log in").click()
        tab.shows("The login has failed")
        tab.inspect("login", pictures)
        tab.fill(password=PASSWORD)
        tab.button("Log in").click()
        tab.shows("for alice")
        tab.open("/acls", "Your ACLs do not allow")
        tab.open("/", "need Describe on the cluster")
        tab.inspect("overview-restricted", pictures)
        tab.button("Log out", ".side").click()
        tab.fill(user="admin", password=(node.secrets / "admin-password").read_text().strip())
        tab.button("Log in").click()
        see(tab.button("Log out", ".side")).to_be_visible()
        for path, text in (("users", "alice"), ("acls", "User:alice"), ("audit", "failed-login")):
            tab.open(f"/{path}", text)
            tab.inspect(path, pictures)
        check_changes_of_access(node)
        walk_access(tab, node, pictures)


@guards("access")
def test_a_login_shows_what_its_acls_allow(folder):
    walk_secured(folder, pictures=False)


@guards("access")
def test_records_logs_and_keys_need_a_login_and_an_acl(folder):
    logs = json.dumps({"resourceLogs": [{"scopeLogs": [{"logRecords": [{}]}]}]})
    requests = (("POST", "/v1/topics/users/records?key=k", '"v"'), ("POST", "/v1/logs", logs),
                ("GET", "/v1/topics/users/keys/k", None))

    def statuses(api, **headers):
        return [api.raw(*request, Content_Type="application/json", **headers)[0]
                for request in requests]

    with Secured(folder).serving() as node:
        node.run("topic", "create", "logs")
        node.run("topic", "create", "users", "--config", "cleanup.policy=compact",
                 "--config", "moldau.lookup=true")
        alice = node.api(f"alice:{PASSWORD}")
        # These routes take no session's cookie.
        for api in (node.api(), node.api("alice:wrong"), log_in(node.api(f"alice:{PASSWORD}"))):
            expect((got := statuses(api)) == [401] * 3, got)
        expect((got := statuses(alice)) == [403] * 3, got)
        for topic in ("users", "logs"):
            node.run("acl", "allow", "alice", "write", f"topic:{topic}")
        expect((got := statuses(alice)) == [200, 200, 403], got)
        node.run("acl", "allow", "alice", "read", "topic:users")
        expect((got := statuses(alice, Origin="https://other.example")) == [403] * 3, got)
        status, headers, value = alice.raw(*requests[2])
        # At offset 0, so no refused request has written.
        expect((status, value, headers["Kafka-Offset"]) == (200, b'"v"', "0"), (status, value))
        lines = node.run("consume", "logs", "--from", "beginning", "--exit").splitlines()
        expect(len(lines) == 1, lines)
        admin = node.api("admin:" + (node.secrets / "admin-password").read_text().strip())
        forged = admin.raw("POST", "/v1/topics/__moldau_audit/records", "x",
                           Content_Type="text/plain")
        expect(forged[0] in (400, 403), forged)


@thorough
def test_pictures_of_a_secured_cluster(folder):
    walk_secured(folder, pictures=True)


@guards("access")
def test_the_session_and_stream_of_a_removed_user_end(folder):
    with Secured(folder).serving() as node:
        alice = log_in(node.api(f"alice:{PASSWORD}"))
        with alice.events("/v1/topics") as events:
            next(events)
            node.run("user", "delete", "alice")
            deadline = time.monotonic() + WAIT_SECONDS_MAX
            expect(all(time.monotonic() < deadline for _ in events), "the stream goes on")
        alice.get("/v1/topics", status=401)
