"""A rehearsal ends where a failover would: at the link's cut."""

from tests.lib.harness import expect, guards
from tests.lib.regions import Region
from tests.links.test_cut import COMMITTED, begin, bill_beyond_the_cut, hold_the_cut


@guards("link-cut")
def test_a_rehearsal_has_the_transactions_and_the_offsets_of_one_cut(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        begin(eu, us)
        hold_the_cut(eu, us)
        bill_beyond_the_cut(eu, us)
        us.refuses("topic slow is stopped", "link", "rehearse", "eu")
        expect("__rehearsal" not in us.run("topic", "list", "--internal").stdout, "a fork was made")

        # Only the cut has the group's offsets, as before the link has first copied them.
        us.run("group", "delete", "billing", status=None)
        us.run("link", "rehearse", "eu", "--topic", "orders", "--topic", "invoices")
        expect(us.values("__rehearsal.orders") == ["first", "second"], "a plain topic is cut")
        invoices = us.values("__rehearsal.invoices", *COMMITTED)
        expect(len(invoices) == 1, f"the fork has an invoice from beyond the cut: {invoices}")
        committed = us.committed("__rehearsal.billing")
        expect(committed == {("__rehearsal.orders", 0): 1}, committed)
