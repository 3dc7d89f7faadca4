"""Checks of produce, consume and group that hold on any Kafka cluster: on_kafka.py runs them on
Apache Kafka too."""

import base64
import contextlib
import json
import os
import signal
import time

from tests.commands.client import COMMAND_SECONDS_MAX, expect

BEGINNING = ("--from", "beginning", "--exit")
# For records with fixed dates, which the node's next pass of retention would delete.
FOR_EVER = ("-c", "retention.ms=-1")


def json_lines_and_back(client):
    """A topic saved as JSON and written again is the same: bytes, nulls, headers, times, places."""
    client.run("topic", "create", "source", "copy", "-p", "3", *FOR_EVER)
    values = ["", "plain", "\"quoted\" \\ \n\t\x1b\x7f\x9b", "žluťoučký \U0001f600", None]
    records = [{"partition": i % 3, "timestamp": 1_700_000_000_000 + i, "key": values[-i % 5],
                "value": values[i % 5], "headers": [{"name": f"h{i}", "value": values[i // 2 % 5]}]}
               for i in range(30)]
    binary = base64.b64encode(bytes(range(256))).decode()
    records.append({"partition": 0, "timestamp": 1_700_000_000_100, "key": "binary",
                    "value_base64": binary, "headers": []})
    client.run("produce", "source", "--json-lines",
               text="\n".join(map(json.dumps, records)).encode())

    def saved(topic):
        return client.output("consume", topic, *BEGINNING, "--json")

    def parsed(lines):
        read = [json.loads(line) for line in lines.splitlines()]
        read.sort(key=lambda record: (record["partition"], record["offset"]))
        return [{name: part for name, part in record.items() if name not in ("topic", "offset")}
                for record in read]

    text = saved("source")
    expect(parsed(text) == sorted(records, key=lambda record: record["partition"]), f"{text}")
    client.run("produce", "copy", "-J", text=text)
    expect(parsed(saved("copy")) == parsed(text), "the copy differs")
    wrong = client.run("produce", "copy", "-J", text=b'{"value":"a"}\n{"vlaue":"b"}\n', status=1)
    expect(b"line 2" in wrong.stderr and b"vlaue" in wrong.stderr, f"{wrong.stderr}")


def files_and_times(client):
    client.run("topic", "create", "files", "-p", "1", *FOR_EVER)
    paths = []
    for name, content in ("one", b"1\n2\n"), ("two", b"3\n4"):
        paths.append(str(client.folder / name))
        (client.folder / name).write_bytes(content)
    client.run("produce", "files", *paths, "--timestamp", "2026-01-31T12:00:00Z")
    for argument in (), ("--file",):  # What is there is not sent before the other is missed.
        client.run("produce", "files", *argument, paths[0], *argument, "/nowhere/file", status=2)
    client.run("produce", "files", "--file", paths[0], "--file", paths[1], "--file-names")
    read = client.lines("consume", "files", *BEGINNING)
    expect([(record["key"], record["value"]) for record in read] ==
           [(None, "1"), (None, "2"), (None, "3"), (None, "4"), ("one", "1\n2\n"), ("two", "3\n4")],
           f"{read}")
    expect([record["timestamp"] for record in read[:4]] == [1_769_860_800_000] * 4, f"{read}")


def where_to_stop(client):
    client.run("topic", "create", "until", "-p", "1", *FOR_EVER)
    client.run("produce", "until", "-J", text=b"".join(
        b'{"value":"%d","timestamp":%d}\n' % (i, 1_700_000_000_000 + i) for i in range(20)))

    def values(*arguments):
        return [int(line) for line in client.output("consume", "until", *arguments).split()]

    expect(values("--from", "5", "--until", "9") == [5, 6, 7, 8], "an offset")
    expect(values("--from", "15", "--until", "end") == [15, 16, 17, 18, 19], "the end")
    expect(values("--from", "beginning", "--until", "@1700000000003") == [0, 1, 2], "a time")
    soon = time.time() + 1.5
    expect(values("--from", "18", "--until", f"@{int(soon * 1000)}") == [18, 19], "a time to come")
    expect(time.time() >= soon, "it stopped before its time")


def filters(client):
    client.run("topic", "create", "filtered", "-p", "2")
    for kind in "new", "old":
        client.run("produce", "filtered", "-K", ":", "-H", f"type={kind}", "-H", "x=",
                   text=b"user-1:a\nuser-2:b\nguest:c\n")

    def values(*arguments):
        return sorted(client.output("consume", "filtered", *BEGINNING, *arguments).split())

    expect(values("--key", "user-*") == [b"a", b"a", b"b", b"b"], "a pattern")
    expect(values("--key", "user-1", "--key", "guest", "--header", "type=new") == [b"a", b"c"],
           "keys and a header")
    expect(values("--header", "type=old", "--header", "x") == [b"a", b"b", b"c"], "two headers")
    expect(values("--header", "y") == [], "a header that is not there")


def text_of_records(client):
    """What --keys, --headers and --escape add to a value, alone and together."""
    client.run("topic", "create", "text", "-p", "1")
    client.run("produce", "text", "-J", text=json.dumps(
        {"key": "k\t1", "value": "two\nlines\\", "headers": {"a": "1", "b": "2"}}).encode())
    client.run("produce", "text", text=b"bare\n")
    for arguments, wanted in (
            ((), b"two\nlines\\\nbare\n"),
            (("--keys",), b"k\t1\ttwo\nlines\\\n\tbare\n"),
            (("--headers",), b"a=1,b=2\ttwo\nlines\\\n\tbare\n"),
            (("--escape",), rb"two\nlines\\" + b"\nbare\n"),
            (("--keys", "--headers", "--escape"),
             b"a=1,b=2\t" + rb"k\t1" + b"\t" + rb"two\nlines\\" + b"\n\t\tbare\n")):
        text = client.output("consume", "text", *BEGINNING, *arguments)
        expect(text == wanted, f"{arguments}: {text}, not {wanted}")


def partitions_anew(client):
    """JSON lines go where they say; with --repartition where every Kafka client puts the key."""
    client.run("topic", "create", "said", "anew", "-p", "4")
    text = b'{"key":"abc","value":"1","partition":1}\n{"key":"21","value":"2","partition":1}\n'
    for topic, options, wanted in (("said", (), {"abc": 1, "21": 1}),
                                   ("anew", ("--repartition",), {"abc": 3, "21": 0})):
        client.run("produce", topic, "-J", *options, text=text)
        found = {record["key"]: record["partition"]
                 for record in client.lines("consume", topic, *BEGINNING)}
        expect(found == wanted, f"{options}: {found}, not {wanted}")


def on_a_terminal(client):
    """What a record brings along cannot steer the terminal; --raw lets it."""
    client.run("topic", "create", "terminal", "-p", "1")
    client.run("produce", "terminal", text=b"\x1b]0;owned\x07\xc2\x9b31m\n")

    def shown(*arguments):
        return client.shown("consume", "terminal", *BEGINNING, *arguments)

    expect(shown() == b"\\x1b]0;owned\\x07\\xc2\\x9b31m\r\n", f"{shown()}")
    expect(b"\x1b" not in shown("--json") and b"\xc2\x9b" not in shown("--json"), "JSON")
    expect(b"\x1b]0;owned" in shown("--raw"), "--raw")


def progress(client):
    client.run("topic", "create", "slow", "-p", "1")
    screen, terminal = os.openpty()
    with client.start("produce", "slow", "--rate", "40", stdin=-1, stderr=terminal) as command:
        os.close(terminal)
        command.communicate(b"x\n" * 60, timeout=COMMAND_SECONDS_MAX)
        expect(command.returncode == 0, "it failed")
    # One read may have only a part, since the kernel passes a terminal's bytes on in its own time.
    text = b""
    with contextlib.suppress(OSError):  # That is how the other side's end is told.
        while True:
            text += os.read(screen, 4096)
    os.close(screen)
    expect(b" records, " in text and b"60 records (60 B) delivered" in text, f"{text}")


def progress_of_a_reader(client):
    """Where records go elsewhere and errors to a terminal; gone at the end, and never with -q."""
    client.run("topic", "create", "waiting", "-p", "1")
    client.run("produce", "waiting", text=b"x\n" * 3)

    def told(*arguments, until=None):
        """All that the terminal gets; interrupts the reader when these bytes have come."""
        screen, terminal = os.openpty()
        text = b""
        with client.start("consume", "waiting", "--from", "beginning", *arguments,
                          stderr=terminal) as command:
            os.close(terminal)
            with contextlib.suppress(OSError):  # That is how the other side's end is told.
                while until is None or until not in text:
                    text += os.read(screen, 4096)
                command.send_signal(signal.SIGINT)
                while True:
                    text += os.read(screen, 4096)
            records, _ = command.communicate(timeout=COMMAND_SECONDS_MAX)
            expect(command.returncode == 0 and records == b"x\n" * 3, f"{records}, {text}")
        os.close(screen)
        return text

    text = told(until=b"B/s")
    expect(text.startswith(b"\r\x1b[K3 records, 3 B, ") and text.endswith(b"\r\x1b[K"), f"{text}")
    soon = f"@{int((time.time() + 1.5) * 1000)}"
    expect(told("--quiet", "--until", soon) == b"", "progress with --quiet")


def committed_lag(client, group):
    described, = client.document("group", "describe", group)
    return sum(part["lag"] for part in described["partitions"])


def reading_in_a_group(client):
    """What was written is committed, no more and no less, also when the reader is interrupted."""
    client.run("topic", "create", "shared", "-p", "2")
    client.run("produce", "shared", text=b"".join(b"%d\n" % i for i in range(1000)))
    reading = ("consume", "shared", "--group", "readers", "--from", "beginning")
    first = client.output(*reading, "--count", "300").split()
    expect(len(first) == 300 and committed_lag(client, "readers") == 700, "300 of 1000")
    second = client.output(*reading, "--exit").split()
    expect(sorted(map(int, first + second)) == list(range(1000)), f"{len(first + second)} records")
    # A group that begins at the end and reads nothing has its place all the same.
    late = ("consume", "shared", "--group", "late")
    expect(client.output(*late, "--exit") == b"", "the end is not the end")
    client.run("produce", "shared", text=b"one more\n")
    expect(client.output(*late, "--exit") == b"one more\n", "a record was passed over")
    with client.start(*reading) as reader:
        expect(reader.stdout.readline() == b"one more\n", "the new record did not come")
        reader.send_signal(signal.SIGINT)
        _, said = reader.communicate(timeout=COMMAND_SECONDS_MAX)
        expect(reader.returncode == 0, f"exit {reader.returncode}: {said}")
    expect(committed_lag(client, "readers") == 0, "the last record is not committed")
    group, = client.document("group", "describe", "readers")
    expect(group["members"] == [], f"the reader has not left: {group}")


def interrupted_while_joining(client):
    """A reader that waits for another member, which says nothing, ends when it is told to."""
    client.run("topic", "create", "joining", "-p", "1")
    client.run("produce", "joining", text=b"x\n")
    reading = ("consume", "joining", "--group", "joiners", "--from", "beginning")
    with client.start(*reading) as first:
        expect(first.stdout.readline() == b"x\n", "the record did not come")
        first.send_signal(signal.SIGSTOP)
        with client.start(*reading) as second:
            until = time.monotonic() + COMMAND_SECONDS_MAX
            joiners = ("group", "describe", "joiners")
            while client.document(*joiners)[0]["state"] != "PreparingRebalance":
                expect(time.monotonic() < until, "the second reader does not join")
            second.send_signal(signal.SIGINT)
            _, said = second.communicate(timeout=10)
            expect(second.returncode == 0, f"exit {second.returncode}: {said}")


def resetting_a_group(client):
    """The modes of Kafka's tool that run.py's groups() leaves out, and the dry run."""
    client.run("topic", "create", "reset", "-p", "1", *FOR_EVER)
    client.run("produce", "reset", "--timestamp", "2026-01-01", text=b"x\n" * 10)
    client.run("produce", "reset", text=b"x\n" * 10)

    def offset(*arguments, group="resetters"):
        return client.document("group", "reset", group, *arguments)["offsets"][0]["offset"]

    topic = ("--topic", "reset")
    expect(offset(*topic, "--ago", "1h") == 10, "a duration")
    expect(offset(*topic, "--to", "2026-01-02T00:00:00Z") == 10, "a time")
    expect(offset(*topic, "--to", "-3") == 17, "the last three")
    client.run("group", "describe", "resetters", status=1)  # Nothing was executed.
    expect(offset(*topic, "--to", "12", "--execute") == 12, "an offset")
    expect(offset("--to", "committed") == 12 and offset("--shift", "-2") == 10, "from where it is")
    expect(offset("--to", "beginning") == 0 and offset("--to", "end") == 20, "both ends")


def forgetting_a_topic(client):
    """What a group committed for the others stays, and for what it reads."""
    client.run("topic", "create", "dropped", "-p", "2")
    client.run("topic", "create", "kept", "-p", "1")
    client.run("produce", "kept", text=b"x\n")
    for topic in "dropped", "kept":
        client.run("group", "reset", "forgetful", "--to", "beginning", "--topic", topic,
                   "--execute")

    def delete(*arguments, status=0):
        return client.run("group", "delete", "forgetful", *arguments, status=status)

    def committed():
        return client.output("group", "export", "forgetful").split()

    one, = json.loads(delete("--topic", "dropped:1", "--json").stdout)
    expect(one == {"group": "forgetful", "ok": True, "offsets": [
        {"topic": "dropped", "partition": 1, "offset": 0}]}, f"{one}")
    expect(committed() == [b"dropped,0,0", b"kept,0,0"], f"{committed()}")
    again = delete("--topic", "dropped:1", status=1).stderr
    expect(b"committed nothing for dropped-1" in again, f"{again}")
    delete("--topic", "dropped:one", status=2)
    with client.start("consume", "kept", "--group", "forgetful") as reader:
        expect(reader.stdout.readline() == b"x\n", "the record did not come")
        refused = delete("--topic", "kept", status=1).stderr
        expect(b"stop them first" in refused, f"{refused}")
        rest = delete("--topic", "dropped").stdout
        expect(b"deleted offsets of group forgetful" in rest, f"{rest}")
    expect([line.split(b",")[0] for line in committed()] == [b"kept"], f"{committed()}")


def trimming_a_topic(client):
    client.run("topic", "create", "trimmed", "-p", "2", *FOR_EVER)
    for partition in "0", "1":
        client.run("produce", "trimmed", "-p", partition, "--timestamp", "2026-01-01",
                   text=b"old\n" * 10)
        client.run("produce", "trimmed", "-p", partition, text=b"new\n" * 10)

    def held():
        described, = client.document("topic", "describe", "trimmed", "--offsets")
        return [(part["earliest"], part["latest"]) for part in described["partitions"]]

    planned = client.document("topic", "trim", "trimmed", "--before", "2026-01-02")
    expect(not planned["done"] and [part["new_earliest"] for part in planned["partitions"]] ==
           [10, 10], f"{planned}")
    shown = client.output("topic", "trim", "trimmed", "--before", "5")
    expect(b"Add --execute" in shown, f"{shown}")
    expect(held() == [(0, 20), (0, 20)], f"a dry run has deleted records: {held()}")
    done = client.document("topic", "trim", "trimmed", "-p", "1", "--before", "2026-01-02",
                           "--execute")
    expect(done == {"topic": "trimmed", "done": True, "partitions": [
        {"partition": 1, "earliest": 0, "new_earliest": 10, "latest": 20}]}, f"{done}")
    expect(held() == [(0, 20), (10, 20)], f"{held()}")
    expect(client.output("consume", "trimmed", "-p", "1", *BEGINNING) == b"new\n" * 10, "a reader")
    for before, start in ("-3", 17), ("5", 17), ("1000", 20):  # Never back, nor past the end.
        client.run("topic", "trim", "trimmed", "--before", before, "--execute")
        expect(held() == [(start, 20)] * 2, f"--before {before}: {held()}")


def refused_trims(client):
    client.run("topic", "create", "untrimmed", "-p", "1", "-c", "cleanup.policy=compact")
    client.run("produce", "untrimmed", "-k", "key", text=b"x\n")
    refused = client.run("topic", "trim", "untrimmed", "--before", "end", "--execute", "--json",
                         status=1)
    part, = json.loads(refused.stdout)["partitions"]
    expect((part["new_earliest"], part["error"]) == (None, "POLICY_VIOLATION"), f"{part}")
    expect(b"cleanup.policy" in refused.stderr, f"{refused.stderr}")
    client.run("topic", "trim", "nothing", "--before", "1", status=1)
    client.run("topic", "trim", "untrimmed", "-p", "9", "--before", "1", status=2)
    client.run("topic", "trim", "untrimmed", "--before", "sometime", status=2)
    client.run("topic", "trim", "untrimmed", status=2)


def watching_a_rebalance(client):
    client.run("topic", "create", "watched", "-p", "4")
    client.run("produce", "watched", text=b"x\n" * 100)
    events = []

    def wait_for(watch, kind, wanted=lambda event: True):
        while True:
            line = watch.stdout.readline()
            expect(line, f"the watch ended before {kind}: {events}")
            events.append(json.loads(line))
            if events[-1]["event"] == kind and wanted(events[-1]):
                return events[-1]

    reading = ("consume", "watched", "--group", "crowd", "--from", "beginning")
    with client.start("group", "watch", "crowd", "--json", "--interval", "0.1") as watch:
        with client.start(*reading) as first:
            one = wait_for(watch, "joined")["member_id"]
            got = wait_for(watch, "moved")
            expect((got["from"], got["to"]) == (None, one), f"{got}")
            expect(len(got["partitions"]) == 4, f"{got}")
            with client.start(*reading) as second:
                two = wait_for(watch, "joined")["member_id"]
                moved = wait_for(watch, "moved")
                expect((moved["from"], moved["to"]) == (one, two), f"{moved}")
                expect(len(moved["partitions"]) == 2, f"{moved}")
                second.send_signal(signal.SIGTERM)
                wait_for(watch, "left", lambda event: event["member_id"] == two)
                back = wait_for(watch, "moved")
                expect(back["to"] == one and len(back["partitions"]) == 2, f"{back}")
                second.communicate(timeout=COMMAND_SECONDS_MAX)
            first.send_signal(signal.SIGTERM)
            wait_for(watch, "left", lambda event: event["member_id"] == one)
            first.communicate(timeout=COMMAND_SECONDS_MAX)
        watch.send_signal(signal.SIGINT)
        watch.communicate(timeout=COMMAND_SECONDS_MAX)
        expect(watch.returncode == 0, f"the watch ended with {watch.returncode}")


def one_member_too_many(client):
    """Who got no partition is described too."""
    client.run("topic", "create", "single", "-p", "1")
    reading = ("consume", "single", "--group", "queue")
    with client.start(*reading), client.start(*reading):
        until = time.monotonic() + COMMAND_SECONDS_MAX
        rows = []
        while len(rows) != 2 or rows[0][0] != b"single":
            expect(time.monotonic() < until, f"not two members: {rows}")
            told = client.run("group", "describe", "queue", status=None).stdout
            rows = [line.split() for line in told.splitlines()[2:]]
        expect(rows[1][:6] == [b"-"] * 6 and len(rows[1]) == 8, f"{rows}")


CHECKS = (json_lines_and_back, files_and_times, where_to_stop, filters, text_of_records,
          partitions_anew, on_a_terminal, progress, progress_of_a_reader,
          reading_in_a_group, interrupted_while_joining, resetting_a_group, forgetting_a_topic,
          trimming_a_topic, refused_trims, watching_a_rebalance, one_member_too_many)
