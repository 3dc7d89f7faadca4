"""The outcome of a test that has neither passed nor shown a violation."""

# The exit status of a job in which a test was inconclusive and none failed (EX_TEMPFAIL).
INCONCLUSIVE_STATUS = 75


class Inconclusive(Exception):
    """A foreign process died or threw, and the audit of the records then still passed.

    Every other exception of a test is a violation.
    """
