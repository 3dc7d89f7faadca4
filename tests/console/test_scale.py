"""10,000 topics and 10,000 groups: the lists are right, and what they cost is printed."""

import os
import pathlib
import statistics
import time

from tests.console import scene
from tests.console.api import Api
from tests.console.browser import see, tab_of
from tests.lib.client import Client
from tests.lib.harness import alone, expect, thorough
from tests.lib.messages import decode, errors_in

COUNT = int(os.environ.get("CONSOLE_COUNT", "10000"))
WATCH_SECONDS = int(os.environ.get("CONSOLE_WATCH_SECONDS", "60"))


def commit_all(node):
    """Group N is at the beginning of topic N."""
    with Client(node.bootstrap) as client:
        for first in range(0, COUNT, 100):
            numbers = range(first, min(COUNT, first + 100))
            for n in numbers:
                client.send("OffsetCommit", 2, group_id=f"group-{n:05}", member_id="",
                            name=f"topic-{n:05}", committed_metadata="")
            for n in numbers:
                errors = errors_in(decode("OffsetCommit", 2, client.receive()))
                expect(errors == [0], f"the commit of group {n}: {errors}")


def share_of_core(node):
    def seconds():
        stat = pathlib.Path(f"/proc/{node.process.pid}/stat").read_text()
        fields = stat.rpartition(")")[2].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")

    before = seconds()
    time.sleep(WATCH_SECONDS)
    return (seconds() - before) / WATCH_SECONDS


@thorough
@alone
def test_ten_thousand_topics_and_groups(folder):
    with scene.cluster_of(folder) as cluster:
        node, last = cluster[1], f"{COUNT - 1:05}"
        api = Api(node.http)
        for first in range(0, COUNT, 1000):
            names = (f"topic-{n:05}" for n in range(first, min(COUNT, first + 1000)))
            cluster.run("topic", "create", *names, "-p", 1)
        scene.add_group(api, "group-00000", "topic-00000")
        commit_all(node)
        cluster.run("produce", f"topic-{last}", text="one\n")
        print(f"     closed: {share_of_core(node):.2%} of a core, {node.resident_mb():.0f} MB")
        with tab_of(api.origin, folder) as tab:
            for label, sort in (("Topics", "bytes"), ("Groups", "lag")):
                path, times = f"/{label.lower()}?sort={sort}&order=desc", []
                for _ in range(5):
                    tab.open("/moves", "No partition is moving")
                    time.sleep(1.5)  # What a broker has read for the last look is too old then.
                    times.append(tab.page.evaluate("""(path) => new Promise((done) => {
                        const began = performance.now();
                        new MutationObserver(() => document.querySelector("tbody tr")
                            && done(performance.now() - began))
                            .observe(document.body, {childList: true, subtree: true});
                        history.pushState(null, "", path);
                        dispatchEvent(new PopStateEvent("popstate"));
                    })""", path))
                see(tab.rows(label).first).to_contain_text(f"{label[:-1].lower()}-{last}")
                tab.shows(f"1–50 of {COUNT:,}")
                print(f"     {label}: in {statistics.median(times):.0f} ms, the first time in "
                      f"{times[0]:.0f} ms; open: {share_of_core(node):.2%} of a core")
            tab.open("/", "The broker is up")
            print(f"     Overview, open: {share_of_core(node):.2%} of a core, "
                  f"{node.resident_mb():.0f} MB")
