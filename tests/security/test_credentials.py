"""Every holder of a credential goes through a renewal, an outage of its source and an expiry."""

import base64
import contextlib
import json
import re
import time

from tests.lib.authority import Authority, certify, joined, tls_settings
from tests.lib.balancers import Edge, Process, add_listener, write_properties
from tests.lib.harness import MOLDAU, Cluster, expect, guards
from tests.sasl.provider import AUDIENCE, ISSUER, Signer
from tests.tier.stores import Mock, Reply, s3_error

LIFE_SECONDS = 12
DAY = 86_400
END, FAILING = "expiry_time_seconds", "renewal_failing"
CERTIFICATES = "certificates"


def reported(metric, server, holder, kind):
    series = f'moldau_credential_{metric}{{holder="{holder}",kind="{kind}"}}'
    found = re.search(rf"^{re.escape(series)} (\S+)$", server.get("/metrics")[1], re.M)
    return float(found[1]) if found else -1


def problems(server):
    return set(re.findall(r'problems\{kind="((?:certificate|credential)-.*)"\} [1-9]',
                          server.get("/metrics")[1]))


def findings(cluster):
    found = json.loads(cluster.run("check", "--json", status=None).stdout or "[]")
    return "\n".join(f"{each['rule']}: {each['what']}" for each in found)


def replace(path, text):
    path.with_suffix(".next").write_text(text)
    return path.with_suffix(".next").rename(path)


class Sources(Mock):
    """An identity provider, a container's agent, and a bucket that refuses everything."""

    def __init__(self, signers):
        super().__init__(self.serve)
        self.signers, self.life, self.away, self.refused = signers, LIFE_SECONDS, False, []

    def serve(self, request):
        if request.target not in ("/keys", "/token", "/role"):
            return s3_error(403, "AccessDenied")
        client = None
        if request.target == "/token":
            client = base64.b64decode(request.fields["authorization"][6:]).decode().split(":")[0]
        if self.away:
            self.refused.append(client)
            return Reply(503)
        end = time.time() + self.life
        if client:
            body = {"access_token": self.signers[0].token(sub=client, exp=end)}
        elif request.target == "/keys":
            body = {"keys": [signer.jwk for signer in self.signers]}
        else:
            body = {"AccessKeyId": "id", "SecretAccessKey": "s", "Token": "t",
                    "Expiration": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(end))}
        return Reply(200, json.dumps(body).encode())

    def login(self, client):
        return {"sasl.oauthbearer.token.endpoint.url": f"{self.url}/token",
                "sasl.oauthbearer.client.credentials.client.id": client,
                "sasl.oauthbearer.client.credentials.client.secret": "secret",
                "sasl.login.refresh.window.factor": 0.5}


class Walk(contextlib.ExitStack):
    """A broker with its controller. An edge, a standby's link and a command log in at the broker,
    each with a certificate and a token. The standby has an object store."""

    def start(self, folder):
        self.folder, self.authority = folder, Authority(folder)
        self.signer, retired = Signer(folder, "signer", "EC"), Signer(folder, "retired", "EC")
        self.sources = self.enter_context(Sources([self.signer, retired]))
        self.start_main()
        self.start_standby()
        self.edge = self.enter_context(Edge(folder, [self.port], {
            f"cluster.{key}": value for key, value in self.client("edge").items()})).start()
        self.command = self.enter_context(Process(folder / "command.log"))
        self.command.launch([
            MOLDAU, "consume", "t", "--from", "beginning", "--timeout", "120",
            "-b", f"127.0.0.1:{self.port}", "--tls-ca", self.authority.pem,
            "--tls-cert", self.former.issue("command"),
            "--sasl-token-file", replace(folder / "token", retired.token())])
        self.leased = [(self.broker, "login at controllers", "token"), (self.edge, "edge", "token"),
                       (self.standby[1], "link main", "token"),
                       (self.standby[1], "tiered storage", "access key")]
        self.stores = {"node": (self.broker, "listener DOOR", CERTIFICATES),
                       "edge": (self.edge, "edge", CERTIFICATES)}
        self.with_source = [*self.leased, *self.stores.values(),
                            (self.broker, "listener DOOR", "signing keys")]

    def start_main(self):
        self.former = Authority(self.folder, "former")
        self.main = self.enter_context(Cluster(self.folder / "main", ["controller", "broker"], {
            **tls_settings(self.authority, self.authority.issue("node")),
            **self.sources.login("node"),
            "ssl.truststore.location": joined(self.folder, "trust.pem", "ca.pem", "former.pem"),
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
            "moldau.tls.reload.ms": 100, "connections.max.reauth.ms": 2000,
            "sasl.enabled.mechanisms": "OAUTHBEARER",
            "sasl.mechanism.controller.protocol": "OAUTHBEARER",
            "sasl.oauthbearer.jwks.endpoint.url": f"{self.sources.url}/keys",
            "sasl.oauthbearer.jwks.endpoint.refresh.ms": 1000,
            "sasl.oauthbearer.expected.issuer": ISSUER,
            "sasl.oauthbearer.expected.audience": AUDIENCE}, start=False))
        self.broker = self.main[2]
        self.port = add_listener([self.broker], "DOOR", "SASL_SSL", settings={
            "ssl.client.auth": "required", "moldau.edge.principals": "User:edge"})[2]
        self.main.format()
        self.main.start()
        self.main.create_topic("t", 1)

    def start_standby(self):
        self.standby = self.enter_context(Cluster(self.folder / "standby", 1, {
            "remote.log.storage.system.enable": "true",
            "moldau.tier.url": "s3://b", "moldau.tier.s3.endpoint": self.sources.url,
            "moldau.tier.s3.container.endpoint": f"{self.sources.url}/role"}, start=False))
        self.standby[1].format(cluster_id="c3RhbmRieS1vZi1tYWluLQ")
        self.standby.start()
        self.standby.run("tier", "check", status=1)  # The first use of the store.
        self.standby.run(
            "link", "create", "main", "--source", f"127.0.0.1:{self.port}", "--topics", "t",
            "--source-config", write_properties(self.folder / "link", self.client("link", days=2)))

    def client(self, name, days=365):
        return {"security.protocol": "SASL_SSL", "sasl.mechanism": "OAUTHBEARER",
                "ssl.keystore.location": self.authority.issue(name, days=days),
                "ssl.truststore.location": self.authority.pem, **self.sources.login(name)}

    def reissue(self, name, days):
        self.authority.issue("next", days=days).rename(self.folder / f"{name}.pem")

    def wait_for_all(self, holders, metric, holds):
        for held in holders:
            self.main.wait(f"{metric} of {held[1:]}",
                           lambda held=held: holds(reported(metric, *held)))

    def pass_record(self, text):
        self.main.wait("the edge takes a record", lambda: self.main.run(
            "produce", "t", "-b", self.edge.bootstrap, text=f"{text}\n"))
        self.command.wait("the command reads it", lambda: text in self.command.log.read_text())
        self.standby.wait("the link copies it", lambda: text in self.standby.run(
            "consume", "t", "--from", "beginning", "--exit").stdout)

    def renewal(self):
        self.pass_record("first-record")
        first_end = time.time() + LIFE_SECONDS
        self.standby.wait("check tells of the link's certificate", lambda: re.search(
            "certificate-expiring: .*link main.*2 days", findings(self.standby)))
        self.standby.run("link", "alter", "main", "--source-tls-cert",
                         self.authority.issue("link", days=500))
        for name in (*self.stores, "command"):
            self.reissue(name, 500)
        replace(self.folder / "token", self.signer.token())
        self.wait_for_all([*self.stores.values(), (self.standby[1], "link main", CERTIFICATES)],
                          END, lambda end: end > time.time() + 499 * DAY)
        # The command has to connect again, and what it began with no longer counts.
        self.broker.stop()
        self.sources.signers.pop()
        joined(self.folder, "trust.pem", "ca.pem")
        self.main.start()
        self.pass_record("second-record")
        self.wait_for_all(self.leased, END, lambda end: end > first_end)
        self.wait_until_quiet()

    def wait_until_quiet(self):
        self.wait_for_all(self.with_source, FAILING, lambda failing: failing == 0)
        self.main.wait("nothing warns", lambda: not any(
            map(problems, (*self.main, self.edge, self.standby[1]))))

    def outage(self):
        began, self.sources.away = time.monotonic(), True
        for name in ("node.pem", "edge.pem", "command.pem", "token"):
            (self.folder / name).unlink()
        ends = {held: reported(END, *held) for held in self.leased}

        def have_ended():
            for (server, holder, _), end in ends.items():
                gave_up = "no token" in server.log.read_text()
                expect(not gave_up or holder == "tiered storage" or time.time() > end - 1,
                       f"{holder} has given up a valid token")
            return time.time() > max(ends.values())

        self.main.wait("the tokens and the key end", have_ended)
        self.wait_for_all(self.with_source, FAILING, lambda failing: failing == 1)
        # Two nodes, with a pause of at least a second each.
        expect(self.sources.refused.count("node") <= 2 * (time.monotonic() - began + 1),
               f"the provider is flooded: {self.sources.refused}")

    def expiry(self):
        for server, _, _ in self.leased:
            self.main.wait("the end is a problem", lambda server=server: problems(server) >= {
                "credential-expired", "credential-not-renewed"})
        self.standby.wait("check names the holders and the cause", lambda: re.search(
            "(?s)credential-expired: .*token of link main, access key of tiered storage"
            ".*credential-not-renewed: .*503", findings(self.standby)))
        self.main.wait_for_line(self.broker, "login at controllers.*the token has expired")
        late = self.enter_context(Process(self.folder / "late.log"))
        late.launch([MOLDAU, "topic", "list", "-b", f"127.0.0.1:{self.port}", "--timeout", "120",
                     "--command-config",
                     write_properties(self.folder / "late", self.client("late"))])
        late.wait("a new command meets the outage", lambda: "late" in self.sources.refused)
        self.sources.life, self.sources.away = 3600, False
        expect(late.process.wait() == 0, "the new command has not waited for the provider")
        self.pass_record("third-record")  # The files are still missing.
        for name in self.stores:
            self.reissue(name, 500)
        self.wait_until_quiet()

        def has_expired(name):
            # A certificate that ends before it is read is not taken.
            if reported(FAILING, *self.stores[name]) == 1:
                self.reissue(name, 4 / DAY)
            return "certificate-expired" in problems(self.stores[name][0])

        for name in self.stores:
            self.reissue(name, 4 / DAY)
        for name in self.stores:
            self.main.wait(f"the {name}'s certificate ends", lambda name=name: has_expired(name))


@guards("access")
def test_all_holders_go_through_renewal_outage_and_expiry(folder):
    with Walk() as walk:
        walk.start(folder)
        walk.renewal()
        walk.outage()
        walk.expiry()


def test_the_authority_of_the_chain_in_use_counts(folder):
    is_authority = ["basicConstraints=critical,CA:TRUE"]
    certify(folder, "root", "/CN=root", extensions=is_authority, days=2)
    certify(folder, "namesake", "/CN=root", extensions=is_authority)
    certify(folder, "prolonged", "/CN=root", extensions=is_authority, key="root")
    certify(folder, "middle", "/CN=middle", "root", is_authority)
    certify(folder, "leaf", "/CN=node", "middle")
    with Cluster(folder, 1, {"moldau.tls.reload.ms": 100}, start=False) as cluster:
        add_listener(cluster, "DOOR", "SSL", settings={
            "ssl.keystore.location": joined(folder, "own.pem", "leaf.pem", "middle.crt"),
            "ssl.truststore.location": joined(folder, "trust.pem", "root.crt", "namesake.crt")})
        cluster.format()
        cluster.start()
        cluster.wait("check warns", lambda: re.search(
            "certificate-expiring: .*listener DOOR.*CN=root.*2 days", findings(cluster)))
        cluster.wait_for_line(cluster[1], "CN=root expires")
        joined(folder, "trust.pem", "root.crt", "prolonged.crt")
        cluster.wait("the prolonged authority counts", lambda: not problems(cluster[1]))


def test_a_token_that_a_link_stores_is_announced_until_it_is_replaced_or_deleted(folder):
    signer = Signer(folder, "signer", "EC")
    keys = replace(folder / "keys.json", json.dumps({"keys": [signer.jwk]}))
    settings = {"sasl.enabled.mechanisms": "OAUTHBEARER",
                "sasl.oauthbearer.jwks.endpoint.url": f"file://{keys}",
                "sasl.oauthbearer.expected.issuer": ISSUER,
                "sasl.oauthbearer.expected.audience": AUDIENCE}

    def login(days):
        return ("--source-sasl-token-file",
                replace(folder / "token", signer.token(exp=time.time() + days * DAY)))

    def wait_for_warning():
        standby.wait("check warns", lambda: re.search(
            "credential-expiring: .*token of link main.*2 days", findings(standby)))

    with (Cluster(folder / "main", 1, settings, start=False) as main,
          Cluster(folder / "standby", 1, start=False) as standby):
        port = add_listener(main, "DOOR", "SASL_PLAINTEXT")[1]
        main.format()
        standby[1].format(cluster_id="c3RhbmRieS1vZi1tYWluLQ")
        main.start()
        standby.start()
        main.create_topic("t", 1)
        standby.run("link", "create", "main", "--source", f"127.0.0.1:{port}", "--topics", "t",
                    *login(2))
        wait_for_warning()
        standby.run("link", "alter", "main", *login(90))
        standby.wait("the new token counts", lambda: reported(
            END, standby[1], "link main", "token") > time.time() + 89 * DAY)
        expect(not problems(standby[1]), "a token of 90 days is a problem")
        standby.run("link", "alter", "main", *login(2))
        wait_for_warning()
        standby.run("link", "failover", "main")
        standby.run("link", "delete", "main")
        standby.wait("nothing warns", lambda: not problems(standby[1]))


def test_a_command_outlives_the_key_that_signed_its_token(folder):
    signers = [Signer(folder, "withdrawn", "EC")]
    with contextlib.ExitStack() as stack:
        sources = stack.enter_context(Sources(signers))
        sources.life = 3600
        cluster = stack.enter_context(Cluster(folder, 1, {
            "sasl.enabled.mechanisms": "OAUTHBEARER",
            "sasl.oauthbearer.jwks.endpoint.url": f"{sources.url}/keys",
            "sasl.oauthbearer.expected.issuer": ISSUER,
            "sasl.oauthbearer.expected.audience": AUDIENCE}, start=False))
        port = add_listener(cluster, "DOOR", "SASL_PLAINTEXT")[1]
        cluster.format()
        cluster.start()
        cluster.create_topic("t", 1)
        login = ["-b", f"127.0.0.1:{port}", "--timeout", "120", "--command-config",
                 write_properties(folder / "profile", {
                     "security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "OAUTHBEARER",
                     **sources.login("ann")})]
        command = stack.enter_context(Process(folder / "out"))
        command.launch([MOLDAU, "consume", "t", "--from", "beginning", *login])
        cluster.run("produce", "t", text="first-record\n")
        command.wait("it reads", lambda: "first-record" in command.log.read_text())
        cluster[1].stop()
        signers[0] = Signer(folder, "successor", "EC")
        cluster.start()
        cluster.run("produce", "t", text="second-record\n")
        command.wait("it reads on", lambda: "second-record" in command.log.read_text())


def test_a_command_reads_its_password_file_again(folder):
    def users(password):
        return {"listener.name.door.plain.sasl.jaas.config":
                "org.apache.kafka.common.security.plain.PlainLoginModule required "
                f'user_ann="{password}";'}

    settings = {"sasl.enabled.mechanisms": "PLAIN", **users("one")}
    with Cluster(folder, 1, settings, start=False) as cluster, Process(folder / "out") as command:
        port = add_listener(cluster, "DOOR", "SASL_PLAINTEXT")[1]
        cluster.format()
        cluster.start()
        cluster.create_topic("t", 1)
        login = ["-b", f"127.0.0.1:{port}", "--sasl-user", "ann", "--sasl-mechanism", "PLAIN",
                 "--timeout", "120", "--sasl-password-file"]
        cluster.run("topic", "describe", "t", *login, "/dev/stdin", text="one\n")
        command.launch([MOLDAU, "consume", "t", "--from", "beginning", *login,
                        replace(folder / "password", "one\n")])
        cluster.run("produce", "t", text="first-record\n")
        command.wait("it reads", lambda: "first-record" in command.log.read_text())
        replace(folder / "password", "two\n")
        for password in ("one", "two"):  # At first the file is ahead of the cluster.
            cluster[1].stop()
            cluster[1].settings |= users(password)
            cluster.start()
            record = f"record-{password}"
            cluster.run("produce", "t", text=f"{record}\n")
            command.wait("it reads on", lambda record=record: record in command.log.read_text())
