"""MIT's KDC for one test: on loopback, with files of its own, and without any DNS lookup.

It needs the group `kerberos` of tools/setup.sh.
"""

import atexit
import os
import pathlib
import shutil
import signal
import subprocess

from tests.lib import ports
from tests.lib.polling import wait_for

REALM = "MOLDAU.TEST"
LOGIN_MODULE = "com.sun.security.auth.module.Krb5LoginModule required"
# Java names a node by the reverse lookup of its address; librdkafka takes the advertised host.
SERVICES = ("kafka/localhost", "kafka/127.0.0.1")


def jaas(keytab, principal):
    """A value of sasl.jaas.config."""
    return (f'{LOGIN_MODULE} useKeyTab=true storeKey=true keyTab="{keytab}" '
            f'principal="{principal}@{REALM}";')


class Kdc:
    """Runs from its creation to the end of a `with`. Give `environment` to each process that uses
    it, and `java_option` to each JVM."""

    def __init__(self, folder, clock_skew=300, realm=REALM):
        self.realm = realm
        self.folder = pathlib.Path(folder).resolve() / "kdc"
        shutil.rmtree(self.folder, ignore_errors=True)
        self.folder.mkdir(parents=True)
        self.log = self.folder / "kdc.log"
        self.config = self.folder / "krb5.conf"
        self.address = f"127.0.0.1:{ports.free_ports(1)[0]}"
        self.environment = {"KRB5_CONFIG": str(self.config),
                            "KRB5CCNAME": f"FILE:{self.folder}/default.cache",
                            "KRB5_KTNAME": f"FILE:{self.folder}/default.keytab",
                            "KRB5_CLIENT_KTNAME": f"FILE:{self.folder}/client.keytab"}
        self.java_option = f"-Djava.security.krb5.conf={self.config}"
        self.own = {**os.environ, **self.environment, "PATH": os.environ["PATH"] + ":/usr/sbin",
                    "KRB5_KDC_PROFILE": str(self.folder / "kdc.conf")}
        self.write_settings(clock_skew)
        self.run("kdb5_util", "create", "-s", "-P", "master-secret")
        self.process = None
        atexit.register(self.stop)
        self.start()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.stop()

    def write_settings(self, clock_skew):
        self.config.write_text(f"""[libdefaults]
default_realm = {self.realm}
clockskew = {clock_skew}
dns_lookup_kdc = false
dns_lookup_realm = false
dns_uri_lookup = false
dns_canonicalize_hostname = false
rdns = false
qualify_shortname = ""
udp_preference_limit = 1
[realms]
{self.realm} = {{
  kdc = {self.address}
}}
""")
        (self.folder / "kdc.conf").write_text(f"""[realms]
{self.realm} = {{
  kdc_listen = {self.address}
  kdc_tcp_listen = {self.address}
  database_name = {self.folder}/principals
  key_stash_file = {self.folder}/stash
  supported_enctypes = aes256-cts-hmac-sha1-96:normal
}}
[dbmodules]
{self.realm} = {{
  disable_last_success = true
  disable_lockout = true
}}
[logging]
default = FILE:{self.log}
""")

    def run(self, *command):
        done = subprocess.run(command, env=self.own, stdin=subprocess.DEVNULL, text=True,
                              capture_output=True, timeout=120, check=False)
        if done.returncode != 0:
            raise AssertionError(f"{command}: {done.stdout}{done.stderr}")
        return done.stdout

    def admin(self, *words):
        return self.run("kadmin.local", "-p", "admin", *words)

    def start(self):
        self.log.write_text("")
        with open(self.log, "ab") as out:
            self.process = subprocess.Popen(["krb5kdc", "-n"], env=self.own, stdout=out, stderr=out)
        wait_for("the KDC", lambda: "commencing operation" in self.log.read_text(), 60,
                 AssertionError)

    def stop(self):
        if self.process is not None:
            self.process.kill()
            self.process.wait()

    def hang(self):
        """It takes connections, and answers nothing until resume()."""
        self.process.send_signal(signal.SIGSTOP)

    def resume(self):
        self.process.send_signal(signal.SIGCONT)

    def keytab(self, name, *principals, life_seconds=36000):
        """Creates the principals that are new, and adds their present keys to the file."""
        path = self.folder / f"{name}.keytab"
        known = self.admin("listprincs").splitlines()
        for principal in principals:
            if f"{principal}@{self.realm}" not in known:
                self.admin("addprinc", "-randkey", "-maxlife", f"{life_seconds}s", principal)
        self.admin("ktadd", "-norandkey", "-k", str(path), *principals)
        return path

    def trust(self, users):
        """Lets the users of another Kdc get tickets here. `config` then knows both realms."""
        for kdc in (self, users):
            kdc.admin("addprinc", "-pw", "shared-secret", f"krbtgt/{self.realm}@{users.realm}")
        with self.config.open("a") as config:
            config.write(f"{users.realm} = {{\n  kdc = {users.address}\n}}\n")

    def change_key(self, principal):
        """No keytab has the new key until keytab() is called again."""
        self.admin("cpw", "-randkey", principal)

    def kinit(self, principal, keytab, *options, cache="default"):
        """The path of the ticket cache. `environment` names the default one."""
        path = self.folder / f"{cache}.cache"
        self.run("kinit", "-k", "-t", str(keytab), "-c", str(path), *options, principal)
        return path
