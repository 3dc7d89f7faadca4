"""What the commands say of a manifest that is behind, and of a bucket's versions and classes."""

from tests.lib.harness import expect, guards
from tests.tier.sites import Site, found
from tests.tier.stores import SERVER, Proxy, S3Server, s3_error
from tests.tier.test_gaps import store_each


@guards("restore")
def test_each_command_names_a_manifest_that_is_behind(folder):
    with Site(folder, "old") as old:
        old.tiered("t")
        store_each(old, "a")
        (manifest,) = old.objects("manifest")
        older = manifest.read_bytes()
        old.tiered("whole")
        old.write("whole", ["w"])
        store_each(old, "b", "c")
        old.tier("status")
        expect(not found(old.tier("check"), "note", "versioning"), "a directory has no versions")
        manifest.write_bytes(older)
        for command in ("status", "check"):
            (text,) = found(old.tier(command, status=1), "missing")
            expect("offsets 1 to 2" in text, text)
        old.lose()
    with Site(folder, "new") as new:
        for options in ((), ("--latest",)):
            result = new.restore(old, *options)
            (text,) = found(result, "behind")
            expect("offsets 1 to 2" in text and found(result, "behind", "t-0"), result)


@guards("tier")
def test_check_names_versions_and_archived_objects(folder):
    def archived(request):
        # Only the read of one byte is refused, so the listing must be what prompts the alarm.
        if request.target.endswith(".log") and request.fields.get("range") == "bytes=0-0":
            return s3_error(403, "InvalidObjectState")
        reply = proxy.forward(request)
        if "list-type" in request.target:
            reply.body = reply.body.replace(b">STANDARD<", b">GLACIER<")
            reply.fields.pop("content-length", None)
        return reply

    with (S3Server(folder) as s3, Proxy(s3) as proxy,
          Site(folder, "site", 1, s3.settings(proxy)) as site):
        site.tiered("t")
        store_each(site, "a")
        result = site.tier("check")
        expect(bool(found(result, "note", "versioning")) == (SERVER == "minio"), result)
        proxy.rule = archived
        result = site.tier("check", status=1)
        expect("archive class" in found(result, "not-read", "t-0")[0], result)
