"""Each cluster erases its own copy, and a mirror does so with the tombstones of its source."""

from tests.cluster.erasing import COMPACTED, erase, holders, remains, secret
from tests.lib.harness import expect, guards
from tests.lib.regions import Region

SETTINGS = {"moldau.journal.bytes": 4 << 20, "moldau.disk.reserve.bytes": 1 << 20}


def copies(receipt):
    return [(each["kind"], each["name"]) for each in receipt["copies"]]


@guards("erased")
def test_a_mirror_is_named_and_needs_the_tombstones_of_its_source(folder):
    with Region(folder, "eu", 1, SETTINGS) as eu, Region(folder, "us", 1, SETTINGS) as us:
        eu.create_topic("people", 1, *COMPACTED)
        (folder / "value").write_bytes(secret("ann"))
        eu.run("produce", "people", "--key", "ann", "--file", folder / "value")
        us.link_from(eu, "people")
        us.wait_for_no_lag("eu", "people")
        receipt = erase(us, "people", "ann", status=1)
        expect(remains(receipt, "key", "Erase it at the source"), f"{receipt}")
        expect(len(us.records("people")) == 1, "the mirror has got a record of its own")
        receipt = erase(eu, "people", "ann")
        expect(copies(receipt) == [("mirror", us.id)], f"{receipt}")
        expect(not holders("ann", eu[1].data) and holders("ann", us[1].data), "the wrong disks")
        us.wait("the mirror has the tombstone", lambda: us.records("people")[-1]["offset"] == 1)
        erase(us, "people", "ann")
        expect(not holders("ann", us[1].data), f"it is in {holders('ann', us[1].data)}")
        eu.run("produce", "people", "--key", "bob", text="b\n")
        us.run("link", "switchover", "eu")
        receipt = erase(us, "people", "bob")
        expect(copies(receipt) == [("source", eu.id)], f"{receipt}")
        receipt = erase(eu, "people", "bob", status=1)
        expect(remains(receipt, "key", "no link copies its tombstones"), f"{receipt}")
