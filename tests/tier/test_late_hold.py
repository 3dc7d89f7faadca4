"""A hold that comes while the store commits an expiry waits for that, or says that it could not."""

import threading

from tests.lib.harness import WAIT_SECONDS_MAX, expect, guards
from tests.tier.sites import Site
from tests.tier.stores import Proxy, S3Server


@guards("protected")
def test_no_record_goes_after_a_hold_has_returned(folder):
    arrived, passes = threading.Event(), threading.Event()

    def delay(request):
        if request.method == "PUT" and "/0/manifest" in request.target:
            arrived.set()
            passes.wait(WAIT_SECONDS_MAX)
        return proxy.forward(request)

    with (S3Server(folder, versioned=False) as s3, Proxy(s3) as proxy,
          Site(folder, "site", 1, s3.settings(proxy)) as site):
        site.tiered("bets", 1, "retention.ms=-1")
        site.write("bets", ["a", "b"])
        site.tier("sync")
        # The first write of the manifest tells of the setting, and the second one is the expiry.
        proxy.once(proxy.forward, "PUT", "/0/manifest")
        proxy.rule = delay
        site.run("config", "set", "topic", "bets", "retention.ms=1")
        try:
            expect(arrived.wait(WAIT_SECONDS_MAX), "nothing expires")
            for words in (("topic", "hold", "bets", "case"),
                          ("config", "set", "topic", "bets", "moldau.retention.min.ms=1d")):
                said = site.run(*words, "--timeout", 1, status=1).stderr
                expect("is stored" in said and "bets-0 had begun before" in said, said)
        finally:
            passes.set()
        site.run("topic", "hold", "bets", "case")
        kept = site.read("bets")
        site.write("bets", ["c"])
        site.tier("sync")
        expect(site.read("bets") == [*kept, "c"], "a held record is gone")
