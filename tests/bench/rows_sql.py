"""`moldau sql` on Moldau, beside what does its work on Apache Kafka: `kcat | jq` for a filter and a
count, and Kafka Streams for the join of examples/enrichment. Each join has one core."""

import json
import os
import pathlib
import shlex
import subprocess
import time

from feature_row import FeatureRow, Target

EXAMPLES = pathlib.Path(__file__).resolve().parents[2] / "examples"
SCAN_RATE, JOIN_RATE, JOIN_MEMORY = "MB/s", "records/s", "most memory of the join, MB"
JOIN_SECONDS, JOIN_RECORDS_A_SECOND = 30, 100_000
SECONDS_MAX = 900


def flights_data():
    found = subprocess.run(["bash", "-c", 'source "$0" && flights_data',
                            EXAMPLES / "flights" / "common.sh"],
                           stdout=subprocess.PIPE, text=True, check=True)
    return pathlib.Path(found.stdout.strip())


def write_flights(bench, topic, text, copies):
    file = bench.broker.folder / "flights"
    with open(file, "wb") as out:
        out.writelines(text for _ in range(copies))
    bench.client(["topic", "create", topic, "--partitions", "6"], 60)
    bench.client(["produce", topic, str(file), "--quiet"], SECONDS_MAX)
    file.unlink()


def scan(bench, row):
    text = (flights_data() / "flights.jsonl").read_bytes()
    megabytes = bench.chosen.file_mb / (10 if bench.chosen.seconds else 1)
    copies = max(1, round(megabytes * 1e6 / len(text)))
    write_flights(bench, "scanned", text, copies)
    address = f"127.0.0.1:{bench.broker.port}"
    if bench.broker.name == "Kafka":
        subprocess.run([EXAMPLES.parent / "tools" / "setup.sh", "kcat", "jq"], check=True)
        command = f"kcat -C -b {address} -t scanned -e -q | jq -c 'select(.delay > 60) | 1' | wc -l"
    else:
        command = shlex.join([str(bench.chosen.moldau), "sql", "--csv", "-b", address,
                              "SELECT count(*) FROM scanned WHERE value ->> 'delay' > 60"])
    began = time.monotonic()
    done = subprocess.run(["bash", "-o", "pipefail", "-c", command], stdout=subprocess.PIPE,
                          text=True, check=True, timeout=SECONDS_MAX)
    seconds = time.monotonic() - began
    expected = copies * sum(json.loads(line)["delay"] > 60 for line in text.splitlines())
    if int(done.stdout.split()[-1]) != expected:
        raise bench.broker.error(f"`{command}` counts {done.stdout}, not {expected}")
    bench.add(row, SCAN_RATE, copies * len(text) / 1e6 / seconds)


def join_command(bench):
    address = f"127.0.0.1:{bench.broker.port}"
    example = EXAMPLES / "enrichment"
    if bench.broker.name == "Kafka":
        subprocess.run([example / "streams"], check=True)
        return [example / "streams", address, "joined", bench.broker.folder / "state"]
    return [bench.chosen.moldau, "sql", "-b", address, "--follow", "--into", "joined", "--group",
            "joined", "--quiet", "--", (example / "enrich.sql").read_text(encoding="utf-8")]


def watch_join(bench, process, records, seconds):
    """Times and the records written by then, from the first record on and before the last one."""
    samples, deadline = [], time.monotonic() + SECONDS_MAX
    while not samples or samples[-1][0] - samples[0][0] < seconds:
        if process.poll() is not None or time.monotonic() > deadline:
            raise bench.broker.error(f"the join does not get on; its status is {process.poll()}")
        time.sleep(0.2)
        written = bench.offsets("joined", 6)  # The markers in it are one in a thousand.
        if written >= records:
            break
        if written > 0:
            samples.append((time.monotonic(), written))
    return samples


def join(bench, row):
    data = flights_data()
    text = (data / "flights.jsonl").read_bytes()
    seconds = bench.chosen.seconds or JOIN_SECONDS
    copies = round(max(seconds, 5) * JOIN_RECORDS_A_SECOND / text.count(b"\n"))
    bench.client(["topic", "create", "airports", "-c", "cleanup.policy=compact"], 60)
    bench.client(["topic", "create", "joined", "--partitions", "6"], 60)
    write_flights(bench, "flights", text, copies)
    bench.client(["produce", "airports", str(data / "airports.tsv"), "-K", "\t", "--quiet"], 60)
    core = str(max(os.sched_getaffinity(0)))
    with subprocess.Popen(["taskset", "-c", core, *join_command(bench)],
                          stdin=subprocess.DEVNULL) as process:
        try:
            samples = watch_join(bench, process, copies * text.count(b"\n"), seconds)
            status = pathlib.Path(f"/proc/{process.pid}/status").read_text(encoding="ascii")
        finally:
            process.kill()
    if len(samples) < 2:
        raise bench.broker.error("the join is over too soon to be timed: give it more --seconds")
    # The later half, when Java has compiled its code.
    (began, before), (ended, after) = samples[(len(samples) - 1) // 2], samples[-1]
    bench.add(row, JOIN_RATE, (after - before) / (ended - began))
    bench.add(row, JOIN_MEMORY, int(status.split("VmHWM:")[1].split()[0]) / 1024)


ROWS = [
    FeatureRow("sql-scan", "filter and count JSON: moldau sql, kcat and jq", scan,
               targets=(Target(SCAN_RATE, at_least=5),)),
    FeatureRow("sql-join", "continuous join: moldau sql, Kafka Streams", join,
               targets=(Target(JOIN_RATE, at_least=1), Target(JOIN_MEMORY, at_most=0.1))),
]
