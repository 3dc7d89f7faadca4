"""The supervisor calls a test inconclusive only if nothing but a foreign client has failed."""

import pathlib
import tempfile
import types

from tests.lib.harness import Failure, expect
from tests.lib.outcomes import Inconclusive
from tests.lib.polling import wait_for
from tests.lib.supervisor import Client, Supervisor, Violation

# It reads the records 0 to 3 from its committed offset on. $1 runs once record 1 is committed.
CONSUMER = """for record in $(seq "$(cat offset)" 3); do
  echo "read $record"; echo $((record + 1)) > offset
  if [ "$record" = 1 ]; then eval "$1"; fi
done
exec sleep 600"""
DIES = "printf 'read 7'; kill -9 $$"
RACE = "java.lang.IllegalStateException: Cannot set a new position"
FENCED = "org.apache.kafka.common.errors.ProducerFencedException: fenced"


def throws(trace):
    return f"echo 'Exception in thread \"main\" {trace}'; exit 1"


def fails():
    raise Failure("planted")


def consume(folder, fault, check_alive=lambda: None, then=lambda: None, restarts=True):
    def read():
        return [line[5:] for line in client.output().decode().splitlines() if line[:5] == "read "]

    def audit():
        expect(read() == list("0123"), f"it has read {''.join(read())}")

    home = pathlib.Path(tempfile.mkdtemp(dir=folder))
    (home / "offset").write_text("0")
    with Supervisor(audit, types.SimpleNamespace(check_alive=check_alive)) as supervisor:
        client = Client(supervisor, home / "reader.log", ["sh", "-c", CONSUMER, "sh", fault],
                        restarts, cwd=home)
        wait_for("the last record", lambda: "3" in read())
        then()


def expect_outcome(kind, words, *arguments, **options):
    try:
        consume(*arguments, **options)
    except (Failure, Inconclusive, Violation) as error:
        expect(isinstance(error, kind) and words in str(error), f"{arguments}: {error!r}")
    else:
        raise Failure(f"{arguments} has passed")


def test_a_dead_client_and_a_sound_audit_are_inconclusive(folder):
    consume(folder, "true")
    expect_outcome(Inconclusive, "reader died of signal 9", folder, DIES)
    expect_outcome(Inconclusive, f"reader threw {RACE}", folder,
                   f"echo 'aborts after {FENCED}'; {throws(RACE)}")


def test_a_dead_client_excuses_nothing(folder):
    expect_outcome(Failure, "read 013", folder, f"echo 3 > offset; {DIES}")
    expect_outcome(Failure, "read 01123", folder, f"echo 'read 1'; {DIES}")
    expect_outcome(Failure, "planted", folder, DIES, check_alive=fails)
    expect_outcome(Failure, "planted", folder, DIES, then=fails)
    expect_outcome(Violation, "status -9", folder, DIES, restarts=False)
    expect_outcome(Violation, "keep failing", folder, f"echo 1 > offset; {DIES}")
    expect_outcome(Violation, "given up", folder, "echo 'a send has failed'; exit 1")
    expect_outcome(Violation, FENCED, folder, throws(f"{RACE}\nCaused by: {FENCED}"))
    for wrong in "Unexpected error", "Correlation id":
        expect_outcome(Violation, wrong, folder, throws(f"IllegalStateException: {wrong} 87"))
    expect_outcome(Violation, "Truncation", folder, f"echo 'Truncation detected'; {DIES}")
