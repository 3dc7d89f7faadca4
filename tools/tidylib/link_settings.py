"""The core stores the settings of links, and leaves their meaning to the feature."""

import re
from collections.abc import Iterator

from tidylib.source import Finding, Source

CORE = re.compile(r"src/(?:log|network|kraft|broker)/(?!link_state/)")
# The constants for single keys are found by their values, so a new key needs no entry here.
KEY = re.compile(r'\b(k\w+) =\s*"moldau\.link\.')
READERS = (r"\b(?:LinkState|TopicLink|topic_link_of|link_readers_of|deletion_notes_of|is_filling"
           r"|term_epoch_of|term_starts_of|link_setting|links::\w+)\b"
           r"|config\w*(?:\(\))?(?:\.|->)link\b")
LITERAL = re.compile(r'"moldau\.link\.|#include "link_state/')
# How many lines of a file may read them. Add no file, and raise no number.
EXCEPTIONS = {
    # Which moldau.version the stored state needs.
    "src/kraft/controller/internal/own_state.cc": 2,
    # Credentials stay out of traces, below any feature.
    "src/network/server/config_keys.cc": 1,
}


def check(sources: dict[str, Source]) -> Iterator[Finding]:
    product = [each for each in sources.values() if each.is_cpp and not each.is_test]
    keys = {name for source in product for name in KEY.findall(source.text)}
    reads = re.compile("|".join([READERS, *(rf"::{name}\b" for name in sorted(keys))]))
    for source in product:
        if not CORE.match(source.path):
            continue
        found = {n for n, line in enumerate(source.code_lines, 1) if reads.search(line)}
        found |= {n for n, line in enumerate(source.lines, 1) if LITERAL.search(line)}
        allowed = EXCEPTIONS.get(source.path, 0)
        if len(found) < allowed:
            yield Finding(source.path, 1, "link-setting",
                          f"lower its exception in tools/tidylib/link_settings.py to {len(found)}")
        for number in sorted(found)[allowed:]:
            yield Finding(source.path, number, "link-setting",
                          "the core reads a setting of links: ask the feature through a hook")
