// The Kafka client that a node runs in the name of a caller.
#include "client/consumer.h"
#include "client/producer.h"
#include "node/api_tests/acl_requests_test.h"
#include "node/node_admin.h"

namespace moldau::broker::testing {
namespace {

// Writes a value of that size and reads the partition's last one: its size, or the error's name.
rt::Task<std::string> write_and_read_locally(client::Cluster* cluster, std::size_t bytes) {
  const base::TopicName topic("t");
  const std::string value(bytes, 'v');
  client::Producer producer(*cluster, {});
  client::Consumer consumer(*cluster, {});
  const auto offset = co_await producer.send_and_wait(topic, {.value = base::as_bytes(value)});
  std::string result = offset ? "" : std::string(name(offset.error().code));
  if (offset) {
    const client::StartAt at{client::StartAt::Kind::kOffset, offset->value()};
    EXPECT_TRUE((co_await consumer.assign(topic, {}, at)).has_value());
    auto batch = co_await consumer.poll(cluster->loop().now() + 5s);
    record::RecordView record;
    if (!batch) {
      result = "read: " + std::string(name(batch.error().code));
    } else if (*batch && (*batch)->next(record).value_or(false)) {
      result = std::to_string(record.value->size());
    }
  }
  co_await cluster->close();
  co_await producer.close();
  co_await consumer.close();
  co_return result;
}

std::string as_local_client(TestNode& node, const std::string& user, const std::string& host,
                            std::size_t bytes = 5) {
  rt::Loop& loop = node.node->loop(1);
  const LocalClient who{.principal = {.name = user}, .peer = {.host = host}, .client_id = "c"};
  client::Cluster cluster(loop, *NodeAdmin(*node.broker).client_options(loop, who));
  return sim::run_task(node.world, loop, write_and_read_locally(&cluster, bytes));
}

TEST(LocalClients, HaveTheRightsOfTheirPrincipalAndAddress) {
  TestNode node(1, with_authorizer({}));
  node.create("t", 1);
  node.ask(allowing("alice", Operation::kWrite, "t", "10.0.0.1"), 3);
  EXPECT_EQ(as_local_client(node, "bob", "10.0.0.1"), "TOPIC_AUTHORIZATION_FAILED");
  EXPECT_EQ(as_local_client(node, "alice", "10.0.0.2"), "TOPIC_AUTHORIZATION_FAILED");
  EXPECT_EQ(as_local_client(node, "alice", "10.0.0.1"), "read: TOPIC_AUTHORIZATION_FAILED");
  node.ask(allowing("alice", Operation::kRead, "t", "10.0.0.1"), 3);
  EXPECT_EQ(as_local_client(node, "alice", "10.0.0.1"), "5");
}

// Without a consumer the tail is not cached, so the large one comes from its file.
TEST(LocalClients, ReadLargeBatches) {
  TestNode node;
  node.create("t", 1);
  EXPECT_EQ(as_local_client(node, "alice", "10.0.0.1", 900'000), "900000");
}

}  // namespace
}  // namespace moldau::broker::testing
