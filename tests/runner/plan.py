"""The tiers. Each is a function that yields its jobs, and its docstring is in `./test --list`."""

import functools
import os
import sys

from tests.runner.jobs import LOGS, ROOT, Job, Level, Load, Step
from tests.runner.sources import binaries, level_of, python_job, python_jobs, read, unit_tests
from tests.runner.steps import (
    NEWEST, TOOLS, all_clients, build, client, flights, helper, kafka, kafka_home, moldau,
    released, released_binary, releases, tool, tools, venv,
)
from tidylib import claims

MOLDAU = ROOT / "build/release/moldau"
TIERS = {}


def tier(function):
    TIERS[function.__name__.rstrip("_")] = function
    return function


def program(tier, name, *command, needs=(), **more):
    """A test program that uses the binary."""
    return Job(tier, name, command, needs=[moldau(), *needs], **more)


def worlds(tier, name, scenario, *options, through=(), **more):
    return program(tier, name, *through, MOLDAU, "sim", "--scenario", scenario, "--jobs", 1,
                   *options, load=Load.IDLE, **more)


def scenarios():
    return {test.name.removeprefix("scenario:"): test for test in read(claims.SCENARIOS)}


@tier
def quick():
    """in the tree of ./run: tidy, unit tests, each scenario and a live cluster"""
    yield unit_tests("quick", "release", build("release", "tier_unit"), Level.QUICK)
    for name, test in scenarios().items():
        yield worlds("quick", name, name, "--seeds", "1..3", level=Level.QUICK, tests=[test])


@tier
def tidy():
    """layers, lengths, bans, promises, formatting, keys, presets; the tests of these tools"""
    for name, *command in (["tidy", "tools/tidy"], ["format", "tools/format.sh", "--check"],
                           ["config_keys", "tools/config_keys.py"],
                           ["config_docs", "tools/config_docs.py", "--check"],
                           ["finding_docs", "tools/finding_docs.py", "--check"],
                           ["tag_docs", "schema/generate.py", "--schemas", "schema", "--docs",
                            "docs/formats.md", "--check"]):
        yield Job("tidy", name, command, Level.QUICK, tools("check"))
    for path in ("tests/runner/runner_test.py", "tools/setup_test.sh", "tools/build_test.py",
                 "tools/tidy_test.py", "tools/command_docs_test.py",
                 "tests/upgrade/released_test.py"):
        yield Job("tidy", os.path.basename(path), [path], needs=tools("build", "check"))
    yield Job("tidy", "presets", ["tests/runner/presets.sh", LOGS / "tidy/presets", "asan", "dev"],
              needs=tools("build", "check"), load=Load.IDLE)


@tier
def clients():
    """real clients against live nodes: one table of all libraries; 1 GB of real input with kills"""
    logs = LOGS / "clients"

    def suite(name, needs, *options, **more):
        return program("clients", name, "tests/clients/run.py", name, logs, *options, needs=needs,
                       **more)

    yield suite("kcat", tools("kcat"), level=Level.SHORT)
    yield suite("java", [client("java")], level=Level.SHORT)
    heavy = {"load": Load.BUSY, "is_long": True, "shows": True}
    yield suite("partitions", all_clients(), guards=["crash"], **heavy)
    yield (small := suite("stream", all_clients(), "--megabytes", 200, guards=["crash"], **heavy))
    # CLIENTS_MEGABYTES=N for another size of the input: 5000 is 1 GB a codec.
    yield program("clients", "stream-of-a-gigabyte", *small.command[:-1],
                  os.environ.get("CLIENTS_MEGABYTES", "1000"), needs=all_clients(),
                  level=Level.ALL, replaces=small, **heavy)
    for name in "frameworks", "groups":
        yield suite(name, all_clients(), guards=["crash"], is_long=True)
    yield suite("abuse", all_clients(), load=Load.ALONE, shows=True)
    yield program("clients", "matrix", "tests/clients/matrix.py", logs, needs=all_clients(),
                  load=Load.BUSY, is_long=True, shows=True)
    yield program("clients", "logins", "tests/sasl/run.py", logs, needs=all_clients(),
                  tests=read("tests/sasl/test_*.py"), is_long=True)
    yield Job("clients", "verdicts", ["tests/clients/matrix_test.py"])
    yield Job("clients", "go-vet", ["go", "-C", "tests/clients/go", "vet", "./..."], Level.ALL,
              tools("go"))


@tier
def kerberos():
    """logins with a real KDC: of clients, nodes, edges, links and commands"""
    yield from python_jobs("kerberos", [kafka(NEWEST), kafka(TOOLS),
                                        *tools("kerberos", "kcat", "balancers")])


@tier
def cluster():
    """clusters of real processes under kill -9 and SIGSTOP"""
    yield from python_jobs("cluster", all_clients())
    for test in read("tests/cluster/test_*.py"):
        if any(words in test.name for words in (
                "test_failover.py:test_rolling_restart", "test_kill_of_all_nodes_at_once",
                "test_copiers_on_three_nodes", "test_a_group_carries_on",
                "test_every_node_has_each_acknowledged_value")):
            yield python_job("cluster", test, all_clients(), variant="sixteen-loops",
                             environment={"CLUSTER_LOOPS": "16"})


@tier
def network():
    """three nodes on a private network, under faults of machines, names and disks"""
    yield from python_jobs("network", tools("network"))
    # CI has one victim a fault: the active controller, unless a follower is the harder case.
    followers = {"standalone-disk", "hung-disk", "unreachable-leader"}
    for test in read(claims.FAULTS):
        name = test.name.removeprefix("fault:")
        roles = ["follower", "controller"] if name in followers else ["controller", "follower"]
        trials = [(name, roles[0], level_of(test), test)]
        if test.marks["fault"].get("has_victim", True):
            trials.append((f"{name}.{roles[1]}", roles[1], Level.ALL,
                           claims.Test(f"{test.name}@{roles[1]}")))
        # It measures for ten minutes: tests/network/run.py --saturate.
        for title, role, level, listed in trials if name != "saturation" else ():
            yield program("network", title, "${MOLDAU_NETWORK_PYTHON}", "tests/network/run.py",
                          LOGS / "network", name, "--victim", role, level=level, tests=[listed],
                          needs=[tool("network"), flights()], is_long=True, shows=True)


@tier
def replace():
    """a loaded cluster of Apache Kafka becomes Moldau node by node, and Kafka again"""
    homes = [kafka(NEWEST), kafka(TOOLS)]
    # One at a time: each has four JVMs.
    yield from python_jobs("replace", homes, short=homes[:1],
                           thorough=[kafka("4.0.2"), tool("kerberos")],
                           holds=["jvms"], load=Load.BUSY, is_long=True)


@tier
def upgrade():
    """a loaded cluster rolls from the last release to this build and back"""
    (version, commit), given = releases()[0], os.environ.get("MOLDAU_RELEASED")
    binary = os.path.realpath(given or released_binary(commit))
    needs = [tool("network"), *([] if given else released(version, commit))]
    yield from python_jobs("upgrade", needs, python="${MOLDAU_NETWORK_PYTHON}", is_long=True,
                           environment={"MOLDAU_RELEASED": binary})


@tier
def compatibility():
    """what the last release's manual names exists in this build, and its recipes run"""
    yield from python_jobs("compatibility")
    yield program("compatibility", "recipes", "tests/compatibility/recipes.py",
                  LOGS / "compatibility/recipes", LOGS / "manual", needs=[recipes()],
                  load=Load.BUSY, guards=["upgrade"], shows=True)


@tier
def queues():
    """share groups with real clients: kills, one address, an edge, ACLs and limits"""
    yield from python_jobs("queues", [*all_clients(), tool("balancers")])


def jars(name, *command, needs=()):
    return Job("setup", name, list(command), needs=[tool("java"), *needs], step=Step.FETCHES,
               holds=["maven"])


@functools.cache
def link_needs():
    return (tool("balancers"), kafka(TOOLS), jars("connect", "tests/links/connect/worker.sh"),
            *map(client, ("java", "go", "python")))


@tier
def links():
    """mirrors, merges and residency between live clusters, and from Apache Kafka"""
    yield from python_jobs("links", link_needs())


def store_needs(server):
    return [client("python"), helper("store_driver"), tool(server)]


def on_other_store(tier, server):
    """The second opinion is about the store, so it takes the files that use one."""
    for test in read("tests/tier/test_*.py"):
        if "S3Server" in (ROOT / test.name.partition(":")[0]).read_text():
            yield python_job(tier, test, store_needs(server), variant=server,
                             environment={"TIER_SERVER": server})


@tier
def tier_():
    """tiered storage and restores, in a directory, on MinIO and on SeaweedFS"""
    yield from python_jobs("tier", [*store_needs("minio"), client("java")])
    yield from on_other_store("tier", "seaweedfs")


@tier
def ceph():
    """tiered storage and restores on Ceph's gateway, from Debian's packages"""
    yield from on_other_store("ceph", "ceph")


@tier
def registry():
    """the schema registry on live nodes: its REST API, serializers, commands, checked topics"""
    yield from python_jobs("registry", [venv("serializers", "tests/registry/clients/python.sh")],
                           thorough=tools("node", "go"))


@tier
def security():
    """TLS against live nodes: stores, refusals, new certificates, secured clusters"""
    yield from python_jobs("security", tools("java", "kcat", "promtool"),
                           thorough=[kafka(TOOLS)])


@tier
def balancers():
    """clients through HAProxy and through an edge; all clients and outside suites"""
    otlp = venv("opentelemetry", "examples/logs/python.sh")
    yield from python_jobs("balancers", [*all_clients(), tool("balancers"), otlp],
                           thorough=tools("suites", "nginx"), seconds_max=3600,
                           environment={"LIBRDKAFKA_AT_ONCE": "3"})


@tier
def memory():
    """nodes and edges as if in 256 MB, with their limits driven to the end"""
    yield from python_jobs("memory", load=Load.BUSY)


@tier
def intake():
    """records over HTTP, OTLP and syslog from real senders, `moldau logs`, examples/logs"""
    needs = [tool("syslog"), venv("opentelemetry", "examples/logs/python.sh"), flights()]
    yield from python_jobs("intake", needs)
    yield program("intake", "example", sys.executable, "tests/lib/ports.py", 4, "examples/logs/run",
                  "--folder", LOGS / "intake/example", "--port", needs=needs)


@tier
def console():
    """the web console in Chromium, and its API"""
    yield from python_jobs("console", tools("browser"), python="${MOLDAU_BROWSER}/bin/python",
                           load=Load.BUSY)


@tier
def commands():
    """the client commands, bench and log dump against a live node, one kill -9 included"""
    logs = LOGS / "commands"
    yield program("commands", "admin", "tests/commands/admin.py", logs, level=Level.QUICK,
                  needs=tools("shells"))
    yield program("commands", "local_cluster", "tests/commands/cluster.py", logs, level=Level.QUICK)
    yield program("commands", "command_docs", "tools/command_docs.py", "--check", level=Level.QUICK)
    yield program("commands", "metric_docs", "tools/metric_docs.py", "--check")
    # It runs where our packages are not installed.
    yield program("commands", "linkage", "tests/runner/linkage.sh", MOLDAU, needs=tools("check"))
    yield program("commands", "commands", "tests/commands/run.py", logs, needs=tools("shells"),
                  is_long=True)
    yield program("commands", "sql", "tests/commands/sql.py", logs)
    yield program("commands", "analysts", "${MOLDAU_DUCKDB_PYTHON}", "tests/commands/analysts.py",
                  logs, needs=tools("duckdb"))
    yield program("commands", "money", "${MOLDAU_DUCKDB_PYTHON}", "tests/commands/money/run.py",
                  logs, needs=tools("duckdb"))


def probe(tier, name, script, reason):
    return Job(tier, name, ["bash", "-c", f'{script} || {{ echo "$0" && exit 1; }}', reason],
               step=Step.PROBES)


@tier
def disks():
    """a real node on a disk that loses power and forgets what was not synced, and on a full one"""
    logs = LOGS / "disks"
    # What is mounted is seen by the test alone, and goes with it.
    apart = ["unshare", "--mount", *(["--map-root-user"] if os.getuid() else [])]
    mounts = probe("disks", "mounts", f"{' '.join(apart)} mount -t tmpfs tmpfs build/test-logs",
                   "nobody may mount anything: a container has to be started with CAP_SYS_ADMIN")
    fuse = probe("disks", "fuse", "[[ -r /dev/fuse && -w /dev/fuse ]]",
                 "there is no /dev/fuse that this user may open")
    disk = helper("forgetful_disk", "disks")
    for suffix, options in ("", []), ("_deferred", ["--defer"]):
        yield program("disks", f"power_loss{suffix}", *apart, "tests/disks/power_loss.py", logs,
                      *options, needs=[disk, mounts, fuse, tool("kcat")], guards=["crash"],
                      shows=True)
        yield program("disks", f"full_disk{suffix}", *apart, "tests/disks/full_disk.py", logs,
                      *options, needs=[mounts, tool("kcat")], guards=["full-disk"])
    yield program("disks", "balanced_disk", *apart, "tests/disks/balanced_disk.py", logs,
                  needs=[mounts, tool("kcat")], guards=["moves"])


@functools.cache
def recipes():
    return program("manual", "recipes", "tests/manual/run.py", LOGS / "manual", load=Load.BUSY,
                   needs=[kafka(TOOLS), *tools("network", "balancers", "kcat", "syslog")],
                   is_long=True)


@tier
def manual():
    """the pages on clusters, disks, recovery, security and patterns, on a private network"""
    yield recipes()


@tier
def serde():
    """the formats of schemas against other libraries on generated schemas, and a public suite"""
    parsers = Job("setup", "serde-java", ["tests/serde/java.sh"], needs=tools("java"),
                  step=Step.FETCHES, holds=["maven"])
    needs = [tool("serde"), helper("serde_driver"), parsers]
    for name in "avro", "json_schema", "protobuf":
        command = ["${MOLDAU_SERDE_PYTHON}", "-B", f"tests/serde/against_{name}.py",
                   "build/release/serde_driver"]
        yield (few := Job("serde", name, command, needs=needs, load=Load.BUSY, shows=True))
        yield Job("serde", f"{name}-more-seeds", command, Level.ALL, needs, Load.BUSY, shows=True,
                  environment={"SERDE_SEEDS": os.environ.get("SERDE_SEEDS", "4000")}, replaces=few)


@tier
def kafka_():
    """beside Apache Kafka: the same answers, its tools and ours, one directory to and fro"""
    logs, home, newest = LOGS / "kafka", kafka_home(TOOLS), kafka_home(NEWEST)

    def beside(name, *command, needs=(), **more):
        return program("kafka", name, *command, is_long=True, **more,
                       needs=[kafka(TOOLS), kafka(NEWEST), *tools("kcat", "shells"), *needs])

    def directories(name, versions, **more):
        homes = ":".join(str(kafka_home(version)) for version in versions)
        return beside(name, "tests/kafka/directory/to_and_fro.py", MOLDAU, logs, homes,
                      needs=[*map(kafka, versions)], **more)

    yield (three := directories("directory", ["4.0.2", "4.3.1", "4.4.0"], guards=["upgrade"]))
    yield directories("directory-of-all", ["4.0.2", "4.1.2", "4.2.2", "4.3.1", "4.4.0"],
                      level=Level.ALL, replaces=three)
    yield beside("crashes", "tests/kafka/directory/crashes.py", MOLDAU, home, logs,
                 guards=["crash"])
    yield beside("cleaners", "tests/kafka/directory/cleaners.py", MOLDAU, newest, logs, "--seed", 6)
    yield beside("fresh", "tests/kafka/directory/fresh.py", MOLDAU, home, logs)
    yield beside("refusals", "tests/kafka/refusals/run.py", MOLDAU, newest, home, logs,
                 guards=["access"])
    compare, breadth = [build("release", "differential")], {"level": Level.SECOND}
    yield beside("differential", "tests/kafka/differential/run.py", MOLDAU,
                 "build/release/differential", newest, logs, needs=compare, shows=True, **breadth)
    yield Job("kafka", "allowed", ["tests/kafka/differential/allowed_test.py",
                                   "build/release/differential"], needs=compare, **breadth)
    yield beside("tools", "tests/kafka/tools/run.py", MOLDAU, newest, home, logs, shows=True,
                 **breadth)
    yield beside("commands", "tests/commands/on_kafka.py", logs, newest, **breadth)
    yield beside("metrics", "tests/kafka/metrics/run.py", logs, NEWEST, shows=True,
                 holds=["jvms"], level=Level.ALL)
    # Whether each row gives figures, not which.
    smoke, needs = ["tests/bench/smoke.py", MOLDAU, logs], [tool("go"), flights()]
    yield (some := beside("bench-smoke", *smoke, "--quick", needs=needs, load=Load.BUSY, **breadth))
    yield beside("bench-smoke-of-all", *smoke, needs=needs, level=Level.ALL, replaces=some)
    yield Job("kafka", "table", ["tests/bench/table_test.py"])
    yield Job("kafka", "judge", ["tests/kafka/tools/judge_test.py"])


def search_job(tier, name, *options, **more):
    return Job(tier, name, [f"build/release/{name}", *options],
               needs=[build("release", name)], load=Load.IDLE, shows=True, **more)


@tier
def search():
    """every order of commands and faults on three linked clusters, and around one partition"""
    for name in "link_search_test", "commit_search_test":
        yield search_job("search", name, "--gtest_also_run_disabled_tests",
                         "--gtest_filter=DISABLED_*", level=Level.ALL, is_long=True,
                         seconds_max=1800)


@tier
def sim():
    """brokers and clusters in virtual time: crashes and faults under seeds, planted bugs found"""
    planted = build("release", "sim_planted_test")
    for half in "01":
        yield Job("sim", f"planted-{half}", ["build/release/sim_planted_test"], needs=[planted],
                  load=Load.IDLE, is_long=True,
                  tests=read("sim/planted/*_test.cc") if half == "0" else (),
                  environment={"GTEST_TOTAL_SHARDS": "2", "GTEST_SHARD_INDEX": half})
    optimised = Job("sim", "sim_test", ["build/release/sim_test"], load=Load.IDLE, is_long=True,
                    needs=[build("release", "sim_test")], tests=read("sim/scenario/*_test.cc"))
    sanitized = Job("sim", "sanitized", ["build/fuzz/sim_test"], Level.SECOND,
                    [build("fuzz", "sim_test")], Load.IDLE, is_long=True)
    batches = [worlds("sim", f"worlds/{name}", name, tests=[test],
                      through=[sys.executable, "tests/runner/seeds.py", LOGS / f"quick/{name}.log"])
               for name, test in scenarios().items()]
    batches += [worlds("sim", f"worlds/{name}-on-3", name, "--seeds", "1..10", "--nodes", 3)
                for name in ("produce-consume", "groups", "consumer-protocol", "topics",
                             "compaction", "full-disk")]
    yield from (optimised, sanitized, *batches)
    for name, folder in ("link_search_test", "search"), ("commit_search_test", "commits"):
        yield search_job("sim", name,
                         tests=[test for test in read(f"sim/{folder}/*_test.cc") if test.promises])
    check = "tests/runner/sim_checks.sh"
    yield program("sim", "pinned-world", check, "pinned_world", level=Level.QUICK)
    yield program("sim", "every-scenario", check, "every_scenario", *scenarios(), level=Level.QUICK)
    yield Job("sim", "same-worlds", [check, "same_worlds"], Level.SECOND, [optimised, sanitized])
    yield program("sim", "nothing-planted", check, "only_planted_there", needs=[planted])


@tier
def unit():
    """unit tests of every module under AddressSanitizer and UndefinedBehaviorSanitizer"""
    yield unit_tests("unit", "fuzz", build("fuzz", "tier_unit"), Level.SECOND)


@tier
def codec():
    """every message and version against the classes of Kafka's own jars"""
    yield Job("codec", "schema", ["schema/generate_test.py"], needs=tools("build", "check"))
    # Under the sanitizers, as all tests of ours: what Kafka writes is foreign input.
    yield Job("codec", "codec", ["tests/kafka/codec/run.sh", "build/fuzz"], load=Load.BUSY,
              needs=[kafka(NEWEST), build("fuzz", "codec_peer")])


@tier
def fuzz():
    """every decoder and parser under libFuzzer, a few seconds each (FUZZ_SECONDS=N for longer)"""
    seconds = int(os.environ.get("FUZZ_SECONDS", "2"))

    def fuzzers(kind, level, sources, *needs):
        def parts():
            return [Job("fuzz", name, ["tests/runner/fuzz.sh", name, seconds, LOGS / "fuzz"], level,
                        load=Load.BUSY, seconds_max=seconds + 300)
                    for name, *_ in binaries("fuzz", kind)]

        return Job("fuzz", f"{kind}ers", [], level, [build("fuzz", f"tier_{kind}"), *needs],
                   tests=[claims.Test(str(path.relative_to(ROOT))) for path in sorted(sources)],
                   parts=parts)

    every = {*ROOT.glob("src/**/*_fuzz.cc"), *ROOT.glob("cmd/**/*_fuzz.cc")}
    of_protocol = {path for path in every if path.is_relative_to(ROOT / "src/protocol")}
    yield fuzzers("protocol_fuzz", Level.FIRST, of_protocol, build("fuzz", "codec_peer"))
    yield fuzzers("fuzz", Level.SECOND, every - of_protocol)


def fuzzers_link():
    """For ./test changed. Some fuzzers name their files one by one, and so miss a new file."""
    return Job("fuzz", "link", ["tests/runner/build.sh", "fuzz", "tier_protocol_fuzz", "tier_fuzz"],
               needs=[build("fuzz", "tier_protocol_fuzz"), build("fuzz", "tier_fuzz")],
               load=Load.IDLE, holds=["fuzz"])


@tier
def tsan():
    """the loops and what crosses them under ThreadSanitizer, and a whole node"""
    needs = [build("tsan", "rt_test", "io_test")]
    yield Job("tsan", "rt_test", ["build/tsan/rt_test"], Level.SECOND, needs, Load.BUSY)
    for half in "01":
        yield Job("tsan", f"io_test-{half}", ["build/tsan/io_test"], Level.SECOND, needs, Load.BUSY,
                  environment={"GTEST_TOTAL_SHARDS": "2", "GTEST_SHARD_INDEX": half})
    # For a whole node all modules are compiled a third time (decision 7).
    yield program("tsan", "races", "tests/commands/races.py", LOGS / "tsan",
                  "build/tsan/moldau_start", needs=[build("tsan", "moldau_start")],
                  level=Level.ALL, load=Load.BUSY)


@tier
def lint():
    """clang-tidy, ruff, mypy and shellcheck on all files but those of tools/lint_exempt.txt"""
    def linter(name, *options, needs=(), **more):
        return Job("lint", name, ["tools/lint.py", *options], load=Load.IDLE,
                   needs=[tool("lint"), *needs], **more)

    yield Job("lint", "lint_test", ["tools/lint_test.py"], needs=tools("build", "lint"))
    for name in "ruff", "mypy", "shellcheck":
        yield linter(name, "--only", name)
    # The build gives the generated headers and compile_commands.json.
    needs = [build("release", "wire")]
    clang = {"needs": needs, "holds": ["clang-tidy"], "resumes": True, "is_long": True}
    yield linter("clang-tidy", "--only", "clang-tidy", "--since", releases()[0][1], **clang)
    yield linter("clang-tidy-of-all", "--only", "clang-tidy", level=Level.SECOND, **clang)


@tier
def suites():
    """other people's client tests against live nodes"""
    yield Job("suites", "judge", ["tests/suites/judge_test.py"])
    needs = tools("go", "java", "node", "python", "suites")
    for name in "librdkafka", "rust-rdkafka", "kafka-go", "kafka-python", "franz-go", "kfake":
        command, some = ["tests/suites/run.py", name, LOGS / "suites"], None
        if name != "rust-rdkafka":
            yield (some := program("suites", name, *command, "--quick", needs=needs, shows=True,
                                   level=Level.SECOND, load=Load.BUSY,
                                   environment={"LIBRDKAFKA_AT_ONCE": "3"}))
        # All of librdkafka's tests take half an hour.
        yield program("suites", f"all-of-{name}", *command, needs=[*needs, tool("rust")],
                      level=Level.ALL, replaces=some, seconds_max=5400, is_long=True, shows=True)


@tier
def examples():
    """the examples against plain Python, and with Kafka Streams, DuckDB and Spark"""
    needs = [tool("python"), flights()]
    for name in "enrichment", "analytics":
        command = ["tests/examples/flights.py", LOGS / "examples", name]
        yield (sql := program("examples", name, *command, "--only-sql", needs=needs,
                              level=Level.SECOND))
        # The engines share installations, and two JVMs are too much for two cores.
        yield program("examples", f"{name}-with-engines", *command, needs=needs, level=Level.ALL,
                      replaces=sql, holds=["jvms"], load=Load.BUSY)


@tier
def applications():
    """Flink, and Debezium into Iceberg, under kills of nodes; Flink in the drill of links"""
    installs = [jars("flink", "tests/applications/flink.sh"), *link_needs(),
                jars("lakehouse", "examples/lakehouse/pipeline", "install",
                     needs=tools("postgres"))]
    yield from python_jobs("applications", [*installs, *tools("node", "python")], holds=["jvms"],
                           load=Load.BUSY, is_long=True, seconds_max=2400)


@tier
def operators():
    """kafka_exporter, kminion and Terraform's provider: directly and through HAProxy"""
    def on_path(name):
        return probe("operators", name, f"command -v {name}",
                     f"{name} is not on PATH: tests/operators/README.md names its release")

    needs = {"exporter": on_path("kafka_exporter"), "kminion": on_path("kminion"),
             "terraform": tool("terraform")}
    for name, need in needs.items():
        for test in read(f"tests/operators/test_{name}.py"):
            yield python_job("operators", test, [tool("balancers"), need])


@tier
def exports():
    """the CSV of PostgreSQL, MySQL, SQLite and `sql --csv`, loaded with each kind of schema"""
    yield from python_jobs("exports", thorough=tools("postgres", "mysql", "sqlite"))


@tier
def walk():
    """README.md as a stranger walks through it: ./run, its first steps, kill -9, ./run again"""
    holds = ["release", "the ports of the README"]
    yield program("walk", "walk", "tests/walk/walk.py", LOGS / "walk", level=Level.SECOND,
                  needs=[*tools("kcat", "go"), kafka(TOOLS)], holds=holds)
    # Once more on an empty Debian 12, which takes half an hour and root.
    if os.environ.get("WALK_BARE"):
        yield Job("walk", "bare", ["tests/walk/bare.sh", LOGS / "walk/bare"], Level.ALL,
                  holds=holds, seconds_max=7200)


@tier
def packages():
    """the Debian package and the image, installed and used; its variables; compose and Helm"""
    logs, breadth = LOGS / "packages", {"level": Level.SECOND}
    yield from python_jobs("packages")
    for name, group in ("deployments", "schemas"), ("chart", "helm"):
        yield program("packages", name, "${MOLDAU_SCHEMAS}/python", f"tests/packages/{name}.py",
                      logs, needs=tools("schemas", group), **breadth)
    yield program("packages", "growth", "${MOLDAU_SCHEMAS}/python",
                  "tests/packages/chart_changes.py", logs, "grows_from_one_pod",
                  needs=tools("schemas", "helm"), **breadth)
    as_root = ["sudo", "-n"] if os.getuid() else []
    root = Job("packages", "root", [*as_root, "true"], step=Step.FETCHES)
    # The packages go into a folder of the user's, whose other files must stay.
    built = program("packages", "build", "bash", "-ec", """
        mkdir -p "$0/packages" && touch "$0/packages/of-the-user"
        packaging/build.sh "$0/packages"
        cmake --install build/release --prefix "$0/prefix"
        test -f "$0/packages/of-the-user"
        tests/packages/linked.py build/release "$0"/packages/*.deb""",
                    logs, holds=["release"], is_long=True, **breadth)
    yield built
    yield Job("packages", "packages", [*as_root, "tests/packages/run.py", logs / "packages", logs],
              needs=[built, root, tool("service")], is_long=True, **breadth)
    yield program("packages", "image", *as_root, "tests/packages/image_starts.py", MOLDAU, logs,
                  needs=[built, root], **breadth)


@tier
def kubernetes():
    """a real API server admits the chart's pods and takes its upgrades; each change of values"""
    for name, groups in ("admission", ["etcd", "kubernetes"]), ("chart_changes", []):
        yield program("kubernetes", name, "${MOLDAU_SCHEMAS}/python", f"tests/packages/{name}.py",
                      LOGS / "kubernetes", needs=tools("schemas", "helm", *groups), level=Level.ALL)


@tier
def dev():
    """each file compiled by itself, which finds the includes that a unity build hides"""
    yield Job("dev", "builds", ["tests/runner/build.sh", "dev"], Level.ALL, tools("build"),
              Load.IDLE, holds=["compiler", "dev"], seconds_max=4 * 3600)


@tier
def debian13():
    """the Dockerfile, ./run and ./test quick of the last commit on a bare Debian 13"""
    root = probe("debian13", "root", '[ "$(id -u)" -eq 0 ] && unshare --mount --net true',
                 "debootstrap and chroot need root, with the right to make namespaces")
    yield Job("debian13", "debian13", ["tests/walk/debian13.sh", LOGS / "debian13"], Level.ALL,
              [root, tool("debootstrap")], Load.BUSY, holds=["compiler"], seconds_max=4 * 3600)
