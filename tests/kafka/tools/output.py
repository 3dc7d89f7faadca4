"""What a tool printed, without what two brokers cannot have in common."""

import dataclasses
import difflib
import re

# What it looks like, what stands for it, why it differs.
RULES = [(re.compile(pattern, re.MULTILINE), meaning) for pattern, meaning, _ in [
    (r"^\t(?:at|\.\.\.) .*\n", "", "where in a tool an exception came from"),
    (r"\b1[78]\d{11}\b", "TIME", "milliseconds since 1970"),
    (r"\b20\d\d-\d\d-\d\d[ T]\d\d:\d\d:\d\d[,.:]\d{3}\b", "TIME", "the same for people"),
    (r"\b\d+ ms ago *", "TIME", "the same"),
    (r"\b[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}\b", "ID", "of a group's member"),
    (r"(?<![\w-])(?=[\w-]*[A-Z])(?=[\w-]*[a-z])[\w-]{22}(?![\w(-])", "ID", "of all else"),
    (r"( Epoch: |brokerEpoch\":|end offset: |HighWatermark: +|^1 +\t[\w-]+\t)\d+ *", r"\1OFFSET",
     "a controller writes when it has time"),
    (r"\b(size\"?: ?|position: |crc: )[1-9]\d*", r"\1N", "times in a batch differ in length"),
    (r"(producerId: |nextProducerId\":)\d+", r"\1N", "Moldau takes them from the clock"),
    (r"(\"settled\".*\"value\":)[\d.]+", r"\1N", "the newest snapshot may lack the last mark"),
    (r"(\d+ records sent), .*", r"\1", "speed"),
    (r"^(TIME, TIME, [\d.]+), [\d.]+, (\d+), .*", r"\1, \2", "speed"),
    (r"^(0\t|Avg latency: |Percentiles: ).*", r"\1", "speed"),
    (r"^(TIME: max lag .*\n)\1+", r"\1", "the same again and again"),
    (r"avg_throughput\":[\d.]+", "avg_throughput", "speed"),
    (r"^.*-metrics:(?!(?:produce|fetch)-throttle-time).*\n", "", "only these are the broker's"),
    (r"(throttle-time-\w+:.*) : 0*[1-9].*", r"\1 : N", "what is left of a second"),
    (r"^ (\t\(principal=)", r"\1", "which ACL of a set comes first, and gets a blank"),
]]


@dataclasses.dataclass
class Output:
    out: str
    err: str
    status: int

    def normal(self, names):
        """With the names that table.txt has for ports and folders."""
        return Output(normalise(self.out, names), normalise(self.err, names), self.status)

    def lines(self):
        return [*self.out.splitlines(), *(f"stderr: {line}" for line in self.err.splitlines()),
                f"exit {self.status}"]


def normalise(text, names):
    for meaning, name in names.items():
        # A port's digits may also stand inside a timestamp.
        whole = rf"(?<!\d){meaning}(?!\d)" if meaning.isdigit() else re.escape(meaning)
        text = re.sub(whole, name, text)
    for pattern, meaning in RULES:
        text = pattern.sub(meaning, text)
    return text


def differences(theirs, ours, any_order):
    """Lines that one of them has alone: - of Apache Kafka, + of Moldau."""
    theirs, ours = theirs.lines(), ours.lines()
    if any_order:
        theirs, ours = sorted(theirs), sorted(ours)
    for kind, *at in difflib.SequenceMatcher(None, theirs, ours, False).get_opcodes():
        if kind != "equal":
            yield from (("-", line) for line in theirs[at[0]:at[1]])
            yield from (("+", line) for line in ours[at[2]:at[3]])
