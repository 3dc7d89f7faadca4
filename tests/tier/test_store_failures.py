"""Deleted topics and stops, while the store is away, full or hangs."""

import os
import shutil
import signal

from tests.lib.harness import expect, guards
from tests.tier.sites import Site, moved_away
from tests.tier.stores import Proxy, S3Server, s3_error

SNAPSHOTS = {"metadata.log.max.snapshot.interval.ms": 300}


def fill(site, *topics):
    for topic in topics:
        site.tiered(topic)
        site.write(topic, ["record"])
    site.tier("sync")


def delete_and_forget(site, topic):
    """Until a snapshot hides the deletion from the next start. Then the node crashes."""
    def snapshots():
        return set((site[1].data / "__cluster_metadata-0").glob("*.checkpoint"))

    site.run("topic", "delete", topic)
    for _ in range(2):
        before = snapshots()
        site.wait("a snapshot is written", lambda before=before: snapshots() - before)
    site[1].kill()


def says(site, words):
    return words in site.run("check", status=None).stdout


def segments(s3):
    return [key for key in s3.objects() if key.endswith((".log", ".idx"))]


@guards("tier")
def test_a_deletion_outlives_an_outage_and_a_tier_that_is_off(folder):
    with Site(folder, "same") as earlier:
        fill(earlier, "of-an-earlier-life")
        earlier.lose()
    needed = earlier.objects("*.log")
    with Site(folder, "same", settings=SNAPSHOTS) as site:
        fill(site, "one", "two")
        with moved_away(site.store / site.id / "marker"):
            site.wait("the store is away", lambda: site[1].metric("moldau_tier_usable") == 0)
            delete_and_forget(site, "one")
        site[1].settings["remote.log.storage.system.enable"] = "false"
        site.start()
        delete_and_forget(site, "two")
        expect(len(site.objects("*.log")) == 3, "objects have gone too early")
        site[1].settings["remote.log.storage.system.enable"] = "true"
        site.start()
        site.wait("only the earlier life has records", lambda: site.objects("*.log") == needed, 30)
        site.wait("the file goes", lambda: not (site[1].data / "moldau.deleted-topics").exists())


@guards("tier")
def test_a_mount_that_goes_between_two_proofs_is_not_taken_for_the_store(folder):
    with Site(folder, "main", settings={"remote.log.manager.task.interval.ms": 60_000}) as site:
        fill(site, "deleted")
        mounted = folder / "mounted"
        site.store.rename(mounted)
        site.run("topic", "delete", "deleted")
        site.tiered("new")
        site.write("new", ["record"])
        site.tier("sync", "--timeout", 3, status=None)
        expect(not site.objects("*.log"), "records were copied below the mount point")
        site[1].kill()
        expect((site[1].data / "moldau.deleted-topics").exists(), "the deletion is forgotten")
        shutil.rmtree(site.store, ignore_errors=True)
        mounted.rename(site.store)
        site.start()
        site.tier("sync")
        site.tier("check")


def test_deleting_a_topic_makes_room_in_a_full_store(folder):
    with S3Server(folder) as s3, Proxy(s3) as proxy, Site(folder, "main", 1,
                                                          s3.settings(proxy)) as site:
        fill(site, "kept")
        kept = segments(s3)
        fill(site, "one", "two")
        proxy.rule = proxy.full
        site.run("topic", "delete", "one")
        site.wait("its segments go", lambda: len(segments(s3)) == 4, 30)
        site[1].stop()
        site.start()
        site.run("topic", "delete", "two")
        site.wait("they go although the probe fails", lambda: segments(s3) == kept, 30)
        proxy.heal()
        site.wait("both deletions are noted", lambda: len(s3.objects(f"{site.id}/deleted/")) == 2)


def test_objects_that_cannot_be_deleted_are_a_finding(folder):
    with S3Server(folder) as s3, Proxy(s3) as proxy, Site(folder, "main", 1,
                                                          s3.settings(proxy)) as site:
        fill(site, "t")
        proxy.rule = lambda request: (s3_error(403, "AccessDenied") if request.method == "DELETE"
                                      else proxy.forward(request))
        site.run("topic", "delete", "t")
        site.wait("check says so", lambda: says(site, "deleted topics"), 30)
        proxy.heal()
        site.wait("the objects go", lambda: not segments(s3) and not says(site, "deleted topics"))


@guards("tier")
def test_a_directory_that_hangs_holds_up_neither_partitions_nor_a_clean_stop(folder):
    with Site(folder, "main") as site:
        node = site[1]
        fill(site, "t")
        node.stop()
        # Opening a pipe that has no writer blocks as a call of a hung mount does.
        pipes = site.objects("manifest")
        with moved_away(pipes[0]):
            os.mkfifo(pipes[0])
            site.start()
            site.write("t", ["second"], "--timeout", 30)
            site.run("topic", "delete", "t")
            site.create_topic("t", 1)
            marker = site.store / site.id / "marker"
            marker.unlink()
            os.mkfifo(marker)
            site.wait("check says so", lambda: says(site, "hangs"), 60)
            node.process.send_signal(signal.SIGTERM)
            site.wait("the node says what it waits for",
                      lambda: "waits for the file system" in node.log.read_text(), 30)
            expect((node.data / ".kafka_cleanshutdown").exists(), "the stop is not clean")
            node.kill()
