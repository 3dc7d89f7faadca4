"""Kafka requests that no moldau command sends, and that several test groups need."""

from tests.lib.harness import expect
from tests.lib.messages import Connection, error_of, errors_in

TOPIC_RESOURCE = 2


def configs_of(settings):
    return [{"name": key, "value": value} for key, value in settings.items()]


def fetch_fields(topic, offsets, size=1 << 20):
    """Of a Fetch that does not wait. `offsets` has pairs of a partition and its offset."""
    partitions = [{"partition": index, "fetch_offset": offset} for index, offset in offsets]
    return {"topic": topic, "partitions": partitions, "partition_max_bytes": size,
            "max_bytes": size, "max_wait_ms": 0, "min_bytes": 1, "forgotten_topics_data": [],
            "rack_id": ""}


def partitions_in(fetched):
    return [each for topic in fetched["responses"] for each in topic["partitions"]]


class Client(Connection):
    """Open from the start. A method returns an error code, unless it says otherwise."""

    def __init__(self, *arguments, **options):
        super().__init__(*arguments, **options)
        self.open()

    def error(self, api, version, **given):
        """The first error of the response, or 0."""
        return error_of(self.call(api, version, **given))

    def find_coordinator(self, key, is_transaction=False):
        return self.error("FindCoordinator", 1, key=key, key_type=is_transaction)

    def create_topics(self, names, settings=None, partitions=1, **given):
        """That of the first."""
        return errors_in(self.call(
            "CreateTopics", 4, topics=[{"name": name} for name in names], num_partitions=partitions,
            replication_factor=1, assignments=[], configs=configs_of(settings or {}), **given))[0]

    def create_acls(self, names, principal, **given):
        """That of the first. Unless told otherwise, each allows to read a topic from any host."""
        rule = {"resource_type": TOPIC_RESOURCE, "host": "*", "operation": 3, "permission_type": 3}
        return errors_in(self.call(
            "CreateAcls", 1, creations=[{"resource_name": name} for name in names],
            principal=principal, **rule | given))[0]

    def alter_configs(self, kind, name, settings):
        return self.error("AlterConfigs", 0, resource_type=kind, resource_name=name,
                          configs=configs_of(settings))

    def produce(self, topic, batch, partitions=(0,), version=3, acks=-1, **given):
        """The highest one. Each partition gets the same batch."""
        return max(errors_in(self.call(
            "Produce", version, acks=acks, timeout_ms=60_000, name=topic, records=batch,
            partition_data=[{"index": each} for each in partitions], **given)))

    def commit(self, group, topic, offset):
        """As a consumer that has assigned itself partition 0."""
        return self.error("OffsetCommit", 5, group_id=group, member_id="", name=topic,
                          committed_offset=offset, committed_metadata="")

    def init_producer(self, name, timeout_ms=60_000):
        """Returns the response."""
        return self.call("InitProducerId", 1, transactional_id=name,
                         transaction_timeout_ms=timeout_ms)

    def begin_transaction(self, name, topic):
        """In partition 0."""
        given = self.init_producer(name, 900_000)
        return given["error_code"] or self.error(
            "AddPartitionsToTxn", 1, v3_and_below_transactional_id=name, name=topic,
            v3_and_below_producer_id=given["producer_id"],
            v3_and_below_producer_epoch=given["producer_epoch"])

    def create_token(self):
        """Returns its id and its HMAC."""
        response = self.call("CreateDelegationToken", 1, renewers=[], max_lifetime_ms=-1)
        expect(response["error_code"] == 0, response)
        return response["token_id"], response["hmac"]
