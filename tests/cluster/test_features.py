"""`moldau cluster features upgrade` on a cluster that has the levels of an earlier version."""

from harness import Cluster, expect

NAMES = ("group.version", "transaction.version")


def test_levels_are_raised_only_when_all_is_in_order(folder):
    with Cluster(folder, roles=1, start=False) as cluster:
        cluster[1].format(*(word for name in NAMES for word in ("--feature", f"{name}=0")))
        cluster.start()

        def levels():
            found = {each["feature"]: each["finalized"]
                     for each in cluster.query("cluster", "features")}
            return [found[name] for name in NAMES]

        upgrade = ("cluster", "features", "upgrade", "group.version=1")
        cluster.run(*upgrade, "transaction.version=2", "--dry-run")
        cluster.run(*upgrade, "transaction.version", status=2)
        cluster.run(*upgrade, "transaction.version=9", status=1)
        expect(levels() == [0, 0], f"{levels()}")
        cluster.run(*upgrade, "transaction.version=2")
        cluster.wait("the levels are raised", lambda: levels() == [1, 2])
