"""The names of the metadata log's snapshots."""

import re

from tests.lib.harness import Cluster, expect


def test_a_snapshot_names_the_epoch_of_its_last_record(folder):
    settings = {"metadata.log.max.record.bytes.between.snapshots": 1}
    with Cluster(folder, settings=settings) as cluster:
        for _ in range(2):
            cluster.active_controller().stop()
            cluster.start()
        for node in cluster:
            node.kill()
        for node in cluster:
            log = node.data / "__cluster_metadata-0"
            dump = cluster.run("log", "dump", *log.glob("*.log"), status=None).stdout
            batches = re.findall(r"^offsets \d+-(\d+) .* epoch (\d+) ", dump, re.MULTILINE)
            epochs = {int(last) + 1: int(epoch) for last, epoch in batches}
            named = [tuple(map(int, path.stem.split("-"))) for path in log.glob("*.checkpoint")]
            checked = [epochs[end] == epoch for end, epoch in named if end in epochs]
            expect(checked and all(checked), f"snapshots {sorted(named)}, batches {epochs}")
