"""This build serves the directories that commit 2cc4a4d3 wrote, before the first release."""

import shutil
import tarfile

from tests.kafka.directory.journey import PROPERTIES, Journey
from tests.kafka.directory.place import HERE, Place

ARCHIVES = sorted((HERE / "earlier").glob("*.tar.xz"))
# An archive has `data` after so many rounds of the writer, and in `seen` what the client saw then.
ROUNDS = 3
# Producers are forgotten after a day.
PASSING = ("producer of ",)


def upgrade(moldau, client, logs, archive):
    with Place(moldau, None, logs / archive.name.split(".")[0], PROPERTIES) as place:
        shutil.rmtree(place.data)
        with tarfile.open(archive) as packed:
            packed.extractall(place.folder)
        journey = Journey(place, client, PASSING)
        journey.seen = [line for line in (place.folder / "seen").read_text().splitlines()
                        if not line.startswith(PASSING)]
        journey.round = ROUNDS
        for end in place.kill, place.stop:
            journey.start("moldau")
            journey.write()
            end()
        client.ask(place, "forget")
