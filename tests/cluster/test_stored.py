"""The clusters that stored/make_cluster.py wrote with earlier releases open and go on."""

import tarfile

from tests.cluster.stored.make_cluster import archive_of, clusters, lines
from tests.cluster.stored.rules import expect_rules, expect_the_level, values
from tests.lib.harness import expect, guards


def expect_the_stored_cut(cluster):
    """The source is down, so the link cannot have taken a new one."""
    cluster.wait("the link has its cut",
                 lambda: cluster.query("link", "describe", "source")["cut_age_seconds"] is not None)
    read = values(cluster, "prices", "--isolation", "read_committed")
    expect(read == lines(0, 20).split(), f"the cut has {read}")


def expect_the_dropped_record(cluster):
    (file,) = (file for node in cluster for file in node.data.glob("drafts-0.*.dropped"))
    dump = cluster.run("log", "dump", file, "--records").stdout
    expect("set-aside" in dump, dump)
    cluster.wait("`moldau check` names the file",
                 lambda: file.name in cluster.run("check", status=None).stdout)


def expect_the_compacted_table(cluster):
    read = set(values(cluster, "rates"))
    expect(read == {"kept", "new"}, f"the table has {read}")


def expect_the_mirrors(cluster):
    holds = cluster.query("topic", "describe", "prices")[0]["retention"]["holds"]
    expect(holds == ["case-4"], f"the mirror has the holds {holds}")
    cluster.run("produce", "prices", text="refused\n", status=1)
    cluster.run("produce", "stock", text="8\n")
    unread = values(cluster, "stock", "--group", "pickers")
    expect(unread == lines(3, 9).split(), f"of the promoted mirror, pickers read {unread}")
    expect(values(cluster, "stock") == lines(0, 9).split(), "the promoted mirror differs")


def expect_it_opens(folder, commit, has_schemas=False, further_checks=()):
    with clusters(folder) as (cluster, source):
        def holds(topic, wanted, *options):
            cluster.wait(f"{topic} holds {wanted.split()}",
                         lambda: values(cluster, topic, *options) == wanted.split())

        with tarfile.open(archive_of(commit)) as archive:
            archive.extractall(folder)
        cluster.start()
        expect_the_level(cluster)
        holds("orders", lines(0, 60))
        holds("orders-before", lines(0, 50) + "forked")
        unread = values(cluster, "orders", "--group", "billing")
        expect(unread == lines(50, 60).split(), f"billing read {unread}")

        holds("payments", "aborted committed open", "--isolation", "read_uncommitted")
        cluster.run("produce", "payments", "--transactional-id", "payer", text="new\n")
        holds("payments", "committed new", "--isolation", "read_committed")

        for password, status in (("alice-secret", 0), ("wrong", 1)):
            (folder / "password").write_text(password)
            cluster.run("topic", "list", "-b", cluster[3].users, "--sasl-user", "alice",
                        "--sasl-password-file", folder / "password", status=status)

        holds("prices", lines(0, 20))
        for check in further_checks:
            check(cluster)
        source.start()
        source.write("prices", range(20, 30))
        holds("prices", lines(0, 30))

        if has_schemas:
            holds("bets", '{"stake":5}', "--decode")
            cluster.run("produce", "bets", text="no schema\n", status=1)
            cluster.run("produce", "bets", "--schema", "bets-value", text='{"stake":6}\n')

        topics = ("orders", "orders-before", "payments", "plans", "prices")
        cluster.wait_for_full_isr(*topics)
        for topic in topics:
            cluster.wait_for_equal_replicas(topic)
        found = cluster.run("get", "plans", "alice", "bob").stdout
        expect(found == "gold\nfree\n", f"the lookup found {found}")


@guards("upgrade")
def test_a_cluster_of_1c967502_opens(folder):
    expect_it_opens(folder, "1c967502")


@guards("upgrade")
def test_a_cluster_of_b5d68b38_opens(folder):
    expect_it_opens(folder, "b5d68b38")


@guards("upgrade")
def test_a_cluster_of_19e3421d_opens(folder):
    expect_it_opens(folder, "19e3421d")


@guards("upgrade")
def test_a_cluster_of_5a91cc4d_opens(folder):
    expect_it_opens(folder, "5a91cc4d")


@guards("upgrade")
def test_a_cluster_of_5841f41a_opens(folder):
    expect_it_opens(folder, "5841f41a")


@guards("upgrade")
def test_a_cluster_of_b46eaf4f_opens(folder):
    expect_it_opens(folder, "b46eaf4f", has_schemas=True)


@guards("upgrade")
def test_a_cluster_of_7b8dc9ff_opens(folder):
    expect_it_opens(folder, "7b8dc9ff", has_schemas=True)


@guards("upgrade", short=True)
def test_a_cluster_of_ed7885bb_opens(folder):
    expect_it_opens(folder, "ed7885bb", has_schemas=True)


@guards("upgrade")
def test_a_cluster_of_4e1cc0ea_opens(folder):
    expect_it_opens(folder, "4e1cc0ea", has_schemas=True)


@guards("upgrade")
def test_a_cluster_of_0d8c2718_opens(folder):
    expect_it_opens(folder, "0d8c2718", has_schemas=True)


@guards("upgrade")
def test_a_cluster_of_81278e51_opens(folder):
    expect_it_opens(folder, "81278e51", has_schemas=True)


@guards("upgrade")
def test_a_cluster_of_2a15de8c_opens(folder):
    expect_it_opens(folder, "2a15de8c", has_schemas=True)


@guards("upgrade")
def test_a_cluster_of_d456742a_opens(folder):
    expect_it_opens(folder, "d456742a", has_schemas=True,
                    further_checks=(expect_the_stored_cut, expect_the_dropped_record))


@guards("upgrade")
def test_a_cluster_of_3836a958_opens(folder):
    expect_it_opens(folder, "3836a958", has_schemas=True, further_checks=(
        expect_the_stored_cut, expect_the_dropped_record, expect_the_compacted_table))


@guards("upgrade")
def test_a_cluster_of_03e7f693_opens(folder):
    expect_it_opens(folder, "03e7f693", has_schemas=True, further_checks=(
        expect_the_stored_cut, expect_the_dropped_record, expect_the_compacted_table))


@guards("upgrade")
def test_a_cluster_of_6c02170f_opens(folder):
    expect_it_opens(folder, "6c02170f", has_schemas=True, further_checks=(
        expect_the_stored_cut, expect_the_dropped_record, expect_the_compacted_table))


@guards("upgrade")
def test_a_cluster_of_9a5cd0d9_opens(folder):
    expect_it_opens(folder, "9a5cd0d9", has_schemas=True, further_checks=(
        expect_the_stored_cut, expect_the_dropped_record, expect_the_compacted_table))


@guards("upgrade")
def test_a_cluster_of_65fd3122_opens(folder):
    expect_it_opens(folder, "65fd3122", has_schemas=True, further_checks=(
        expect_the_stored_cut, expect_the_dropped_record, expect_the_compacted_table,
        expect_the_mirrors, expect_rules))
