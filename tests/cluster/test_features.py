"""`moldau cluster features upgrade` and `downgrade`."""

from tests.lib.harness import Cluster, expect

NAMES = ("group.version", "transaction.version")


def wait_for_level(cluster, wanted, feature="moldau.version"):
    cluster.wait(f"{feature} is {wanted}", lambda: [wanted] == [
        each["finalized"] for each in cluster.query("cluster", "features")
        if each["feature"] == feature])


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
        cluster.run("cluster", "features", "upgrade", "kraft.version=1", "moldau.version=9")
        wait_for_level(cluster, 1, "kraft.version")
        wait_for_level(cluster, 9)


def test_state_that_kafka_would_drop_raises_moldau_version(folder):
    with Cluster(folder, ["controller", "broker"]) as cluster:
        wait_for_level(cluster, 0)
        cluster.create_topic("users", 1, "--config", "cleanup.policy=compact")
        cluster.run("config", "set", "topic", "users", "moldau.lookup=true")
        wait_for_level(cluster, 9)
        downgrade = ("cluster", "features", "downgrade", "moldau.version=0")
        for flags, status, level in (((), 1, 9), (("--unsafe", "--dry-run"), 0, 9),
                                     (("--unsafe",), 0, 0)):
            said = cluster.run(*downgrade, *flags, status=status).stderr
            expect("deletes: moldau.lookup of topic users" in said, said)
            wait_for_level(cluster, level)


def test_a_stored_moldau_version_below_9_is_raised_and_cannot_be_set(folder):
    with Cluster(folder, roles=1, start=False) as cluster:
        cluster[1].format("--feature", "moldau.version=3")
        cluster.start()
        wait_for_level(cluster, 9)
        said = cluster.run("cluster", "features", "downgrade", "moldau.version=3", status=1).stderr
        expect("moldau.version is 0 or 9" in said, said)
