"""Whether two brokers' output is as table.txt says, and a short table of all that was judged."""

from tests.kafka.tools.output import differences


def judge(row, theirs, ours):
    """What is wrong with a row, a line each."""
    wrong = []
    if row.fails != (theirs.status != 0):
        wrong.append(f"Apache Kafka's tool ends with status {theirs.status}")
    unused = list(row.allowed)
    for side, line in differences(theirs, ours, row.any_order):
        matching = [allowed for allowed in row.allowed if allowed.matches(side, line)]
        unused = [allowed for allowed in unused if allowed not in matching]
        if not matching:
            wrong.append(f"{side} {line}")
    return wrong + [f"no longer differs: {allowed.text}" for allowed in unused]


def reasons(row):
    """Each once; `ours: the same` repeats the one above it."""
    every = dict.fromkeys(allowed.reason for allowed in row.allowed)
    return [reason for reason in every if not reason.endswith(": the same")]


def summary(judged):
    """Lines for pairs of a row and what is wrong with it: a tool each, then what may differ. What a
    tool in a process of its own has printed is compared when it stops, so only that is counted."""
    tools, allowed, started = {}, [], ""
    for row, wrong in judged:
        if row.kind == "start":
            started = row.name
        if row.kind in ("tool", "stop"):
            counts = tools.setdefault(row.name or started, [0, 0, 0])
            counts[2 if wrong else bool(row.allowed)] += 1
        if row.allowed and not wrong:
            allowed.append(f"as allowed: {row.text}: {'; '.join(reasons(row))}")
    yield f"{'Kafka tool':22}{'same':>6}{'as allowed':>12}{'wrong':>7}"
    for tool, (same, differing, wrong) in sorted(tools.items()):
        yield f"{tool:22}{same:6}{differing:12}{wrong:7}"
    yield from allowed
