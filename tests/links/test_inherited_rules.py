"""What Moldau derives from a topic inherits its residency rule, and no rule is lifted unnoticed."""

from tests.lib.harness import expect, guards
from tests.lib.regions import Region, merge_all, wait_until_merged
from tests.links.test_tables import Running, diverge

AUTO = {"auto.create.topics.enable": "true"}


def ruled(regions):
    return "--config", f"moldau.residency={regions}"


def rules(region):
    return {topic["name"]: ",".join(topic["regions"])
            for topic in region.query("residency", "report")["topics"]}


def set_rule(topic, regions):
    return "config", "set", "topic", topic, f"moldau.residency={regions}"


@guards("residency")
def test_a_query_writes_only_where_all_of_its_topics_may_be(folder):
    with Region(folder, "eu", settings={**AUTO, "group.initial.rebalance.delay.ms": 0}) as eu:
        eu.create_topic("bets", 1, *ruled("eu,uk"))
        eu.create_topic("players", 1, *ruled("ch,eu"))
        eu.create_topic("open", 1)
        eu.write("bets", ['ann:{"stake":1}', "bob:no JSON"], "-K", ":")
        join = "SELECT b.value ->> 'stake' AS value FROM bets b LEFT JOIN players USING (key)"
        eu.run("sql", "--into", "stakes", "--dead-letter", "bad", "--group", "g", join)
        expect((rules(eu)["stakes"], rules(eu)["bad"], eu.values("bad")) ==
               ("eu", "eu", ["no JSON"]), rules(eu))
        for into, dead in (("open", "bad"), ("stakes", "open")):
            eu.refuses("moldau config set topic open moldau.residency=eu", "sql", "--into", into,
                       "--dead-letter", dead, "--group", "h", join)
        expect(eu.values("open") == [], "a record has left")

        eu.write("open", ["a"])
        with Running(eu, folder, "sql", "--follow", "--into", "copy", "--group", "i",
                     "SELECT value FROM open") as query:
            eu.wait("the query runs", lambda: eu.values("copy"))
            eu.run(*set_rule("open", "eu"))
            eu.wait("it notices the rule",
                    lambda: eu.write("open", ["b"]) or query.process.poll() is not None)
            query.fails("topic copy has no rule")


@guards("residency")
def test_new_topics_get_the_default_rule_however_they_are_made(folder):
    with Region(folder, "eu", settings=AUTO) as eu, Region(folder, "us") as us:
        eu.create_topic("old", 1)
        us.create_topic("mirrored", 1)
        eu.run("config", "set", "broker", "all", "moldau.residency.default=eu,uk")
        eu.create_topic("created", 1)
        eu.create_topic("free", 1, *ruled(""))
        eu.write("automatic", ["a"])
        eu.run("topic", "fork", "old", "forked")
        eu.link_from(us, "mirrored")
        eu.wait_for_no_lag("us", "mirrored")
        expect(rules(eu) == dict.fromkeys(("created", "automatic", "forked", "mirrored"), "eu,uk"),
               rules(eu))
        report = eu.query("residency", "report")
        expect(report["default_regions"] == ["eu", "uk"] and report["topics_without_rule"] >= 2,
               report)
        eu.run("config", "unset", "topic", "created", "moldau.residency")
        eu.wait("the log tells of it",
                lambda: "lifted the residency rule eu,uk of topic created" in eu[1].log.read_text())


@guards("residency")
def test_a_side_topic_gets_a_rule_that_comes_later(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        diverge(eu, us)
        eu.link_from(us, "players")
        eu.wait_for_no_lag("us", "players")
        us.run(*set_rule("players", "eu,us"))
        eu.wait("both topics have the rule", lambda: list(rules(eu).values()) == ["eu,us"] * 2)
        (side,) = set(rules(eu)) - {"players"}
        eu.refuses("Change that rule first", *set_rule(side, ""))
        eu.refuses("Change it at the source first", *set_rule("players", ""))


@guards("residency")
def test_the_rule_of_a_merged_topic_is_widened_as_the_refusal_says(folder):
    with Region(folder, "eu") as eu, Region(folder, "uk") as uk:
        pairs = ((eu, "uk"), (uk, "eu"))
        for region in (eu, uk):
            region.create_topic("players", 1, *ruled("eu,uk"))
        merge_all((eu, uk), "players")
        wait_until_merged((eu, uk), "players")
        eu.refuses("moldau link pause", *set_rule("players", "ch,eu,uk"))
        for region, link in pairs:
            region.run("link", "pause", link)
        for region in (eu, uk):
            region.run(*set_rule("players", "ch,eu,uk"))
        for region, link in pairs:
            region.run("link", "resume", link)
        for region in (eu, uk):
            # Until a link has seen its source's new rule, its refusal names the old one.
            region.wait("the link has compared the rules", lambda region=region: "=ch,eu,uk of" in
                        region.run(*set_rule("players", ""), status=1).stderr)
        expect(rules(eu) == rules(uk) == {"players": "ch,eu,uk"}, (rules(eu), rules(uk)))
