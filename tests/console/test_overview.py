"""The overview's counts, its charts, its disks and the backup's age."""

import contextlib
import json
import re
import urllib.parse

from tests.console import scene
from tests.console.api import Api
from tests.console.browser import see, tab_of
from tests.lib.harness import WAIT_SECONDS_MAX, expect
from tests.lib.polling import wait_for

PIXELS_OF_P99 = """(canvas) => {
  const wanted = getComputedStyle(canvas).getPropertyValue("--series-3").trim();
  const [red, green, blue] = [1, 3, 5].map((at) => parseInt(wanted.slice(at, at + 2), 16));
  const { data } = canvas.getContext("2d").getImageData(0, 0, canvas.width, canvas.height);
  return data.filter((value, at) => at % 4 === 0 && value === red && data[at + 1] === green
    && data[at + 2] === blue && data[at + 3] === 255).length;
}"""
PARTS_OF_BAR = """(parts) => parts.map((part) => [
  Math.round(100 * part.offsetWidth / part.parentNode.offsetWidth),
  getComputedStyle(part).backgroundColor])"""


def figure(tab, label):
    """Its value, and its remark if it has one."""
    return tab.page.locator(f'.stats > div:has(dt:text-is("{label}")) dd')


def check_counts(tab, cluster, api):
    cluster.create_topic("orders", 6)
    cluster.create_topic("logs", 2)
    tab.open("/")
    see(figure(tab, "Partitions")).to_have_text(["8"])
    scene.add_group(api, "reports", "orders")
    (offsets,) = api.get("/v1/topics", internal="true", search="__consumer_offsets")["items"]
    whole = f"{8 + offsets['partitions']} in the whole cluster"
    see(figure(tab, "Partitions")).to_have_text(["8", whole])
    see(figure(tab, "Topics")).to_have_text(["2"])


def check_backup(tab, cluster, api):
    tab.shows("Throughput")
    see(figure(tab, "Age of the backup")).to_have_count(0)
    cluster.create_topic("history", 1, "-c", "remote.storage.enable=true")
    cluster.run("tier", "sync")
    tab.open("/")
    see(figure(tab, "Age of the backup")).to_have_text([re.compile(r"^\d"), re.compile("metadata")])
    age = api.get("/v1/load")["backup"]["age_ms"]
    expect(0 <= age < WAIT_SECONDS_MAX * 1000, f"the backup of the sync is {age} ms old")


@contextlib.contextmanager
def made_up(tab, api, changed, **replaced):
    """Opens the overview with made-up parts of a view, since a real hour would take an hour."""
    def respond(route):
        views = urllib.parse.parse_qs(urllib.parse.urlsplit(route.request.url).query)["view"]
        bodies = [api.get(view) | (replaced if view == changed else {}) for view in views]
        route.fulfill(content_type="text/event-stream", body="".join(
            f"data: {json.dumps({'view': index, 'status': 200, 'body': body})}\n\n"
            for index, body in enumerate(bodies)))

    tab.page.route("**/v1/events?*", respond)
    tab.open("/", "Produce latency")
    yield
    tab.page.unroute_all(behavior="ignoreErrors")


def hour_with_burst(periods):
    return [{"time": 1_700_000_000_000 + 10_000 * period, "bytes_in": 0, "bytes_out": 0,
             "records_in": 0, "produce_p50_us": 2000 if period in periods else None,
             "produce_p99_us": 9000 if period in periods else None} for period in range(360)]


def check_burst(tab, api):
    canvas = tab.page.get_by_role("img", name="Produce latency").locator("canvas")
    for periods in [100], [100, 101], [359]:
        with made_up(tab, api, "/v1/load", samples=hour_with_burst(periods)):
            wait_for(f"the chart shows a burst in the periods {periods}",
                     lambda: canvas.evaluate(PIXELS_OF_P99) >= 4, WAIT_SECONDS_MAX)
    with made_up(tab, api, "/v1/load", samples=hour_with_burst([]), backup={"age_ms": None}):
        tab.shows("The chart starts when clients produce", "no running broker has completed one")
        expect(canvas.evaluate(PIXELS_OF_P99) == 0, "the chart shows a latency without a request")


def check_disk(tab, api):
    disk = tab.page.locator(".disk")
    (broker,) = api.get("/v1/cluster")["brokers"]

    def with_gigabytes(records, free):
        space = {"data_bytes": records * 10**9, "free_bytes": free * 10**9, "total_bytes": 10**11}
        return made_up(tab, api, "/v1/cluster",
                       brokers=[broker | {"disks": [broker["disks"][0] | space]}])

    with with_gigabytes(records=20, free=30):
        see(disk.locator(".shares > span")).to_have_text(
            ["20 GB of records", "50 GB of other files", "30 GB free"])
        parts = disk.locator(".meter > span").evaluate_all(PARTS_OF_BAR)
        expect([percent for percent, _ in parts] == [20, 50], parts)
        expect(parts[0][1] != parts[1][1], f"both parts have one colour: {parts}")
        see(disk.locator(".badge")).to_have_count(0)
    # A file system that compresses has room for more records than its size.
    with with_gigabytes(records=120, free=2):
        see(disk).to_contain_text("0 B of other files")
        see(disk.locator(".badge.danger")).to_have_text("2 GB free")
        tab.inspect("disk")


def test_counts_bursts_the_backup_and_disks(folder):
    with scene.cluster_of(folder, remote_log_storage_system_enable="true",
                          moldau_tier_url=f"file://{folder}/store") as cluster:
        api = Api(cluster[1].http)
        with tab_of(api.origin, folder) as tab:
            check_counts(tab, cluster, api)
            check_backup(tab, cluster, api)
            check_burst(tab, api)
            check_disk(tab, api)
