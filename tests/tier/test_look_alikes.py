"""Servers that differ from S3 at AWS, each as a small mock."""

import hashlib
import re
import threading

from tests.lib.harness import guards
from tests.tier.driver import Driver
from tests.tier.sites import Site
from tests.tier.stores import Mock, Reply, expect, s3_error


class Bucket(Mock):
    """Whole objects, and the conditions of AWS."""

    def __init__(self):
        super().__init__(self.serve)
        self.objects, self.lock = {}, threading.RLock()
        self.settings = {"moldau.tier.url": "s3://b", "moldau.tier.s3.endpoint": self.url,
                         "moldau.tier.s3.access.key": "a", "moldau.tier.s3.secret.key": "s"}

    def etag(self, key):
        return f'"{hashlib.md5(self.objects[key]).hexdigest()}"'

    def matches(self, said, etag):
        return said == etag

    def holds(self, key, fields):
        if "if-match" in fields:
            return key in self.objects and self.matches(fields["if-match"], self.etag(key))
        return "if-none-match" not in fields or key not in self.objects

    def serve(self, request):
        key = request.target
        with self.lock:
            if request.method == "DELETE":
                self.objects.pop(key, None)
                return Reply(204)
            if request.method == "PUT":
                if not self.holds(key, request.fields):
                    return s3_error(412, "PreconditionFailed")
                self.objects[key] = request.body
            if key not in self.objects:
                return s3_error(404, "NoSuchKey")
            body = self.objects[key] if request.method == "GET" else b""
            return Reply(200, body, {"etag": self.etag(key)})


class WantsBare(Bucket):
    def matches(self, said, etag):
        return said == etag.strip('"')


class GivesBareWantsQuoted(Bucket):
    def etag(self, key):
        return super().etag(key).strip('"')

    def matches(self, said, etag):
        return said == f'"{etag}"'


class FailsLosers(Bucket):
    """The first attempt of each loser of the probe's races gets 500."""

    def __init__(self):
        super().__init__()
        self.failed = set()

    def serve(self, request):
        reply = super().serve(request)
        if reply.status != 412 or b" " not in request.body or request.body in self.failed:
            return reply
        self.failed.add(request.body)
        return s3_error(500, "UnknownError")


class AppliesLosers(FailsLosers):
    def serve(self, request):
        reply = super().serve(request)
        if reply.status == 500:
            self.objects[request.target] = request.body
        return reply


class IgnoresBare(Bucket):
    def matches(self, said, _):
        return '"' not in said


class FailsProbes(Bucket):
    """Ignores the conditions in the probes with these numbers."""

    def __init__(self, *failing):
        super().__init__()
        self.failing, self.probes, self.is_used = failing, {}, False

    def holds(self, key, fields):
        self.is_used |= "/probes/" not in key
        if re.search(r"/probes/\w+$", key):
            if self.probes.setdefault(key, len(self.probes)) in self.failing:
                return True
        return super().holds(key, fields)


class Google(Bucket):
    def holds(self, *_):
        return True

    def serve(self, request):
        reply = super().serve(request)
        reply.fields["x-guploader-uploadid"] = "1"
        return reply


@guards("tier")
def test_each_writer_uses_the_form_that_the_store_wants(folder):
    for kind in (WantsBare, GivesBareWantsQuoted, FailsLosers):
        for probes in (True, False):
            with kind() as bucket, Driver(folder, bucket.settings) as store:
                if probes:
                    store.do("probe", "c/probes/")
                first = store.do("put_if", "c/a", b"1", None)
                second = store.do("put_if", "c/a", b"2", first)
                store.fails("condition_failed", "put_if", "c/a", b"3", first)
                bucket.requests.clear()
                store.do("put_if", "c/a", b"4", second)
                expect(len(bucket.requests) == 1, bucket.requests)
                expect(bucket.objects == {"/b/c/a": b"4"}, bucket.objects)


@guards("tier")
def test_no_form_is_learnt_that_is_not_safe(folder):
    with IgnoresBare() as bucket, Driver(folder, bucket.settings) as store:
        store.fails("refused", "probe", "probes/", saying="is not safe to use")
        store.do("put_if", "a", b"1", None)
        store.fails("condition_failed", "put_if", "a", b"2", '"stale"')
    for kind, saying in [(AppliesLosers, "is not safe to use"),
                         (Google, "Google Cloud Storage is not supported")]:
        with kind() as bucket, Driver(folder, bucket.settings) as store:
            store.fails("refused", "probe", "probes/", saying=saying)
            expect(not bucket.objects, bucket.objects)


@guards("tier")
def test_a_store_is_upgraded_under_a_writer(folder):
    with Bucket() as bucket, Driver(folder, bucket.settings) as store:
        store.do("probe", "c/probes/")
        version = store.do("put_if", "c/a", b"first", None)
        for number, quote in enumerate(["", '"', ""]):
            bucket.matches = lambda said, etag, quote=quote: said == etag.replace('"', quote)
            stale, version = version, store.do("put_if", "c/a", b"%d" % number, version)
            bucket.requests.clear()
            store.fails("condition_failed", "put_if", "c/a", b"late", stale)
            expect({each.target for each in bucket.requests} == {"/b/c/a"}, bucket.requests)
        # Now it refuses the learnt form, and ignores the other.
        bucket.matches = lambda said, _: '"' in said
        store.fails("refused", "put_if", "c/a", b"late", version, saying="is not safe to use")
        store.fails("condition_failed", "put_if", "c/a", b"late", stale)
        expect(bucket.objects == {"/b/c/a": b"2"}, bucket.objects)


@guards("tier")
def test_a_store_does_not_pass_by_luck_but_may_be_mended(folder):
    with FailsProbes(0, 3) as bucket, Site(folder, "lucky", 1, bucket.settings) as site:
        site.tiered("t")
        site.wait("a verdict", lambda: bucket.is_used or "only at times" in str(
            site.tier("status", status=None)))
        expect(not bucket.is_used, "the broker writes to a store that has let two writers win")
    with FailsProbes(0, 1) as bucket, Site(folder, "mended", 1, bucket.settings) as site:
        site.tiered("t")
        site.wait("the broker uses the mended store", lambda: bucket.is_used)


class VersionedCeph(WantsBare):
    """With versioning it refuses each If-Match, and ignores If-None-Match."""

    is_versioned = False

    def holds(self, key, fields):
        return "if-match" not in fields if self.is_versioned else super().holds(key, fields)

    def serve(self, request):
        reply = super().serve(request)
        if self.is_versioned and reply.status == 200:
            reply.fields["x-amz-version-id"] = "v1"
        return reply


@guards("tier")
def test_versioning_that_breaks_conditions_is_named(folder):
    with VersionedCeph() as bucket, Driver(folder, bucket.settings) as store:
        store.do("probe", "c/probes/")
        version = store.do("put_if", "c/a", b"1", None)
        bucket.is_versioned = True
        store.fails("refused", "put_if", "c/a", b"2", version, saying="has versioning")
        store.fails("refused", "probe", "c/probes/", saying="has versioning")


@guards("tier")
def test_a_listing_passes_over_empty_pages(folder):
    more = "<IsTruncated>true</IsTruncated><NextContinuationToken>{}</NextContinuationToken>"
    last = "<IsTruncated>false</IsTruncated><CommonPrefixes><Prefix>c/d/</Prefix></CommonPrefixes>"

    def respond(request):
        token = re.search(r"continuation-token=(\d)", request.target)
        page = [more.format(1), more.format(2), last][int(token[1]) if token else 0]
        return Reply(200, f"<ListBucketResult>{page}</ListBucketResult>".encode())

    with Bucket() as bucket, Driver(folder, bucket.settings) as store:
        bucket.respond = respond
        pages = store.pages("c/", "shallow")
        expect(pages == [["c/d/"]], pages)


def test_a_locked_bucket_gets_the_md5_that_it_demands(folder):
    def respond(request):
        if "content-md5" not in request.fields:
            return s3_error(400, "InvalidRequest")
        reply = bucket.serve(request)
        reply.fields["x-amz-checksum-crc32c"] = request.fields.get("x-amz-checksum-crc32c", "")
        return reply

    with Bucket() as bucket, Driver(folder, bucket.settings) as store:
        bucket.respond = respond
        for key in "abc":
            store.do("put_if", key, b"1", None)
        expect(len(bucket.objects) == 3 and len(bucket.requests) == 4, bucket.requests)
