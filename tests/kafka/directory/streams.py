"""Streams groups go from Moldau to Apache Kafka and back, and no task moves."""

from tests.kafka.directory.journey import PROPERTIES
from tests.kafka.directory.place import Failure, Place
from tests.kafka.refusals.streams_members import Member, converge, counting, describe
from tests.lib.messages import Connection

# The rack counts in the hash of the topics, and the tags among the settings that a group stores.
SETTINGS = PROPERTIES + """\
broker.rack=west
group.streams.initial.rebalance.delay.ms=0
group.streams.assignment.interval.ms=0
group.streams.num.standby.replicas=1
group.streams.rack.aware.assignment.tags=zone,region
"""
TAGS = [{"key": "zone", "value": "1"}, {"key": "region", "value": "eu"}]


def expect(condition, message):
    if not condition:
        raise Failure(message)


def member_of(group, name, instance=None):
    return Member(group, name, counting(group, "input"), instance, client_tags=TAGS,
                  user_endpoint={"host": name, "port": 80})


def picture(connection, group):
    described = describe(connection, group)
    described["members"].sort(key=lambda member: member["member_id"])
    for member in described["members"]:
        member["client_tags"].sort(key=lambda tag: tag["key"])
    return described


def start_groups(connection, prefix):
    """A stable group, one whose member is giving tasks up, and one that is gone again."""
    stable = [member_of(f"{prefix}-stable", name) for name in ("a1", "a2", "b1")]
    stable.append(member_of(f"{prefix}-stable", "c1", instance="seat"))
    moving = [member_of(f"{prefix}-moving", name) for name in ("a1", "b1")]
    gone = member_of(f"{prefix}-gone", "a1")
    for members in (stable, moving[:1], [gone]):
        expect(converge(connection, members), f"{members[0].group} does not become stable")
    moving[1].beat(connection)
    moving[0].beat(connection)  # The next coordinator hears that it has given the tasks up.
    gone.beat(connection, member_epoch=-1)
    deleted = connection.ask("DeleteGroups", 2, groups_names=[gone.group])["results"][0]
    expect(deleted["error_code"] == 0, f"{deleted}")
    return stable, moving, [picture(connection, each[0].group) for each in (stable, moving)]


def take_over(who, connection, stable, moving, pictures):
    before = [(member.epoch, member.tasks) for member in stable]
    for member in [*stable, moving[1]]:
        response = member.beat(connection)
        expect(response["error_code"] == 0 and not response["status"], f"{who}: {response}")
    expect(before == [(member.epoch, member.tasks) for member in stable], f"{who} moved tasks")
    for was in pictures:
        now = picture(connection, was["group_id"])
        expect(now == was, f"{who} has another group:\n  {was}\n  {now}")
    gone = describe(connection, stable[0].group.replace("stable", "gone"))
    expect(gone["error_code"] == 69, f"{who} has a group that was deleted: {gone}")
    expect(converge(connection, moving), f"{who} does not finish the moves")
    expect([len(member.names("active_tasks")) for member in moving] == [4, 4], f"{who}: uneven")
    expect(describe(connection, moving[0].group)["group_epoch"] == pictures[1]["group_epoch"],
           f"{who} has assigned anew")


def move_groups(moldau, kafka_home, logs):
    with Place(moldau, kafka_home, logs / "streams", SETTINGS) as place:
        left = None
        for who in ("moldau", "kafka", "moldau"):
            place.start(who)
            connection = Connection(place.port)
            if left is None:
                place.command([moldau, "topic", "create", "input", "--partitions", "4",
                               "--bootstrap", f"127.0.0.1:{place.port}"])
            else:
                take_over(who, connection, *left)
            if place.starts < 3:
                left = start_groups(connection, f"of-{who}")
            connection.close()
            place.stop()
