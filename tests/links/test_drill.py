"""The manual's recipes in a row, under Streams, Connect and a consumer with a pattern."""

from drill import run_drill
from harness import guards
from shop import Shop


@guards("links", "access", "running-clients")
def test_drill(folder):
    run_drill(folder, Shop)
