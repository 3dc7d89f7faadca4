"""What other loggers write, wrong clocks and odd records: from the sender to `moldau logs`."""

import json
import time

from tests.intake.senders import dial, entries, post, records, syslog_cluster
from tests.lib.harness import expect

TRACE = "java.io.IOException: no card\n\tat Pay.run(Pay.java:7)"


def otlp(*logs):
    return json.dumps({"resourceLogs": [{"scopeLogs": [{"logRecords": logs}]}]})


def test_lines_of_other_loggers_and_wrong_clocks(folder):
    with syslog_cluster(folder) as cluster:
        node, now = cluster[1], time.time()
        cluster.create_topic("logs", 1)
        lines = [{"level": "ERROR", "message": "logback", "stack_trace": TRACE},
                 {"level": 50, "time": int(now * 1000), "msg": "pino", "user": {"name": "Müller"}},
                 {"level": "info", "ts": now, "msg": "zap", "status": 503},
                 {"PRIORITY": "2", "MESSAGE": "journald", "_HOSTNAME": "db"}]
        batch = otlp({"severityNumber": 9, "body": {"stringValue": "calm"}},
                     {"severityNumber": 17, "body": {"stringValue": "collector"}})
        cluster.run("produce", "logs", text="\n".join([*map(json.dumps, lines), batch]))
        with dial(node) as connection:
            connection.sendall(
                b"<11>1 1970-01-01T00:00:09Z router - - - - unset\n"
                b"<11>1 2099-01-01T00:00:00Z router - - - - ahead\n"
                b'<14>1 - web shop - - - {"level":50,"msg":"inside","who":"M\\u00fcller"}\n')
        entries(cluster, 8)

        def found(*options):
            shown = cluster.run("logs", "logs", *options).stdout.splitlines()
            return sorted(line.split(" ", 4)[4] for line in shown)

        for options, wanted in [
                (["-s", "error", "-S", "1h"],
                 ["ahead", "collector", "inside", "journald", "logback", "pino", "unset"]),
                (["--host", "router", "-S", "1h", "-U", "2098-01-01T00:00Z"], ["ahead", "unset"]),
                (["--host", "router", "-S", "1h", "--clock", "sender"], ["ahead"]),
                (["--host", "router", "-U", "1h"], ["unset"]),
                (["--host", "router", "-U", "1h", "--clock", "record"], []),
                (["-g", "Müller"], ["inside who=Müller", "pino user.name=Müller"]),
                (["-g", "^java.io"], ["logback stack_trace=" + json.dumps(TRACE)[1:-1]]),
                (["--field", "status>=500"], ["zap"]), (["--field", "who=Mü*"], ["inside"])]:
            expect(found(*options) == wanted, (options, found(*options)))
        entry = json.loads(cluster.run("logs", "logs", "--json", "-g", "pino").stdout)
        expect((entry["severity"], entry["message"], entry["attributes"]) ==
               ("error", "pino", lines[1]), entry)
        amount = '"sum":12345678901234567890.10'
        cluster.run("produce", "logs", text=f'{{"message": "a", {amount}}}\n'
                                            f'{{"level": 30, "msg": "b", {amount}}}')
        exact = cluster.run("logs", "logs", "--json", "--field", "sum>12345678901234567890.09")
        expect(exact.stdout.count(amount) == 2, exact)
        refused = cluster.run("logs", "logs", "--field", "a>b", status=2)
        expect("needs a number" in refused.stderr, refused.stderr)


def test_a_search_says_what_it_could_not_judge(folder):
    with syslog_cluster(folder) as cluster:
        cluster.create_topic("logs", 1)
        lines = [{"log": json.dumps({"level": 50, "msg": "docker"}) + "\n", "stream": "stderr"},
                 {"level": "info", "message": "calm", "user": None, "tags": []}]
        cluster.run("produce", "logs", text="\n".join([*map(json.dumps, lines), "ERROR plain"]))
        for options, count, warning in [
                (["-s", "error"], 1, "left out 1 line in which"),
                (["-s", "error", "-g", "docker"], 1, ""),
                (["--field", "User=7"], 0, "has the field User"),
                (["--field", "'not user'=7"], 0, "has the field not user"),
                (["--field", "msg='docker' OR message=calm"], 2, ""),
                (["--field", "message=calm or docker"], 0, "was read as one text"),
                (["--field", "level>=50"], 1, "that is not a number"),
                (["--field", "user=7", "--field", "tags=a"], 0, "")]:
            done = cluster.run("logs", "logs", "-q", *options)
            expect(len(done.stdout.splitlines()) == count and warning in done.stderr
                   and bool(warning) == bool(done.stderr), (options, done))
        refused = cluster.run("logs", "logs", "--field", "not found", status=2)
        expect("put it in quotes" in refused.stderr, refused)
        post(cluster[1], "/v1/topics/logs/records", b"\0\0\0\0\x01\x08avro",
             "application/octet-stream")
        expect("seems to name a schema" in cluster.run("logs", "logs", "-g", "x").stderr, "no hint")


def test_an_odd_record_loses_no_other(folder):
    with syslog_cluster(folder) as cluster:
        node = cluster[1]
        cluster.create_topic("logs", 1, "--config", "max.message.bytes=5000")
        cut = {"body": {"stringValue": "cut \ud83d"}}
        status, response = post(node, "/v1/logs", otlp({"traceId": "none"}, cut),
                                "application/json")
        partial = response["partialSuccess"]
        expect(status == 200 and partial["rejectedLogRecords"] == "1"
               and "traceId" in partial["errorMessage"], response)
        with dial(node) as connection:
            connection.sendall(b"<13>before\n<13>" + b"\x01" * 9000 + b"\n<13>after\n")
        expect([each["message"] for each in entries(cluster, 3)] ==
               ["cut \ufffd", "before", "after"], "other lines")
        line = json.dumps({"message": "cut \ud83d"})
        expect(post(node, "/v1/topics/logs/records", f"1\n{line}\n")[0] == 200, "half an emoji")
        expect(records(cluster, "logs")[-1]["value"] == line, "it is not stored as it came")
        shown = cluster.run("logs", "logs", "--json", "-g", "^cut").stdout.splitlines()
        expect([json.loads(each)["message"] for each in shown] == ["cut \ufffd"] * 2, shown)
