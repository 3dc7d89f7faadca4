"""Whom a trust store lets in, and which chain a key store shows."""

import os
import re
import subprocess
import types

from tests.lib.authority import (
    PASSWORD, TlsCluster, as_pkcs12, certify, is_served, joined, keytool, tool,
)
from tests.lib.harness import MOLDAU, WAIT_SECONDS_MAX, expect, guards

AUTHORITY = ["basicConstraints=critical,CA:TRUE"]
HERE = ["subjectAltName=IP:127.0.0.1"]


def renewed_intermediate(folder):
    """root, middle, the expired `former` with the key of middle, and `leaf` of middle."""
    certify(folder, "root", "/CN=root", None, AUTHORITY)
    certify(folder, "middle", "/CN=middle", "root", AUTHORITY)
    certify(folder, "former", "/CN=middle", "root", AUTHORITY, days=-1, key="middle")
    certify(folder, "leaf", "/CN=leaf", "middle", HERE)
    return joined(folder, "chain.pem", "leaf.pem", "middle.crt", "root.crt")


def as_jks(pkcs12):
    store = pkcs12.with_suffix(".jks")
    keytool(store.parent, "-importkeystore", "-srckeystore", pkcs12, "-srcstorepass", PASSWORD,
            "-destkeystore", store, "-deststoretype", "JKS", "-deststorepass", PASSWORD)
    return store


def with_entry(store, certificate, alias="b"):
    """By their hashes, Java writes the aliases a and b of a JKS store before that of the key."""
    longer = store.with_stem(f"{store.stem}-and-{certificate}")
    longer.write_bytes(store.read_bytes())
    keytool(store.parent, "-importcert", "-alias", alias, "-file", f"{certificate}.crt",
            "-keystore", longer, "-storepass", PASSWORD)
    return longer


def check_clients(cluster, cases, settings=None):
    """Each case: a trust store, the clients that it lets in, and the others with their reasons."""
    addresses = cluster.add_listeners({
        name: {"client.auth": "required", "truststore.location": store,
               "truststore.password": PASSWORD}
        for name, (store, _, _) in cases.items()
    })
    cluster[1].settings |= settings or {}
    cluster.format()
    cluster.start()
    for name, (_, served, refused) in cases.items():
        for own in [*served, *refused]:
            found = is_served(addresses[name], cluster.authority, cluster.folder / f"{own}.pem")
            expect(found == (own in served), f"{name} serves {own}: {found}")
            if not found:
                cluster.wait_for_line(cluster[1], f"listener {name.upper()},.*{refused[own]}")


@guards("access")
def test_a_store_trusts_the_entries_that_java_trusts(folder):
    with TlsCluster(folder, start=False) as cluster:
        keyed = as_pkcs12(renewed_intermediate(folder))
        certify(folder, "sibling", "/CN=sibling", "middle")
        certify(folder, "cousin", "/CN=cousin", "root")
        bare = as_pkcs12(folder / "middle.crt", "-nokeys")
        strangers = {"sibling": "not trusted", "cousin": "not trusted"}
        check_clients(cluster, {
            "pkcs12": (keyed, ["leaf", "chain"], strangers),
            "jks": (as_jks(keyed), ["leaf", "chain"], strangers),
            "marked": (with_entry(keyed, "middle"), ["leaf", "sibling"], {"cousin": "not trusted"}),
            "bare": (bare, ["sibling"], {"cousin": "not trusted"}),
        })
        warned = re.findall(r"listener (\w+): .*their issuers are not", cluster[1].log.read_text())
        expect(sorted(warned) == ["JKS", "PKCS12"], f"warned of {warned}")


@guards("access")
def test_no_trusted_certificate_hides_another(folder):
    with TlsCluster(folder, start=False) as cluster:
        renewed_intermediate(folder)
        for name in ("first", "second", "forged"):
            certify(folder, name, "/CN=twin", None, AUTHORITY)
            certify(folder, f"of-{name}", "/CN=app", name)
            certify(folder, f"self-{name}", "/CN=self")
        certify(folder, "rekeyed", "/CN=middle", "root", AUTHORITY)

        def store(*names):
            return joined(folder, "-".join(names) + ".trust", *[f"{name}.crt" for name in names])

        check_clients(cluster, {
            "twins": (store("first", "second"), ["of-first", "of-second"],
                      {"of-forged": "has not signed"}),
            "selves": (store("self-first", "self-second"), ["self-first", "self-second"],
                       {"self-forged": "not trusted"}),
            "expired": (store("former", "root"), ["chain"], {"leaf": "CN=middle has expired"}),
            "renewed": (store("former", "middle"), ["chain", "leaf"], {}),
            "rekeyed": (store("rekeyed", "root"), ["chain"], {"leaf": "has not signed"}),
        })


@guards("access")
def test_unfit_and_weak_certificates_are_refused(folder):
    with TlsCluster(folder, start=False) as cluster:
        certify(folder, "root", "/CN=root", None, AUTHORITY, digest="sha1")
        certify(folder, "late", "/CN=late", None, AUTHORITY, days=-1)
        certify(folder, "signer", "/CN=signer", None, ["keyUsage=keyCertSign"])
        tool(folder, "openssl", "genrsa", "-out", "small.key", 1024)
        certify(folder, "fit", "/CN=fit", "root", ["keyUsage=digitalSignature"])
        certify(folder, "agreeing", "/CN=a", "root", ["keyUsage=keyAgreement"])
        certify(folder, "server", "/CN=s", "root", ["extendedKeyUsage=serverAuth"])
        certify(folder, "any", "/CN=any", "root", ["extendedKeyUsage=anyExtendedKeyUsage"])
        certify(folder, "sha1", "/CN=sha1", "root", digest="sha1")
        certify(folder, "short", "/CN=short", "root", key="small")
        certify(folder, "namesake", "/CN=root", "root")
        for issuer in ("late", "signer", "fit"):
            certify(folder, f"of-{issuer}", f"/CN=of-{issuer}", issuer)
        joined(folder, "of-fit.pem", "of-fit.pem", "fit.crt")
        check_clients(cluster, {
            "all": (joined(folder, "trust.pem", "root.crt", "late.crt", "signer.crt"), ["fit"], {
                "agreeing": "CN=a is refused.*digitalSignature",
                "server": "CN=s is refused.*clientAuth",
                "any": "CN=any is refused.*clientAuth",
                "sha1": "CN=sha1 is refused.*too weak",
                "short": "CN=short is refused.*too weak",
                "namesake": "CN=root is refused",
                "of-late": "CN=late has expired",
                "of-signer": "CA:TRUE",
                "of-fit": "CN=of-fit is refused",
            }),
        })


@guards("access")
def test_a_listeners_own_store_wins_and_an_empty_one_trusts_nobody(folder):
    with TlsCluster(folder, start=False) as cluster:
        certify(folder, "root", "/CN=root", None, AUTHORITY)
        certify(folder, "guest", "/CN=guest", "root")
        keytool(folder, "-importcert", "-alias", "a", "-file", "root.crt", "-keystore", "empty.jks",
                "-storetype", "JKS", "-storepass", PASSWORD)
        keytool(folder, "-delete", "-alias", "a", "-keystore", "empty.jks", "-storepass", PASSWORD)
        check_clients(cluster, {
            "own": (folder / "root.crt", ["guest"], {"node": "not trusted"}),
            "empty": (folder / "empty.jks", [], {"node": "has no cert", "guest": "CN=guest"}),
        }, {"ssl.truststore.certificates": cluster.authority.pem.read_text().replace("\n", " ")})


def test_a_key_shows_its_own_chain(folder):
    with TlsCluster(folder, start=False) as cluster:
        whole = as_pkcs12(renewed_intermediate(folder))
        certify(folder, "earlier", "/CN=leaf", "middle", HERE, days=-1, key="leaf")
        certify(folder, "selfmade", "/CN=leaf", None, HERE, key="leaf")
        mixed = joined(folder, "mixed.pem", "leaf.pem", "former.crt", "middle.crt")
        stores = {
            "jks": with_entry(with_entry(as_jks(whole), "former"), "selfmade", "a"),
            "pkcs12": with_entry(whole, "selfmade"),
            "lone": with_entry(as_jks(as_pkcs12(folder / "leaf.pem")), "middle"),
            "pem": mixed,
            "appended": joined(folder, "appended.pem", "earlier.pem", "leaf.crt", "middle.crt"),
            "bags": as_pkcs12(mixed),
        }
        addresses = cluster.add_listeners({
            name: {"keystore.location": store, "keystore.password": PASSWORD}
            for name, store in stores.items()
        })
        cluster.format()
        cluster.start()
        for name, address in addresses.items():
            expect(is_served(address, types.SimpleNamespace(pem=folder / "root.crt")), name)


@guards("access")
def test_a_command_finds_the_systems_authorities_or_says_that_there_are_none(folder):
    if subprocess.run(["unshare", "-rm", "true"], capture_output=True, check=False).returncode:
        print("no mount namespace here: the system's bundle is not tested")
        return
    with TlsCluster(folder) as cluster:
        script = 'mount --bind "$0" /etc && exec "$@"'
        plain = {key: value for key, value in os.environ.items() if not key.startswith("SSL_CERT")}
        for number, bundle in enumerate(["ssl/certs/ca-certificates.crt", "ssl/cert.pem",
                                         "pki/tls/certs/ca-bundle.crt", "elsewhere"]):
            etc = folder / f"etc-{number}"
            (etc / bundle).parent.mkdir(parents=True)
            (etc / bundle).write_text(cluster.authority.pem.read_text())
            done = subprocess.run(
                ["unshare", "-rm", "sh", "-c", script, etc, MOLDAU, "topic", "list", "--tls", "-b",
                 cluster.bootstrap],
                capture_output=True, text=True, env=plain, timeout=WAIT_SECONDS_MAX, check=False)
            told = "has no bundle of authorities" in done.stderr
            expect(told if bundle == "elsewhere" else done.returncode == 0, f"{bundle}: {done}")
