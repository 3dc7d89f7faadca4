"""Syslog from logger, rsyslog and Python's handler on one node, and `moldau logs`."""

import datetime
import json
import logging.handlers
import os
import signal
import socket
import subprocess

from tests.intake.senders import dial, entries, post, rsyslog, syslog_cluster
from tests.lib.harness import MOLDAU, WAIT_SECONDS_MAX, expect

WRITTEN = 'moldau_intake_records_total{source="syslog"}'


def seconds_old(entry):
    then = datetime.datetime.fromisoformat(entry["time"])
    return (datetime.datetime.now(datetime.UTC) - then).total_seconds()


def connects(port):
    try:
        return socket.create_connection(("127.0.0.1", port), timeout=WAIT_SECONDS_MAX)
    except ConnectionError:
        return None


def test_logger_and_pythons_handler(folder):
    with syslog_cluster(folder) as cluster:
        node = cluster[1]
        ways = ["--tcp", "--tcp --octet-count", "--udp", "--tcp --rfc3164", "--udp --rfc3164",
                '--tcp --sd-id a@1 --sd-param x="y"']
        for way in ways:
            subprocess.run(
                [
                    "logger",
                    "-n",
                    "127.0.0.1",
                    "-P",
                    str(node.syslog),
                    "-t",
                    "app",
                    "--id=7",
                    "-p",
                    "local3.err",
                    *way.split(),
                    f"ü {way}",
                ],
                check=True,
                env=os.environ | {"LC_ALL": "C.UTF-8"},
            )
        for kind in (socket.SOCK_STREAM, socket.SOCK_DGRAM):
            handler = logging.handlers.SysLogHandler(("127.0.0.1", node.syslog), socktype=kind)
            handler.emit(logging.makeLogRecord({"msg": kind.name, "levelname": "WARNING"}))
            handler.close()
        found = {each["message"]: each for each in entries(cluster, len(ways) + 2)}
        for way in ways:
            entry = found[f"ü {way}"]
            expect((entry["app"], entry["severity"], entry["attributes"]["facility"],
                    entry["attributes"]["pid"]) == ("app", "error", "local3", "7"), entry)
            expect(
                socket.gethostname().startswith(entry["host"]) and abs(seconds_old(entry)) < 600,
                entry,
            )
        expect(found[f"ü {ways[-1]}"]["attributes"]["a@1.x"] == "y", found)
        expect(
            found["SOCK_STREAM"]["severity"] == found["SOCK_DGRAM"]["severity"] == "warning", found
        )


def test_rsyslog_forwards_in_each_of_its_forms(folder):
    with syslog_cluster(folder) as cluster:
        forward = f'action(type="omfwd" target="127.0.0.1" port="{cluster[1].syslog}" '
        forms = ['protocol="tcp")', 'protocol="tcp" template="RSYSLOG_ForwardFormat")',
                 'protocol="tcp" TCP_Framing="octet-counted" '
                 'template="RSYSLOG_SyslogProtocol23Format")']
        with rsyslog(folder, "\n".join(forward + form for form in forms)) as port:
            with cluster.wait("rsyslog listens", lambda: connects(port)) as connection:
                now = datetime.datetime.now(datetime.UTC).isoformat()
                connection.sendall(
                    "".join(f"<30>1 {now} db pg 9 - - line {n}\n" for n in range(500)).encode()
                )
            found = entries(cluster, 1500)
        expect(
            sorted(each["message"] for each in found)
            == sorted(f"line {n}" for n in list(range(500)) * 3),
            found[:5],
        )
        for entry in found:
            expect((entry["host"], entry["app"], entry["severity"], entry["attributes"]["pid"]) ==
                   ("db", "pg", "info", "9") and abs(seconds_old(entry)) < 600, entry)


def test_nothing_is_lost_to_a_missing_topic_a_long_line_or_a_stop(folder):
    settings = {"auto.create.topics.enable": "false", "moldau.syslog.message.bytes": 1024,
                "moldau.syslog.queued.bytes": 1 << 20, "moldau.syslog.connections.max": 1}
    with syslog_cluster(folder, 1, settings) as cluster:
        node = cluster[1]
        with dial(node) as connection:
            connection.sendall(b"no syslog \xff\n<13>" + b"long " * 1000 + b"\n")
            cluster.wait(
                "the log says why", lambda: "moldau topic create logs" in node.log.read_text()
            )
            with dial(node) as another:
                expect(another.recv(1) == b"", "a connection beyond the limit stays open")
            cluster.create_topic("logs", 1, "--config", "max.message.bytes=20000")
            connection.sendall(b"".join(b"<13>%d\n" % n for n in range(20_000)))
            cluster.wait("they are written", lambda: node.metric(WRITTEN) == 20_006)
            expect(node.metric("moldau_syslog_unparsed_total") == 1, "not counted")
            connection.sendall(b"<13>without an end")
            node.stop()
        cluster.start()
        odd, *others = entries(cluster, 20_007)
        expect(odd["message"] == "no syslog \ufffd" and odd["attributes"]["raw_base64"], odd)
        messages = [each["message"] for each in others]
        expect("".join(messages[:5]) == "long " * 1000, "the parts do not make the whole")
        expect(messages[5:] == [*map(str, range(20_000)), "without an end"], "other lines")


def test_one_sender_may_use_the_memory_of_all_cores_for_a_long_message(folder):
    """Unfinished messages get 1 MiB here."""
    settings = {"moldau.memory.limit.bytes": 64 << 20, "moldau.cores": 8,
                "moldau.syslog.message.bytes": 1 << 20}
    with syslog_cluster(folder, 1, settings) as cluster, dial(cluster[1]) as connection:
        connection.sendall(b"<13>" + b"x" * 500_000 + b"\n")
        lengths = [len(each["message"]) for each in entries(cluster, 1)]
        expect(lengths == [500_000], f"the message has become {lengths}")


def test_search(folder):
    with syslog_cluster(folder) as cluster:
        node = cluster[1]
        cluster.create_topic("logs", 4)
        now = datetime.datetime.now(datetime.UTC)

        def line(n, text=None):
            """The higher the number, the older."""
            time = (now - datetime.timedelta(minutes=n, seconds=30)).isoformat()
            return (
                f"<{n % 8}>1 {time} web-{n % 7} app-{n % 2} - - - {text or f'Line {n}'}\n".encode()
            )

        with dial(node) as connection:
            connection.sendall(b"".join(map(line, range(200))) + line(300, "\x1b[2Ja\tb"))
        entries(cluster, 201)
        post(node, "/v1/topics/logs/records", b"just text", "text/plain")

        def numbers(*options):
            shown = cluster.run("logs", "logs", "--json", "--clock", "sender",
                                *options).stdout.splitlines()
            return [int(json.loads(each)["message"].split()[1]) for each in shown]

        oldest_first = list(range(199, -1, -1))
        expect(numbers("--grep", "^Line") == oldest_first, "not by time")
        expect(numbers("--grep", "^line") == [], "the case is ignored")
        since = (now - datetime.timedelta(hours=1)).strftime("%Y-%m-%dT%H:%M:%SZ")
        expect(numbers("--since", since, "--severity", "warn", "-i", "-g", r"line \d\d") ==
               [n for n in oldest_first if 10 <= n < 60 and n % 8 <= 4], "other lines")
        expect(numbers("--since", "4h", "--until", since, "--host", "*-3", "--host", "web-4",
                       "--app", "app-1") ==
               [n for n in oldest_first if n >= 60 and n % 7 in (3, 4) and n % 2], "other lines")
        shown = cluster.run("logs", "logs").stdout.splitlines()
        expect(shown[0].endswith(r"Z web-6 app-0 warning \x1b[2Ja\tb") and
               shown[-1].endswith("Z - - - just text"), [shown[0], shown[-1]])
        for options, words in (
            (["--grep", "("], "missing )"),
            (["--severity", "bad"], "warning"),
            (["--since", "soon"], "1h30m"),
            (["-S", "1h", "-U", "2h"], "not after"),
        ):
            expect(words in cluster.run("logs", "logs", *options, status=2).stderr, options)
        expect("logs" in cluster.run("logs", "log", status=1).stderr, "no hint at the topic")

        with (folder / "followed").open("w") as out, subprocess.Popen(
                [MOLDAU, "logs", "logs", "-b", node.bootstrap, "--follow", "--grep", "Line 7$|new"],
                stdout=out) as follower:
            try:
                cluster.wait("the old line", (folder / "followed").read_text)
                with dial(node) as connection:
                    connection.sendall(line(1, "other") + line(0, "new"))
                cluster.wait("the new line", lambda: "new" in (folder / "followed").read_text())
            finally:
                follower.send_signal(signal.SIGINT)
        expect(
            follower.returncode == 0 and len((folder / "followed").read_text().splitlines()) == 2,
            "other lines were followed",
        )
