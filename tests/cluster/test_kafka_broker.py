"""A node beside a stand-in that registers as a broker of Apache Kafka, and notes its requests."""

import contextlib
import socketserver
import struct
import threading

from tests.lib.harness import CLUSTER_ID, Cluster, expect, guards
from tests.lib.messages import Connection

KAFKA = 9
API_VERSIONS, DESCRIBE_ACLS = 18, 29
SECURITY_DISABLED = 54
REFUSAL = "which this node asks only for super users"


class StandIn(socketserver.ThreadingTCPServer):
    """Responds to DescribeAcls with `acls_error`, unless that is None. Closes on other requests."""

    daemon_threads = True

    def __init__(self, acls_error):
        super().__init__(("127.0.0.1", 0), Requests)
        self.acls_error = acls_error
        self.clients = []  # the key and the client id of each request


class Requests(socketserver.StreamRequestHandler):
    def handle(self):
        while size := self.rfile.read(4):
            request = self.rfile.read(struct.unpack(">i", size)[0])
            key, version, correlation, length = struct.unpack_from(">hhih", request)
            self.server.clients.append((key, request[10:10 + length].decode()))
            if key == API_VERSIONS:
                # UNSUPPORTED_VERSION for all versions but 0.
                body = struct.pack(">hi6h", 35 if version else 0, 2, key, 0, 0, DESCRIBE_ACLS, 1, 1)
            elif key == DESCRIBE_ACLS and self.server.acls_error is not None:
                body = struct.pack(">ihhi", 0, self.server.acls_error, -1, 0)
            else:
                return
            self.wfile.write(struct.pack(">ii", 4 + len(body), correlation) + body)


def register_kafka(cluster, port):
    controller = Connection(cluster[1].controller)
    features = [{"name": each["feature"], "min_supported_version": 0, "max_supported_version": 99}
                for each in cluster.query("cluster", "features") if "moldau" not in each["feature"]]
    response = controller.ask(
        "BrokerRegistration", 4, broker_id=KAFKA, cluster_id=CLUSTER_ID, features=features,
        incarnation_id=b"i" * 16, log_dirs=[b"d" * 16], rack=None, is_migrating_zk_broker=False,
        previous_broker_epoch=-1,
        listeners=[{"name": "PLAINTEXT", "host": "127.0.0.1", "port": port,
                    "security_protocol": 0}])
    expect(response["error_code"] == 0, response)
    response = controller.ask(
        "BrokerHeartbeat", 0, broker_id=KAFKA, broker_epoch=response["broker_epoch"],
        current_metadata_offset=1 << 40, want_fence=False, want_shut_down=False)
    expect(not response["is_fenced"], response)
    controller.close()


@contextlib.contextmanager
def beside_kafka(folder, settings, acls_error):
    settings = {"broker.session.timeout.ms": 600_000, **settings}
    with Cluster(folder, roles=1, settings=settings) as cluster, StandIn(acls_error) as kafka:
        threading.Thread(target=kafka.serve_forever, args=[0.01], daemon=True).start()
        register_kafka(cluster, kafka.server_address[1])
        yield cluster, kafka
        cluster[1].stop()
        kafka.shutdown()


def console_connects(cluster, kafka):
    """Whether an anonymous user of the console has reached the stand-in by now."""
    cluster[1].get("/v1/cluster")
    return any("console" in client for _, client in kafka.clients)


def expect_refusal(folder, settings, acls_error, cause):
    with beside_kafka(folder, settings, acls_error) as (cluster, kafka):
        cluster.wait("the node decides", lambda: console_connects(cluster, kafka)
                     or cause in cluster[1].log.read_text())
        expect(not console_connects(cluster, kafka), f"the login was lent: {kafka.clients}")
        expect(REFUSAL in cluster[1].log.read_text(), "the log does not say what to do")


@guards("access")
def test_node_lends_no_login_to_a_broker_with_an_authorizer(folder):
    expect_refusal(folder, {}, 0, "that broker has an authorizer")


@guards("access")
def test_node_lends_its_login_to_a_broker_without_an_authorizer(folder):
    with beside_kafka(folder, {}, SECURITY_DISABLED) as (cluster, kafka):
        cluster.wait("the console reaches it", lambda: console_connects(cluster, kafka))


@guards("access")
def test_node_with_super_users_lends_no_login_to_others(folder):
    expect_refusal(folder, {"super.users": "User:node"}, SECURITY_DISABLED, "would apply the ACLs")


@guards("access")
def test_node_lends_no_login_when_an_authorizer_fails_or_refuses_it(folder):
    for error in (-1, 31):  # UNKNOWN_SERVER_ERROR, CLUSTER_AUTHORIZATION_FAILED
        expect_refusal(folder / str(error), {}, error, "that broker has an authorizer")
    expect_refusal(folder / "closed", {}, None, "has not said yet")
