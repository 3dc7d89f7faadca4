"""The manual's recipes in a row, under Streams, Connect and a consumer with a pattern."""

from tests.lib.harness import guards
from tests.links.drill import run_drill
from tests.links.shop import Shop


@guards("links", "access", "running-clients")
def test_drill(folder):
    run_drill(folder, Shop)
