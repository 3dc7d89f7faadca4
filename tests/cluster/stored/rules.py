"""Holds, locks and a delayed queue: what the stored clusters and tiers have from 0.21.0 on.

Each time span is decades long, so that the rules are still in force when a test opens the archive.
"""

from tests.lib.harness import expect

RECORDS = [str(number) for number in range(10)]
KEPT_MS = 100 * 365 * 86_400_000
# A record from 1970 is due, and one from today is not.
DELAY_MS = KEPT_MS // 2
QUEUE = {"share.auto.offset.reset": "earliest", "moldau.share.delay.ms": DELAY_MS,
         "moldau.share.order": "key", "moldau.share.backoff.ms": 2000}
HOLDS = {"held": ["case-1", "case-2"], "released": ["case-3"], "locked": [], "ending": []}


def values(cluster, topic, *options):
    return cluster.run("consume", topic, "--from", "beginning", "--exit", *options).stdout.split()


def take_reminders(cluster, count):
    return cluster.run("consume", "reminders", "--share-group", "reminders", "--count",
                       count).stdout.split()


def add_rules(cluster, *options):
    """options: of each `topic create`."""
    for topic, holds in HOLDS.items():
        cluster.create_topic(topic, 1, *options, "--config", "message.timestamp.type=LogAppendTime")
        cluster.run("produce", topic, text="\n".join(RECORDS))
        for hold in holds:
            cluster.run("topic", "hold", topic, hold)
        if not holds:
            cluster.run("topic", "lock", topic, "--for", f"{KEPT_MS}ms", "--execute")
        cluster.run("config", "set", "topic", topic, "retention.ms=1")
    cluster.run("topic", "lock", "ending", "--end", "--execute")

    cluster.create_topic("reminders", 1, *options)
    for key, value in QUEUE.items():
        cluster.set_on_all_brokers("group", "reminders", key, str(value))
    cluster.run("produce", "reminders", text="\n".join(RECORDS))
    cluster.run("produce", "reminders", "--timestamp", "@1", text="done\n")
    expect(take_reminders(cluster, 1) == ["done"], "a reminder has come early")


def expect_protection(cluster):
    for topic, holds in HOLDS.items():
        found = cluster.query("topic", "describe", topic)[0]["retention"]
        is_locked = not holds
        expect((found["holds"], found["min_ms"], found["locked"], found["lock_ends"] is not None) ==
               (holds, -1 if holds else KEPT_MS, is_locked, is_locked and topic == "ending"),
               f"{topic} has {found}")
        cluster.run("topic", "delete", topic, status=1)
        cluster.run("topic", "trim", topic, "--partition", 0, "--before", 5, "--execute", status=1)
        if is_locked:
            cluster.run("config", "set", "topic", topic, "moldau.retention.min.ms=1", status=1)
    expect(values(cluster, "released") == RECORDS, "released has lost records")
    cluster.run("topic", "hold", "released", "case-3", "--release")
    cluster.wait("retention has run", lambda: not values(cluster, "released"))
    for topic in ("held", "locked", "ending"):
        expect(values(cluster, topic) == RECORDS, f"{topic} has lost records")


def expect_the_queue(cluster, finished):
    found = {each["key"]: each["value"]
             for each in cluster.query("config", "describe", "group", "reminders")}
    expect(found == {key: str(value) for key, value in QUEUE.items()}, f"the group has {found}")
    cluster.run("produce", "reminders", "--timestamp", "@1", text="due\n")
    wanted = ["due"] if finished else ["done", "due"]
    taken = take_reminders(cluster, len(wanted))
    expect(taken == wanted, f"despite the delay, the group got {taken}")
    cluster.run("config", "unset", "group", "reminders", "moldau.share.delay.ms")
    taken = take_reminders(cluster, len(RECORDS))
    expect(taken == RECORDS, f"without the delay, the group got {taken}")


def expect_rules(cluster, is_restored=False):
    """Of a share group, a restore brings only the start offset."""
    expect_protection(cluster)
    expect_the_queue(cluster, finished=not is_restored)


def expect_the_level(cluster):
    """The controller raises what earlier releases have stored: 1 to 8, or 0 beside a link."""
    cluster.wait("moldau.version is 9", lambda: any(
        (each["feature"], each["finalized"]) == ("moldau.version", 9)
        for each in cluster.query("cluster", "features")))
