"""A secret is planted in every place that takes one, and looked for in all that a node shows."""

import base64
import json
import re
import subprocess

from tests.lib.authority import Authority
from tests.lib.client import Client
from tests.lib.harness import MOLDAU, ROOT, WAIT_SECONDS_MAX, Cluster, expect, guards
from tests.lib.ports import free_ports
from tests.lib.regions import Region

MARK = "planted-secret-mark"
PLAIN = "org.apache.kafka.common.security.plain.PlainLoginModule"
JAAS = f'{PLAIN} required username="ann" password="{MARK}" user_ann="{MARK}";'

# The messages with a field that is not bytes, and whose name suggests a secret. A trace shows bytes
# by their size.
PLANTED = {"AlterConfigs request", "IncrementalAlterConfigs request", "CreateTopics request",
           "ManageLink request", "ChangeLinks request", "StageFork request",
           "ManageTier request",
           "DescribeConfigs response", "CreateTopics response", "ConfigRecord"}
HARMLESS = {"AlterClientQuotas request", "DescribeClientQuotas response", "ClientQuotaRecord",
            "ManageTier response",  # counts
            "PlanFork response", "VisitSource response",  # topic settings
            "StreamsGroupHeartbeat request", "StreamsGroupDescribe response"}  # and client tags


@guards("access")
def test_every_message_that_could_hold_a_secret_is_tried(_folder):
    suspects = set()
    for path in (ROOT / "schema").glob("*/*.schema"):
        schema = path.read_text()
        head = re.search(r"^(request|response|metadata) (\w+)", schema, re.M)
        if head and re.search(r"^ *(value|\w*(password|secret|hmac|credential|token)): (?!bytes)",
                              schema, re.M):
            suspects.add(head[2] if head[1] == "metadata" else f"{head[2]} {head[1]}")
    expect(suspects == PLANTED | HARMLESS,
           f"hide these in request_trace.cc, and plant one here: {suspects ^ (PLANTED | HARMLESS)}")


def moldau(*arguments):
    done = subprocess.run([MOLDAU, *map(str, arguments)], capture_output=True, text=True,
                          errors="replace", timeout=WAIT_SECONDS_MAX, check=False)
    return done.stdout + done.stderr


def expect_hidden(shown, *more):
    forms = [MARK, MARK.encode().hex(), *more]
    # Base64 has three forms, by the position in the whole.
    forms += [base64.b64encode(MARK[start:].encode()).decode()[:12] for start in range(3)]
    for place, content in shown.items():
        for line in content.splitlines():
            expect(not any(form in line for form in forms), f"{place} shows a secret: {line[:900]}")


def password_keys(cluster):
    return [each["key"] for each in cluster.query("config", "describe", "broker", 1, "--all")
            if each["sensitive"] and not each["key"].startswith("listener.")]


def plant_settings(cluster, run):
    keys = password_keys(cluster)
    expect({"sasl.jaas.config", "ssl.keystore.key", "delegation.token.secret.key"} <= set(keys),
           keys)
    names = [prefix + key for key in keys for prefix in ("", "listener.name.users.")]
    with Client(cluster[1].bootstrap) as raw:
        for name in [*names, "my.plugin.key"]:
            raw.alter_configs(4, "1", {name: MARK})
            raw.create_topics(["never"], {name: MARK})
    for name in [*names, "my.plugin.key"]:
        run("config", "set", "broker", 1, f"{name}={MARK}")
    for flags in ([], ["--json"], ["--dry-run"]):
        run("config", "set", "broker", 1, f"listener.name.users.plain.sasl.jaas.config={JAAS}",
            *flags, status=0)
    run("config", "set", "broker", 1, f'listener.name.users.plain.sasl.jaas.config=A "{MARK}')
    run("config", "set", "broker", 1, "ssl.key.password=", MARK, status=2)
    return keys


def plant_links(cluster, run, own):
    (cluster.folder / "password").write_text(MARK + "\n")
    (cluster.folder / "client.properties").write_text(
        f"security.protocol=SASL_SSL\nsasl.mechanism=PLAIN\nsasl.jaas.config={JAAS}\n"
        f"ssl.key.password={MARK}\nssl.keystore.password={MARK}\nssl.keystore.type=PEM\n"
        f"ssl.keystore.location={own}\n")
    for name, flags in (("one", ["--source-sasl-user", "ann", "--source-sasl-mechanism", "PLAIN",
                                 "--source-sasl-password-file", cluster.folder / "password"]),
                        ("two", ["--source-config", cluster.folder / "client.properties"]),
                        ("three", ["--source-sasl-token-file", cluster.folder / "password"])):
        run("link", "create", name, "--source", cluster.users, "--topics", "none", *flags, status=0)
        run("link", "describe", name, "--json", status=0)


@guards("access")
def test_no_output_shows_a_planted_secret(folder):
    own = Authority(folder).issue("link")
    cluster = Cluster(folder, 1, {
        "inter.broker.listener.name": "PLAINTEXT", "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-512",
        "listener.security.protocol.map":
            "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,USERS:SASL_PLAINTEXT",
        "listener.name.users.plain.sasl.jaas.config": JAAS, "delegation.token.secret.key": MARK,
        "remote.log.storage.system.enable": "true", "moldau.tier.url": f"file://{folder}/store",
        "moldau.audit.file": folder / "trail.jsonl"})
    node, cluster.users = cluster[1], f"127.0.0.1:{free_ports(1)[0]}"
    node.settings["listeners"] += f",USERS://{cluster.users}"
    node.command += ["--log-level", "trace"]
    shown = {}

    def run(*arguments, status=None, **options):
        done = cluster.run(*arguments, status=status, **options)
        shown[f"{arguments[:2]} {len(shown)}"] = done.stdout + done.stderr

    with cluster:
        with Client(cluster.users, "ann", MARK) as raw:
            hmac = raw.create_token()[1]
        run("user", "set", "bob", text=MARK + "\n", status=0)
        run("topic", "create", "t", status=0)
        run("produce", "t", text="a record to fork\n", status=0)
        run("topic", "fork", "t", "fork", status=0)
        plant_links(cluster, run, own)
        keys = plant_settings(cluster, run)
        run("tier", "sync", status=0)
        for path in folder.glob("store/*/backups/*"):
            shown[str(path)] = path.read_text(errors="replace")
        node.stop()
        node.settings |= {key: MARK for key in keys if key != "sasl.jaas.config"}
        cluster.start()
        for command in ("config list", "config describe broker 1 --all", "user list", "link list",
                        "cluster", "check", "metrics"):
            run(*command.split())
            run(*command.split(), "--json")
        paths = json.loads(node.get("/v1/openapi.json")[1])["paths"]
        for path in ["/metrics", "/readyz", *(path for path in paths if path != "/v1/events")]:
            shown[path] = node.get(re.sub(r"\{\w+\}", "t", path))[1]
        run("consume", "__moldau_audit", "--from", "beginning", "--exit", status=0)
        node.stop()
        metadata = node.data / "__cluster_metadata-0"
        copy = folder / "copy.log"
        copy.write_bytes(min(metadata.glob("*.log")).read_bytes())
        shown |= {"the dump of a copy": moldau("log", "dump", copy, "--records"),
                  "that dump as JSON": moldau("log", "dump", copy, "--records", "--json"),
                  "the log": node.log.read_text(), "the dump": moldau("log", "dump", metadata),
                  "the dump as JSON": moldau("log", "dump", metadata, "--json", "--records"),
                  "the audit file": (folder / "trail.jsonl").read_text(),
                  "the check of the file": moldau("check", node.file)}
    for message in PLANTED - {"ConfigRecord"}:
        expect(message.replace(" r", "R") + "(" in shown["the log"], f"no {message} was traced")
    expect('sasl.jaas.config", value="[hidden]"' in shown["the dump"], "the dump lacks the setting")
    expect('value="[hidden]"' in shown["the dump of a copy"], "the copy's dump hides nothing")
    expect(set(re.findall(r'secret="(\S+)"', shown["the log"])) == {"A" * 22}, "a fork's secret")
    expect_hidden(shown, own.read_text().splitlines()[1], base64.b64encode(hmac).decode(),
                  hmac.hex(), base64.b64encode(own.read_bytes()).decode()[60:120])


@guards("access")
def test_no_error_repeats_a_secret(folder):
    key = Authority(folder).issue("own").with_suffix(".key").read_text()
    sasl = "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT\n" \
           "sasl.enabled.mechanisms=PLAIN\nsasl.mechanism.inter.broker.protocol=PLAIN\n" \
           "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n"
    tls = "listener.security.protocol.map=PLAINTEXT:SSL,CONTROLLER:PLAINTEXT\n" \
          "security.protocol=SSL\nssl.keystore.type=PEM\nssl.keystore.certificate.chain=none\n"
    mistakes = [sasl + "".join(f"{prefix}sasl.jaas.config={jaas}\n"
                               for prefix in ("", "listener.name.plaintext.plain."))
                for jaas in (f'{PLAIN} required password="{MARK};', f"{PLAIN} {MARK};",
                             f"{PLAIN} required password={MARK} {MARK};", f"{MARK}",
                             f'{PLAIN} required password="\\u{MARK}";',
                             f'{PLAIN} required\n password="{MARK}";')]
    mistakes += [f"{tls}ssl.keystore.key={key}", f"{tls}ssl.keystore.key={MARK}\n",
                 f"{tls}ssl.key.password={MARK}\nssl.keystore.key=" + key[:90].replace("\n", " ")]
    node = Cluster(folder, 1)[1]
    node.format()
    base, shown = node.file.read_text(), {}
    for number, mistake in enumerate(mistakes):
        node.file.write_text(base + mistake)
        shown |= {f"start {number}": moldau("start", node.file),
                  f"check {number}": moldau("check", node.file),
                  f"client {number}": moldau("topic", "list", "--command-config", node.file, "-b",
                                             node.bootstrap, "--timeout", 0.1)}
    expect(all(shown.values()), shown)
    expect_hidden(shown, key.splitlines()[1][:40], key.splitlines()[2][:40])


def new_key():
    return subprocess.run(["openssl", "rand", "-base64", "32"], check=True, capture_output=True,
                          text=True).stdout


@guards("access")
def test_the_credentials_of_links_are_encrypted(folder):
    source = Region(folder, "west", settings={
        "inter.broker.listener.name": "PLAINTEXT", "sasl.enabled.mechanisms": "PLAIN",
        "listener.security.protocol.map":
            "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,USERS:SASL_PLAINTEXT",
        "listener.name.users.plain.sasl.jaas.config": JAAS})
    users = f"127.0.0.1:{free_ports(1)[0]}"
    source[1].settings["listeners"] += f",USERS://{users}"
    (folder / "password").write_text(MARK + "\n")
    login = ["--source-sasl-user", "ann", "--source-sasl-mechanism", "PLAIN",
             "--source-sasl-password-file", folder / "password"]
    keys, first, second = folder / "keys", new_key(), new_key()
    with source, Region(folder, "east", settings={"moldau.links.key.file": keys}) as east:
        def is_stored():
            return any(MARK.encode() in path.read_bytes()
                       for path in (east[1].data / "__cluster_metadata-0").iterdir())

        def restart():
            east[1].stop()
            east.start()

        def expect_copying():
            source.write("t", ["record"])
            east.wait("it has all", lambda: east.values("t") == source.values("t"))

        source.create_topic("t", 1)
        create = ("link", "create", "west", "--source", users, "--topics", "t", *login)
        east.refuses(f"cannot use moldau.links.key.file {keys}", *create)
        keys.write_text(f"{MARK}\n")
        east.refuses("line 1 is not 32 bytes in Base64", *create)
        keys.write_text(first)
        east.run(*create)
        expect_copying()
        before = east.link("west")["security"]
        expect("encrypted with key" in before and not is_stored(), before)

        keys.write_text(second)
        restart()
        east.wait("the link names the key", lambda: f"it lacks the key {before[-8:]}" in (
            east.link("west")["problem"] or ""))
        east.refuses("lacks the key", "link", "encrypt", "west")
        keys.write_text(f"# the new one first\n{second}\n{first}")
        expect_copying()
        east.run("link", "encrypt", "west")
        keys.write_text(second)
        restart()
        expect_copying()
        expect(east.link("west")["security"] != before and not is_stored(), "it has the old key")

        east.run("link", "decrypt", "west")
        expect(is_stored(), "the password is still encrypted")
        restart()
        expect_copying()
        expect("run: moldau link encrypt west" in east[1].log.read_text(), "it does not warn")
        east.run("link", "encrypt", "west")
        expect("encrypted with key" in east.link("west")["security"], "it is not encrypted")
        expect_hidden({"the log": east[1].log.read_text()}, first.strip(), second.strip())
