"""The end of a log, and how a power loss leaves it."""

import os
import time

from tests.kafka.directory.journal import Journal
from tests.kafka.directory.place import Failure
from tests.lib import segments

JOURNAL_SECONDS_MAX = 20


def last_batches(segment, count):
    """The newest ones, each with its bytes."""
    content = segment.read_bytes()
    return [(batch, content[batch.position:batch.position + batch.size])
            for batch in list(segments.batches(segment))[-count:]]


def cut_tail(data, segment, count, part=0):
    """The last batches are gone, but for a part of the first of them, and only the journal of the
    data directory has them. Gives that batch."""
    lost = last_batches(segment, count)
    journal = Journal(data)
    for batch, content in lost:
        if not journal.has(content):
            raise Failure(f"the journal does not have the batch at offset {batch.base_offset}: "
                          f"sealed {journal.sealed}, {len(journal.live)} regions")
    first = lost[0][0]
    os.truncate(segment, first.position + int(part * first.size))
    return first


def write_to_journal(place):
    """Records in batches of their own, until they go through the journal: it is prepared beside
    the first appends."""
    until = time.monotonic() + JOURNAL_SECONDS_MAX
    while time.monotonic() < until:
        place.write(1)
        try:
            if Journal(place.data).has(last_batches(place.segment(), 1)[0][1]):
                return
        except (OSError, ValueError):
            pass  # It is being made.
    raise Failure(f"the journal is not used {JOURNAL_SECONDS_MAX} s after the start")
