"""S3 servers on loopback, and a proxy that spoils what passes it. README.md shows their use."""

import atexit
import contextlib
import dataclasses
import functools
import hashlib
import hmac
import http.client
import http.server
import json
import os
import pathlib
import shutil
import socket
import ssl
import subprocess
import sys
import threading
import time
import urllib.parse
from xml.etree import ElementTree

from tests import ROOT
from tests.lib import ports
from tests.lib.harness import WAIT_SECONDS_MAX, expect
from tests.tier import ceph

# Nothing that a test starts may get its user's account.
for inherited in [name for name in os.environ if name.startswith(("AWS_", "MINIO_", "CEPH_"))]:
    del os.environ[inherited]

ACCESS_KEY, SECRET_KEY = "tester-of-the-tier", "secret-of-the-tests-7c1f"
BUCKET, PREFIX = "history", "some/prefix"
SERVER = os.environ.get("TIER_SERVER", "minio")
VERSIONING = b"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"


@functools.cache
def program(group):
    """The path of the server that tools/setup.sh installs for that group."""
    script = f'source tools/setup.sh && need {group} && echo "${{MOLDAU_{group.upper()}:-}}"'
    path = subprocess.run(["bash", "-c", script], cwd=ROOT, check=True, stdout=subprocess.PIPE,
                          text=True).stdout.strip()
    expect(path, f"{group} is not installed, because micromamba is not on PATH")
    return path


def minio_command(data, port):
    environment = {"MINIO_ROOT_USER": ACCESS_KEY, "MINIO_ROOT_PASSWORD": SECRET_KEY,
                   "MINIO_UPDATE": "off", "MINIO_BROWSER": "off", "HOME": str(data.parent)}
    return [program("minio"), "server", "--quiet", "--address", f"127.0.0.1:{port}",
            data], environment


def seaweedfs_command(data, port):
    users = data.parent / "users.json"
    users.write_text(json.dumps({"identities": [{
        "name": "tester", "credentials": [{"accessKey": ACCESS_KEY, "secretKey": SECRET_KEY}],
        "actions": ["Admin", "Read", "List", "Tagging", "Write"]}]}))
    names = ["master.port", "master.port.grpc", "volume.port", "volume.port.grpc", "filer.port",
             "filer.port.grpc", "s3.port.grpc"]
    others = [f"-{name}={port + number}" for number, name in enumerate(names, 1)]
    return [program("seaweedfs"), "server", "-s3", f"-dir={data}", "-ip=127.0.0.1",
            f"-s3.port={port}", f"-s3.config={users}", "-s3.port.iceberg=0", "-volume.max=100",
            "-master.telemetry=false", "-master.volumeSizeLimitMB=256", *others], {}


def ceph_command(data, port):
    if not (data / "ceph.conf").exists():
        ceph.start_cluster(data, port, ACCESS_KEY, SECRET_KEY)
    return ["radosgw", "-c", data / "ceph.conf", "-f", "-n", "client.rgw"], {}


COMMANDS = {"minio": minio_command, "seaweedfs": seaweedfs_command, "ceph": ceph_command}


class S3Server:
    """`with S3Server(folder) as s3:` is MinIO with an empty bucket that keeps versions, or the
    server that TIER_SERVER names. Keys are relative to moldau.tier.url."""

    def __init__(self, folder, versioned=True):
        self.versioned = versioned
        self.data = pathlib.Path(folder) / SERVER / "data"
        self.data.mkdir(parents=True)
        self.port = ports.free_ports(8)[0]
        self.prefix = PREFIX
        self.process = None
        atexit.register(self.kill)

    def __enter__(self):
        self.start()
        if SERVER == "minio" and self.versioned:
            self.call("PUT", "", {"versioning": ""}, VERSIONING)
        return self

    def __exit__(self, kind, *_):
        self.kill()
        if kind is None:
            shutil.rmtree(self.data)

    def start(self):
        """Also after kill(), with what it held."""
        command, variables = COMMANDS[SERVER](self.data, self.port)
        with open(self.data.parent / "server.log", "ab") as log:
            self.process = subprocess.Popen(command, env={**os.environ, **variables}, stdout=log,
                                            stderr=log, stdin=subprocess.DEVNULL,
                                            cwd=self.data.parent)
        deadline = time.monotonic() + WAIT_SECONDS_MAX
        while True:
            with contextlib.suppress(OSError, http.client.HTTPException):
                if (self.request("PUT", f"/{BUCKET}")[0] in (200, 409)
                        and self.request("PUT", f"/{BUCKET}/ready", body=b"yes")[0] == 200):
                    return
            expect(self.process.poll() is None and time.monotonic() < deadline,
                   f"{SERVER} does not start: see {self.data.parent}/server.log")
            time.sleep(0.05)

    def kill(self):
        if self.process is not None:
            self.process.kill()
            self.process.wait()
            self.process = None

    def settings(self, via=None):
        """For a node that uses the bucket, directly or through a Proxy."""
        return {"moldau.tier.url": f"s3://{BUCKET}/{self.prefix}",
                "moldau.tier.s3.endpoint": via.url if via else f"http://127.0.0.1:{self.port}",
                "moldau.tier.s3.access.key": ACCESS_KEY, "moldau.tier.s3.secret.key": SECRET_KEY}

    def request(self, method, path, query=None, body=b""):
        """The status and the body of a signed request."""
        now = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
        fields = {"host": f"127.0.0.1:{self.port}",
                  "x-amz-content-sha256": hashlib.sha256(body).hexdigest(), "x-amz-date": now}
        text = urllib.parse.urlencode(sorted((query or {}).items()), quote_via=urllib.parse.quote)
        path, names = urllib.parse.quote(path), ";".join(fields)
        canonical = "\n".join([method, path, text, *(f"{n}:{v}" for n, v in fields.items()), "",
                               names, fields["x-amz-content-sha256"]])
        scope = f"{now[:8]}/us-east-1/s3/aws4_request"
        mac = b"AWS4" + SECRET_KEY.encode()
        for step in [*scope.split("/"), f"AWS4-HMAC-SHA256\n{now}\n{scope}\n"
                     + hashlib.sha256(canonical.encode()).hexdigest()]:
            mac = hmac.digest(mac, step.encode(), "sha256")
        fields["authorization"] = (f"AWS4-HMAC-SHA256 Credential={ACCESS_KEY}/{scope},"
                                   f"SignedHeaders={names},Signature={mac.hex()}")
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.port, 60)) as line:
            line.request(method, f"{path}?{text}" if text else path, body, fields)
            response = line.getresponse()
            return response.status, response.read()

    def call(self, method, key, query=None, body=b""):
        path = f"/{BUCKET}/{self.prefix}/{key}" if key else f"/{BUCKET}"
        status, content = self.request(method, path, query, body)
        expect(status < 300, f"{method} {path}: {status} {content[:300]}")
        return content

    def get(self, key):
        return self.call("GET", key)

    def put(self, key, content):
        self.call("PUT", key, body=content)

    def delete(self, key):
        self.call("DELETE", key)

    def objects(self, prefix=""):
        """The size of each object by its key."""
        found, query = {}, {"list-type": "2", "prefix": f"{self.prefix}/{prefix}"}
        while True:
            page = ElementTree.fromstring(self.call("GET", "", query))
            for each in page.iterfind("{*}Contents"):
                key = each.findtext("{*}Key").removeprefix(f"{self.prefix}/")
                found[key] = int(each.findtext("{*}Size"))
            if page.findtext("{*}IsTruncated") != "true":
                return found
            query["continuation-token"] = page.findtext("{*}NextContinuationToken")


@dataclasses.dataclass
class Request:
    method: str
    target: str
    fields: dict  # names in lower case
    body: bytes


@dataclasses.dataclass
class Reply:
    status: int
    body: bytes = b""
    fields: dict = dataclasses.field(default_factory=dict)


def s3_error(status, code, more="", **fields):
    text = f"<Error><Code>{code}</Code><Message>From the test</Message>{more}</Error>"
    return Reply(status, text.encode(), fields)


class Mock(http.server.ThreadingHTTPServer):
    """`with Mock(respond) as mock:` serves at mock.url. respond(request) returns a Reply, or None
    to close the connection. `certificate` is a PEM file with a key, for TLS."""

    request_queue_size = 128

    def __init__(self, respond, certificate=None):
        super().__init__(("127.0.0.1", 0), Handler)
        self.respond, self.connections, self.requests = respond, 0, []
        self.ended = threading.Event()
        self.url = f"http{'s' if certificate else ''}://127.0.0.1:{self.server_port}"
        if certificate:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(certificate)
            self.socket = context.wrap_socket(self.socket, server_side=True,
                                              do_handshake_on_connect=False)

    def __enter__(self):
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()
        return self

    def __exit__(self, *_):
        self.ended.set()
        self.shutdown()
        self.server_close()

    def handle_error(self, *arguments):
        if not isinstance(sys.exc_info()[1], (OSError, http.client.HTTPException)):
            super().handle_error(*arguments)


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def setup(self):
        super().setup()
        self.connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.server.connections += 1

    def serve(self):
        fields = {name.lower(): value for name, value in self.headers.items()}
        body = self.rfile.read(int(fields.get("content-length", 0)))
        self.server.requests.append(Request(self.command, self.path, fields, b""))
        reply = self.server.respond(Request(self.command, self.path, dict(fields), body))
        if reply is None:
            self.close_connection = True
            return
        self.send_response_only(reply.status)
        for name, value in {"content-length": len(reply.body), **reply.fields}.items():
            self.send_header(name, str(value))
        self.end_headers()
        self.wfile.write(reply.body)
        self.close_connection = int(reply.fields.get("content-length", 0)) > len(reply.body)

    do_GET = do_PUT = do_POST = do_DELETE = serve


class Proxy(Mock):
    """Stands before an S3Server, and adds `delay` seconds to each request. `requests` has all that
    came, without their bodies. A rule is a function like Mock's `respond`: forward, fail, stall,
    drop, or the test's own. Set `rule`, or queue one by once()."""

    def __init__(self, s3, delay=0.0, certificate=None):
        super().__init__(self.apply, certificate)
        self.s3, self.delay, self.rule, self.queued = s3, delay, self.forward, []
        self.lock = threading.Lock()

    def once(self, rule, method=None, containing=""):
        """For the next request with that method, and that text in its path or query."""
        self.queued.append((rule, method, containing))

    def heal(self):
        self.rule = self.forward

    def apply(self, request):
        time.sleep(self.delay)
        with self.lock:
            for entry in self.queued:
                rule, method, containing = entry
                if method in (None, request.method) and containing in request.target:
                    self.queued.remove(entry)
                    break
            else:
                rule = self.rule
        return rule(request) if callable(rule) else rule

    def forward(self, request):
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.s3.port, 60)) as line:
            line.request(request.method, request.target, request.body or None, request.fields)
            response = line.getresponse()
            fields = {name.lower(): value for name, value in response.getheaders()
                      if name.lower() not in ("connection", "transfer-encoding")}
            return Reply(response.status, response.read(), fields)

    def fail(self, _):
        return s3_error(503, "SlowDown")

    def full(self, request):
        writes = request.method in ("PUT", "POST")
        return s3_error(507, "XMinioStorageFull") if writes else self.forward(request)

    def stall(self, _):
        """Holds the request until the rule changes, and then closes the connection."""
        rule = self.rule
        while self.rule == rule and not self.ended.wait(0.02):
            pass

    def drop(self, request):
        """The server carries the request out, and its response is lost."""
        self.forward(request)
