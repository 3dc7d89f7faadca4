"""A node beside a stand-in that registers as a broker of Apache Kafka, and closes each call."""

import socketserver
import sys
import threading

from harness import CLUSTER_ID, ROOT, Cluster, expect

sys.path.append(str(ROOT / "tests/kafka/refusals"))

from messages import Connection

KAFKA = 9
REFUSAL = "which this node asks only for super users"


def register_kafka(cluster, port):
    controller = Connection(int(cluster[1].controller.rpartition(":")[2]))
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


def console_is_refused(folder, settings):
    """Whether the node keeps its own login from an anonymous user of its console."""
    settings = {"broker.session.timeout.ms": 600_000, **settings}
    with (Cluster(folder, roles=1, settings=settings) as cluster,
          socketserver.TCPServer(("127.0.0.1", 0), socketserver.BaseRequestHandler) as kafka):
        threading.Thread(target=kafka.serve_forever, daemon=True).start()
        register_kafka(cluster, kafka.server_address[1])
        port = str(kafka.server_address[1])
        cluster.wait("the console asks it", lambda: port in cluster[1].get("/v1/cluster")[1])
        kafka.shutdown()
        return REFUSAL in cluster[1].log.read_text()


def test_node_without_authorizer_lends_no_login_where_kafka_may_have_one(folder):
    expect(console_is_refused(folder / "guarded", {"super.users": "User:node"}), "it was lent")
    expect(not console_is_refused(folder / "open", {}), "an open cluster refuses")
