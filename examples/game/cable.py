#!/usr/bin/env python3
"""The way from one region to another: cable.py PORT TO_PORT. Bytes arrive 40 ms late.

While the process is stopped nothing arrives and nobody is told, as with a cable that is cut.
"""

import asyncio
import contextlib
import sys

DELAY_SECONDS = 0.04


async def carry(source: asyncio.StreamReader, sink: asyncio.StreamWriter) -> None:
    with contextlib.closing(sink), contextlib.suppress(OSError):
        while piece := await source.read(1 << 20):
            await asyncio.sleep(DELAY_SECONDS)
            sink.write(piece)
            await sink.drain()


async def connect(near: asyncio.StreamReader, to_near: asyncio.StreamWriter) -> None:
    with contextlib.closing(to_near), contextlib.suppress(OSError):
        far, to_far = await asyncio.open_connection("127.0.0.1", int(sys.argv[2]))
        await asyncio.gather(carry(near, to_far), carry(far, to_near))


async def main() -> None:
    server = await asyncio.start_server(connect, "127.0.0.1", int(sys.argv[1]))
    await server.serve_forever()


asyncio.run(main())
