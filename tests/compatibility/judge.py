"""Reads the failures in a test's output, and compares them with the entries of corrections.toml."""

import dataclasses
import re
import tomllib

REASONS = ("wrong-result", "hole", "lifted-refusal", "addition")
ANYTHING = "..."
MESSAGE_CHARACTERS_MIN = 12
COUNT = re.compile(r"^(\d+) passed, (\d+) failed, (\d+) skipped\n", re.MULTILINE)
FAILED_CHECK = re.compile(r"^FAIL  (.*?)(?=^FAIL  |^ok    |\Z)", re.MULTILINE | re.DOTALL)


class ListError(Exception):
    pass


@dataclasses.dataclass(frozen=True)
class Entry:
    test: str
    failure: str
    reason: str

    def matches(self, failure):
        return re.fullmatch(".*".join(map(re.escape, self.failure.split(ANYTHING))), failure)


@dataclasses.dataclass
class Verdict:
    passed: int = 0
    skipped: int = 0
    excused: list[Entry] = dataclasses.field(default_factory=list)
    problems: list[str] = dataclasses.field(default_factory=list)


def one_line(text):
    return " ".join(text.split())


def entry_of(fields):
    reasons = fields.keys() & REASONS
    if len(reasons) != 1 or fields.keys() - reasons != {"test", "failure"} or not all(
            isinstance(text, str) and text.strip() for text in fields.values()):
        raise ListError(f"{fields} needs texts for test, failure and one of {', '.join(REASONS)}")
    entry = Entry(fields["test"], one_line(fields["failure"]), one_line(fields[reasons.pop()]))
    place, _, message = entry.failure.partition(": ")
    if ANYTHING in place or (
            ANYTHING in message and len(message.replace(ANYTHING, "")) < MESSAGE_CHARACTERS_MIN):
        raise ListError(f"{entry.failure!r} is too wide: quote all before the first `: `, and at "
                        f"least {MESSAGE_CHARACTERS_MIN} characters behind it")
    return entry


def read_entries(text):
    try:
        tables = tomllib.loads(text)
    except tomllib.TOMLDecodeError as error:
        raise ListError(error) from error
    entries = tables.pop("correction", [])
    if tables or not isinstance(entries, list):
        raise ListError("each entry must begin with [[correction]]")
    return [entry_of(fields) for fields in entries]


def without_test(entries, tests):
    return [f"the last release has no test {entry.test}: remove its entry"
            for entry in entries if entry.test not in tests]


def exception_of(file, function, output):
    """With the lines of the test's file that led to it, because many checks share one message."""
    tracebacks = re.findall(
        rf'^(  File "[^\n]*/{file}\.py", line \d+, in {function}\n(?:  [^\n]*\n)*)([\w.]+):?'
        rf"(?=(.*)^FAIL  {file}\.{function}:)", output, re.MULTILINE | re.DOTALL)
    # Of chained exceptions the last one has ended the test.
    for frames, kind, message in tracebacks[-1:]:
        lines = ",".join(re.findall(rf'/{file}\.py", line (\d+)', frames))
        yield f"{kind.rpartition('.')[2]} at line {lines}: {message}"


def failures_in(test, output):
    function = re.fullmatch(r"\w+/(test_\w+)\.(test_\w+)", test)
    found = exception_of(*function.groups(), output) if function else FAILED_CHECK.findall(output)
    return [one_line(failure) for failure in found]


def judge(test, output, status, entries):
    counts = list(COUNT.finditer(output))
    if not counts:
        return Verdict(problems=[f"it ended with status {status} before it counted its checks"])
    count = counts[-1]
    passed, failed, skipped = map(int, count.groups())
    verdict = Verdict(passed, skipped)
    failures = failures_in(test, output[:count.start()])
    if len(failures) != failed or status != min(failed, 1) or not passed + failed:
        verdict.problems.append(f"it names {len(failures)} failures, counts `{count[0].strip()}`, "
                                f"and ended with status {status}")
    # The status of an excused failure would hide a node that fails to stop.
    if failed and output[count.end():].strip():
        verdict.problems.append("it printed more after it had counted its checks")
    unused = [entry for entry in entries if entry.test == test]
    for failure in failures:
        if entry := next((each for each in unused if each.matches(failure)), None):
            unused.remove(entry)
            verdict.excused.append(entry)
        else:
            verdict.problems.append(f"corrections.toml has no entry for this failure:\n{failure}")
    verdict.problems += [f"corrections.toml has a failure that did not occur:\n{entry.failure}"
                         for entry in unused]
    return verdict
