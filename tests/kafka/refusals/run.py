#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""Walks the APIs that Moldau advertises on each kind of listener: each is refused before the login
and without its ACL, tells no name, and does so as Apache Kafka does.

usage: run.py MOLDAU KAFKA_HOME TOOLS_HOME LOG_FOLDER

Before that it compares the three APIs of ACLs, and what kafka-acls prints. A test is one kind of
request on one listener, or a command. Closes with `N passed, N failed`.
"""

import argparse
import collections
import pathlib
import shutil
import subprocess
import sys
from concurrent import futures

from tests.kafka import pair
from tests.kafka.refusals import acl_apis, cases, walk
from tests.kafka.tools.judge import judge as judge_row
from tests.kafka.tools.side import Side, ToolError
from tests.kafka.tools.table import read_table
from tests.lib.messages import leaves

HERE = pathlib.Path(__file__).resolve().parent

# Differences from Apache Kafka that may be: (kind of request, listener), and why.
OURS = {("DescribeUserScramCredentials", "controller"):
        "Apache Kafka advertises it there, and fails it with UNKNOWN_SERVER_ERROR for everybody"}


def refusals_in(response):
    return sorted(cases.ERRORS[code] for code in walk.errors_in(response) if code in cases.ERRORS)


def names_in(response, user):
    """Those of the user's own resources and of the stranger's that the response tells."""
    known = {*walk.names_of(user).texts(), *walk.names_of(walk.STRANGER).texts()}
    return sorted(known & {value for _, value in leaves(response) if isinstance(value, str)})


def verdict(asked, response):
    """What a response says about rights."""
    if response is None:
        return "closes the connection"
    is_list = asked.case.startswith("List") or asked.case.endswith(("all", "by id"))
    operations = {value for path, value in leaves(response)
                  if path.endswith("authorized_operations") and not is_list}
    return (refusals_in(response), names_in(response, asked.user) if is_list else [],
            sorted(operations))


def is_open(asked):
    """Whether a user without ACLs is not refused."""
    return asked.case in cases.OPEN or f"{asked.case.split(',')[0]} {asked.listener}" in cases.OPEN


def by_itself(asked, response, responses):
    """What is wrong whatever Apache Kafka does."""
    if asked.user == walk.BEFORE_LOGIN:
        if response is not None and asked.case not in ("ApiVersions", "SaslHandshake"):
            yield f"it is served: {response}"
    elif asked.user == cases.NOBODY:
        can_say = asked.version >= cases.ERROR_SINCE.get(asked.case, 0)
        if not is_open(asked) and can_say and not refusals_in(response):
            yield f"it is not refused: {response}"
        guessed = str(responses[asked._replace(user=walk.GUESSING)])
        if guessed.replace(walk.GUESSING, cases.NOBODY) != str(response):
            yield f"it tells what exists: {response}, else {guessed}"


def beside_kafka(asked, ours, theirs):
    if verdict(asked, ours) != verdict(asked, theirs):
        yield f"Apache Kafka {verdict(asked, theirs)}, Moldau {verdict(asked, ours)}"
    elif asked.user == cases.NOBODY and not is_open(asked):
        left, right = dict(leaves(theirs)), dict(leaves(ours))
        for path in sorted(left.keys() | right.keys()):
            # Apache Kafka's messages print the Java objects of the request.
            if path.endswith("error_message"):
                continue
            if left.get(path, "absent") != right.get(path, "absent"):
                yield (f"{path}: Apache Kafka {left.get(path, 'absent')!r}, "
                       f"Moldau {right.get(path, 'absent')!r}")


def judge(ours, theirs):
    """Prints what is wrong; the numbers of tests and of failed ones."""
    wrong = {(asked.case, asked.listener): collections.defaultdict(list) for asked in ours}
    differing = set()
    for asked, response in ours.items():
        test = asked.case, asked.listener
        found = list(by_itself(asked, response, ours))
        if asked in theirs:
            differences = list(beside_kafka(asked, response, theirs[asked]))
            differing |= {test} if differences else set()
            found += [] if test in OURS else differences
        for what in found:
            wrong[test][what].append(f"{asked.user} v{asked.version}")
    for test in OURS.keys() - differing:
        wrong.setdefault(test, {})["it differs no longer: take it out of OURS"] = []
    for (case, listener), findings in wrong.items():
        for what, askers in findings.items():
            print(f"FAIL {case}, {listener} listener ({', '.join(askers[:4])}): {what[:600]}")
    print(f"     {len(ours)} requests, {len(ours.keys() & theirs.keys())} of them compared")
    return len(wrong), sum(map(bool, wrong.values()))


def judge_acl_apis(ours, theirs):
    # Apache Kafka fails with UNKNOWN_SERVER_ERROR on an ACL that has ANY or MATCH in it.
    failed, invalid = ({"throttle_time_ms": 0, "results": [{"error_code": code}]}
                       for code in (-1, 42))
    different = [asked for asked in ours if ours[asked] != theirs[asked]
                 and (theirs[asked], ours[asked]) != (failed, invalid)]
    for asked in different:
        print(f"FAIL {' '.join(asked)}: Apache Kafka {theirs[asked]}, Moldau {ours[asked]}")
    return len({api for api, _ in ours}), len({api for api, _ in different})


def run_kafka_acls(brokers, home, folder, both):
    properties = folder / "admin.properties"
    properties.write_text(walk.CLIENT_PROPERTIES, encoding="utf-8")
    subprocess.run([home / "bin/javac.sh", "-d", folder / "classes",
                    HERE.parent / "tools/Tools.java"], check=True)
    rows, failed = read_table(HERE / "acls.txt"), 0
    sides = [Side(broker, home, folder / "classes", properties) for broker in brokers]
    try:
        for row in rows:
            row.arguments += ["--command-config", str(properties)]
            wrong = judge_row(row, *both.map(lambda side, row=row: side.run(row), sides))
            failed += bool(wrong)
            for line in wrong:
                print(f"FAIL {row.text}: {line}")
    finally:
        for side in sides:
            side.close()
    return len(rows), failed


def compare(options, folder):
    """The numbers of tests and of failed ones, for each part."""
    with (pair.running(options.moldau, options.kafka_home, folder, walk.PROPERTIES) as brokers,
          futures.ThreadPoolExecutor(2) as both):
        ports = [broker.port for broker in reversed(brokers)]
        return [judge_acl_apis(*both.map(acl_apis.ask_all, ports)),
                run_kafka_acls(brokers, options.tools_home, folder, both),
                judge(*both.map(walk.walk, ports))]


def main():
    parser = argparse.ArgumentParser(description="Compares what Moldau and Apache Kafka refuse.")
    for name in "moldau", "kafka_home", "tools_home", "logs":
        parser.add_argument(name, type=pathlib.Path)
    options = parser.parse_args()
    folder = options.logs.resolve() / "refusals"
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    try:
        count, failed = map(sum, zip(*compare(options, folder), strict=True))
    except (pair.PairError, ToolError, OSError) as error:
        print("FAIL", error)
        count, failed = 1, 1
    print(f"{count - failed} passed, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
