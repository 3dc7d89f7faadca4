// What the handlers and the node add to the transaction coordinator: its topic, the errors of old
// versions, the filters of lists, and markers for partitions that are gone.
#include "apis/transactions/transactions.h"

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "node/api_tests/node_test.h"
#include "replication/topic_lookup.h"
#include "txn/transaction.h"

namespace moldau::broker {
namespace {

class TransactionApis : public ::testing::Test {
 protected:
  using Error = wire::ErrorCode;

  explicit TransactionApis(const std::map<std::string, std::string>& settings =
                               {{"transaction.state.log.num.partitions", "1"}})
      : node_(1, settings) {}

  template <class Response, class Request>
  Response ask(const Request& request, std::int16_t version) {
    return node_.ask<Request, Response>(request, version);
  }

  void SetUp() override {
    node_.create("t", 2);
    const wire::FindCoordinatorRequest find{.key_type = 1, .coordinator_keys = {"any"}};
    ASSERT_EQ(ask<wire::FindCoordinatorResponse>(find, 4).coordinators.at(0).node_id,
              base::BrokerId(1))
        << node_.log;
  }

  txn::Producer start_producer(const std::string& id) {
    const wire::InitProducerIdRequest request{.transactional_id = base::TransactionalId(id),
                                              .transaction_timeout_ms = std::chrono::seconds(30)};
    wire::InitProducerIdResponse response = ask<wire::InitProducerIdResponse>(request, 4);
    for (int i = 0; i < 100 && wire::is_retriable(response.error_code); ++i) {
      node_.world.run_for(std::chrono::milliseconds(20));
      response = ask<wire::InitProducerIdResponse>(request, 4);
    }
    EXPECT_EQ(response.error_code, Error::kNone);
    return {.id = response.producer_id, .epoch = response.producer_epoch};
  }
  std::vector<Error> add(const std::string& id, txn::Producer producer,
                         const std::vector<std::int32_t>& partitions, std::int16_t version = 3) {
    wire::AddPartitionsToTxnRequest request{
        .v3_and_below_transactional_id = base::TransactionalId(id),
        .v3_and_below_producer_id = producer.id,
        .v3_and_below_producer_epoch = producer.epoch};
    auto& topic = request.v3_and_below_topics.emplace_back();
    topic.name = base::TopicName("t");
    for (const std::int32_t index : partitions) topic.partitions.emplace_back(index);
    const auto response = ask<wire::AddPartitionsToTxnResponse>(request, version);
    std::vector<Error> errors;
    for (const auto& each : response.results_by_topic_v3_and_below.at(0).results_by_partition) {
      errors.push_back(each.partition_error_code);
    }
    return errors;
  }
  Error commit(const std::string& id, txn::Producer producer, std::int16_t version = 3) {
    const wire::EndTxnRequest request{.transactional_id = base::TransactionalId(id),
                                      .producer_id = producer.id,
                                      .producer_epoch = producer.epoch,
                                      .committed = true};
    return ask<wire::EndTxnResponse>(request, version).error_code;
  }
  std::string state_of(const std::string& id) {
    const wire::DescribeTransactionsRequest request{
        .transactional_ids = {base::TransactionalId(id)}};
    return ask<wire::DescribeTransactionsResponse>(request, 0)
        .transaction_states.at(0)
        .transaction_state;
  }
  std::string listed(const wire::ListTransactionsRequest& request) {
    const auto response = ask<wire::ListTransactionsResponse>(request, 2);
    if (response.error_code != Error::kNone) return std::string(name(response.error_code));
    std::string ids;
    for (const auto& each : response.transaction_states) ids += each.transactional_id.value();
    return ids;
  }

  testing::TestNode node_;
};

TEST_F(TransactionApis, ASoleNodeKeepsOneReplicaOfTheState) {
  const ImagePtr image = node_.broker->image();
  const metadata::Topic& topic = *image->topic(kTransactionsTopic);
  EXPECT_EQ(topic.partitions.find(base::PartitionIndex(0))->replicas.size(), 1U);
  EXPECT_EQ(node_.broker->publisher().topic_config(topic)->min_insync_replicas, 1);
  EXPECT_EQ(node_.broker->config().transactions.topic_segment_bytes, 4 << 20);
  EXPECT_EQ(node_.log, "");
}

TEST_F(TransactionApis, EachPartitionGetsItsMarker) {
  const txn::Producer producer = start_producer("a");
  EXPECT_EQ(add("a", producer, {0, 1}), std::vector(2, Error::kNone));
  EXPECT_EQ(commit("a", producer), Error::kNone);
  node_.world.run_for(std::chrono::seconds(1));
  EXPECT_EQ(state_of("a"), "CompleteCommit");
  for (const std::int32_t index : {0, 1}) {
    EXPECT_EQ(node_.partition("t", index)->log()->end_offset(), base::Offset(1));
  }
}

TEST_F(TransactionApis, OneUnknownPartitionKeepsAllOut) {
  EXPECT_EQ(add("a", start_producer("a"), {0, 2}),
            (std::vector{Error::kOperationNotAttempted, Error::kUnknownTopicOrPartition}));
  EXPECT_EQ(state_of("a"), "Empty");
}

TEST_F(TransactionApis, OldVersionsAreFencedInWordsThatTheyKnow) {
  const txn::Producer old = start_producer("a");
  start_producer("a");
  EXPECT_EQ(add("a", old, {0}, 1).at(0), Error::kInvalidProducerEpoch);
  EXPECT_EQ(add("a", old, {0}, 2).at(0), Error::kProducerFenced);
  EXPECT_EQ(commit("a", old, 1), Error::kInvalidProducerEpoch);
  EXPECT_EQ(commit("a", old, 2), Error::kProducerFenced);
}

TEST_F(TransactionApis, ADeletedTopicNeedsNoMarker) {
  const txn::Producer producer = start_producer("a");
  add("a", producer, {0});
  const wire::DeleteTopicsRequest deletion{.topic_names = {base::TopicName("t")},
                                           .timeout_ms = std::chrono::seconds(10)};
  ASSERT_EQ(node_.ask(deletion, 5).responses.at(0).error_code, Error::kNone);
  EXPECT_EQ(commit("a", producer), Error::kNone);
  node_.world.run_for(std::chrono::seconds(1));
  EXPECT_EQ(state_of("a"), "CompleteCommit");
}

TEST_F(TransactionApis, ListsAreFiltered) {
  const txn::Producer idle = start_producer("a");
  add("b", start_producer("b"), {0});
  node_.world.run_for(std::chrono::seconds(2));
  EXPECT_EQ(listed({}), "ab");
  EXPECT_EQ(listed({.state_filters = {"Ongoing"}}), "b");
  EXPECT_EQ(listed({.state_filters = {"Nonsense"}}), "");
  EXPECT_EQ(listed({.producer_id_filters = {idle.id}}), "a");
  EXPECT_EQ(listed({.state_filters = {"Ongoing"}, .duration_filter = std::chrono::seconds(1)}),
            "b");
  EXPECT_EQ(listed({.state_filters = {"Ongoing"}, .duration_filter = std::chrono::seconds(9)}), "");
  EXPECT_EQ(listed({.transactional_id_pattern = "[b-z]"}), "b");
  EXPECT_EQ(listed({.transactional_id_pattern = "("}), "INVALID_REGULAR_EXPRESSION");
}

// Each coordinator has room for one finished id.
class StoredTransactionIds : public TransactionApis {
 protected:
  StoredTransactionIds()
      : TransactionApis({{"transaction.state.log.num.partitions", "3"},
                         {"moldau.transactions.bytes", "4096"},
                         {"transactional.id.expiration.ms", "30000"},
                         {"transaction.remove.expired.transaction.cleanup.interval.ms", "1000"}}) {}

  void commit_each(const std::string& letters) {
    for (const char letter : letters) {
      const std::string id(1, letter);
      producers_[id] = start_producer(id);
      EXPECT_EQ(add(id, producers_[id], {0}).at(0), Error::kNone);
      EXPECT_EQ(commit(id, producers_[id]), Error::kNone);
      node_.world.run_for(std::chrono::milliseconds(100));
    }
  }
  std::string sorted_list(const wire::ListTransactionsRequest& request) {
    std::string letters = listed(request);
    std::ranges::sort(letters);
    return letters;
  }

  std::map<std::string, txn::Producer> producers_;
};

TEST_F(StoredTransactionIds, AreDescribedAndListedUntilTheyExpire) {
  commit_each("abcdefghijkl");
  node_.world.run_for(std::chrono::seconds(20));
  commit_each("mnopqrstuvwx");
  EXPECT_EQ(state_of("a"), "CompleteCommit");
  EXPECT_EQ(sorted_list({}), "abcdefghijklmnopqrstuvwx");
  EXPECT_EQ(sorted_list({.transactional_id_pattern = "[b-d]"}), "bcd");
  EXPECT_EQ(listed({.producer_id_filters = {producers_["e"].id}}), "e");
  EXPECT_EQ(listed({.state_filters = {"Ongoing"}}), "");
  node_.world.run_for(std::chrono::seconds(12));
  EXPECT_EQ(sorted_list({}), "mnopqrstuvwx");
  for (const auto& [id, producer] : producers_) {
    EXPECT_EQ(commit(id, producer), id < "m" ? Error::kInvalidProducerIdMapping : Error::kNone);
  }
  EXPECT_EQ(node_.partition("t", 0)->log()->end_offset(), base::Offset(24));
  EXPECT_EQ(node_.log, "");
}

}  // namespace
}  // namespace moldau::broker
