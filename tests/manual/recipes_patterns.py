"""The common designs of docs/using/applications.md."""

import json

from tests.manual.hosts import eventually, expect_equal
from tests.manual.pages import PATTERNS, section


def pattern(heading):
    return section(PATTERNS, heading)[0]


def single_node(site):
    return site.host("laptop").launch("moldau start").wait_until_started()


def recipe_from_database_to_analytics(site):
    host = single_node(site)
    printed = host.run(pattern("Keep state by key, as in a database"))
    expect_equal(printed.splitlines().count('{"country":"CZ"}'), 1)
    expect_equal(printed.split()[-2:], ["CZ", "1"])

    readers = host.start(pattern("Publish and subscribe"))
    readers.expect_status(0)
    eventually(lambda: readers.output().count("2 books"), 2)
    eventually(lambda: [host.group_total(name, "committed") for name in ("billing", "shipping")],
               [1, 1])
    readers.stop()

    host.run(pattern("Buffer bursts for a slow consumer"))
    expect_equal(host.group_total("worker", "committed", "jobs"), 1000)
    expect_equal(host.group_total("worker", "lag", "jobs"), 99000)
    expect_equal(host.query("topic describe jobs")[0]["configs"], {"retention.ms": "259200000"})

    enriched = []
    for order, country in (({"item": "2 books"}, "CZ"), ({"item": "a pen"}, None)):
        if enriched:
            host.run(f"echo 'bob:{json.dumps(order)}' | moldau produce orders -K :")
        enriched.append({"order": order, "country": country})
        query = host.start(pattern("Enrich records from a table"))
        query.wait_until(lambda: len(host.values("rich-orders")) >= len(enriched))
        query.stop()
        expect_equal([json.loads(value) for value in host.values("rich-orders")], enriched)

    host.run("echo 'ann:too old' | moldau produce orders -K : --timestamp -2d")
    expect_equal(host.run(pattern("Compute reports")).split()[2:], ["ann", "1", "bob", "1"])


def recipe_schemas(site):
    host = site.host("laptop").launch("moldau start --with-registry").wait_until_started()
    printed = host.run(pattern("Share a record format between teams"))
    expect_equal(printed.splitlines()[-1], '{"stake":5}')
    host.run("echo plain | moldau produce bets", status=1)
    expect_equal(host.run("moldau schema list --registry http://127.0.0.1:8081"), "bets-value\n")


def recipe_recovery(site):
    host = single_node(site)
    host.run("echo right | moldau produce orders --timestamp -3h")
    host.run("echo wrong | moldau produce orders --timestamp -1h")
    consume = "moldau consume orders --group billing --from beginning --exit"
    expect_equal(host.run(consume), "right\nwrong\n")
    host.run(pattern("Replay records after a mistake"))
    expect_equal(host.values("orders-before"), ["right"])
    expect_equal(host.group_total("billing", "committed", "orders-before"), 1)
    expect_equal(host.run(consume), "wrong\n")


def recipe_regions(site):
    create, switch = section(PATTERNS, "Run in several regions")
    here, source = single_node(site), site.host("eu.example.com")
    source.launch("moldau start --override listeners=PLAINTEXT://:9092,CONTROLLER://127.0.0.1:9093 "
                  "--override advertised.listeners=PLAINTEXT://eu.example.com:9092")
    source.wait_until_started().run("seq 2 | moldau produce orders; seq 2 | moldau produce other")
    source.run("moldau consume orders --group billing --from beginning --exit")
    here.run(create)
    eventually(lambda: [each["state"] for each in here.query("link describe from-eu")["topics"]],
               ["mirroring"])
    here.run("echo early | moldau produce orders", status=1)
    here.run(switch)
    source.run("echo late | moldau produce orders", status=1)
    here.run("echo 3 | moldau produce orders")
    expect_equal(here.values("orders"), ["1", "2", "3"])
    expect_equal(here.group_total("billing", "committed"), 2)


def recipe_logs(site):
    for block, severity, message in (
            (pattern("Collect logs without an agent"), "error", "the disk is full"),
            (section("using/logs.md", "Logs, and records over HTTP")[0], "warning",
             "payment timed out")):
        host = site.host("laptop")
        job = host.start(block)
        job.wait_until(lambda job=job, message=message: message in job.output())
        (line,) = map(json.loads, host.values("logs"))
        expect_equal((line["severity"], line["message"]), (severity, message))
