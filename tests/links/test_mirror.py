"""Mirrors between clusters of Moldau: copying, switchover, failover and failing back."""

import subprocess

from tests.lib import balancers
from tests.lib.harness import MOLDAU, WAIT_SECONDS_MAX, expect, guards
from tests.lib.ports import free_ports
from tests.lib.regions import Region, numbered

KEYED = ("-K", ":")


@guards("links")
def test_a_mirror_has_the_same_bytes_settings_and_offsets_of_groups(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        eu.create_topic("orders", 2, "--config", "retention.ms=12345678")
        eu.create_topic("other", 1)
        for region in (eu, us):
            region.create_topic("orders-taken", 1)
        eu.write("orders", numbered("a", 0, 50), *KEYED, "-z", "zstd", "-H", "trace=1")
        eu.write("orders", numbered("b", 0, 50), *KEYED, "--transactional-id", "t")
        eu.run("consume", "orders", "--group", "billing", "--from", "beginning", "-n", 100)
        said = us.link_from(eu, "orders.*")
        expect("not a copy of the source's" in said, said)
        us.wait_for_no_lag("eu", "orders")
        for partition in range(2):
            expect(us.batches("orders", partition) == eu.batches("orders", partition), "not equal")
        expect(sorted(each["name"] for each in us.link("eu")["topics"]) ==
               ["orders", "orders-taken"], us.link("eu"))
        us.wait("the group's offsets", lambda: us.committed("billing") == eu.committed("billing"))
        us.refuses("read-only mirror", "produce", "orders", text="x\n")
        us.refuses("moldau link", "config", "set", "topic", "orders", "moldau.link.state=open")

        us.run("link", "pause", "eu")
        eu.run("topic", "alter", "orders", "--partitions", 3)
        eu.run("config", "set", "topic", "orders", "retention.ms=87654321")
        eu.write("orders", ["late"] * 7, "-p", 0)
        eu.write("orders", ["new"], "-p", 2)
        (listed,) = us.query("link", "list")
        expect(listed["state"] == "paused" and us.link("eu")["lag_records"] == 7, us.link("eu"))
        us[1].stop()
        us.start()
        us.run("link", "resume", "eu")
        us.wait("the mirror grows", lambda: us.records("orders") == eu.records("orders"))
        us.wait("the setting follows",
                lambda: "87654321" in us.run("topic", "describe", "orders", "--json").stdout)
        us.run("link", "delete", "eu")
        expect(us.query("link", "list") == [] and len(us.values("orders")) == 108, "it deletes")


@guards("links", short=True)
def test_a_switchover_loses_nothing_and_goes_back(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        eu.create_topic("orders", 2)
        eu.write("orders", numbered("a", 0, 100), *KEYED)
        us.link_from(eu, "orders")
        eu.link_from(us, "orders")
        us.wait_for_state("eu", "orders", "mirroring")
        for old, new, prefix in ((eu, us, "b"), (us, eu, "c")):
            old.write("orders", numbered(prefix, 0, 100), *KEYED)
            new.switch_over_without_loss(old.name)
            old.refuses_for(2, "NOT_ENOUGH_REPLICAS", "produce", "orders", text="x\n")
            new.write("orders", numbered(prefix, 100, 200), *KEYED)
            old.wait_for_no_lag(new.name, "orders")
            expect(old.records("orders") == new.records("orders"), "the clusters differ")
        expect(len(set(eu.values("orders"))) == len(eu.values("orders")) == 500, "records are lost")


@guards("links")
def test_a_group_that_has_read_further_in_the_mirror_stays_there(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        read = ("consume", "orders", "--group", "billing", "--from", "beginning", "--exit")
        eu.create_topic("orders", 1)
        eu.write("orders", ["a"])
        eu.run(*read)
        eu.write("orders", ["b"])
        us.link_from(eu, "orders")
        us.wait_for_no_lag("eu", "orders")
        us.run(*read)
        said = us.run("link", "switchover", "eu", "--accept-loss")
        expect("It has read further here" in said.stdout + said.stderr, said)
        expect(us.committed("billing") == {("orders", 0): 2}, "the group would repeat a record")


@guards("links", "one-writer")
def test_a_failover_tells_its_loss_and_failing_back_keeps_the_tail(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        eu.create_topic("orders", 1)
        eu.write("orders", ["a", "b"])
        us.link_from(eu, "orders")
        us.wait_for_no_lag("eu", "orders")
        us.run("link", "pause", "eu")
        eu.write("orders", ["lost-1", "lost-2", "lost-3"])
        eu.run("consume", "orders", "--group", "billing", "--from", "beginning", "--exit")

        def knows_its_lag_without_the_source():
            eu.start()
            eu[1].kill()
            return us.query("link", "list")[0]["lag_records"] == 3

        us.wait("the link has heard of the source's end", knows_its_lag_without_the_source)
        (told,) = us.query("link", "failover", "eu")["topics"]
        expect(told["lost_records"] == 3, told)
        us.write("orders", ["c"])
        eu.start()
        eu.link_from(us, "orders")
        side = eu.wait_for_state("us", "orders", "mirroring")["side_topic"]
        eu.wait_for_no_lag("us", "orders")
        expect(eu.records("orders") == us.records("orders"), eu.records("orders"))
        expect(eu.values("orders") == ["a", "b", "c"], eu.values("orders"))
        tail = [(each["offset"], each["value"]) for each in eu.records(side)]
        expect(tail == [(2, "lost-1"), (3, "lost-2"), (4, "lost-3")], tail)
        expect(eu.committed("billing") == {("orders", 0): 2}, "the group would miss a record")


def link_metric(region, name, more_labels=""):
    return region[1].metric(f'moldau_link_{name}{{link="eu"{more_labels}}}')


@guards("links")
def test_a_promotion_names_what_a_full_cluster_has_refused(folder):
    with Region(folder, "eu") as eu, Region(folder, "us", 1, {"moldau.partitions.max": 2}) as us:
        for command in ("switchover", "failover"):
            eu.create_topic(command, 1)
            us.run("link", "create", command, "--source", eu.bootstrap, "--topics", command + ".*")
            us.wait_for_no_lag(command, command)
        eu.create_topic("switchover-more", 1)
        eu.run("topic", "alter", "failover", "--partitions", 2)
        for command, topic in (("switchover", "switchover-more"), ("failover", "failover")):
            us.wait("the link tells of the refusal",
                    lambda link=command: "refuses it" in us.run("link", "describe", link,
                                                                status=None).stdout)
            said = us.run("link", command, command, status=1).stderr
            expect(f"opic {topic} " in said and "This cluster refuses it" in said, said)


@guards("link-source")
def test_a_link_that_must_stop_says_why_and_deletes_nothing(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        for topic in ("trimmed", "recreated"):
            eu.create_topic(topic, 1)
            eu.write(topic, ["a"])
        us.link_from(eu, ".*")
        us.wait_for_no_lag("eu", "trimmed", "recreated")
        expect(link_metric(us, "partitions", ',state="copying"') == 2 and
               link_metric(us, "topics_halted") == 0, "the metrics tell of trouble")
        us.run("link", "pause", "eu")
        for value in "bcd":
            eu.write("trimmed", [value])
        eu.run("topic", "trim", "trimmed", "--partition", 0, "--before", 3, "--execute")
        eu.run("topic", "delete", "recreated")
        eu.create_topic("recreated", 1)
        eu.write("recreated", ["x", "y"])
        us.run("link", "resume", "eu")
        us.wait_for_state("eu", "trimmed", "stopped", "from offset 1 to 2 before they were copied")
        us.wait_for_state("eu", "recreated", "stopped", "deleted and created again")
        expect(us.values("trimmed") == us.values("recreated") == ["a"], "a mirror has changed")
        expect("link-not-copying" in us.run("check", "--json", status=1).stdout, "check is silent")
        us.wait("the metrics tell both", lambda: link_metric(us, "topics_halted") == 1 and
                link_metric(us, "partitions", ',state="stopped"') >= 1 and
                link_metric(us, "lag_seconds") > 2)
        us.run("link", "resume", "eu", "--skip-lost")
        us.wait("it goes on", lambda: us.values("trimmed") == ["a", "d"])
        us.refuses("not a regular expression", "link", "create", "x", "--source", eu.bootstrap,
                   "--topics", "*")
        us.refuses("is not HOST:PORT", "link", "create", "x", "--source", "eu", "--topics", ".*")
        us.refuses("exists", "link", "create", "eu", "--source", eu.bootstrap, "--topics", ".*")
        us.refuses("There is no link", "link", "pause", "nowhere")


@guards("access")
def test_a_link_logs_in_and_its_credentials_cannot_be_read(folder):
    balancers.make_certificates(folder, "broker")
    secret = "never-to-be-seen"
    (folder / "password").write_text(secret)
    guarded = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
               "super.users": "User:ANONYMOUS"}
    with (Region(folder, "eu", settings=guarded, start=False) as eu,
          Region(folder, "us", settings=guarded, start=False) as us):
        secured = {}
        for region in (eu, us):
            (secured[region],) = balancers.add_listener(region, "WAN", "SASL_SSL", settings={
                **balancers.stores(folder, "broker"),
                "sasl.enabled.mechanisms": "SCRAM-SHA-512"}).values()
            region.format()
            region.start()
            region.run("user", "set", "alice", text=secret)
        for topic in ("orders", "unread"):
            eu.create_topic(topic, 1)
            eu.write(topic, ["a"])
        eu.run("acl", "allow", "alice", "read,describe-configs", "topic:orders")
        eu.run("acl", "allow", "alice", "describe-configs,describe", "topic:unread")
        login = ["--tls-ca", folder / "ca.pem", "--sasl-user", "alice", "--sasl-password-file",
                 folder / "password"]
        create = ["link", "create", "eu", "--source", f"127.0.0.1:{secured[eu]}", "--topics", ".*",
                  *(str(word).replace("--", "--source-") for word in login)]
        as_alice = ["-b", f"127.0.0.1:{secured[us]}", *login]
        us.refuses("CLUSTER_AUTHORIZATION_FAILED", *create, *as_alice)
        us.run("acl", "allow", "alice", "alter", "cluster")
        us.run(*create, *as_alice)
        us.wait_for_no_lag("eu", "orders")
        us.wait_for_state("eu", "unread", "refused", "User:alice lacks Read")
        switch_over = ("link", "switchover", "eu", "--topic", "orders")
        us.refuses("lacks AlterConfigs", *switch_over)
        eu.write("orders", ["b"])
        us.wait("it mirrors again", lambda: us.values("orders") == ["a", "b"])
        eu.run("acl", "allow", "alice", "alter-configs", "topic:orders")
        us.refuses("Topic unread is left out", "link", "switchover", "eu")
        us.run(*switch_over, "--accept-loss")
        expect(us.link("eu")["security"] == "TLS, SCRAM-SHA-512", us.link("eu"))
        us[1].stop()
        shown = us[1].log.read_text()
        for path in (us[1].data / "__cluster_metadata-0").glob("*.log"):
            shown += subprocess.run([MOLDAU, "log", "dump", path], capture_output=True, text=True,
                                    errors="replace", check=True).stdout
        expect("sasl.password" in shown and secret not in shown, "the password can be read")


@guards("links")
def test_a_link_through_one_address_survives_failover_on_both_sides(folder):
    port = free_ports(1)[0]
    with Region(folder, "eu", 3, start=False) as eu, Region(folder, "us", 3) as us:
        fronts = balancers.add_listener(eu, "FRONT", advertised=f"127.0.0.1:{port}",
                                        settings={"moldau.routing": "any"})
        eu.format()
        eu.start()
        eu.create_topic("orders", 3)
        servers = [(fronts[node.id], node.http) for node in eu]
        with balancers.Haproxy(folder, port, servers) as balancer:
            us.link_from(eu, "orders", address=balancer.address)
            us.wait_for_no_lag("eu", "orders")
            count = 0
            # Node 1 manages the links of its cluster.
            for region, node in ((eu, eu.leader("orders")), (us, us[1]), (us, us[2])):
                eu.write("orders", numbered("a", count, count + 300), *KEYED)
                node.kill()
                eu.write("orders", numbered("a", count + 300, count + 600), *KEYED)
                count += 600
                us.wait_for_no_lag("eu", "orders")
                region.start()
                region.wait_for_full_isr("orders")
            us.run("link", "switchover", "eu", "--wait", WAIT_SECONDS_MAX)
        expect(us.records("orders") == eu.records("orders"), "the clusters differ")
        expect(len(us.values("orders")) == count, "records are lost")
        us.wait_for_equal_replicas("orders")
