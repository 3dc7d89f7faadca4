"""A release starts on the directory of this build, which was killed with deferred writes."""

from tests.cluster.test_deferred import (
    FIRST, ONE_CORE, expect_served, kill_with_deferred, write, write_until_deferred,
)
from tests.lib.harness import Cluster, guards
from tests.upgrade.releases import RELEASED


@guards("upgrade")
def test_a_release_serves_what_only_the_journal_has(folder):
    with Cluster(folder, 1, ONE_CORE | {"moldau.log.defer": "always"}) as cluster:
        cluster.create_topic("t", 1)
        values = []
        # Of two large writes the second is direct, and leaves zeros behind a small log.
        for _ in range(2):
            write_until_deferred(cluster, values)
            values.append(FIRST * 2)
            cluster.run("produce", "t", text=values[-1] + "\n")
        kill_with_deferred(cluster, values)
        del cluster[1].settings["moldau.log.defer"]
        cluster[1].command[0] = RELEASED
        cluster.start()
        write(cluster, values)
        expect_served(cluster, values)
