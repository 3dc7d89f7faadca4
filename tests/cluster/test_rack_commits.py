"""A commit that needs two racks or regions outlives the loss of one with its disks."""

from tests.lib.harness import PATIENT_QUERY_SECONDS, Cluster, expect, guards
from tests.lib.messages import ask

RACKS, REGIONS = "moldau.min.insync.racks", "moldau.min.insync.regions"


def sites(folder, *racks, settings=None):
    """Brokers from id 1 on, and a controller that is in none of their racks."""
    # A stall must not fence a broker, which would change where replicas are placed.
    cluster = Cluster(folder, ["broker"] * len(racks) + ["controller"],
                      {"moldau.cores": 1, "broker.session.timeout.ms": 20_000, **(settings or {})})
    cluster.query_seconds = PATIENT_QUERY_SECONDS
    for node, rack in zip(cluster, racks, strict=False):
        node.settings["broker.rack"] = rack
    return cluster


def demand(cluster, key, value):
    """The controller refuses it until it has registered itself."""
    return cluster.wait(f"{key}={value}",
                        lambda: cluster.run("config", "set", "broker", "all", f"{key}={value}"))


def write(cluster, *values, partition=0):
    cluster.run("produce", "orders", "--partition", partition, "--timeout", 100,
                text="".join(f"{value}\n" for value in values))


def wait_for_records(cluster, count):
    def numbers():
        read = cluster.run("consume", "orders", "--from", "beginning", "--exit").stdout.split()
        return sorted(int(value) for value in read if value != "refused")
    cluster.wait(f"{count} records are read once", lambda: numbers() == list(range(count)))


def wait_for_isr(cluster, *ids):
    cluster.wait(f"the ISR is {ids}", lambda: all(
        set(cluster.partitions("orders", via=node)[0]["isr"]) == set(ids)
        for node in cluster if node.is_up and "broker" in node.roles))


def destroy(*nodes):
    for node in nodes:
        node.kill()
    for node in nodes:
        node.erase()


def move(cluster, *target):
    def is_accepted():
        response = ask(cluster[1], "AlterPartitionReassignments", 0, timeout_ms=30_000, topics=[
            {"name": "orders", "partitions": [{"partition_index": 0, "replicas": list(target)}]}])
        return not (response["error_code"]
                    or response["responses"][0]["partitions"][0]["error_code"])
    cluster.wait(f"the move to {target} begins", is_accepted)


@guards("lost-rack")
def test_one_of_three_regions_may_fail(folder):
    with sites(folder, "eu/a", "us/a", "asia/a", settings={REGIONS: 2}) as cluster:
        cluster.create_topic("orders", 1)
        described = cluster.run("config", "describe", "topic", "orders", REGIONS).stdout
        expect(" 2" in described, f"the files have not seeded the cluster: {described}")
        for broker, key in (("all", "min.insync.racks"), ("all", "moldau.min.insync.rack"),
                            (1, RACKS)):
            said = cluster.run("config", "set", "broker", broker, f"{key}=2").stdout
            expect("without effect" in said, said)
        said = demand(cluster, RACKS, 2).stdout
        expect("without effect" not in said, said)
        write(cluster, *range(20))
        destroy(cluster.leader("orders"))
        write(cluster, *range(20, 40))
        wait_for_records(cluster, 40)


@guards("lost-rack")
def test_one_rack_is_away_and_then_the_other_is_destroyed(folder):
    with sites(folder, "a", "a", "b", "b") as cluster:
        cluster.create_topic("orders", 1, "--replication-factor", 4)
        demand(cluster, RACKS, 2)
        write(cluster, *range(20))
        cluster[3].stop()
        cluster[4].stop()
        wait_for_isr(cluster, 1, 2)

        def is_refused():
            done = cluster.run("produce", "orders", "--timeout", 1, text="refused\n", status=None)
            expect(done.returncode != 0, "one rack has committed alone")
            return f"in 1 rack (a), but {RACKS} is 2" in done.stderr
        cluster.wait("the error names the rack", is_refused)

        destroy(cluster[1], cluster[2])
        cluster[3].launch()
        cluster[4].launch()
        wait_for_isr(cluster, 3, 4)
        demand(cluster, RACKS, 1)
        write(cluster, *range(20, 40))
        wait_for_records(cluster, 40)


@guards("lost-rack", "moves")
def test_a_move_keeps_the_only_copy_in_the_second_rack(folder):
    with sites(folder, "a", "a", "b", "b") as cluster:
        cluster.create_topic("orders", 1)
        demand(cluster, RACKS, 2)
        move(cluster, 1, 3, 4)
        wait_for_isr(cluster, 1, 3, 4)
        cluster[4].stop()
        write(cluster, *range(50))
        move(cluster, 1, 2, 4)
        cluster.wait("broker 2 is in sync", lambda: 2 in cluster.partitions("orders")[0]["isr"])
        expect(3 in cluster.partitions("orders")[0]["replicas"], "the move has ended in rack a")
        destroy(cluster[1], cluster[2])
        wait_for_isr(cluster, 3)  # Until those two are fenced, broker 4 would end the move.
        cluster[4].launch()
        wait_for_isr(cluster, 3, 4)
        demand(cluster, RACKS, 1)
        wait_for_records(cluster, 50)


@guards("lost-rack")
def test_no_partition_stops_with_a_region_of_three_zones(folder):
    with sites(folder, "eu/a", "eu/b", "eu/c", "us/a", "asia/a") as cluster:
        demand(cluster, REGIONS, 2)
        demand(cluster, "moldau.leader.racks", "eu,us")
        cluster.create_topic("orders", 12)
        placed = [each["replicas"] for each in cluster.partitions("orders")]
        expect(all(replicas[1:] == [4, 5] for replicas in placed), placed)
        for partition in range(12):
            write(cluster, partition, partition=partition)
        destroy(cluster[1], cluster[2], cluster[3])
        for partition in range(12):
            write(cluster, 12 + partition, partition=partition)
        wait_for_records(cluster, 24)
        read = cluster.run("consume", "orders", "--group", "readers", "--from", "beginning",
                           "--exit", "--timeout", 100).stdout
        expect(len(set(read.split())) == 24, f"a group does not work without the region: {read}")


def test_a_command_gets_past_a_silent_site_in_its_bootstrap_list(folder):
    with sites(folder, "a", "b", settings={"broker.session.timeout.ms": 3000}) as cluster:
        demand(cluster, RACKS, 2)
        cluster[1].pause()
        cluster.wait("broker 1 is fenced", lambda: cluster.brokers() == {2})
        cluster.wait("the minimum is lowered", lambda: cluster.run(
            "config", "set", "broker", "all", f"{RACKS}=1", "--bootstrap", cluster.bootstrap,
            "--timeout", 5))
