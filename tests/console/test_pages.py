"""Every page in Chromium: on an empty node, on three under load, and with one of them killed."""

import re

from tests.console import scene
from tests.console.api import Api, segment
from tests.console.browser import run_shown_command, see, tab_of
from tests.lib.harness import WAIT_SECONDS_MAX, expect, thorough
from tests.lib.polling import wait_for

RACKS = ("eu/a", "eu/b", "us/a")
# These depend on the disk and the folder of the checkout.
HOST_RULES = {"disk-filling", "data-in-tmp"}


def walk_empty(tab, pictures):
    for path, text in [("/groups", "No groups"), ("/transactions", "No transaction is open"),
                       ("/moves", "No partition is moving"), ("/users", "No SCRAM users"),
                       ("/links", "No links"), ("/residency", "No topic has a residency rule"),
                       ("/acls", "ACLs are off"), ("/subjects", "The schema registry is off"),
                       ("/audit", "There is no audit trail"),
                       ("/topics/none", "The cluster does not have the topic none"),
                       ("/groups/none", "The cluster does not have the group none"),
                       ("/nowhere", "no such page"), ("/", "Send the first record")]:
        tab.open(path, text)
        if pictures:
            tab.inspect("empty" + path.replace("/", "-").rstrip("-"), pictures)
    run_shown_command(tab, ".first")
    see(tab.page.locator(".first")).to_have_count(0)
    tab.open("/topics/hello/records", "world")


def shows_health(tab, api):
    """The summary tells of no finding but those that the test's own machine causes."""
    found = {one["rule"] for one in api.get("/v1/cluster")["findings"] if one["gravity"] != "note"}
    rest = r"but \d+ findings? needs? attention" if found else "and every partition is in sync"
    shown = tab.page.locator("main").text_content()
    return found <= HOST_RULES and re.search(f"All 3 brokers are up, {rest}", shown)


def walk_lists(tab, api, pictures):
    page = tab.page
    tab.open("/", "Region eu", "Region us", "Metadata quorum")
    wait_for("the overview shows a healthy cluster", lambda: shows_health(tab, api),
             WAIT_SECONDS_MAX)
    tab.inspect("overview", pictures)
    page.get_by_role("navigation").get_by_role("link", name="Topics").press("Enter")
    see(page.locator("h1")).to_be_focused()
    see(tab.rows("Topics").filter(has_text="orders")).to_contain_text(re.compile(r"[1-9]\d*/s"))
    tab.inspect("topics", pictures)
    tab.button("Partitions").click()
    see(tab.rows("Topics").first).to_contain_text("orders")
    page.keyboard.press("/")
    page.keyboard.type("MENTS")
    see(tab.rows("Topics")).to_have_count(2)
    page.reload()  # The address holds all of it.
    see(tab.rows("Topics")).to_have_text([re.compile("payments"), re.compile("shipments")])
    tab.open("/topics/orders", "retention.ms", "30d")
    see(tab.rows("Partitions")).to_have_count(6)
    tab.inspect("topic", pictures)
    page.get_by_role("navigation", name="Topic").get_by_role("link", name="Groups").click()
    page.get_by_role("link", name="billing").click()
    tab.shows("stable", "Last rebalance", "0–5")
    tab.inspect("group-running", pictures)
    tab.open("/groups?sort=lag&order=desc")
    see(tab.rows("Groups").first).to_contain_text(re.compile(r"reports.*\d+ min", re.DOTALL))
    tab.inspect("groups", pictures)


def walk_records(tab, cluster, pictures):
    page, rows = tab.page, tab.rows("Records")
    tab.open("/topics/orders/records", "customer-")
    see(rows).to_have_count(50)
    rows.nth(1).get_by_role("button").press("Enter")
    see(page.get_by_role("group", name="Value")).to_contain_text('"currency": "EUR"')
    tab.inspect("records", pictures)
    tab.button("Older records").click()
    see(rows).to_have_count(101)
    tab.button("Live").click()
    scene.produce(cluster, "orders", [{"key": "late", "value": "comes by itself"}])
    tab.open("/topics/orders/records?live=true&key=late", "comes by itself")
    scene.produce(cluster, "orders", [{"key": "late", "value": "and one more"}])
    see(rows).to_have_text([re.compile("and one more"), re.compile("comes by itself")])
    tab.open("/topics/orders/records")
    tab.fill(search='"ORDER": 7,')
    tab.button("Show").click()
    tab.shows("Done: 1 match")
    see(page.locator("mark")).to_have_text('"order": 7,')
    tab.inspect("search", pictures)
    # A step that never ends is cancelled, and the search goes on from there.
    page.route("**/records?*search=*", lambda _: None)
    tab.button("Show").click()
    tab.button("Cancel").click()
    page.unroute_all()
    tab.button("Search on").click()
    tab.shows("Done: 1 match")
    tab.open("/topics/logs/records", "GET /orders", "Records in the last")
    tab.inspect("logs", pictures)
    page.locator(".u-over").click()
    see(page).to_have_url(re.compile(r"from=time&time=\d+"))


def walk_hostile(tab, pictures):
    page = tab.page
    tab.open("/topics/hostile/records", scene.MARKUP, r"\u001b[2Jevil\u202egpj.exe", "tombstone")
    for button in page.locator(".disclose").all():
        button.click()
    tab.shows('"id": 12345678901234567890123', "000000  00 01 02", "THE END")
    see(page.locator("main img, main script")).to_have_count(0)
    page.locator(".record", has_text="long").get_by_role("button").click()
    page.locator(".record", has_text="deep").get_by_role("button").click()
    tab.inspect("hostile", pictures)
    tab.open("/groups", scene.MARKUP, r"two\u000alines")
    tab.inspect("hostile-groups", pictures)
    for name in scene.HOSTILE_GROUPS:
        shown = name.replace("\n", r"\u000a").replace("\u202e", r"\u202e")
        page.get_by_role("link", name=shown, exact=True).click()
        see(page.locator("h1")).to_have_text(shown)
        see(tab.rows("Partitions")).to_contain_text("hostile")
        tab.button("Delete").click()
        run_shown_command(tab, "dialog")
        page.go_back()
    see(tab.rows("Groups")).to_have_count(2)


def walk_changes(tab, api, pictures):
    page = tab.page
    tab.open("/topics")
    tab.button("Create topic").click()
    tab.fill(name="no name", partitions=2, settings="retention.ms=7d")
    tab.button("Create", "dialog").click()
    see(page.locator("dialog [role=alert]")).to_contain_text("no name")
    tab.inspect("create", pictures)
    tab.fill(name="drafts")
    tab.button("Create", "dialog").click()
    tab.shows("Created drafts", "604800000")
    tab.button("Change retention.ms").click()
    tab.fill(value="1h")
    see(tab.button("Change", "dialog")).to_be_disabled()
    tab.fill(confirm="drafts")
    tab.button("Change", "dialog").click()
    tab.shows("3600000")
    page.get_by_role("link", name="Records", exact=True).click()
    tab.shows("No records yet")
    tab.button("Produce").click()
    tab.fill(key="k", value="it's\ntwo lines", headers="a=b", partition=1)
    run_shown_command(tab, "dialog")
    tab.button("Produce", "dialog").click()
    see(tab.rows("Records")).to_have_count(2)
    first, second = ({part: record[part] for part in ("key", "value", "headers", "partition")}
                     for record in api.all_records("drafts"))
    expect(first == second, f"the command does something else: {first}, {second}")
    tab.button("Fork").click()
    tab.fill(name="by-command")
    run_shown_command(tab, "dialog")
    tab.fill(name="by-page")
    tab.inspect("fork", pictures)
    tab.button("Fork", "dialog").click()
    tab.shows("Forked drafts as by-page")
    expect(api.all_records("by-page") == api.all_records("by-command") != [], "the forks differ")
    api.call("PATCH", "/v1/topics/drafts/settings", {"settings": {"moldau.lookup": "true"}})
    api.call("POST", "/v1/topics", {"name": "kept", "settings": {"moldau.retention.holds": "c-1"}})
    tab.open("/topics/kept", "held by c-1 until released")
    tab.open("/topics/drafts/settings", "moldau.lookup")
    see(tab.rows("Settings").filter(has_text="moldau.lookup")).to_contain_text("true")
    tab.inspect("settings", pictures)
    tab.open("/topics/drafts/records?key=k", "By the index, the key was last written", "2 matches")
    tab.inspect("key", pictures)
    tab.button("Delete").click()
    tab.fill(confirm="drafts")
    tab.button("Delete", "dialog").click()
    tab.shows("Deleted drafts")
    expect("drafts" not in api.names("/v1/topics"), "the topic is still there")
    tab.open(f"/groups/{segment('reports')}", "nobody")
    tab.inspect("group", pictures)
    tab.button("Reset offsets").click()
    page.locator("[name=to]").select_option("shift")
    tab.fill(shift=5, confirm="reports")
    see(tab.rows("Preview").first).to_contain_text("skips 5")
    tab.inspect("reset", pictures)
    run_shown_command(tab, "dialog")
    tab.button("Reset", "dialog").click()
    see(tab.rows("Partitions").first.get_by_title("The first unread record")).to_have_text("10")


def walk_regions(tab, cluster, pictures):
    cluster.create_topic("patients", 2, "-r", 2, "--config", "moldau.residency=eu")
    tab.open("/residency", "patients")
    see(tab.rows("Residency").locator(".copy")).to_have_count(2)
    tab.inspect("residency", pictures)
    with scene.cluster_of(tab.folder / "source") as source:
        source.run("topic", "create", "prices", "stock")
        source.run("produce", "prices", text="1\n2\n")
        cluster.run("link", "create", "from-asia", "--source", source.bootstrap, "--mode", "mirror",
                    "--topics", "prices|stock")
        tab.open("/links", "from-asia", "mirroring", "refused")
        see(tab.rows("Topics of from-asia").first).to_contain_text("stock")
        tab.inspect("links", pictures)
        cluster.run("link", "pause", "from-asia")
        tab.shows("paused")


def walk_share_group(tab, cluster, pictures):
    cluster.run("group", "reset", "packers", "--share", "--topic", "orders", "--to", "beginning",
                "--execute")
    member = ("consume", "orders", "--share-group", "packers")
    with scene.running(cluster, *member):
        tab.open("/groups/packers", "share protocol", "Start", "moldau")
        tab.inspect("share-group", pictures)


def walk_failure(tab, cluster, pictures):
    tab.open("/", "All 3 brokers are up")
    cluster[3].kill()
    tab.shows("1 of 3 brokers is down, and", "under-replicated", "Fix:")
    tab.inspect("overview-down", pictures)
    tab.open("/topics/orders", "not in sync")
    tab.inspect("topic-down", pictures)
    tab.open("/topics/orders/records", "customer-")
    tab.open("/groups", "billing", "reports")
    cluster[1].kill()
    tab.shows("Node 1 has not responded since", "billing")
    tab.inspect("lost", pictures)
    cluster.start()
    see(tab.page.get_by_text("has not responded")).to_have_count(0)


def walk_all(folder, pictures):
    with scene.cluster_of(folder, RACKS) as cluster:
        api = Api(cluster[1].http)
        with tab_of(api.origin, folder) as tab:
            walk_empty(tab, pictures)
            scene.add_shop(cluster, api)
            with scene.load(cluster):
                walk_lists(tab, api, pictures)
                walk_records(tab, cluster, pictures)
                walk_changes(tab, api, pictures)
                scene.add_hostile_records(cluster)
                for name in scene.HOSTILE_GROUPS:
                    scene.add_group(api, name, "hostile")
                walk_hostile(tab, pictures)
                walk_regions(tab, cluster, pictures)
                walk_share_group(tab, cluster, pictures)
                walk_failure(tab, cluster, pictures)


def test_every_page(folder):
    walk_all(folder, pictures=False)


@thorough
def test_pictures_in_both_themes_and_on_a_narrow_screen(folder):
    walk_all(folder, pictures=True)
