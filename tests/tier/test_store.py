"""The promises of objects/store.h, in a directory and on an S3 server, also behind faults."""

import concurrent.futures
import contextlib
import email.utils
import random
import socket
import subprocess
import threading
import time
import urllib.parse

from tests.lib.harness import guards
from tests.tier.driver import Driver
from tests.tier.stores import (
    ACCESS_KEY, SECRET_KEY, SERVER, Mock, Proxy, Reply, S3Server, expect, s3_error,
)

LARGE = random.Random(1).randbytes((16 << 20) + 1)  # three parts


def empty_bucket(folder):
    """The server ends with this process."""
    return S3Server(folder).__enter__()


def count_of(proxy, method, containing=""):
    return sum(each.method == method and containing in each.target for each in proxy.requests)


def check_promises(folder, settings):
    with Driver(folder, settings) as store:
        for call in [("get", "a/b", b""), ("size", "a/b"), ("get_range", "a/b", b"", 0, 1),
                     ("copy", "a/b", "a/c")]:
            store.fails("absent", *call)
        store.do("remove", "a/b")
        expect(store.pages("") == [[]], "an empty store lists something")
        for key, content in {"a/empty": b"", "a/small": b"0123456789", "a/b/large": LARGE}.items():
            store.do("put", key, content)
            store.do("copy", key, f"copies/{key}")
            store.do("copy", key, f"copies/{key}")
            expect(store.get(key) == content, f"{key} has changed")
            store.do("remove", key)
            store.fails("absent", "size", key)
            expect(store.get(f"copies/{key}") == content, f"the copy of {key} differs")
            expect(store.do("size", f"copies/{key}") == str(len(content)), f"the size of {key}")
            for first, length in [(0, 1), (3, 4), (8, 5 << 20), (len(content), 1), (1 << 40, 9)]:
                expect(store.get_range(f"copies/{key}", first, length)
                       == content[first:first + length], f"{length} bytes of {key} from {first}")
        expect(store.pages("copies/") == [[f"copies/a/b/large={len(LARGE)}", "copies/a/empty=0",
                                           "copies/a/small=10"]], store.pages("copies/"))
        expect(store.pages("copies/a/", "shallow")
               == [["copies/a/empty=0", "copies/a/small=10", "copies/a/b/"]], "a shallow listing")
        first = store.do("put_if", "manifest", b"1", None)
        store.fails("condition_failed", "put_if", "manifest", b"2", None)
        second = store.do("put_if", "manifest", b"3", first)
        store.fails("condition_failed", "put_if", "manifest", b"4", first)
        expect(store.do("get", "manifest", b"") == second, "get() has another version")
        expect(store.get("manifest") == b"3", "a failed condition has written")
        for key in ["../x", "a//b", "/a", "a/.lock", "a?b"]:
            store.fails("refused", "put", key, b"x", saying="cannot name an object")
        store.do("probe", "probes/")
        expect(store.pages("probes/") == [[]], "the probe has left an object")
        store.fails("condition_failed", "put_if", "absent", b"5", second)
        store.fails("absent", "size", "absent")
        store.do("remove", "copies/a/b/large")


def check_racing_processes(folder, settings):
    def count_up(name):
        wins = 0
        with Driver(folder, settings) as store:
            for _ in range(25):
                version = store.do("get", "counter", b"")
                number = int(store.file.read_text().split()[0])
                kind, text = store.ask("put_if", "counter", b"%d %d" % (number + 1, name), version)
                # Ceph's 500 does not tell a loser that its write was not applied. The count does.
                lost = SERVER == "ceph" and kind == "unknown" and "412" in text
                expect(kind in ("ok", "condition_failed") or lost, text)
                wins += kind == "ok"
        return wins

    with Driver(folder, settings) as store, concurrent.futures.ThreadPoolExecutor() as pool:
        store.do("put_if", "counter", b"0", None)
        wins = sum(pool.map(count_up, range(4)))
        expect(int(store.get("counter").split()[0]) == wins >= 25, f"{wins} writes succeeded")


@guards("tier")
def test_a_directory_keeps_the_promises(folder):
    settings = {"moldau.tier.url": f"file://{folder}/new/store"}
    with Driver(folder, settings) as store:
        store.fails("absent", "size", "a")
        expect(not (folder / "new").exists(), "a read has made the directory")
    check_promises(folder, settings)
    check_racing_processes(folder, settings)


@guards("tier")
def test_s3_keeps_the_promises(folder):
    s3 = empty_bucket(folder)
    check_promises(folder, s3.settings())
    check_racing_processes(folder, s3.settings())


@guards("tier")
def test_a_listing_comes_in_pages(folder):
    s3 = empty_bucket(folder)
    keys = sorted(f"p/{number % 7}{'/-.'[number % 3]}{number}" for number in range(1100))
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        list(pool.map(lambda key: s3.put(key, b"x"), [*keys, "p/not a key"]))
    with Driver(folder, s3.settings()) as store:
        pages = store.pages("p/")
    found = [name.removesuffix("=1") for page in pages for name in page]
    expect(len(pages) == 2 and sorted(found) == keys, f"{len(found)} keys in {len(pages)} pages")


@guards("tier")
def test_passing_errors_are_tried_again(folder):
    s3 = empty_bucket(folder)
    with Proxy(s3) as proxy, Driver(folder, s3.settings(proxy)) as store:
        for rule in [proxy.fail, s3_error(500, "InternalError"), Reply(502, b"<html>"), None]:
            proxy.once(rule, "PUT", "partNumber=2")
        proxy.once(s3_error(200, "InternalError"), "POST", "uploadId")
        proxy.once(Reply(200, b"   "), "POST", "uploadId")
        proxy.once(proxy.drop, "POST", "uploadId")
        store.do("put", "large", LARGE)
        expect(s3.get("large") == LARGE and not proxy.queued, "the object differs")
        expect(count_of(proxy, "PUT", "partNumber=1") == 1, "a good part was sent again")
        s3.delete("large")

        proxy.once(s3_error(409, "ConditionalRequestConflict"), "PUT")
        proxy.once(s3_error(400, "KMS.ThrottlingException"), "PUT")
        store.do("put_if", "small", b"0123456789", None)
        proxy.once(s3_error(200, "SlowDown"), "PUT")
        store.do("copy", "small", "copy")
        proxy.once(Reply(200, b"01234", {"content-length": 10, "etag": '"x"'}), "GET")
        expect(store.get("copy") == b"0123456789", "a response that was cut off has counted")
        connections = proxy.connections
        for _ in range(20):
            store.do("size", "copy")
        expect(proxy.connections < connections + 10, "connections are not kept")


@guards("tier")
def test_the_server_sees_bytes_that_change_on_the_way(folder):
    s3 = empty_bucket(folder)
    with Proxy(s3) as proxy, Driver(folder, s3.settings(proxy)) as store:
        def spoil(request):
            request.body = b"!" + request.body[1:]
            return proxy.forward(request)

        for content in [b"small", LARGE[:9 << 20]]:
            proxy.once(spoil, "PUT")
            store.do("put", "object", content)
            expect(s3.get("object") == content, "the server has kept spoiled bytes")
        s3.delete("object")


@guards("tier")
def test_a_conditional_write_whose_response_is_lost(folder):
    s3 = empty_bucket(folder)
    with Proxy(s3) as proxy, Driver(folder, s3.settings(proxy)) as store:
        store.do("probe", "probes/")
        version = None
        for content in [b"created", b"replaced"]:
            proxy.once(proxy.drop, "PUT")
            version = store.do("put_if", "manifest", content, version)
            expect(store.do("get", "manifest", b"") == version, "another version")

        def overtake(request):
            proxy.forward(request)
            s3.put("manifest", b"of a later writer")

        proxy.once(overtake, "PUT")
        store.fails("unknown", "put_if", "manifest", b"applied", version)
        proxy.once(s3_error(404, "NoSuchKey"), "PUT")
        store.fails("condition_failed", "put_if", "manifest", b"of a deleted object", version)


@guards("tier")
def test_each_failure_has_its_kind(folder):
    s3 = empty_bucket(folder)
    for change, saying in [({"moldau.tier.s3.secret.key": "wrong"}, "access key and its secret"),
                           ({"moldau.tier.s3.access.key": "nobody"}, "access key and its secret"),
                           ({"moldau.tier.url": "s3://missing"}, "create the bucket")]:
        with Driver(folder, {**s3.settings(), **change}) as store:
            text = store.fails("refused", "get", "a", b"", saying=saying)
            expect(SECRET_KEY not in text, "the secret is shown")
            store.fails("refused", "size", "a", saying=saying)
    with Proxy(s3) as proxy, Driver(folder, s3.settings(proxy)) as store:
        proxy.rule = Reply(404, b"<html>no such page</html>")
        store.fails("refused", "get", "a", b"", saying="names an S3 server")
        proxy.rule = Reply(200, b"<html>welcome</html>")
        store.fails("unavailable", "get", "a", b"")
        store.fails("unavailable", "list", "", "deep", None)
        store.fails("unavailable", "get_range", "a", b"", 0, 100)
        proxy.rule = Reply(206, b"23", {"content-range": "bytes 2-3/10"})
        store.fails("unavailable", "get_range", "a", b"", 4, 2, saying="other bytes")
        for rule in [s3_error(400, "AuthorizationHeaderMalformed", "<Region>eu-west-1</Region>"),
                     s3_error(301, "PermanentRedirect", **{"x-amz-bucket-region": "eu-west-1"})]:
            proxy.rule = rule
            store.fails("refused", "put", "a", b"x", saying="moldau.tier.s3.region=eu-west-1")
        proxy.rule = proxy.full
        store.fails("full", "put", "a", b"x")
        for rule in [proxy.fail, proxy.stall]:
            proxy.rule = rule
            store.fails("unavailable", "get", "a", b"", timeout=1)
            store.fails("unknown", "put_if", "a", b"x", None, timeout=1)
        proxy.heal()
        proxy.once(s3_error(403, "AccessDenied"), "PUT", "partNumber=2")
        store.fails("refused", "put", "large", LARGE)
        expect(count_of(proxy, "DELETE", "uploadId") == 1 and not s3.objects(), "no abort")
    with Driver(folder, s3.settings(proxy)) as store:
        store.fails("unavailable", "put_if", "a", b"x", None, saying="be reached", timeout=0.2)


def test_a_server_that_refuses_the_crc_gets_an_md5(folder):
    s3 = empty_bucket(folder)
    with Proxy(s3) as proxy:
        def has_crc(request):
            return any(name.startswith("x-amz-checksum") for name in request.fields)

        def refuse(request):
            if has_crc(request) or b"<ChecksumCRC32C>" in request.body:
                return s3_error(400, "InvalidArgument")
            return proxy.forward(request)

        with Driver(folder, s3.settings(proxy)) as store:
            proxy.rule = s3_error(400, "KMS.DisabledException")
            store.fails("refused", "put", "a", b"x")
            proxy.heal()
            store.do("put", "a", b"x")
            expect(has_crc(proxy.requests[-1]), "another error has ended the CRC")
        proxy.rule = refuse
        for key, content in {"small": b"small", "large": LARGE[:9 << 20]}.items():
            proxy.requests.clear()
            with Driver(folder, s3.settings(proxy)) as store:
                store.do("put", key, content)
                store.do("probe", "probes/")
            expect(s3.get(key) == content, "the object differs")
            expect(sum(map(has_crc, proxy.requests)) == 1, "the refusal is not remembered")
            expect(all("content-md5" in each.fields for each in proxy.requests
                       if each.method == "PUT"), "an upload has no checksum")


def test_a_wrong_clock_is_corrected(folder):
    ahead = time.time() + 86400

    def respond(request):
        date = email.utils.formatdate(ahead, usegmt=True)
        if request.fields["x-amz-date"] < time.strftime("%Y%m%dT%H%M%SZ", time.gmtime(ahead - 900)):
            return s3_error(403, "RequestTimeTooSkewed", date=date)
        return Reply(200, b"", {"etag": '"1"', "date": date})

    with Mock(respond) as mock, Driver(folder, empty_bucket(folder).settings(mock)) as store:
        store.do("put", "a", b"x")
        store.do("put", "b", b"x")
        expect(len(mock.requests) == 3, f"{len(mock.requests)} requests")


@guards("tier")
def test_the_probe_finds_a_store_that_ignores_conditions(folder):
    s3 = empty_bucket(folder)
    with Proxy(s3) as proxy, Driver(folder, s3.settings(proxy)) as store:
        def ignore(request):
            if request.method != "PUT":
                return proxy.forward(request)
            s3.request("PUT", request.target, body=request.body)
            return Reply(200, b"", {"etag": '"1"'})

        proxy.rule = ignore
        store.fails("refused", "probe", "probes/", saying="is not safe to use")


def test_a_sweep_aborts_only_old_uploads(folder):
    s3 = empty_bucket(folder)

    def uploads(more, *entries):
        text = "".join(f"<Upload><Key>{s3.prefix}/{key}</Key><UploadId>{key[-3:]}</UploadId>"
                       f"<Initiated>{year}-01-01T00:00:00.000Z</Initiated></Upload>"
                       for key, year in entries)
        return Reply(200, f"<ListMultipartUploadsResult>{more}{text}"
                     "</ListMultipartUploadsResult>".encode())

    with Proxy(s3) as proxy, Driver(folder, s3.settings(proxy)) as store:
        s3.call("POST", "p/begun", {"uploads": ""})
        expect(store.do("sweep", "p/", 3600_000) == "0", "a new upload was aborted")
        # SeaweedFS does not say when an upload began.
        if SERVER != "seaweedfs":
            s3.call("POST", "q/begun", {"uploads": ""})
            counts = [store.do("sweep", prefix, -3600_000) for prefix in ("p/", "p/", "q/")]
            expect(counts == ["1", "0", "1"], counts)
        proxy.requests.clear()
        proxy.once(uploads("<IsTruncated>true</IsTruncated><NextKeyMarker>k</NextKeyMarker>",
                           ("p/old", 2020), ("p/new", 2999)), "GET")
        proxy.once(uploads("", ("p/two", 2020), ("q/far", 2020)), "GET", "key-marker=k")
        proxy.rule = Reply(204)
        expect(store.do("sweep", "p/", 3600_000) == "2", "not two uploads")
        aborted = [each.target[-3:] for each in proxy.requests if each.method == "DELETE"]
        expect(aborted == ["old", "two"], aborted)


def certificate(folder, name, address):
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
                    "ec_paramgen_curve:P-256", "-nodes", "-subj", f"/CN={name}", "-addext",
                    f"subjectAltName=IP:{address}", "-keyout", folder / f"{name}.key", "-out",
                    folder / f"{name}.crt"], check=True, capture_output=True)
    both = folder / f"{name}.pem"
    both.write_text("".join((folder / f"{name}.{end}").read_text() for end in ("key", "crt")))
    return both


@guards("access")
def test_tls_verifies_the_server(folder):
    s3 = empty_bucket(folder)
    with Proxy(s3, certificate=certificate(folder, "right", "127.0.0.1")) as proxy:
        with Driver(folder, s3.settings(proxy)) as store:
            store.fails("unavailable", "put", "a", b"x", saying="moldau.tier.s3.ca.file")
        expect(not proxy.requests, "a request has gone to a server that is not trusted")
        with Driver(folder, s3.settings(proxy), {"AWS_CA_BUNDLE": f"{folder}/right.crt"}) as store:
            store.do("put", "large", LARGE)
            expect(store.get("large") == LARGE, "the object differs")
            store.do("remove", "large")
    trust = {"moldau.tier.s3.ca.file": folder / "other.crt"}
    with Proxy(s3, certificate=certificate(folder, "other", "127.0.0.2")) as proxy, Driver(
            folder, {**s3.settings(proxy), **trust}) as store:
        store.fails("unavailable", "put", "a", b"x", saying="failed in TLS")
        expect(not proxy.requests, "a request has gone to a server with another name")


def without_keys(settings):
    return {key: value for key, value in settings.items() if not key.endswith(".key")}


def test_keys_come_from_variables(folder):
    s3 = empty_bucket(folder)
    variables = {"AWS_ACCESS_KEY_ID": ACCESS_KEY, "AWS_SECRET_ACCESS_KEY": SECRET_KEY}
    with Driver(folder, without_keys(s3.settings()), variables) as store:
        store.do("put", "a", b"x")
    wrong = dict.fromkeys([*variables, "AWS_SESSION_TOKEN"], "x")
    with Driver(folder, s3.settings(), wrong) as store:
        store.do("put", "a", b"x")


class Leases:
    """Stands for S3, and takes only the newest of the keys that lease() has given."""

    def __init__(self):
        self.count = 0

    def lease(self, seconds=3600):
        self.count += 1
        expires = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + seconds))
        return f"id{self.count}", f"token{self.count}", expires

    def respond(self, request):
        if (request.fields.get("x-amz-security-token") != f"token{self.count}"
                or f"Credential=id{self.count}/" not in request.fields["authorization"]):
            return s3_error(400, "ExpiredToken")
        return Reply(200, b"", {"etag": '"1"'})


def test_a_web_identity_is_exchanged_and_renewed(folder):
    leases, token = Leases(), folder / "token"

    def assume_role(request):
        form = dict(urllib.parse.parse_qsl(request.body.decode()))
        if (form["WebIdentityToken"], form["RoleArn"]) != (f"jwt+{leases.count}", "arn:a/b"):
            return Reply(400, b"<ErrorResponse><Error><Code>InvalidIdentityToken</Code><Message>%b"
                         b"</Message></Error></ErrorResponse>" % form["WebIdentityToken"].encode())
        name, session, expires = leases.lease()
        return Reply(200, (
            "<AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult><Credentials>"
            f"<AccessKeyId>{name}</AccessKeyId><SecretAccessKey>s</SecretAccessKey><SessionToken>"
            f"{session}</SessionToken><Expiration>{expires}</Expiration></Credentials>"
            "</AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>").encode())

    with Mock(leases.respond) as s3, Mock(assume_role) as sts:
        settings = {"moldau.tier.url": "s3://b", "moldau.tier.s3.endpoint": s3.url}
        variables = {"AWS_WEB_IDENTITY_TOKEN_FILE": str(token), "AWS_ROLE_ARN": "arn:a/b",
                     "AWS_ENDPOINT_URL_STS": sts.url}
        with Driver(folder, settings, variables) as store:
            store.fails("refused", "put", "a", b"x", saying="cannot read the web identity token")
        token.write_text("jwt+wrong\n")
        with Driver(folder, settings, variables) as store:
            text = store.fails("refused", "put", "a", b"x", saying="InvalidIdentityToken")
            expect("jwt" not in text, "the token is shown")
        token.write_text("jwt+0\n")
        with Driver(folder, settings, variables) as store:
            store.do("put", "a", b"x")
            store.do("put", "b", b"x")
            expect(leases.count == 1, "a key is not kept")
            leases.lease()
            token.write_text("jwt+2\n")
            store.do("put", "c", b"x")
    del variables["AWS_ENDPOINT_URL_STS"]

    def serve_both(request):
        return assume_role(request) if request.method == "POST" else leases.respond(request)

    with Mock(leases.respond) as s3, Mock(serve_both) as both:
        for endpoints in [{"AWS_ENDPOINT_URL_S3": both.url}, {"AWS_ENDPOINT_URL": both.url},
                          {"AWS_ENDPOINT_URL_S3": s3.url, "AWS_ENDPOINT_URL": both.url}]:
            token.write_text(f"jwt+{leases.count}")
            with Driver(folder, {"moldau.tier.url": "s3://b"}, variables | endpoints) as store:
                store.do("put", "a", b"x")
        expect([each.method for each in s3.requests] == ["PUT"], "the token has gone to S3")


def test_a_container_gets_keys_from_its_agent(folder):
    leases, token, target = Leases(), folder / "token", "/v1/credentials?id=a%2Fb"

    def agent(request):
        if (request.target, request.fields["authorization"]) != (target, f"Pod {leases.count}"):
            return Reply(401, request.fields["authorization"].encode())
        name, session, expires = leases.lease()
        return Reply(200, (f'{{"AccessKeyId": "{name}", "SecretAccessKey": "s", '
                           f'"Token": "{session}", "Expiration": "{expires}"}}').encode())

    with Mock(leases.respond) as s3, Mock(agent) as mock:
        settings = {"moldau.tier.url": "s3://b", "moldau.tier.s3.endpoint": s3.url}
        variables = {"AWS_CONTAINER_CREDENTIALS_FULL_URI": mock.url + target,
                     "AWS_CONTAINER_AUTHORIZATION_TOKEN": "Pod 0"}
        with Driver(folder, settings, variables) as store:
            store.do("put", "a", b"x")
        variables["AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"] = str(token)
        for text, saying in [("Pod wrong", "401"), ("Pod 1\r\nmore: 1", "one line")]:
            token.write_text(text)
            with Driver(folder, settings, variables) as store:
                said = store.fails("refused", "put", "a", b"x", saying=saying)
                expect("Pod" not in said, "the token is shown")
        with Driver(folder, settings, variables) as store:
            for _ in range(2):
                token.write_text(f"Pod {leases.count}\n")
                store.do("put", "a", b"x")
                leases.lease()


def test_a_silent_instance_is_explained_by_the_hop_limit(folder):
    with socket.create_server(("127.0.0.1", 0)) as silent:
        url = f"http://127.0.0.1:{silent.getsockname()[1]}"
        with Driver(folder, {"moldau.tier.url": "s3://b", "moldau.tier.s3.endpoint": url,
                             "moldau.tier.s3.instance.endpoint": url}) as store:
            store.fails("unavailable", "put", "a", b"x", saying="hop limit", timeout=2)


@guards("access")
def test_a_call_that_has_waited_for_its_key_still_uses_tls(folder):
    leases, beginnings = Leases(), []

    def metadata(request):
        if not request.target.endswith("/broker"):
            return Reply(200, b"broker")
        time.sleep(leases.count)  # Meanwhile the handshakes of the other calls fail.
        name, session, expires = leases.lease(seconds=2)
        return Reply(200, (f'{{"AccessKeyId": "{name}", "SecretAccessKey": "s", '
                           f'"Token": "{session}", "Expiration": "{expires}"}}').encode())

    def break_handshakes(server):
        with contextlib.suppress(OSError):
            while True:
                with server.accept()[0] as connection:
                    beginnings.append(connection.recv(4))

    certificate(folder, "ca", "127.0.0.1")
    with socket.create_server(("127.0.0.1", 0)) as server, Mock(metadata) as instance, Driver(
            folder, {"moldau.tier.url": "s3://b", "moldau.tier.s3.ca.file": folder / "ca.crt",
                     "moldau.tier.s3.endpoint": f"https://127.0.0.1:{server.getsockname()[1]}",
                     "moldau.tier.s3.instance.endpoint": instance.url}) as store:
        threading.Thread(target=break_handshakes, args=(server,), daemon=True).start()
        while leases.count < 2:
            time.sleep(1.1 * leases.count)
            store.ask("probe", "probes/", timeout=3)
        expect({each[:1] for each in beginnings} == {b"\x16"}, set(beginnings))


def test_an_instance_gives_keys_before_they_expire(folder):
    leases, path = Leases(), "/latest/meta-data/iam/security-credentials/"

    def metadata(request):
        if (request.method, request.target) == ("PUT", "/latest/api/token"):
            return Reply(200 if "x-aws-ec2-metadata-token-ttl-seconds" in request.fields else 400,
                         b"session")
        if request.fields.get("x-aws-ec2-metadata-token") != "session":
            return Reply(401)
        if request.target != path + "broker":
            return Reply(200 if request.target == path else 404, b"broker\n")
        name, session, expires = leases.lease(seconds=2)
        return Reply(200, (f'{{"Code": "Success", "AccessKeyId": "{name}", "SecretAccessKey": "s", '
                           f'"Token": "{session}", "Expiration": "{expires}"}}').encode())

    with Mock(leases.respond) as s3, Mock(metadata) as instance, Driver(folder, {
            "moldau.tier.url": "s3://b", "moldau.tier.s3.endpoint": s3.url,
            "moldau.tier.s3.instance.endpoint": instance.url}) as store:
        for puts in range(1, 1000):
            store.do("put", "a", b"x")
            expect(len(s3.requests) == puts, "a request was refused")
            if leases.count == 2:
                return
            time.sleep(0.1)
        expect(False, "the key is not renewed")
