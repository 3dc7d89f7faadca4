"""Balancing moves tiered and forked topics, and counts what a move has to copy."""

import json

from tests.cluster.balanced import SETTINGS, set_balance
from tests.lib.harness import expect, guards
from tests.tier import cold
from tests.tier.sites import Site

TOPICS = ("tiered", "source", "fork")


@guards("tier", "moves")
def test_only_local_bytes_count_and_shared_files_count_in_full(folder):
    settings = {**SETTINGS, "moldau.balance.enable": "false"}
    with Site(folder, "site", 1, settings) as site:
        cold.fill(site, "tiered", partitions=2)
        site.create_topic("source", 2, "--config", "segment.bytes=1048576")
        for partition in range(2):
            cold.write(site, "source", partition=partition)
        made = json.loads(site.run("topic", "fork", "source", "fork", "--json").stdout)
        expect(made["shared_bytes"] > 2_000_000, made)
        new = site.add_node("broker")
        new.format(cluster_id=site.id)
        site.start(new)

        def planned():
            moves = site.query("cluster", "rebalance")["moves"]
            sizes = {move["topic"]: move["bytes"] for move in moves}
            return set(sizes) >= set(TOPICS) and sizes

        # Each partition has 3 MB, and the first megabyte of a tiered one is only in the store.
        sizes = site.wait("the preview moves a partition of each topic", planned)
        expect(0 < sizes["tiered"] < 2_900_000 and sizes["fork"] > 3_000_000, sizes)
        set_balance(site, "enable", "true")
        site.wait("each broker has a partition of each topic", lambda: all(
            sorted(each["replicas"] for each in site.partitions(topic, via=node)) == [[1], [2]]
            for topic in TOPICS for node in site))
        for topic in TOPICS:
            expect(sorted(cold.read(site, topic)) == sorted(cold.ALL * 2), f"{topic} differs")
        expect(not list(new.data.glob(f"tiered-*/{0:020}.log")), "the store's part was copied")
