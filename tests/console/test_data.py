"""Users' own data in Chromium: schemas, filters, stack traces and downloads."""

import json
import re

from tests.console import scene
from tests.console.api import Api
from tests.console.browser import WIDE, run_shown_command, see, tab_of
from tests.lib import ports
from tests.lib.harness import expect, thorough

TRACE = ("java.lang.IllegalStateException: no card\n"
         + "".join(f"\tat shop.Pay.step{n}(Pay.java:{n})\n" for n in range(200)))


def downloaded(tab):
    with tab.page.expect_download() as download:
        tab.button("Download").click()
    return download.value.path().read_text()


def walk_decoded(tab, cluster, pictures):
    def stored(topic):
        done = cluster.run("consume", topic, "--from", "beginning", "--exit", "--json")
        return sorted(re.sub(r'^.*?"timestamp"', "", line) for line in done.stdout.split("\n")[:-1])

    page, rows = tab.page, tab.rows("Records")
    tab.open("/topics/bets/records", '"player":"Müller"', "schema 777")
    rows.filter(has_text="schema 777").get_by_role("button").click()
    rows.filter(has_text="Müller").first.get_by_role("button").click()
    tab.shows("Avro by schema", "These bytes name schema 777, but the registry has no schema")
    tab.inspect("decoded", pictures)
    tab.fill(field="stake>=597 and player=Mü*")
    tab.button("Show").click()
    tab.shows("Done: 2 matches", "Some records were searched only as bytes")
    lines = [json.loads(line) for line in downloaded(tab).splitlines()]
    expect([line["value"]["stake"] for line in lines] == [600, 597], lines)
    tab.shows("Downloaded 2 records. The file lacks matches in records that could not be decoded")
    tab.open("/topics/bets/records", "Müller")
    page.get_by_label("As bytes").check()
    see(rows.first).not_to_contain_text("player")
    cluster.create_topic("copy", 1)
    cluster.run("produce", "copy", "--json-lines", text=downloaded(tab))
    expect(len(stored("copy")) == 602 and stored("copy") == stored("bets"),
           "the download is not the topic")


def walk_subjects(tab, pictures):
    page = tab.page
    tab.open("/subjects", "bets-value", "Avro", scene.MARKUP)
    tab.inspect("subjects", pictures)
    page.get_by_role("link", name=scene.MARKUP).click()
    see(page.get_by_role("group", name="Schema")).to_have_text('"string"')
    tab.open("/subjects/bets-value", "5 lines added and 0 removed since version 1", "backward")
    see(page.locator("ins").nth(1)).to_contain_text('"name": "note"')
    tab.inspect("subject", pictures)
    page.locator("[name=version]").select_option("1")
    see(page.locator("ins")).to_have_count(0)
    page.locator("[name=against]").select_option("2")
    see(page.locator("del")).to_have_count(5)


def walk_logs(tab, cluster, pictures):
    page, rows = tab.page, tab.rows("Records")
    cluster.create_topic("app", 1)
    lines = [{"level": 30, "hostname": "web-2", "name": "cart", "msg": "added by Müller"},
             {"PRIORITY": "4", "_HOSTNAME": "db-1", "_COMM": "postgres", "MESSAGE": "slow"},
             {"stack_trace": TRACE, "@timestamp": "2024-01-31T12:00:00.123Z", "level": "ERROR",
              "HOSTNAME": "web-1", "logger_name": "shop.Pay", "message": "payment failed"}]
    scene.produce(cluster, "app", [{"value": json.dumps(line)} for line in lines])
    tab.open("/topics/app/records")
    see(rows).to_have_text([
        re.compile(r"2024-01-31 13:00:00.123\s*error\s*web-1\s*shop.Pay\s*payment failed"),
        re.compile(r"warning\s*db-1\s*postgres\s*slow"), re.compile(r"info\s*web-2\s*cart")])
    rows.first.get_by_role("button").click()
    stack = page.get_by_role("group", name="Stack trace")
    see(stack).to_contain_text("step199")
    expect(stack.text_content() == TRACE, "the stack trace is not shown as lines")
    see(page.get_by_role("group", name="Value")).to_contain_text('"stack_trace": shown above')
    tab.inspect("stack-trace", pictures)
    page.get_by_label("Severity").select_option("warning")
    tab.shows("Done: 2 matches")
    values = [json.loads(json.loads(line)["value"]) for line in downloaded(tab).splitlines()]
    expect(values == lines[:0:-1], "a long record is not downloaded whole")
    tab.open("/topics/app/records?search=müller", "Done: 1 match")
    see(page.locator("mark")).to_have_text("Müller")


def walk_filters(tab, pictures):
    tab.open("/topics/bets/records", "Müller")
    for text, result in [("stake>598 AND player='Smith' or stake<2", "Done: 3 matches"),
                         ("stake>many", "Cannot read the filter"),
                         ("stake in (1, 2)", "is not understood"),
                         ("player=Smith or Novák", "was read as one text"),
                         ("stak>1", "No value that was searched has the field stak")]:
        tab.fill(field=text)
        tab.button("Show").click()
        tab.shows(result)
    tab.shows("Check the filter")
    tab.inspect("filter", pictures)
    for width in (1000, 1200, WIDE["width"]):
        tab.page.set_viewport_size(WIDE | {"width": width})
        cut = tab.page.locator(".filters input").evaluate_all("""(all) => all.filter((input) => {
            input.value = input.placeholder;
            return input.scrollWidth > input.clientWidth;
        }).map((input) => input.name)""")
        expect(not cut, f"at {width} pixels these cut their labels: {cut}")


def walk_produce(tab, cluster, pictures):
    bet = '{"player":"Li","stake":9007199254740993,"note":""}'
    tab.open("/topics/bets/records", "Value schema")
    tab.button("Produce").click()
    tab.fill(key="7", value=bet)
    tab.shows("version 1 of bets-key", "version 2 of bets-value")
    tab.inspect("produce-encoded", pictures)
    run_shown_command(tab, "dialog")
    tab.button("Produce", "dialog").click()
    see(tab.rows("Records").filter(has_text=bet)).to_have_count(2)
    first, second = Api(cluster[1].http).all_records("bets", key="7")
    expect(all(first[part] == second[part] and "decoded" in first[part]
               for part in ("key", "value")), (first, second))
    tab.button("Produce").click()
    tab.fill(value=bet)
    tab.page.get_by_label("Encode the value").uncheck()
    tab.button("Produce", "dialog").click()
    tab.shows("Warning: the value names no schema")
    tab.inspect("produce-plain", pictures)
    cluster.create_topic("nanos", 1, "--config", f"message.timestamp.after.max.ms={2**63 - 1}")
    scene.produce(cluster, "nanos", [{"value": bet, "timestamp": 2**60 + 1}])
    tab.open("/topics/nanos/records", str(2**60 + 1))
    saved = json.loads(downloaded(tab))
    expect((saved["timestamp"], saved["value"]) == (2**60 + 1, bet), saved)


def walk_messages(tab, cluster):
    cluster.run("schema", "add", "cash-value", "-", "--type", "protobuf", text="""syntax = "proto3";
        message Deposit { int64 cents = 1; } message Withdrawal { int64 cents = 1; }""")
    cluster.create_topic("cash", 1)
    tab.open("/topics/cash/records", "No records yet")
    tab.button("Produce").click()
    tab.fill(value='{"cents":9007199254740993}', value_message="Withdrawal")
    run_shown_command(tab, "dialog")
    tab.button("Produce", "dialog").click()
    see(tab.rows("Records")).to_have_count(2)
    cluster.run("produce", "cash", "--json-lines", "--schema", "cash-value", text=downloaded(tab))
    values = [one["value"] for one in Api(cluster[1].http).all_records("cash")]
    expect(values == values[:1] * 4 and values[0]["schema"]["message"] == "Withdrawal", values)


def walk_data(folder, pictures):
    registry = f"127.0.0.1:{ports.free_ports(1)[0]}"
    with scene.cluster_of(folder, moldau_registry_listener=registry) as cluster:
        scene.add_bets(cluster)
        with tab_of(Api(cluster[1].http).origin, folder) as tab:
            walk_decoded(tab, cluster, pictures)
            walk_filters(tab, pictures)
            walk_produce(tab, cluster, pictures)
            walk_messages(tab, cluster)
            walk_subjects(tab, pictures)
            walk_logs(tab, cluster, pictures)


def test_schemas_filters_and_downloads(folder):
    walk_data(folder, pictures=False)


@thorough
def test_pictures_of_schemas_and_stack_traces(folder):
    walk_data(folder, pictures=True)
