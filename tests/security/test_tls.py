"""One node with TLS: stores, data, refusals, and certificates that change while it runs."""

import base64
import json
import random
import socket
import ssl
import subprocess

from tests.lib.authority import (
    PASSWORD, Authority, TlsCluster, as_pkcs12, ask_versions, connect, endpoint, is_served, joined,
    keytool, serial, tool,
)
from tests.lib.harness import MOLDAU, QUERY_SECONDS, expect, guards

AUTHORIZER = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"


def test_records_of_every_size_come_back_also_from_files(folder):
    chance = random.Random(1)
    sizes = [1, 100, 16383, 16384, 16385, 131072, 900_000] * 3
    text = "".join(chance.randbytes(size).hex()[:size] + "\n" for size in sizes)
    with TlsCluster(folder) as cluster:
        cluster.create_topic("sizes", 1)
        cluster.run("produce", "sizes", text=text)
        # After a restart nothing is in memory, and the second read finds checked batches.
        cluster[1].stop()
        cluster.start()
        for _ in range(2):
            read = cluster.run("consume", "sizes", "--from", "beginning", "--exit").stdout
            expect(read == text, "consume yields other records")
        read = tool(
            folder,
            "kcat",
            "-Ceq",
            "-b",
            cluster.bootstrap,
            "-t",
            "sizes",
            "-X",
            "security.protocol=ssl",
            "-X",
            f"ssl.ca.location={cluster.authority.pem}",
        )
        expect(read == text, "kcat yields other records")


def test_every_kind_of_store_serves(folder):
    cluster = TlsCluster(folder, start=False)
    node, authority = cluster[1], cluster.authority
    own = authority.issue("rsa", rsa=True)
    keytool(
        folder,
        "-importkeystore",
        "-srckeystore",
        as_pkcs12(own),
        "-srcstorepass",
        PASSWORD,
        "-srcalias",
        "own",
        "-destkeystore",
        "own.jks",
        "-deststoretype",
        "JKS",
        "-deststorepass",
        PASSWORD,
        "-destkeypass",
        "key-sécret",
    )
    hidden = tool(folder, "openssl", "pkcs8", "-topk8", "-in", "rsa.key", "-passout", "pass:hidden")
    saved = folder / "saved.pem"
    saved.write_bytes(b"\xef\xbb\xbf" + own.read_bytes().replace(b"\n", b"\r\n"))
    stores = {
        "jks": {"type": "JKS", "location": folder / "own.jks", "password": PASSWORD},
        "pkcs12": {"type": "PKCS12", "location": own.with_suffix(".p12"), "password": PASSWORD},
        "old": {"type": "JKS", "location": as_pkcs12(cluster.own, "-legacy"), "password": PASSWORD},
        "inline": {
            "key": hidden.replace("\n", " "),
            "certificate.chain": own.with_suffix(".crt").read_text().replace("\n", " "),
        },
        "saved": {"location": saved},
    }
    addresses = cluster.add_listeners(
        {name: {f"keystore.{key}": keys[key] for key in keys} for name, keys in stores.items()}
    )
    node.settings |= {
        "listener.name.jks.ssl.key.password": "key-s\\u00e9cret",
        "listener.name.inline.ssl.key.password": "hidden",
        "listener.name.saved.ssl.enabled.protocols": "TLSv1.3",
    }
    with cluster:
        cluster.format()
        cluster.start()
        for name, address in addresses.items():
            expect(is_served(address, authority, version=ssl.TLSVersion.TLSv1_3), f"{name}: 1.3")
            expect(
                is_served(address, authority, version=ssl.TLSVersion.TLSv1_2) == (name != "saved"),
                f"{name}: 1.2",
            )
        shown = cluster.run("config", "describe", "broker", "1").stdout + node.log.read_text()
        expect("keystore.password" in shown and PASSWORD not in shown, "a password is shown")


def with_hidden_key(folder, name, *cipher):
    tool(folder, "openssl", "pkcs8", "-topk8", "-in", "node.key", "-out", f"{name}.key", *cipher,
         "-passout", f"pass:{PASSWORD}", "-provider", "legacy", "-provider", "default")
    return joined(folder, f"{name}.pem", f"{name}.key", "node.crt")


def test_old_ciphers_and_settings_with_which_kafka_serves(folder):
    cluster = TlsCluster(folder, start=False)
    listeners = {
        f"pbe{number}": {
            "keystore.location": with_hidden_key(folder, cipher, "-v1", cipher),
            "key.password": PASSWORD,
        }
        for number, cipher in enumerate([
            "PBE-MD5-DES", "PBE-SHA1-DES", "PBE-MD5-RC2-64", "PBE-SHA1-RC2-64", "PBE-SHA1-RC2-40",
            "PBE-SHA1-RC2-128", "PBE-SHA1-RC4-40", "PBE-SHA1-RC4-128", "PBE-SHA1-3DES",
        ])
    }
    unserved = "TLS_ECDH_ECDSA_WITH_AES_128_GCM_SHA256"
    addresses = cluster.add_listeners(listeners | {
        "scrypt": {"keystore.location": with_hidden_key(folder, "scrypt", "-scrypt"),
                   "key.password": PASSWORD},
        "suites": {"cipher.suites": f"{unserved},TLS_AES_256_GCM_SHA384"},
        "outgoing": {"endpoint.identification.algorithm": "none"},
        "ruleless": {"principal.mapping.rules": "", "client.auth": "requested"},
    })
    with cluster:
        cluster.format()
        cluster.start()
        for name, address in addresses.items():
            expect(is_served(address, cluster.authority), name)
        cluster.wait_for_line(cluster[1], f"WARN.*is not served: {unserved}")
        expect(not is_served(addresses["ruleless"], cluster.authority, cluster.own), "no rule")


@guards("access")
def test_what_cannot_be_honoured_stops_the_start(folder):
    cluster = TlsCluster(folder, start=False)
    node, store = cluster[1], as_pkcs12(cluster.own)
    cluster.format()
    good = node.settings

    # PBE-MD5-DES with 2^31 - 1 rounds, and eight bytes under it.
    slow = bytes.fromhex("3029301d06092a864886f70d01050330100408") + bytes(8)
    slow += bytes.fromhex("02047fffffff0408") + bytes(8)
    block = "-----BEGIN {0}-----\n{1}\n-----END {0}-----\n"
    (folder / "slow.pem").write_text(
        block.format("ENCRYPTED PRIVATE KEY", base64.b64encode(slow).decode())
    )

    def hidden(name, *cipher):
        store = with_hidden_key(folder, name, *cipher)
        return {"ssl.keystore.location": store, "ssl.key.password": PASSWORD}

    for settings, said in [
        ({"ssl.keystore.location": ""}, "has no certificate"),
        ({"ssl.keystore.location": folder / "none"}, "cannot read ssl.keystore.location"),
        ({"ssl.keystore.location": cluster.authority.pem}, "has no private key"),
        (
            {"ssl.keystore.location": store, "ssl.keystore.password": "not-this"},
            "password is wrong",
        ),
        ({"ssl.keystore.location": folder / "slow.pem"}, "more than 20000000 rounds"),
        (hidden("aes", "-v2", "aes-128-cbc") | {"ssl.key.password": "not-this"}, "or wrong"),
        (hidden("des", "-v1", "PBE-MD5-DES") | {"ssl.key.password": "not-this"}, "or wrong"),
        (hidden("cast", "-v2", "cast5-cbc"), "encrypted with cast5-cbc"),
        ({"ssl.truststore.location": "", "ssl.truststore.password": "not-this"}, "without its"),
        ({"ssl.endpoint.identification.algorithm": "none"}, "it is https, or empty"),
        ({"ssl.keystore.type": "PKCS11"}, "ssl.keystore.type=PKCS11"),
        ({"ssl.enabled.protocols": "TLSv1.1"}, "needs TLSv1.2 or TLSv1.3"),
        ({"ssl.cipher.suites": "TLS_RSA_WITH_NULL_SHA256"}, "is not served"),
        ({"ssl.client.auth": "required", "ssl.truststore.location": ""}, "trusts nobody"),
        ({"ssl.principal.mapping.rules": "RULE:(/x/"}, "rule 1"),
        ({"ssl.engine.factory.class": "com.example.Engines"}, "com.example.Engines"),
        ({"principal.builder.class": "com.example.Names"}, "com.example.Names"),
    ]:
        node.settings = good | settings
        node.write_settings()
        done = subprocess.run(node.command, capture_output=True, text=True, timeout=60, check=False)
        output = done.stdout + done.stderr
        expect(
            done.returncode in (1, 2) and said in output and "not-this" not in output,
            f"{settings}: {done.returncode} {output}",
        )


@guards("access")
def test_certificates_of_clients_are_checked_and_named(folder):
    settings = {
        "ssl.client.auth": "required",
        "authorizer.class.name": AUTHORIZER,
        "super.users": "User:CN=node;User:alice",
        "ssl.principal.mapping.rules": "RULE:^CN=(.*),O=Shop$/$1/L,RULE:^(CN=node)$/$1/",
    }
    with TlsCluster(folder, settings=settings) as cluster:
        node, authority = cluster[1], cluster.authority
        refused = {
            "has shown no certificate": None,
            "certificate has expired": authority.issue("expired", days=-1),
            "issuer CN=other is not trusted": Authority(folder, "other").issue("foreign"),
            "no rule .* gives a name to CN=eve": authority.issue("eve", "/CN=eve"),
        }
        for why, own in refused.items():
            for version in (ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3):
                expect(not is_served(node.bootstrap, authority, own, version), f"served: {why}")
            cluster.wait_for_line(node, why)
        for name, status in (("ALICE", 0), ("Bob", 1)):
            own = authority.issue(name, f"/O=Shop/CN={name}")
            cluster.run(
                "topic",
                "create",
                name,
                status=status,
                flags=["--tls-ca", authority.pem, "--tls-cert", own],
            )
        expect(
            'moldau_tls_handshakes_total{listener="PLAINTEXT",result="failed"} 8'
            in node.get("/metrics")[1],
            "the failures are not counted",
        )


def test_wrong_protocols_are_named_and_silence_blocks_nobody(folder):
    with TlsCluster(folder) as cluster:
        node = cluster[1]
        failed = cluster.run("cluster", "--timeout", QUERY_SECONDS, flags=[], status=1)
        expect("TLS" in failed.stderr, failed.stderr)
        cluster.wait_for_line(node, "speaks Kafka's protocol without TLS")
        halves = [socket.create_connection(endpoint(node.bootstrap)) for _ in range(100)]
        for half in halves[::2]:
            half.sendall(b"\x16\x03\x01\x02\x00\x01")
        expect(is_served(node.bootstrap, cluster.authority), "half handshakes keep others out")
        node.stop()
        for half in halves:
            half.close()


@guards("access")
def test_new_certificates_are_taken_and_unfit_ones_are_not(folder):
    with TlsCluster(folder, settings={"moldau.tls.reload.ms": 100}) as cluster:
        node, authority = cluster[1], cluster.authority

        def rules():
            findings = cluster.run("check", "--json", status=None).stdout
            return {each["rule"] for each in json.loads(findings)}

        before, old = connect(node.bootstrap, authority), serial(node.bootstrap, authority)
        (folder / "torn.pem").write_text(cluster.own.read_text()[:300])
        for store, why in [
            (folder / "torn.pem", "has no END line"),
            (authority.issue("late", days=-1), "has expired"),
            (authority.issue("renamed", "/CN=other"), "ssl.allow.dn.changes"),
            (authority.issue("moved", names="DNS:elsewhere"), "lacks the name IP:127.0.0.1"),
            (Authority(folder, "other").issue("foreign"), "add its issuer"),
        ]:
            store.rename(cluster.own)
            cluster.wait_for_line(node, f"keeps its old certificates.*{why}")
            expect(serial(node.bootstrap, authority) == old, f"taken: {why}")
        expect("certificate-not-reloaded" in rules(), "check does not tell")
        authority.issue("short", days=5).rename(cluster.own)
        cluster.wait("the new one is shown", lambda: serial(node.bootstrap, authority) != old)
        cluster.wait(
            "check warns",
            lambda: {each for each in rules() if "certificate" in each} == {"certificate-expiring"},
        )
        ask_versions(before)
        before.close()

        short, key = (
            serial(node.bootstrap, authority),
            "listener.name.plaintext.ssl.keystore.location",
        )
        failed = cluster.run("config", "set", "broker", 1, f"{key}={folder}/none", status=1)
        expect("cannot read" in failed.stdout + failed.stderr, failed.stderr)
        cluster.run("config", "set", "broker", 1, f"{key}={authority.issue('stored')}")
        cluster.wait("the stored one is shown", lambda: serial(node.bootstrap, authority) != short)


@guards("access")
def test_commands_refuse_a_broker_with_the_wrong_certificate(folder):
    cluster = TlsCluster(folder, start=False)
    authority = cluster.authority
    wrong = {
        "late": (authority.issue("late", days=-1), "has expired"),
        "moved": (authority.issue("moved", names="DNS:elsewhere"), "it is for DNS:elsewhere"),
        "foreign": (Authority(folder, "other").issue("foreign"), "is not trusted"),
    }
    addresses = cluster.add_listeners(
        {name: {"keystore.location": own} for name, (own, _) in wrong.items()}
    )
    profile = folder / "client.properties"
    profile.write_text(
        f"security.protocol=SSL\nssl.truststore.location={authority.pem}\n"
        "ssl.endpoint.identification.algorithm=\n"
    )
    with cluster:
        cluster.format()
        cluster.start()
        for name, (_, why) in wrong.items():
            failed = cluster.run("topic", "list", "-b", addresses[name], status=1)
            expect(why in failed.stderr, f"{name}: {failed.stderr}")
        tool(folder, MOLDAU, "topic", "list", "-b", addresses["moved"], "--command-config", profile)
        expect("certificate-expired" in cluster.run("check", "--json", status=1).stdout, "check")
