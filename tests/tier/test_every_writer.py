"""Each kind of writer on one S3 server, for the servers whose conditions have to be learnt."""

from tests.lib.harness import expect
from tests.tier.sites import Site
from tests.tier.stores import S3Server
from tests.tier.test_eras import HISTORY, fill, snapshot, wait_until_read_only


def test_a_leader_a_take_over_and_a_restore_on_several_loops(folder):
    with S3Server(folder) as s3:
        settings = {**s3.settings(), "moldau.cores": 2}
        with (Site(folder, "main", 1, settings) as main,
              Site(folder, "copy", 1, settings, main.id, start=False) as copy):
            fill(main, "orders")
            snapshot(main, copy)
            main.tier("sync")
            main.lose()
            copy.start()
            wait_until_read_only(copy)
            copy.take_over()
            copy.tiered("wide", 6)
            for partition in range(6):
                copy.write("wide", ["old"], "-p", partition)
            copy.tier("sync")
        with Site(folder, "new", 3, settings) as new:
            new.restore(main, "--life", 2, "--take-over")
            for partition in range(6):
                new.write("wide", ["new"], "-p", partition)
            new.tier("sync")
            new.tier("check", "--read-all")
            expect(new.read("orders") == HISTORY, "the records that were only in the store")
            expect(sorted(new.read("wide")) == ["new"] * 6 + ["old"] * 6, "the later records")
