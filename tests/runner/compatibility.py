"""The jobs that run the last release's tests on this build: see tests/compatibility/README.md."""

import sys

from tests.runner.jobs import LOGS, ROOT, Job, Level, Load, Step
from tests.runner.steps import TOOLS, client, flights, helper, kafka, moldau, tool, tools, venv

TIER = "compatibility"
TREE = ROOT / "build/compatibility"
RUN, PREPARE = "tests/compatibility/run.py", "tests/compatibility/tree.py"


def tests_in(folder, needs, python=sys.executable):
    """Only the unpacked tree can name the tests, so listing needs no git."""
    def parts():
        lines = map(str.split, (TREE / "tests.list").read_text().splitlines())
        return [Job(TIER, name, [python, RUN, LOGS / TIER, name], Level.ALL,
                    load=Load.ALONE if "alone" in marks else Load.WAITS,
                    is_long=folder == "commands" or "thorough" in marks)
                for name, *marks in lines if name.startswith(f"{folder}/")]

    return Job(TIER, folder, [], Level.ALL, [moldau(), *needs], parts=parts)


def jobs():
    tree = Job(TIER, "tree", [PREPARE], step=Step.BUILDS)
    clients = {part: Job(TIER, f"clients-{part}", [PREPARE, part], needs=[tree, client(part)],
                         step=Step.BUILDS, load=Load.BUSY) for part in ("java", "go", "python")}

    def released_venv(name, script):
        """Behind this checkout's, which is the same folder unless a pinned version has changed."""
        return Job(TIER, name, [TREE / script], needs=[tree, venv(name, script)], step=Step.FETCHES)

    yield Job(TIER, "judge", ["tests/compatibility/judge_test.py"])
    yield Job(TIER, "entries", [RUN, "--entries"], Level.ALL, [tree])
    yield tests_in("commands", [tree, *tools("shells", "duckdb")], "${MOLDAU_DUCKDB_PYTHON}")
    yield tests_in("registry", [released_venv("serializers", "tests/registry/clients/python.sh"),
                                *tools("node", "go")])
    yield tests_in("intake", [released_venv("opentelemetry", "examples/logs/python.sh"),
                              tool("syslog"), flights()])
    yield tests_in("console", [tree, tool("browser")], "${MOLDAU_BROWSER}/bin/python")
    yield tests_in("links", [*clients.values(), tool("balancers"), kafka(TOOLS)])
    yield tests_in("tier", [clients["python"], helper("store_driver"), tool("minio")])
