#!/usr/bin/env python3
"""The chart of a comparison: Moldau's figure as a multiple of Kafka's, with the range of rounds.

usage: tests/bench/chart.py PAGE.md >CHART.svg      from the first table of `compare --markdown`

`compare --chart FILE` draws the same from its own figures.
"""

import html
import math
import pathlib
import sys

# The figures that are drawn, each with its heading.
PANELS = {
    "records/s": "Records a second (more is better)",
    "broker CPU, us a record": "Broker CPU a record (less is better)",
    "p99, ms": "p99 latency (less is better)",
}
WIDTH, LEFT, BARS, LINE = 720, 250, 400, 22


def table_of(page):
    """The cells of the first table with a column of ratios."""
    lines = page[page.index("| row | figure | Kafka | spread |"):].partition("\n\n")[0].splitlines()
    return [[cell.strip() for cell in line.strip("|").split("|")] for line in lines]


def ratios(cells, figure):
    """Row, median, smallest and largest, of the rows that have this figure for both systems."""
    for row, name, *_, ratio, spread in cells:
        if name == figure and ratio != "-":
            low, high = spread.partition(" (")[0].split(" - ")
            yield row, *(float(text.replace(",", "")) for text in (ratio, low, high))


def text(x, y, words, style=""):
    return f'<text x="{x:.0f}" y="{y}"{style}>{html.escape(words)}</text>'


def draw(cells):
    panels = {heading: list(ratios(cells, figure)) for figure, heading in PANELS.items()}
    scale = BARS / math.ceil(max([1, *(bar[3] for bars in panels.values() for bar in bars)]))
    parts, y = [], LINE
    for heading, bars in panels.items():
        if not bars:
            continue
        y += LINE
        parts.append(text(10, y, heading, ' font-weight="bold"'))
        for row, median, low, high in bars:
            y += LINE
            parts += [
                text(LEFT - 10, y, row, ' text-anchor="end"'),
                f'<rect x="{LEFT}" y="{y - 12}" width="{median * scale:.0f}" height="15" '
                'fill="#7aa6d6"/>',
                f'<path d="M{LEFT + low * scale:.0f} {y - 4}H{LEFT + high * scale:.0f}" '
                'stroke="black"/>',
                text(LEFT + high * scale + 6, y, f"{median:.2f}")]
        y += LINE // 2
    kafka = LEFT + scale
    return "\n".join([
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{y + 10}" '
        'font-family="sans-serif" font-size="13">',
        '<rect width="100%" height="100%" fill="white"/>', *parts,
        f'<path d="M{kafka:.0f} {LINE + 6}V{y}" stroke="#b03030" stroke-dasharray="4"/>',
        text(kafka, LINE, "Apache Kafka = 1", ' text-anchor="middle" fill="#b03030"'), "</svg>\n"])


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    print(draw(table_of(pathlib.Path(sys.argv[1]).read_text(encoding="utf-8"))), end="")
