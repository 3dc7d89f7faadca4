"""How a test fails, and the outcome of one that has neither passed nor shown a violation."""

# The exit status of a job in which a test was inconclusive and none failed (EX_TEMPFAIL).
INCONCLUSIVE_STATUS = 75


class Inconclusive(Exception):
    """A foreign process died or threw, and the audit of the records then still passed.

    Every other exception of a test is a violation.
    """


class Failure(Exception):
    pass


def expect(condition, message):
    if not condition:
        raise Failure(message)


class Checks:
    """Counts and prints the checks of a program that goes on after a failed one."""

    def __init__(self):
        self.passed = self.failed = 0

    def check(self, name, good, detail=""):
        self.passed += bool(good)
        self.failed += not good
        print(f"{'ok  ' if good else 'FAIL'} {name}" + ("" if good else f": {detail}"), flush=True)
        return good
