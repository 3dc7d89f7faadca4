#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""Installs the Debian package into a root folder of its own, and unpacks the container image into
another; in both a node is started as it is meant to be, and records go in and out. The system calls
that it makes are held against the filter of its unit.

usage: tests/packages/run.py PACKAGES LOG_FOLDER      as root, for chroot

PACKAGES is what packaging/build.sh has made, LOG_FOLDER/prefix what `cmake --install` has.
Closes with `N passed, N failed`.
"""

import gzip
import json
import os
import pathlib
import re
import shutil
import signal
import socket
import ssl
import subprocess
import sys
import tarfile

from tests import ROOT
from tests.lib import ports
from tests.lib.outcomes import Checks
import image

START_SECONDS_MAX = 60
# What the package's scripts call, and what they read.
COMMANDS = ["/bin/sh", "/usr/bin/getent", "/usr/sbin/useradd", "/usr/bin/install", "/bin/rm"]
SETTINGS_OF_ACCOUNTS = ["login.defs", "nsswitch.conf"]
ACCOUNTS = {"passwd": "root:x:0:0:root:/root:/bin/sh\n", "group": "root:x:0:\n",
            "shadow": "root:*:19000:0:99999:7:::\n", "gshadow": "root:*::\n"}
DEPENDENCIES = ["libc6", "passwd", "init-system-helpers"]
SETTINGS = "etc/moldau/server.properties"
# What the node asks for where the machine lets it; a container often does not.
IO_URING = {"io_uring_setup", "io_uring_enter", "io_uring_register"}


def run(*command, **options):
    return subprocess.run([str(part) for part in command], capture_output=True, text=True,
                          check=False, **options)


def small_debian(root):
    """A root with as much of Debian as dpkg and the package's scripts need."""
    paths = {path for command in COMMANDS for path in [command, *image.libraries_of(command)]}
    libc = run("dpkg", "--listfiles", "libc6").stdout.split()
    paths.update(path for path in libc if re.search(r"\.so(\.\d+)?$", path))
    for path in paths:
        copy = root / path.lstrip("/")
        copy.parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(path, copy)
    (root / "etc").mkdir()
    for name in SETTINGS_OF_ACCOUNTS:
        shutil.copy(f"/etc/{name}", root / "etc" / name)
    for name, text in ACCOUNTS.items():
        (root / "etc" / name).write_text(text)
    dpkg = root / "var/lib/dpkg"
    (dpkg / "info").mkdir(parents=True)
    (dpkg / "updates").mkdir()
    (dpkg / "status").write_text(run("dpkg-query", "-s", *DEPENDENCIES).stdout)
    (root / "dev").mkdir()
    os.mknod(root / "dev/null", 0o666 | 0o020000, os.makedev(1, 3))


class Service:
    """A process in the root, which tells when it is ready as it would tell systemd. A tracer starts
    it and ends with it."""

    def __init__(self, root, command, user, log, tracer=()):
        self.traced = bool(tracer)
        self.ready = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.ready.bind(f"\0moldau-test-{os.getpid()}")
        self.ready.settimeout(START_SECONDS_MAX)
        name = "@" + self.ready.getsockname()[1:].decode()
        with open(log, "ab") as out:
            self.process = subprocess.Popen(
                [*tracer, "/usr/sbin/chroot", f"--userspec={user}", str(root), *command],
                stdout=out, stderr=out, stdin=subprocess.DEVNULL,
                env={**os.environ, "NOTIFY_SOCKET": name})

    def says(self):
        try:
            return self.ready.recv(100).decode()
        except TimeoutError:
            return "nothing"

    def stop(self):
        if self.traced:  # strace does not pass signals on.
            run("pkill", "-TERM", "-P", self.process.pid)
        elif self.process.poll() is None:
            self.process.send_signal(signal.SIGTERM)
        self.ready.close()
        return self.process.wait(START_SECONDS_MAX)


def with_free_ports(settings):
    """The settings with ports of our own, and where clients find the node."""
    kafka, controller, http = ports.free_ports(3)
    text = settings.read_text().replace("9092", str(kafka)).replace("9093", str(controller))
    if "moldau.http.listener" in text:
        text = text.replace("9644", str(http))
    else:
        text += f"moldau.http.listener=127.0.0.1:{http}\n"
    settings.write_text(text)
    return f"127.0.0.1:{kafka}"


def check_records(checks, name, binary, bootstrap, write):
    if write:
        run(binary, "topic", "create", "-b", bootstrap, "greetings")
        produced = run(binary, "produce", "-b", bootstrap, "greetings", input="one\ntwo\n")
        checks.check(f"{name}: produce", produced.returncode == 0, produced.stderr)
    read = run(binary, "consume", "-b", bootstrap, "greetings", "--from", "beginning", "--exit")
    checks.check(f"{name}: consume", read.stdout == "one\ntwo\n", read.stdout + read.stderr)


def serve(checks, name, root, command, user, logs, bootstrap, write=True):
    service = Service(root, command, user, logs / f"{name}.log")
    said = service.says()
    checks.check(f"{name}: the node says that it is ready", said == "READY=1", said)
    if said == "READY=1":
        check_records(checks, name, root / "usr/bin/moldau", bootstrap, write)
    status = service.stop()
    checks.check(f"{name}: SIGTERM ends it", status == 0, f"status {status}")


def allowed_calls(unit):
    """The system calls that the unit's filter lets through; systemd knows what is in its groups."""
    groups = {}
    for line in run("systemd-analyze", "syscall-filter").stdout.splitlines():
        if line.startswith("@"):
            members = groups.setdefault(line, [])
        elif line.startswith("    ") and not line.lstrip().startswith("#"):
            members.append(line.strip())

    def calls(names):
        return {call for name in names
                for call in (calls(groups[name]) if name in groups else [name])}

    allowed = calls(["@default"])
    for without, names in re.findall(r"^SystemCallFilter=(~?)(.*)$", unit, re.MULTILINE):
        allowed = allowed - calls(names.split()) if without else allowed | calls(names.split())
    return allowed


def check_calls(checks, root, command, user, logs, bootstrap, allowed):
    """Under the unit, a call that its filter does not know fails: a node is watched at work."""
    seen = logs / "calls"
    tracer = ["strace", "-f", "-c", "-U", "name", "-o", str(seen)]
    service = Service(root, command, user, logs / "traced.log", tracer)
    said = service.says()
    if said == "READY=1":
        for load in (["bench", "latency", "--records", "20000", "--rate", "0", "--codec", "zstd"],
                     ["consume", "greetings", "--group", "g", "--from", "beginning", "--exit"]):
            done = run(root / "usr/bin/moldau", *load, "-b", bootstrap)
            checks.check(f"traced: {load[0]}", done.returncode == 0, done.stderr)
    service.stop()
    calls = set(re.findall(r"^\w+$", seen.read_text(), re.MULTILINE))
    calls -= {"syscall", "total", "chroot"}  # Head and foot of the table; our own way in.
    checks.check("the node was watched", {"accept4", "execve"} <= calls, f"{said}: {calls}")
    refused = (calls | IO_URING) - allowed
    checks.check("the unit lets all system calls of the node through", not refused, refused)


def check_licences(checks, name, share, more=()):
    folder = share / "doc/moldau/licences"
    found = " ".join(path.name for path in folder.glob("*") if path.stat().st_size > 0)
    wanted = ["zstd", "lz4", "snappy", "zlib", "uring", "perftools", "boost", "fmt", "cli11",
              "stdc++", "xxhash", *more]
    missing = [library for library in wanted if library not in found]
    checks.check(f"{name}: the licences of all libraries", not missing, missing)
    rows = (share / "doc/moldau/components.tsv").read_text().splitlines()[1:]
    listed = {row.split("\t")[-1] for row in rows}
    notices = {f"licences/{path.name}" for path in folder.iterdir()
               if not pathlib.Path("/usr/share/common-licenses", path.name).exists()}
    checks.check(f"{name}: the list of components has each notice", listed == notices,
                 listed ^ notices)
    own = share / "doc/moldau/copyright"
    checks.check(f"{name}: our licence", own.read_bytes() == (ROOT / "LICENSE").read_bytes())


def check_manual(checks, name, binary, folder):
    cited = {page.decode()
             for page in re.findall(rb'[\0 "](docs/[\w/-]+\.md)', binary.read_bytes())}
    checks.check(f"{name}: the binary's messages cite the manual", cited)
    pages = {str(page.relative_to(ROOT)) for page in (ROOT / "docs").rglob("*.md")}
    missing = sorted(page for page in {"README.md", "SECURITY.md", *cited, *pages}
                     if not (folder / page).is_file())
    checks.check(f"{name}: the manual, with each page that a message cites", not missing, missing)


def check_prefix(checks, name, prefix):
    """What lies under /usr, or under the prefix of `cmake --install`."""
    binary, share = prefix / "bin/moldau", prefix / "share"
    check_licences(checks, name, share)
    check_manual(checks, name, binary, share / "doc/moldau")
    for shell, path in {"bash": "bash-completion/completions/moldau",
                        "zsh": "zsh/vendor-completions/_moldau",
                        "fish": "fish/vendor_completions.d/moldau.fish"}.items():
        script = run(binary, "completion", shell).stdout
        checks.check(f"{name}: completion for {shell}",
                     script and (share / path).read_text().startswith(script))
    page = gzip.decompress((share / "man/man1/moldau.1.gz").read_bytes()).decode()
    shown = run("groff", "-man", "-ww", "-Tutf8", "-P-cbou", "-rLL=200n", input=page)
    missing = [command["name"] for command in json.loads(run(binary, "__commands").stdout)
               if f"moldau {command['name']}" not in shown.stdout]
    checks.check(f"{name}: the man page has every command", not missing and not shown.stderr,
                 f"{missing} {shown.stderr}")


def check_package(checks, package, logs, root):
    small_debian(root)

    def dpkg(*arguments):
        return run("dpkg", f"--root={root}", "--force-not-root", "--path-include=*", *arguments)

    installed = dpkg("--install", package)
    checks.check("the package installs", installed.returncode == 0,
                 installed.stdout + installed.stderr)
    account = next((line.split(":") for line in (root / "etc/passwd").read_text().splitlines()
                    if line.startswith("moldau:")), None)
    checks.check("it makes its user", account is not None)
    if account is None:
        return
    unit = root / "lib/systemd/system/moldau.service"
    checks.check("its unit is there", unit.is_file())
    check_prefix(checks, "package", root / "usr")
    checks.check("it has alerting rules",
                 (root / "usr/share/moldau/prometheus-rules.yaml").is_file())
    checks.check("it has a changelog", (root / "usr/share/doc/moldau/changelog.gz").is_file())
    command = next(line.split("=", 1)[1].split() for line in unit.read_text().splitlines()
                   if line.startswith("ExecStart="))
    bootstrap = with_free_ports(root / SETTINGS)
    changed = (root / SETTINGS).read_text()
    user = f"{account[2]}:{account[3]}"
    serve(checks, "package", root, command, user, logs, bootstrap)
    check_calls(checks, root, command, user, logs, bootstrap, allowed_calls(unit.read_text()))
    (root / "var/lib/moldau").chmod(0o700)
    again = dpkg("--install", package)
    checks.check("an upgrade keeps the mode of the data directory",
                 (root / "var/lib/moldau").stat().st_mode & 0o777 == 0o700)
    checks.check("it installs again and keeps changed settings",
                 again.returncode == 0 and (root / SETTINGS).read_text() == changed,
                 again.stdout + again.stderr)
    serve(checks, "package-again", root, command, user, logs, bootstrap, write=False)
    enabled = root / "etc/systemd/system/multi-user.target.wants/moldau.service"
    enabled.parent.mkdir(parents=True)
    enabled.symlink_to("/lib/systemd/system/moldau.service")
    removed = dpkg("--purge", "moldau")
    checks.check("a purge disables the unit", not enabled.is_symlink())
    checks.check("it leaves nothing but the data",
                 removed.returncode == 0 and not (root / "usr/bin/moldau").exists()
                 and not (root / SETTINGS).exists() and (root / "var/lib/moldau").is_dir(),
                 removed.stdout + removed.stderr)


def check_unit(checks):
    """What systemd itself thinks of the unit; the binary need not be installed here."""
    if shutil.which("systemd-analyze") is None:
        return
    seen = run("systemd-analyze", "verify", ROOT / "packaging/moldau.service")
    said = [line for line in seen.stderr.splitlines() if "moldau.service" in line]
    absent = [line for line in said if "is not executable" in line]
    # That it misses the binary shows that it has read the unit.
    read = absent or pathlib.Path("/usr/bin/moldau").exists()
    checks.check("systemd finds no fault in the unit", read and said == absent, seen.stderr)


def check_image(checks, archive, logs, root):
    blobs = root.with_name("blobs")
    with tarfile.open(archive) as tar:
        tar.extractall(blobs)

    def blob(descriptor):
        return blobs / "blobs" / descriptor["digest"].replace(":", "/")

    index = json.loads((blobs / "index.json").read_text())
    manifest = json.loads(blob(index["manifests"][0]).read_text())
    config = json.loads(blob(manifest["config"]).read_text())["config"]
    for layer in manifest["layers"]:
        with tarfile.open(blob(layer)) as tar:
            tar.extractall(root, numeric_owner=True)
    check_licences(checks, "image", root / "usr/share", ["libc6", "LGPL-2.1", "ca-certificates"])
    loaded = run("/usr/sbin/chroot", root, "/bin/sh", "-c",
                 f"LD_PRELOAD={image.KERBEROS_LIBRARY} /usr/bin/moldau version")
    checks.check("image: Kerberos' library loads",
                 loaded.returncode == 0 and image.KERBEROS_LIBRARY not in loaded.stderr,
                 loaded.stderr)
    trust = ssl.create_default_context(cafile=root / "etc/ssl/certs/ca-certificates.crt")
    checks.check("image: a bundle of authorities", len(trust.get_ca_certs()) > 50)
    volumes = re.search(r"^moldau.image.volumes=(.*)", (root / SETTINGS).read_text(), re.M)[1]
    checks.check("image: its user owns the folders of other images' volumes",
                 all((root / name[1:]).stat().st_uid == image.USER for name in volumes.split(",")))
    name = index["manifests"][0]["annotations"].get("io.containerd.image.name", "")
    checks.check("image: containerd's name", name.startswith("docker.io/library/moldau:"), name)
    bootstrap = with_free_ports(root / SETTINGS)
    serve(checks, "image", root, config["Entrypoint"] + config["Cmd"],
          f"{config['User']}:{config['User']}", logs, bootstrap)
    checks.check("image: without a volume the data is in its own folder",
                 (root / "var/lib/moldau/meta.properties").exists())


def main():
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    packages, logs = (pathlib.Path(argument).resolve() for argument in sys.argv[1:])
    checks = Checks()
    check_unit(checks)
    check_prefix(checks, "cmake --install", logs / "prefix")
    outside = {path.name for path in (logs / "prefix").iterdir()} - {"bin", "share"}
    checks.check("cmake --install: only bin and share", not outside, outside)
    for kind, check in {"*.deb": check_package, "*.oci.tar": check_image}.items():
        folder = logs / "root"
        shutil.rmtree(folder, ignore_errors=True)
        (folder / "root").mkdir(parents=True)
        try:
            check(checks, next(packages.glob(kind)), logs, folder / "root")
        finally:
            shutil.rmtree(folder)
    print(f"{checks.passed} passed, {checks.failed} failed")
    return 1 if checks.failed else 0


if __name__ == "__main__":
    sys.exit(main())
