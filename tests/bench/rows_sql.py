"""`moldau sql` on Moldau, beside what does its work on Apache Kafka: `kcat | jq` for a filter and a
count, and Kafka Streams for the join of examples/enrichment. Each join has one core."""

import json
import os
import pathlib
import shlex
import signal
import subprocess
import time

from tests.bench import machine
from tests.bench.feature_row import FeatureRow, Target, keep_little

EXAMPLES = pathlib.Path(__file__).resolve().parents[2] / "examples"
SCAN_RATE, JOIN_RATE, JOIN_MEMORY = "MB/s", "records/s", "most memory of the join, MB"
JOIN_RECORDS, SHORT_RUN_DIVISOR = 1_000_000, 3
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
    bench.client(["produce", topic, str(file), "--quiet"], SECONDS_MAX)
    file.unlink()


def scan(bench, row):
    text = (flights_data() / "flights.jsonl").read_bytes()
    megabytes = bench.chosen.file_mb / (10 if bench.chosen.seconds else 1)
    copies = max(1, round(megabytes * 1e6 / len(text)))
    bench.client(["topic", "create", "scanned", "--partitions", "6"], 60)
    write_flights(bench, "scanned", text, copies)
    address = f"127.0.0.1:{bench.broker.port}"
    if bench.broker.name == "Kafka":
        subprocess.run([EXAMPLES.parent / "tools" / "setup.sh", "kcat", "jq"], check=True)
        command = f"kcat -C -b {address} -t scanned -e -q | jq -c 'select(.delay > 60) | 1' | wc -l"
    else:
        command = shlex.join([str(bench.chosen.moldau), "sql", "--csv", "-b", address,
                              "SELECT count(*) FROM scanned WHERE value ->> 'delay' > 60"])
    expected = copies * sum(json.loads(line)["delay"] > 60 for line in text.splitlines())
    # The filter is the slow part, and teaches the broker nothing.
    read = ["consume", "scanned", "--from", "beginning", "--exit", "--format", "r"]
    bench.warm(row, lambda _seconds: (bench.measured(bench.client, read, 120)[1].broker, copies))
    while True:
        yield
        began = time.monotonic()
        counted, _ = bench.run(["bash", "-o", "pipefail", "-c", command], SECONDS_MAX)
        seconds = time.monotonic() - began
        if int(counted.split()[-1]) != expected:
            raise bench.broker.error(f"`{command}` counts {counted}, not {expected}")
        bench.add(row, SCAN_RATE, copies * len(text) / 1e6 / seconds)


def join_command(bench):
    address = f"127.0.0.1:{bench.broker.port}"
    example = EXAMPLES / "enrichment"
    if bench.broker.name == "Kafka":
        subprocess.run([example / "streams"], check=True)
        return [example / "streams", address, "joined", bench.broker.folder / "state"]
    return [bench.chosen.moldau, "sql", "-b", address, "--follow", "--into", "joined", "--group",
            "joined", "--quiet", "--", (example / "enrich.sql").read_text(encoding="utf-8")]


def wait_for_join(bench, process, offsets):
    """The time, the output's end offsets and the join's CPU seconds, once there are so many."""
    deadline = time.monotonic() + SECONDS_MAX
    # The markers among them are one in a thousand.
    while (written := bench.offsets("joined", 6)) < offsets:
        if process.poll() is not None or time.monotonic() > deadline:
            raise bench.broker.error(f"the join does not get on; its status is {process.poll()}")
        time.sleep(0.05)
    fields = machine.process_fields(pathlib.Path(f"/proc/{process.pid}/stat").read_text("ascii"))
    return time.monotonic(), written, (int(fields[11]) + int(fields[12])) / machine.TICKS


def join_backlog(bench, process, text):
    """Seconds, records and CPU seconds of all but the first and the last tenth of a backlog."""
    divisor = SHORT_RUN_DIVISOR if bench.chosen.seconds else 1
    copies = max(1, JOIN_RECORDS // divisor // text.count(b"\n"))
    records, before = copies * text.count(b"\n"), bench.offsets("joined", 6)
    process.send_signal(signal.SIGSTOP)
    write_flights(bench, "flights", text, copies)
    process.send_signal(signal.SIGCONT)
    first, last = (wait_for_join(bench, process, before + records * part // 10) for part in (1, 9))
    wait_for_join(bench, process, before + records)
    time.sleep(1)  # for the last commit
    if first[1] == last[1]:
        raise bench.broker.error("the join is over too soon to be timed")
    return [after - earlier for earlier, after in zip(first, last, strict=True)]


def join(bench, row):
    data = flights_data()
    text = (data / "flights.jsonl").read_bytes()
    bench.client(["topic", "create", "airports", "-c", "cleanup.policy=compact"], 60)
    for topic in ("flights", "joined"):
        bench.client(["topic", "create", topic, "--partitions", "6"], 60)
    bench.client(["produce", "airports", str(data / "airports.tsv"), "-K", "\t", "--quiet"], 60)
    write_flights(bench, "flights", text, 1)
    core = str(max(os.sched_getaffinity(0)))
    with subprocess.Popen(["taskset", "-c", core, *join_command(bench)],
                          stdin=subprocess.DEVNULL) as process:
        def step(_seconds):
            _, records, cpu = join_backlog(bench, process, text)
            return cpu, records

        try:
            wait_for_join(bench, process, text.count(b"\n"))
            bench.warm(row, step, [process.pid])
            while True:
                yield
                seconds, records, _ = join_backlog(bench, process, text)
                status = pathlib.Path(f"/proc/{process.pid}/status").read_text(encoding="ascii")
                bench.add(row, JOIN_RATE, records / seconds)
                bench.add(row, JOIN_MEMORY, int(status.split("VmHWM:")[1].split()[0]) / 1024)
        finally:
            process.kill()


ROWS = [
    FeatureRow("sql-scan", "filter and count JSON: moldau sql, kcat and jq", scan,
               targets=(Target(SCAN_RATE, at_least=5),)),
    FeatureRow("sql-join", "continuous join: moldau sql, Kafka Streams", join, prepare=keep_little,
               targets=(Target(JOIN_RATE, at_least=1), Target(JOIN_MEMORY, at_most=0.1))),
]
