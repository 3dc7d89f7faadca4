"""Streams groups (KIP-1071): what a member is told, and Kafka Streams exactly once among kills."""

import collections
import json
import pathlib
import subprocess

from tests.kafka.refusals.streams_members import Member, converge, counting, describe
from tests.lib.balancers import add_listener
from tests.lib.harness import ROOT, Cluster, expect, guards, kafka_tool
from tests.lib.messages import Connection
from tests.lib.regions import Region

SETTINGS = {
    "group.streams.initial.rebalance.delay.ms": 0, "group.streams.assignment.interval.ms": 0,
    "group.streams.min.heartbeat.interval.ms": 200, "group.streams.heartbeat.interval.ms": 500,
    "group.streams.min.session.timeout.ms": 1000, "transaction.state.log.num.partitions": 3,
}
STABLE_GROUPS = 'kafka_server_group_coordinator_metrics_streams_group_count{state="stable"}'
AIRPORTS = [f"A{number}" for number in range(20)]
GROUP = "enriched"


def connect(node):
    return Connection(node.bootstrap)


def test_members_get_their_topics_and_operators_see_their_tasks(folder):
    with Cluster(folder, roles=1, settings=SETTINGS) as cluster:
        connection = connect(cluster[1])
        cluster.create_topic("input", 2)
        cluster.run("config", "set", "group", "app", "streams.num.standby.replicas=1")
        members = [Member("app", name, counting("app", "input")) for name in ("a", "b")]
        expect(converge(connection, members), "the group does not become stable")
        expect(len(cluster.partitions("app-repartition")) == 2, "the repartition topic's size")
        settings = cluster.run("config", "describe", "topic", "app-changelog", "cleanup.policy")
        expect("compact" in settings.stdout, settings)

        group = cluster.query("group", "describe", "app")[0]
        expect((group["type"], group["state"]) == ("streams", "Stable"), group)
        for member, shown in zip(members, group["members"], strict=True):
            expect(len(shown["active_tasks"]) == 2, shown)
            for role in ("active_tasks", "standby_tasks"):
                expect(shown[role] == member.names(role), shown)
        expect(sum(len(shown["standby_tasks"]) for shown in group["members"]) == 2, group)
        expect(all(each["member_id"] for each in group["partitions"]), group)
        expect(len(group["partitions"]) == 4, group)
        text = cluster.run("group", "describe", "app").stdout
        expect("streams protocol" in text and "STANDBY TASKS" in text, text)
        page = json.loads(cluster[1].get("/v1/groups/app")[1])
        expect(page["protocol"] == "streams" and page["member_count"] == 2, page)
        expect(f"{STABLE_GROUPS} 1\n" in cluster[1].get("/metrics?names=kafka")[1], "the metric")

        expect("has members" in cluster.run("group", "delete", "app", status=1).stderr, "deleted")
        for member in members:
            member.beat(connection, member_epoch=-1)
        cluster.run("group", "reset", "app", "--topic", "input", "--to", "beginning", "--execute")
        expect([each["type"] for each in cluster.query("group", "list")] == ["streams"], "its type")

        # As the manual says for a new topology.
        offsets = folder / "offsets.csv"
        offsets.write_text(cluster.run("group", "export", "app").stdout)
        cluster.run("group", "delete", "app")
        cluster.run("group", "reset", "app", "--file", offsets, "--execute")
        changed = Member("app", "a", counting("next", "input"))
        expect(converge(connection, [changed]), "the new topology does not run")
        expect(cluster.run("group", "export", "app").stdout == offsets.read_text() != "", "offsets")


def test_a_member_hears_why_its_topics_are_not_made_or_it_is_not_served(folder):
    settings = {**SETTINGS, "allow.everyone.if.no.acl.found": "true", "authorizer.class.name":
                "org.apache.kafka.metadata.authorizer.StandardAuthorizer"}
    with Cluster(folder, roles=1, settings=settings) as cluster:
        connection = connect(cluster[1])
        cluster.create_topic("input", 2)

        def detail_for(group, **of_changelog):
            response = Member(group, "a", counting(group, "input", **of_changelog)).beat(connection)
            return response["status"][0]["status_detail"]

        detail = detail_for("wide", replication_factor=3)
        expect("; Creation failed: wide-changelog (" in detail and "3" in detail, detail)

        # ALLOW is 3 and DENY 2; ALL is 2 and CREATE 5; a topic is 2 and the cluster 4.
        rules = [{"resource_type": kind, "resource_name": name, "resource_pattern_type": 3,
                  "principal": "User:*", "host": "*", "operation": operation,
                  "permission_type": permission}
                 for kind, name in ((4, "kafka-cluster"), (2, "denied-changelog"))
                 for operation, permission in ((2, 3), (5, 2))]
        connection.ask("CreateAcls", 3, creations=rules)
        cluster.wait("the ACLs count", lambda: len(cluster.query("acl", "list")) == len(rules))
        detail = detail_for("denied")
        expect(detail.endswith("; Unauthorized to CREATE on topics denied-changelog."), detail)
        expect("denied-" not in cluster.run("topic", "list").stdout, "a topic was made")

        connection.ask("UpdateFeatures", 1, validate_only=False, feature_updates=[
            {"feature": "streams.version", "max_version_level": 0, "upgrade_type": 2}])
        late = Member("late", "a", counting("late", "input"))
        refused = cluster.wait("it is turned off", lambda: late.beat(connection)["error_message"])
        expect("moldau cluster features upgrade" in refused, refused)


def test_one_address_finds_the_coordinator_and_its_successor(folder):
    cluster = Cluster(folder, settings=SETTINGS)
    ports = add_listener(cluster, "ANY", settings={"moldau.routing": "any"})
    with cluster:
        cluster.create_topic("input", 2)
        members = [Member(GROUP, name, counting(GROUP, "input")) for name in ("a", "b")]
        for port in ports.values():
            expect(converge(Connection(port), members), f"not stable through the port {port}")
        cluster.wait_for_full_isr("__consumer_offsets")
        coordinator = coordinator_of(cluster)
        entry = Connection(next(port for node, port in ports.items() if node != coordinator.id))
        before = describe(entry, GROUP)
        coordinator.kill()
        cluster.wait_until_out_of_isr(coordinator, "__consumer_offsets")
        expect(converge(entry, members), "not stable under the next coordinator")
        expect(describe(entry, GROUP) == before, f"{before} has changed")


@guards("links")
def test_a_link_copies_the_offsets_and_the_application_goes_on_with_them(folder):
    with Region(folder, "eu", settings=SETTINGS) as eu, \
            Region(folder, "us", settings=SETTINGS) as us:
        eu.create_topic("input", 1)
        eu.write("input", ["a", "b", "c"])
        member, connection = Member("app", "a", counting("app", "input")), connect(eu[1])
        expect(converge(connection, [member]), "the group does not become stable")
        connection.ask("OffsetCommit", 9, group_id="app", member_id="a", name="input",
                       generation_id_or_member_epoch=member.epoch, committed_offset=2)
        us.link_from(eu, "input|app-.*")
        us.wait("the group's offsets", lambda: us.committed("app") == {("input", 0): 2})
        member.beat(connection, member_epoch=-1)
        us.run("link", "switchover", "eu")
        successor = Member("app", "b", counting("app", "input"))
        expect(converge(connect(us[1]), [successor]), "the group does not go on")
        expect(us.committed("app")[("input", 0)] == 2, us.committed("app"))


class Instances:
    """Processes of examples/enrichment, each with a folder of its own."""

    def __init__(self, cluster):
        self.cluster, self.processes = cluster, {}
        self.home = pathlib.Path(kafka_tool("topics")).parents[1]
        self.classes = cluster.folder / "classes"
        subprocess.run([self.home / "bin" / "javac.sh", "-d", self.classes,
                        ROOT / "examples" / "enrichment" / "Enrich.java"], check=True)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for name in list(self.processes):
            self.kill(name)

    def start(self, name, *settings):
        folder = self.cluster.folder / name
        folder.mkdir(exist_ok=True)
        with open(folder.with_suffix(".log"), "ab") as log:
            self.processes[name] = subprocess.Popen(
                ["java", "-Xmx256m", f"@{self.home}/config/brief.jvm", f"-Djava.io.tmpdir={folder}",
                 "-Dorg.apache.logging.log4j.simplelog.level=INFO",
                 "-cp", f"{self.classes}:{self.home}/libs/*", "Enrich", self.cluster.bootstrap,
                 GROUP, folder, f"client.id={name}", "group.protocol=streams", *settings],
                stdout=log, stderr=log)

    def kill(self, name):
        process = self.processes.pop(name)
        process.kill()
        process.wait()

    def stop(self, name):
        process = self.processes.pop(name)
        process.terminate()
        process.wait()

    def group(self):
        for name, process in self.processes.items():
            expect(process.poll() is None, f"the instance {name} has ended, see {name}.log")
        return self.cluster.query("group", "describe", GROUP)[0]

    def wait_until_stable(self):
        """Gives the members by the names of their instances."""
        def members():
            group = self.group()
            found = {each["client_id"].partition("-")[0]: each for each in group["members"]}
            stable = group["state"] == "Stable" and len(group["members"]) == len(self.processes)
            return stable and found.keys() == self.processes.keys() and found
        return self.cluster.wait(f"{list(self.processes)} have their tasks", members)


class Flights:
    """What has been fed, and what must come of it."""

    def __init__(self, cluster):
        self.cluster, self.count = cluster, 0
        for topic in ("flights", GROUP):
            cluster.create_topic(topic, 4)
        cluster.create_topic("airports", 1, "--config", "cleanup.policy=compact")
        cluster.run("produce", "airports", "-K", "=", text="".join(
            f"{code}={json.dumps({'name': code.lower(), 'state': 'S'})}\n" for code in AIRPORTS))

    def feed(self, count=2000):
        numbers = range(self.count, self.count + count)
        self.cluster.run("produce", "flights", "-K", "=", text="".join(
            f"{number}=" + json.dumps({"number": number, "origin": AIRPORTS[number % 20],
                                       "destination": AIRPORTS[number % 7]}) + "\n"
            for number in numbers))
        self.count += count

    def read(self, topic):
        text = self.cluster.run("consume", topic, "--from", "beginning", "--exit", "--isolation",
                                "read_committed", "--keys", "-q").stdout
        return [line.split("\t") for line in text.splitlines()]

    def wait_for_results(self, instances):
        """Each flight is there once, and counted once."""
        def departures():
            counts = {key: int(value) for key, value in self.read(f"{GROUP}-departures-changelog")}
            done = all(each["lag"] == 0 for each in instances.group()["partitions"])
            return done and sum(counts.values()) >= self.count and counts
        counts = self.cluster.wait(f"{self.count} flights are counted", departures)
        wanted = collections.Counter(AIRPORTS[number % 20] for number in range(self.count))
        expect(counts == wanted, f"counted {counts}, not {wanted}")
        flights = [json.loads(value) for _, value in self.read(GROUP)]
        numbers = sorted(flight["number"] for flight in flights)
        expect(numbers == list(range(self.count)), f"{len(numbers)} of {self.count} flights")
        expect(all(each["origin_name"] == each["origin"].lower() for each in flights), "the join")


@guards("crash")
def test_kafka_streams_goes_on_exactly_once_after_a_kill_of_its_node(folder):
    with Cluster(folder, roles=1, settings=SETTINGS) as cluster, Instances(cluster) as instances:
        flights = Flights(cluster)
        instances.start("one")
        flights.feed()
        before = instances.wait_until_stable()
        flights.feed()
        cluster[1].kill()
        cluster.start()
        flights.feed()
        flights.wait_for_results(instances)
        expect(instances.wait_until_stable().keys() == before.keys(), "other members")


def coordinator_of(cluster):
    return cluster.wait("the group has a coordinator", lambda: next(
        (cluster.if_up(each["coordinator"]) for each in cluster.query("group", "list")
         if each["group"] == GROUP), None))


def check_kafkas_tool(cluster, instances):
    def tool(*arguments):
        return cluster.kafka("streams-groups", *arguments)

    expect(f"{GROUP} Stable" in " ".join(tool("--list", "--state").split()), "--list")
    members = tool("--describe", "--group", GROUP, "--members")
    expect("ACTIVE" in members and "STANDBY" in members, members)
    offsets = tool("--describe", "--group", GROUP)
    expect("flights" in offsets and f"{GROUP}-departures-repartition" in offsets, offsets)
    for name in list(instances.processes):
        instances.stop(name)
    cluster.wait("the members have left", lambda: instances.group()["state"] == "Empty")
    reset = tool("--reset-offsets", "--group", GROUP, "--input-topic", "flights", "--to-earliest",
                 "--execute")
    places = [each for each in instances.group()["partitions"] if each["topic"] == "flights"]
    expect([each["committed"] for each in places] == [0] * 4, f"{reset}{places}")
    deleted = tool("--delete", "--group", GROUP, "--delete-all-internal-topics")
    expect(cluster.query("group", "list") == [], deleted)
    expect("departures" not in cluster.run("topic", "list").stdout, deleted)


@guards("crash")
def test_enrichment_is_exact_with_standbys_while_instances_and_nodes_are_killed(folder):
    with Cluster(folder, settings=SETTINGS) as cluster, Instances(cluster) as instances:
        flights = Flights(cluster)
        cluster.run("config", "set", "group", GROUP, "streams.num.standby.replicas=1",
                    "streams.session.timeout.ms=15000")
        # It begins with the classic protocol, and moves as the manual says.
        instances.start("one", "group.protocol=classic", "session.timeout.ms=10000")
        flights.feed()
        flights.wait_for_results(instances)
        instances.stop("one")
        cluster.wait("the classic group is empty", lambda: instances.group()["state"] == "Empty")
        for name in ("one", "two"):
            instances.start(name)
        flights.feed()
        members = instances.wait_until_stable()
        expect(all(each["standby_tasks"] for each in members.values()), f"no standbys: {members}")

        for victim in ("one", "two"):
            flights.feed()
            node = coordinator_of(cluster)
            node.kill()
            flights.feed()
            instances.kill(victim)
            flights.feed()
            cluster.start(node)
            (survivor,) = instances.wait_until_stable().values()
            expect(len(survivor["active_tasks"]) == 8, survivor)
            instances.start(victim)
            flights.feed()
            instances.wait_until_stable()
            cluster.wait_for_full_isr("flights", "__consumer_offsets", "__transaction_state")
        flights.wait_for_results(instances)
        check_kafkas_tool(cluster, instances)
