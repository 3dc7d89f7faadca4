"""`moldau cluster features upgrade` and `downgrade`."""

from tests.lib.harness import Cluster, expect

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


def test_a_release_raises_what_is_lower_and_nothing_else(folder):
    with Cluster(folder, roles=1, start=False) as cluster:
        cluster[1].format("--release-version", "4.1")
        cluster.start()

        def upgrade(release, *flags):
            raised = cluster.query("cluster", "features", "upgrade", "--release-version", release,
                                   *flags)
            return {each["feature"]: each["level"] for each in raised}

        wanted = {"metadata.version": 33, "share.version": 2, "streams.version": 1}
        expect(upgrade("4.0") == {}, "an earlier release changes a level")
        expect(upgrade("4.4", "--dry-run") == upgrade("4.4") == wanted, "other levels are raised")
        cluster.wait("they are in force", lambda: upgrade("4.4", "--dry-run") == {})
        for wrong in ([], ["--release-version", "9"], ["--release-version=4.4", "group.version=1"]):
            cluster.run("cluster", "features", "upgrade", *wrong, status=2)


def test_a_running_controller_registers_again(folder):
    with Cluster(folder, roles=2, dynamic=True) as cluster:
        other = cluster[3 - cluster.active_controller().id]
        said = cluster.run("quorum", "unregister", other.id, status=1).stderr
        expect("is a voter" in said, said)
        cluster.run("quorum", "remove", other.id)
        for _ in range(2):
            cluster.wait("it is registered", lambda: cluster.run("quorum", "unregister", other.id))


def test_a_forwarded_request_raises_kraft_version_and_another_level(folder):
    with Cluster(folder, ["controller", "broker"]) as cluster:
        cluster.run("cluster", "features", "upgrade", "kraft.version=1", "moldau.version=1")
        cluster.wait("both levels are raised", lambda: {"kraft.version", "moldau.version"} <= {
            each["feature"] for each in cluster.query("cluster", "features")
            if each["finalized"] == 1})


def test_moldau_version_follows_the_state_that_kafka_would_drop(folder):
    with Cluster(folder, ["controller", "broker"]) as cluster:
        def expect_level(wanted):
            cluster.wait(f"moldau.version is {wanted}", lambda: [wanted] == [
                each["finalized"] for each in cluster.query("cluster", "features")
                if each["feature"] == "moldau.version"])

        expect_level(0)
        cluster.create_topic("users", 1, "--config", "cleanup.policy=compact")
        lookups = ("config", "set", "topic", "users", "moldau.lookup=true")
        cluster.run(*lookups)
        expect_level(1)
        downgrade = ("cluster", "features", "downgrade", "moldau.version=0")
        for flags, status, level in (((), 1, 1), (("--unsafe", "--dry-run"), 0, 1),
                                     (("--unsafe",), 0, 0)):
            said = cluster.run(*downgrade, *flags, status=status).stderr
            expect("deletes: moldau.lookup of topic users" in said, said)
            expect_level(level)
        cluster.run(*lookups)
        expect_level(1)
        cluster.run("topic", "delete", "users")
        expect_level(0)
