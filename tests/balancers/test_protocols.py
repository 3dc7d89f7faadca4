"""Transactions and the consumer protocol through HAProxy: the tests of tests/cluster, with clients
that know only the balancer's address."""

from tests.cluster import test_consumer_protocol, test_transactions
from tests.lib.balancers import Balanced
from tests.lib.harness import guards, thorough


class BehindBalancer:
    """A cluster whose clients are given the one address."""

    def __init__(self, front):
        self.cluster, self.bootstrap = front.cluster, front.bootstrap

    def __getattr__(self, name):
        return getattr(self.cluster, name)

    def __iter__(self):
        return iter(self.cluster)


@guards("crash")
def test_copiers_write_exactly_once_while_nodes_are_killed(folder):
    with Balanced(folder, test_transactions.SETTINGS) as front:
        front.wait_until_served()
        test_transactions.copy_with_each_client(BehindBalancer(front))


@thorough
def test_members_of_both_protocols_share_a_group(folder):
    with Balanced(folder, test_consumer_protocol.SETTINGS) as front:
        front.wait_until_served()
        with test_consumer_protocol.Group(BehindBalancer(front)) as group:
            for client in ("franz-go", "java", "kcat"):
                group.join(client)
            group.settle()
            front.cluster[2].kill()
            group.settle()
