"""The drill of tests/links, with Flink beside its other applications."""

from tests.lib.harness import ROOT, thorough
from tests.links.drill import run_drill
from tests.links.shop import Shop


class ShopWithFlink(Shop):
    def open(self, region):
        region.create_topic("numbered", 2)
        settings = {"numbering.input": "payments", "numbering.restarts": "exponential-delay",
                    "isolation.level": "read_committed"}
        self.commands["flink"] = [ROOT / "tests/applications/flink.sh",
                                  self.write_settings("flink", settings), self.folder / "flink"]
        super().open(region)

    def before_failover(self):
        super().before_failover()
        self.running.pop("flink").destroy()
        self.commands["flink"][3:] = [self.mirrored_checkpoint]

    def audit(self, region):
        super().audit(region)
        self.expect_exactly(region, "numbered", self.paid, lambda each: each.rpartition(" ")[0])
        self.expect_exactly(region, "numbered", self.totals(),
                            lambda each: " ".join(each.split()[::2]))

    def audit_mirror(self, region):
        super().audit_mirror(region)
        self.mirrored_checkpoint = max(self.folder.glob("flink/checkpoints/*/chk-*/_metadata"),
                                       key=lambda file: file.stat().st_mtime).parent


@thorough
def test_flink_goes_through_the_drill(folder):
    run_drill(folder, ShopWithFlink, both_ways=True)
