"""moldau.residency: where replicas, links, entry nodes and edges may be."""

import json

from tests.cluster.test_incomplete_lists import OPEN_ACLS
from tests.lib import balancers
from tests.lib.harness import expect, guards
from tests.lib.messages import ask
from tests.lib.regions import Region

IN_EU = ("--config", "moldau.residency=eu,uk")
RULE = "moldau.residency=eu,uk of topic patients"


@guards("residency", short=True)
def test_replicas_entry_nodes_and_edges_obey(folder):
    with Region(folder, "world", 3, start=False, racks=["eu/a", "uk/a", "us/a"]) as world:
        entries = balancers.add_listener(world, "FRONT", settings={"moldau.routing": "any"})
        for_edges = balancers.add_listener(world, "EDGES", settings={
            "moldau.edge.principals": "User:ANONYMOUS"})
        world.format()
        world.start()
        world.refuses("moldau.residency", "topic", "create", "patients", "-r", 3, *IN_EU)
        world.create_topic("patients", 6, "-r", 2, *IN_EU)
        world.run("topic", "alter", "patients", "--partitions", 9)
        world.run("cluster", "rebalance", "--execute")
        world.run("topic", "alter", "patients", "--replication-factor", 3, status=1)
        expect({node for each in world.partitions("patients") for node in each["replicas"]} ==
               {1, 2}, world.partitions("patients"))
        world.create_topic("anywhere", 1)
        world.refuses("has a replica on broker 3 in region us", "config", "set", "topic",
                      "anywhere", "moldau.residency=eu,uk")

        def produce(topic, address, status):
            return balancers.moldau("produce", topic, "-b", address, text="a\n",
                                    status=status).stderr

        produce("patients", f"127.0.0.1:{entries[2]}", 0)
        abroad = f"127.0.0.1:{entries[3]}"
        produce("anywhere", abroad, 0)
        said = produce("patients", abroad, 1)
        expect(RULE in said and "broker 3" in said, said)
        read = balancers.moldau("consume", "patients", "-b", abroad, "--from", "beginning", "-e",
                                status=1)
        expect(read.stdout == "" and "POLICY_VIOLATION" in read.stderr, read)
        world.set_on_all_brokers("topic", "patients", "moldau.lookup", "true")
        world.write("patients", ["ann:well"], "-K", ":")
        expect(world.run("get", "patients", "ann").stdout.strip() == "well", "no key is found")
        read = balancers.moldau("get", "patients", "ann", "-b", abroad, status=None)
        expect(read.stdout == "" and "POLICY_VIOLATION" in read.stderr, read)
        with balancers.Edge(folder, [for_edges[1]]).start() as edge:
            said = produce("patients", edge.bootstrap, 1)
            expect(RULE in said and "moldau.residency.principals" in said, said)
            world.set_on_all_brokers("broker", "all", "moldau.residency.principals",
                                     "User:ANONYMOUS=uk")
            world.wait("the edge is in uk",
                       lambda: RULE not in produce("patients", edge.bootstrap, None))
            produce("patients", edge.bootstrap, 0)

        world[2].stop()
        world[2].settings["broker.rack"] = "us/b"
        world[2].launch()
        world.wait("it may not move abroad with its replicas",
                   lambda: "moldau.residency does not allow" in world[2].log.read_text())


@guards("residency")
def test_a_source_refuses_links_topic_by_topic(folder):
    with Region(folder, "eu") as eu, Region(folder, "uk") as uk, Region(folder, "us") as us:
        eu.create_topic("patients", 1, *IN_EU)
        eu.create_topic("prices", 1)
        for topic in ("patients", "prices"):
            eu.write(topic, [f"secret-of-{topic}"])
        for region in (uk, us):
            region.link_from(eu, ".*")
        uk.wait_for_no_lag("eu", "patients", "prices")
        us.wait_for_no_lag("eu", "prices")
        us.wait_for_state("eu", "patients", "refused", RULE)
        # The rule travels with the mirror.
        us.link_from(uk, "patients")
        us.wait_for_state("uk", "patients", "refused", RULE)
        expect(not any(b"secret-of-patients" in path.read_bytes()
                       for path in us[1].data.rglob("*.log")), "a record has reached us")

        (topic,) = eu.query("residency", "report")["topics"]
        copies = [(each["kind"], each["place"], each["region"]) for each in topic["copies"]]
        expect(copies == [("replica", "broker 1", "eu"), ("mirror", f"cluster {uk.id}", "uk")],
               topic)
        findings = json.dumps(json.loads(eu.run("check", "--json", status=1).stdout))
        expect("regions-declared" in findings, findings)
        tighten = ("config", "set", "topic", "patients", "moldau.residency=eu")
        eu.refuses(f"moldau link forget {uk.id}", *tighten)
        uk.run("link", "delete", "eu")
        uk.run("topic", "delete", "patients")
        eu.run("link", "forget", uk.id, "--topic", "patients")
        eu.run(*tighten)


@guards("residency")
def test_a_later_rule_stops_the_mirror_of_a_mirror(folder):
    with Region(folder, "eu") as eu, Region(folder, "uk") as uk, Region(folder, "us") as us:
        eu.create_topic("patients", 1)
        eu.write("patients", ["before"])
        for region, source in ((uk, eu), (us, uk)):
            region.link_from(source, "patients")
            region.wait_for_no_lag(source.name, "patients")
        eu.run("config", "set", "topic", "patients", "moldau.residency=eu,uk")
        us.wait("uk refuses", lambda: "moldau.residency" in json.dumps(us.link("uk")))
        uk.run("residency", "report", status=1)


@guards("residency")
def test_a_link_that_resumes_copies_no_record_before_it_has_the_rule(folder):
    with Region(folder, "eu") as eu, Region(folder, "uk") as uk, Region(folder, "us") as us:
        eu.create_topic("patients", 1)
        eu.write("patients", ["before"])
        for region, source in ((uk, eu), (us, uk)):
            region.link_from(source, "patients")
            region.wait_for_no_lag(source.name, "patients")
        uk.run("link", "delete", "eu")
        eu.run("config", "set", "topic", "patients", "moldau.residency=eu,uk")
        eu.write("patients", ["secret"])
        uk.link_from(eu, "patients")
        uk.wait("the record", lambda: uk.values("patients") == ["before", "secret"])
        us.wait("uk refuses", lambda: "moldau.residency" in json.dumps(us.link("uk")))
        expect(us.values("patients") == ["before"], "a record has gone abroad")


@guards("residency")
def test_a_link_that_may_not_read_settings_stops_copying_at_a_new_rule(folder):
    def is_held_back():
        had = uk.values("patients")
        eu.write("patients", ["secret"])
        look = json.loads(uk.run("link", "switchover", "eu", "--dry-run", "--json",
                                 status=1).stdout)
        return "moldau.residency" in str(look["waits"]) and uk.values("patients") == had

    with Region(folder, "eu", settings=OPEN_ACLS) as eu, Region(folder, "uk") as uk:
        eu.create_topic("patients", 1)
        uk.link_from(eu, "patients")
        uk.wait_for_no_lag("eu", "patients")
        eu.run("acl", "allow", "ANONYMOUS", "all", "topic:patients")
        eu.run("acl", "deny", "ANONYMOUS", "describe-configs", "topic:patients")
        uk.wait_for_state("eu", "patients", "refused", "DescribeConfigs")
        # The command would describe the settings first.
        ask(eu[1], "IncrementalAlterConfigs", 1, resource_type=2, resource_name="patients",
            name="moldau.residency", value="eu,uk")
        uk.wait("the mirror waits for the rule", is_held_back)


@guards("residency")
def test_a_later_rule_stops_a_merge_two_links_away(folder):
    with Region(folder, "eu") as eu, Region(folder, "uk") as uk, Region(folder, "us") as us:
        for region in (eu, uk, us):
            region.create_topic("scores", 1, "--config", "cleanup.policy=compact")
        for region, source in ((uk, eu), (us, uk)):
            region.run("link", "create", source.name, "--source", source.bootstrap, "--mode",
                       "merge", "--topics", "scores")
            region.wait_for_no_lag(source.name, "scores")
        eu.run("config", "set", "topic", "scores", "moldau.residency=eu,uk")
        us.wait("uk refuses", lambda: "moldau.residency" in json.dumps(us.link("uk")))
        uk.run("residency", "report", status=1)


@guards("residency")
def test_the_region_of_a_link_is_bound_to_its_principal(folder):
    balancers.make_certificates(folder, "broker", "london")
    with Region(folder, "eu", start=False) as eu, Region(folder, "uk") as uk:
        (port,) = balancers.add_listener(eu, "WAN", "SSL", settings={
            "ssl.client.auth": "required", **balancers.stores(folder, "broker")}).values()
        eu.format()
        eu.start()
        eu.create_topic("patients", 1, *IN_EU)
        eu.write("patients", ["a"])
        uk.link_from(eu, "patients", "--region", "uk", "--source-tls-ca", folder / "ca.pem",
                     "--source-tls-cert", folder / "london.pem", address=f"127.0.0.1:{port}")
        uk.wait_for_state("eu", "patients", "refused", "User:CN=london, which is in an unknown")
        for region, state in (("us", "refused"), ("uk", "mirroring")):
            eu.run("config", "set", "broker", "all",
                   f"moldau.residency.principals=User:CN=london={region}")
            uk.wait_for_state("eu", "patients", state, "region us" if region == "us" else "")
        uk.wait("the record", lambda: uk.values("patients") == ["a"])


@guards("residency")
def test_a_fetch_that_waits_gets_no_record_once_its_reader_is_abroad(folder):
    with Region(folder, "eu") as eu, Region(folder, "uk") as uk:
        eu.create_topic("patients", 1, *IN_EU)
        uk.link_from(eu, "patients")
        uk.wait_for_no_lag("eu", "patients")
        eu.write("patients", ["before"])
        uk.wait("the link copies", lambda: uk.values("patients"))
        eu.run("config", "set", "broker", "all", "moldau.residency.principals=User:ANONYMOUS=us")
        eu.write("patients", ["after"])
        uk.wait_for_state("eu", "patients", "refused")
        expect(uk.values("patients") == ["before"], "a record has gone abroad")
