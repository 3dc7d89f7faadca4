"""The fenced blocks of the manual, and the account of which of them the recipes have used."""

import collections
import pathlib
import re
import textwrap

DOCS = pathlib.Path(__file__).resolve().parents[2] / "docs"
CLUSTER, DISKS = "operating/cluster.md", "operating/disks.md"
SECURITY, PATTERNS = "operating/security.md", "using/applications.md"
RECOVERY, UPGRADE = "operating/recovery.md", "operating/upgrade.md"
# A recipe must use each block of these pages, unless NOT_RUN names it.
COVERED = [CLUSTER, DISKS, RECOVERY, UPGRADE, SECURITY, PATTERNS]
# These pages allow no exception, and their output is compared too. Each section needs a block,
# apart from those named here, which are no procedures.
STRICT = {RECOVERY: ["Disaster recovery", "Before you begin", "Conflicting metadata"],
          UPGRADE: ["Upgrading", "From a release before 0.21.0", "Levels",
                    "Compatibility of releases"]}
JAVA = "it starts a JVM; tests/cluster/test_admin_tools.py runs the tool"
# (page, the start of the block): the reason.
NOT_RUN = {
    (CLUSTER, "kafka-leader-election.sh"): JAVA,
    (SECURITY, "chown -R moldau"): "it needs systemd and the package's user",
    (PATTERNS, "moldau acl allow flink"): "tests/applications/test_flink.py grants these rights",
}
HEADING_OR_BLOCK = re.compile(r"^#+ ([^\n]+)|^ *(```|~~~)([^\n]*)\n(.*?)^ *\2", re.M | re.S)


class Block(collections.namedtuple("Block", "page heading line text is_output")):
    @property
    def place(self):
        return f"docs/{self.page}:{self.line}"

    def lines(self):
        """Each line as a block, for a list of commands that have separate results."""
        return [self._replace(line=self.line + number, text=text)
                for number, text in enumerate(self.text.splitlines())]

    def places(self):
        return {line.place for line in self.lines() if line.text.strip()[:1] not in ("", "#")}


def read_blocks(page, docs=DOCS):
    text, heading = (docs / page).read_text(encoding="utf-8"), None
    for found in HEADING_OR_BLOCK.finditer(text):
        if found[1]:
            heading = found[1]
        else:
            line = text.count("\n", 0, found.start(4)) + 1
            yield Block(page, heading, line, textwrap.dedent(found[4]), found[3] == "text")


def section(page, heading, is_output=False):
    """The commands and settings between this heading and the next one, or the output there."""
    blocks = [block for block in read_blocks(page)
              if block.heading == heading and block.is_output == is_output]
    if not blocks:
        raise LookupError(f"docs/{page} has no block under the heading '{heading}'")
    return blocks


def block_with(page, words):
    """The first block that has these words, whatever its heading is."""
    for block in read_blocks(page):
        if words in block.text and not block.is_output:
            return block
    raise LookupError(f"docs/{page} has no block with '{words}'")


def output_of(block):
    """The output that a page of STRICT shows right below this block, or None."""
    line = block.line + len(block.text.splitlines()) + 2
    return next((each for each in read_blocks(block.page)
                 if each.page in STRICT and each.is_output and each.line == line), None)


def sections_without_commands():
    for page, exempt in STRICT.items():
        text = (DOCS / page).read_text(encoding="utf-8")
        headings = {found[1] for found in HEADING_OR_BLOCK.finditer(text) if found[1]}
        headings -= {block.heading for block in read_blocks(page) if not block.is_output}
        for heading in sorted(headings.difference(exempt)):
            yield f"docs/{page}: '{heading}' has no block that a recipe could run"


def unaccounted(used):
    """Complaints about blocks and NOT_RUN, given the places of the lines that recipes have used."""
    yield from sections_without_commands()
    left = [block for page in COVERED for block in read_blocks(page)
            if block.places() - used and (page in STRICT or not block.is_output)]
    for page, start in NOT_RUN:
        listed = [block for block in left if block.page == page and block.text.startswith(start)]
        if page in STRICT:
            yield f"NOT_RUN may not name a block of docs/{page}: run it in a recipe"
        elif listed:
            left.remove(listed[0])
        else:
            yield f"NOT_RUN names '{start}' of docs/{page}, which is gone or runs: remove the entry"
    for block in left:
        yield (f"{block.place}: no recipe runs this block. Add it to one in tests/manual, or to "
               "NOT_RUN in tests/manual/pages.py with the reason")
