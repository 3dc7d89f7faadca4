"""A file of settings means what its author sees, or nothing starts. `check` says so before."""

import json
import subprocess

from tests.lib.harness import MOLDAU, WAIT_SECONDS_MAX, Cluster, expect, guards

SASL = ("listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT\n"
        "sasl.enabled.mechanisms=PLAIN\nsasl.mechanism.inter.broker.protocol=PLAIN\n")
PROVIDER = ("config.providers=dir\nconfig.providers.dir.class="
            "org.apache.kafka.common.config.provider.DirectoryConfigProvider\n")


def moldau(*words, cwd=None):
    return subprocess.run([MOLDAU, *map(str, words)], capture_output=True, text=True, check=False,
                          cwd=cwd, timeout=WAIT_SECONDS_MAX)


def refusals_of_check(file):
    found = json.loads(moldau("check", file, "--json", cwd=file.parent).stdout)
    return " ".join(each["what"] for each in found if each["rule"] in ("invalid", "unresolved"))


@guards("access")
def test_check_refuses_what_the_start_refuses(folder):
    with Cluster(folder, 1) as cluster:
        node = cluster[1]
        node.stop()
        sound = node.file.read_text()
        (folder / "latin").write_bytes(b'KafkaServer { M required user_\xe9="a"; };')
        expect(not refusals_of_check(node.file), "a sound file is refused")
        for lines, words in (
                ("\u00a0\u00a0log.retention.hours=2160", "U+00A0"),
                ("alter.config.policy.class.name=com.example.Policy", "loads no Java"),
                ("authorizer.class=StandardAuthorizer", "authorizer.class.name?"),
                ("super.users=User:a,User:b", "matches nothing"),
                ("broker.rack=eu/a # Paris", "a comment"),
                (f"log.dirs={node.data} # the big disk", "a comment"),
                (f'metadata.log.dir="{node.data}"', "quotes"),
                ("log.dirs=~/data", "a tilde"),
                (f"moldau.tier.url=file://{folder}/tier # on NFS", "moldau.tier.url"),
                ("moldau.tier.url=s3://b--use1-az4--x-s3\nmoldau.tier.s3.region=us-east-1",
                 "S3 Express"),
                (f"{SASL}moldau.sasl.jaas.file={folder}/latin", "UTF-8"),
                (f"{PROVIDER}broker.rack=${{dir:{folder}:latin}}", "UTF-8"),
                ("moldau.http.tls=true\nssl.keystore.location=absent.pem", "absent.pem")):
            node.file.write_text(f"{sound}{lines}\n", encoding="utf-8")
            before = sorted(folder.rglob("*"))
            done = moldau("start", node.file, cwd=node.file.parent)
            expect(done.returncode in (1, 2) and words in done.stdout + done.stderr, f"{done}")
            expect(words in refusals_of_check(node.file), f"check takes {lines}")
            expect(sorted(folder.rglob("*")) == before, f"{lines} has made a file")

        node.data = node.data.rename(f"{node.data} # the big disk")
        node.settings["log.dirs"] = node.data
        cluster.start()
        expect(not refusals_of_check(node.file), "existing data is refused for its name")


@guards("access")
def test_the_files_of_clients_and_edges_are_judged_too(folder):
    folder.mkdir(parents=True, exist_ok=True)
    file = folder / "client.properties"
    for line, words in (("security.protocl=SSL", "did you mean security.protocol?"),
                        ("security.protocol\u200b=SSL", "U+200B")):
        for prefix, command in (("", ("topic", "list", "--profile")), ("cluster.", ("edge", "-c"))):
            file.write_text(f"{prefix}{line}\n", encoding="utf-8")
            done = moldau(*command, file)
            expect(done.returncode == 2 and words in done.stderr, f"{done}")
