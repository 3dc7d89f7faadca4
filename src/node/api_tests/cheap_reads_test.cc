// What a fetch costs: batches are checked once for all their readers, and a session's fetch looks
// only at the partitions that have changed.
#include "client/channel.h"
#include "node/api_tests/node_test.h"
#include "record/reader.h"

namespace moldau::broker::testing {
namespace {

// Through a socket, which is where a mapping becomes a send from the file.
rt::Task<wire::FetchResponse> fetch_by_socket(rt::Loop* loop, rt::Endpoint endpoint,
                                              wire::FetchRequest request) {
  const auto channel = (co_await client::Channel::connect(*loop, endpoint, {})).value();
  auto response =
      co_await channel->call_at<wire::FetchResponse>(std::move(request), kTestedFetchVersion);
  co_await channel->close_and_join();
  co_return std::move(response).value();
}

class CheckedOnce : public ::testing::Test {
 protected:
  static constexpr std::int64_t kBatches = 100;
  static constexpr std::size_t kValueBytes = 20'000;

  CheckedOnce() {
    node.node->disk_options().maps_cached = true;
    node.create("t", 1);
    for (std::int64_t i = 0; i < kBatches; ++i) {
      node.produce("t", 0, batch_of({.value_bytes = kValueBytes}));
    }
  }

  // Reads to the end, and returns how many bytes the node has checked for that.
  std::uint64_t read_from(std::int64_t offset, std::int32_t bytes_max) {
    const storage::LogStore& store = node.broker->shard(node.loop_of_partition("t", 0)).log_store();
    const std::uint64_t before = store.stats().bytes_checked;
    while (offset < kBatches) {
      auto request = TestNode::fetch_request("t", {{0, offset}});
      request.topics[0].partitions[0].partition_max_bytes = bytes_max;
      const auto response = node.run(fetch_by_socket(
          &node.node->loop(0), node.broker->listener("PLAINTEXT")->advertised, request));
      const base::SharedBytes records = part_of(response, 0).records.value().flatten();
      EXPECT_LE(records.size(), static_cast<std::size_t>(bytes_max));
      if (records.empty()) return UINT64_MAX;
      record::BatchIterator batches(records);
      for (auto batch = batches.next(); batch.value().has_value(); batch = batches.next()) {
        EXPECT_TRUE((*batch)->check_crc().has_value());
        EXPECT_EQ((*batch)->header().base_offset, base::Offset(offset++));
      }
    }
    return store.stats().bytes_checked - before;
  }

  TestNode node{1, {{"moldau.tail.cache.bytes", "50000"}}};
};

TEST_F(CheckedOnce, TheSecondReaderCostsNoCheck) {
  EXPECT_GT(read_from(0, 500'000), 90 * kValueBytes);
  EXPECT_LT(read_from(0, 500'000), 4 * kValueBytes);
}

TEST_F(CheckedOnce, AReaderWithOtherOffsetsAndSizesFallsIntoStep) {
  read_from(0, 500'000);
  EXPECT_LT(read_from(3, 333'333), 12 * kValueBytes);
  EXPECT_GT(read_from(0, 50'000), 90 * kValueBytes) << "small reads are copied and checked";
}

TEST_F(CheckedOnce, TheCheckIsRepeatedAfterSomeMinutes) {
  read_from(0, 500'000);
  node.world.run_for(6min);
  EXPECT_GT(read_from(0, 500'000), 90 * kValueBytes);
}

TEST_F(CheckedOnce, WhatLeftThePageCacheIsCheckedAgain) {
  read_from(0, 500'000);
  node.node->disk_options().maps_cached = false;
  EXPECT_GT(read_from(0, 500'000), 90 * kValueBytes);
}

// The bytes of records in two responses to the same request, on one connection.
rt::Task<std::vector<std::size_t>> fetch_twice(rt::Loop* loop, rt::Endpoint endpoint,
                                               wire::FetchRequest request) {
  const auto channel = (co_await client::Channel::connect(*loop, endpoint, {})).value();
  std::vector<std::size_t> sizes(2);
  for (std::size_t& size : sizes) {
    const auto response =
        co_await channel->call_at<wire::FetchResponse>(request, kTestedFetchVersion);
    for (const auto& part : response.value().responses.at(0).partitions) {
      size += part.records.value().size();
    }
  }
  co_await channel->close_and_join();
  co_return sizes;
}

TEST(MappedResponses, APromptConsumerGetsMoreThanWouldFitInMemory) {
  constexpr std::size_t kBytes = 200'000;
  TestNode node(1, {{"moldau.tail.cache.bytes", "0"}, {"moldau.answer.bytes", "5600000"}});
  node.create("t", 16);
  std::vector<std::pair<std::int32_t, std::int64_t>> all;
  for (std::int32_t i = 0; i < 16; ++i) {
    if (node.loop_of_partition("t", i) != 0) continue;
    node.produce("t", i, batch_of({.value_bytes = kBytes}));
    all.emplace_back(i, 0);
  }
  ASSERT_EQ(all.size(), 8U);
  node.world.run_for(1s);
  for (const bool maps : {false, true}) {
    node.node->disk_options().maps_cached = maps;
    const auto sizes =
        node.run(fetch_twice(&node.node->loop(0), node.broker->listener("PLAINTEXT")->advertised,
                             TestNode::fetch_request("t", all)));
    EXPECT_EQ(sizes[0] / kBytes, 3U);
    EXPECT_EQ(sizes[1] / kBytes, maps ? 8U : 3U);
  }
}

class QuietSession : public ::testing::Test {
 protected:
  static constexpr std::int32_t kPartitions = 40;

  QuietSession() {
    node.create("t", kPartitions);
    std::vector<std::pair<std::int32_t, std::int64_t>> all;
    for (std::int32_t i = 0; i < kPartitions; ++i) all.emplace_back(i, 0);
    auto request = TestNode::fetch_request("t", all);
    request.session_epoch = kInitialSessionEpoch;
    session_ = node.fetch(request).session_id;
    EXPECT_TRUE(node.fetch(next({})).responses.empty());
  }

  wire::FetchRequest next(const std::vector<std::pair<std::int32_t, std::int64_t>>& moved) {
    auto request = TestNode::fetch_request("t", moved);
    request.session_id = session_;
    request.session_epoch = ++epoch_;
    return request;
  }
  [[nodiscard]] std::size_t looked_at() {
    return node.broker->shard(0).fetch_sessions().find(session_)->targets().size();
  }
  static rt::Task<> keep_response(rt::Task<wire::FetchResponse> task, wire::FetchResponse* into) {
    *into = co_await std::move(task);
  }
  // The response to a long poll, during which `meanwhile` happens.
  wire::FetchResponse long_poll(wire::FetchRequest request,
                                const std::function<void()>& meanwhile) {
    request.max_wait_ms = base::Milliseconds32(600'000);
    wire::FetchResponse response;
    rt::Scope scope(node.node->loop(0));
    scope.spawn(keep_response(node.fetch_task(std::move(request), {}), &response));
    node.world.run_for(1s);
    EXPECT_EQ(scope.size(), 1U);
    meanwhile();
    EXPECT_TRUE(node.world.run_until([&] { return scope.size() == 0; }, 1s));
    node.world.run_until([&] { return scope.size() == 0; }, 1h);
    return response;
  }

  TestNode node;

 private:
  std::int32_t session_ = 0;
  std::int32_t epoch_ = 0;
};

TEST_F(QuietSession, AFetchLooksOnlyAtWhatChanged) {
  EXPECT_EQ(looked_at(), 0U);
  std::vector<std::pair<std::int32_t, std::int64_t>> moved;
  for (std::int32_t i = 0; i < 4; ++i) {
    const auto response = long_poll(next(moved), [&] { node.produce("t", i, batch_of({})); });
    EXPECT_EQ(offsets_of(response, i), (std::vector<std::int64_t>{0}));
    EXPECT_EQ(looked_at(), 1U);
    moved = {{i, 1}};
  }
}

TEST_F(QuietSession, WhatCameBetweenTwoFetchesIsNotMissed) {
  node.produce("t", 7, batch_of({}));  // before its loop watches it
  EXPECT_EQ(offsets_of(node.fetch(next({})), 7), (std::vector<std::int64_t>{0}));
  node.produce("t", 8, batch_of({}));
  EXPECT_EQ(offsets_of(node.fetch(next({{7, 1}})), 8), (std::vector<std::int64_t>{0}));
}

TEST_F(QuietSession, AForgottenPartitionWakesNobody) {
  node.fetch(next({}));
  auto request = next({});
  auto& forgotten = request.forgotten_topics_data.emplace_back();
  forgotten.topic = base::TopicName("t");
  forgotten.partitions.emplace_back(5);
  const auto response = long_poll(request, [&] {
    node.produce("t", 5, batch_of({}));
    node.produce("t", 6, batch_of({}));
  });
  ASSERT_EQ(response.responses.size(), 1U);
  EXPECT_EQ(response.responses[0].partitions.size(), 1U);
  EXPECT_EQ(offsets_of(response, 6), (std::vector<std::int64_t>{0}));
}

TEST_F(QuietSession, ADeletedTopicEndsThePoll) {
  const auto response = long_poll(next({}), [&] {
    wire::DeleteTopicsRequest request;
    request.timeout_ms = 10s;
    request.topics.emplace_back().name = base::TopicName("t");
    EXPECT_TRUE(
        node.run(node.broker->controller_channel().call<wire::DeleteTopicsResponse>(request))
            .has_value());
  });
  ASSERT_FALSE(response.responses.empty());
  EXPECT_NE(response.responses[0].partitions.at(0).error_code, wire::ErrorCode::kNone);
}

}  // namespace
}  // namespace moldau::broker::testing
