"""The record batches of a segment file, by their headers alone."""

import collections
import contextlib
import os
import struct

CODECS = ("none", "gzip", "snappy", "lz4", "zstd")
# A batch begins with base offset, bytes after this field, leader epoch, magic, checksum and
# attributes; the codec is in the lowest three bits.
START = struct.Struct(">qiibIh")
OFFSET_AND_LENGTH_BYTES = 12
MAGIC = 2
CONTROL = 0x20

Batch = collections.namedtuple("Batch", "position base_offset size codec is_control")


def batches(path):
    """Every batch that is whole; a node may still be writing the one behind them."""
    with open(path, "rb") as file:
        end = file.seek(0, os.SEEK_END)
        position = 0
        while position + START.size <= end:
            file.seek(position)
            base_offset, length, _, magic, _, attributes = START.unpack(file.read(START.size))
            size = OFFSET_AND_LENGTH_BYTES + length
            if position + size > end or (length == 0 and magic == 0):
                return  # Behind the last one a log that grows has zeros.
            if magic != MAGIC or size < START.size or attributes & 7 >= len(CODECS):
                raise ValueError(f"{path} has no batch at byte {position}")
            yield Batch(position, base_offset, size, CODECS[attributes & 7],
                        bool(attributes & CONTROL))
            position += size


def log_bytes(folder):
    """All whole batches of a replica, wherever its segments were rolled. A running node swaps
    segments, so a file that was listed may be gone."""
    while True:
        with contextlib.suppress(FileNotFoundError):
            sizes = {path: sum(batch.size for batch in batches(path))
                     for path in sorted(folder.glob("*.log"))}
            return b"".join(path.read_bytes()[:size] for path, size in sizes.items())
