// Fetch against a whole simulated node with two loops: long polls, min_bytes and the byte limits
// over partitions of both loops.
#include "base/endian.h"
#include "config/residency.h"
#include "node/api_tests/node_test.h"

namespace moldau::broker::testing {
namespace {

using wire::ErrorCode;

struct Polled {
  std::optional<wire::FetchResponse> response;
  base::Instant at;
};

rt::Task<> poll(rt::Loop& loop, rt::Task<wire::FetchResponse> task, Polled& into) {
  into.response = co_await std::move(task);
  into.at = loop.now();
}

class FetchTest : public ::testing::Test {
 protected:
  explicit FetchTest(const std::map<std::string, std::string>& settings = {}) : node(1, settings) {}

  // Begins a fetch on loop 0 and lets it park.
  void begin(wire::FetchRequest request, rt::StopToken token = {}) {
    polling_.spawn(poll(loop(), node.fetch_task(std::move(request), token), polled));
    node.world.run_for(50ms);
  }
  [[nodiscard]] bool answered(base::Duration limit) {
    return node.world.run_until([this] { return polling_.size() == 0; }, limit);
  }
  [[nodiscard]] rt::Loop& loop() { return node.node->loop(0); }

  TestNode node;
  Polled polled;

 private:
  rt::Scope polling_{node.node->loop(0)};
};

TEST_F(FetchTest, ReadsWhatIsThereFromBothLoops) {
  node.create("t", 4);
  for (std::int32_t i = 0; i < 4; ++i) {
    for (int n = 0; n <= i; ++n) node.produce("t", i, batch_of({}));
  }
  for (std::size_t from = 0; from < 2; ++from) {
    const auto response =
        node.fetch(TestNode::fetch_request("t", {{3, 0}, {0, 0}, {2, 1}, {1, 2}}), from);
    EXPECT_EQ(offsets_of(response, 3), (std::vector<std::int64_t>{0, 1, 2, 3}));
    EXPECT_EQ(offsets_of(response, 0), (std::vector<std::int64_t>{0}));
    EXPECT_EQ(offsets_of(response, 2), (std::vector<std::int64_t>{1, 2}));
    EXPECT_TRUE(offsets_of(response, 1).empty());
    EXPECT_EQ(part_of(response, 1).high_watermark, base::Offset(2));
    // In the order of the request.
    ASSERT_EQ(response.responses.size(), 1U);
    EXPECT_EQ(response.responses[0].partitions[0].partition_index, base::PartitionIndex(3));
  }
}

TEST_F(FetchTest, ALongPollEndsWithTheFirstRecordsOnEitherLoop) {
  node.create("t", 2);
  for (std::int32_t i = 0; i < 2; ++i) {
    auto request = TestNode::fetch_request("t", {{0, i == 0 ? 0 : 1}, {1, 0}});
    request.max_wait_ms = base::Milliseconds32(600'000);
    begin(std::move(request));
    EXPECT_FALSE(answered(1s));
    node.produce("t", i, batch_of({}));
    ASSERT_TRUE(answered(1s)) << "partition " << i;
    EXPECT_EQ(offsets_of(*polled.response, i), (std::vector<std::int64_t>{0}));
    EXPECT_TRUE(offsets_of(*polled.response, 1 - i).empty());
  }
}

// Idle cores poll by this count: neither for readers who are behind, nor for those of a silent log.
TEST_F(FetchTest, OnlyAReaderWhoWaitedAndGotRecordsCountsAsWoken) {
  node.create("t", 2);
  const auto woken = [this] {
    return loop().stats().readers_woken + node.node->loop(1).stats().readers_woken;
  };
  begin(TestNode::fetch_request("t", {{0, 0}, {1, 0}}));
  ASSERT_TRUE(answered(1s));
  EXPECT_EQ(woken(), 0U);
  begin(TestNode::fetch_request("t", {{0, 0}, {1, 0}}));
  node.produce("t", 1, batch_of({}));
  ASSERT_TRUE(answered(1s));
  EXPECT_EQ(woken(), 1U);
  begin(TestNode::fetch_request("t", {{1, 0}}));
  ASSERT_TRUE(answered(1s));
  EXPECT_EQ(woken(), 1U);
}

// On a loop whose only consumer had had nothing to read for a minute the tail cache kept nothing,
// and its next record came from the file; so did those of the metadata log.
class FetchBesideAnUnreadLoad : public FetchTest {
 protected:
  FetchBesideAnUnreadLoad() : FetchTest({{"moldau.tail.cache.bytes", "50000"}}) {
    node.create("silent", 1);
    node.create("unread", 2);
  }
  void load() {
    for (std::int32_t i = 0; i < 100; ++i) {
      node.produce("unread", i % 2, batch_of({.value_bytes = 2'000}));
    }
  }
  [[nodiscard]] std::uint64_t reads_from_files() {
    return node.broker->shard(0).log_store().stats().reads_disk +
           node.broker->shard(1).log_store().stats().reads_disk;
  }
};

TEST_F(FetchBesideAnUnreadLoad, WhoWaitsForLongIsServedFromMemory) {
  auto request = TestNode::fetch_request("silent", {{0, 0}});
  request.max_wait_ms = base::Milliseconds32(600'000);
  begin(std::move(request));
  node.world.run_for(2min);
  load();
  const std::uint64_t before = reads_from_files();
  node.produce("silent", 0, batch_of({}));
  ASSERT_TRUE(answered(1s));
  EXPECT_EQ(offsets_of(*polled.response, 0), (std::vector<std::int64_t>{0}));
  EXPECT_EQ(reads_from_files(), before);
}

TEST_F(FetchBesideAnUnreadLoad, WhoAsksAgainAndAgainIsServedFromMemory) {
  const auto ask = [this] { return node.fetch(TestNode::fetch_request("silent", {{0, 0}})); };
  load();
  EXPECT_TRUE(offsets_of(ask(), 0).empty());
  const std::uint64_t before = reads_from_files();
  node.produce("silent", 0, batch_of({}));
  EXPECT_EQ(offsets_of(ask(), 0), (std::vector<std::int64_t>{0}));
  EXPECT_EQ(reads_from_files(), before);
}

TEST_F(FetchBesideAnUnreadLoad, MetadataIsServedFromMemory) {
  load();
  const std::uint64_t before = reads_from_files();
  node.create("another", 1);
  EXPECT_EQ(reads_from_files(), before);
}

TEST_F(FetchTest, TheTimeIsUp) {
  node.create("t", 2);
  const base::Instant began = loop().now();
  begin(TestNode::fetch_request("t", {{0, 0}, {1, 0}}));
  ASSERT_TRUE(answered(1s));
  EXPECT_GE(polled.at - began, 500ms);
  EXPECT_LT(polled.at - began, 600ms);
  EXPECT_EQ(part_of(*polled.response, 0).error_code, ErrorCode::kNone);
}

// What lies on different loops counts together, and nothing that was read is lost.
TEST_F(FetchTest, MinBytesAreGatheredOverLoopsAndTime) {
  node.create("t", 2);
  const base::SharedBytes batch = batch_of({.value_bytes = 100});
  auto request = TestNode::fetch_request("t", {{0, 0}, {1, 0}});
  request.min_bytes = static_cast<std::int32_t>(batch.size() * 4);
  request.max_wait_ms = base::Milliseconds32(600'000);
  begin(std::move(request));
  for (const std::int32_t i : {0, 1, 0}) {
    node.produce("t", i, batch);
    EXPECT_FALSE(answered(1s));
  }
  node.produce("t", 1, batch);
  ASSERT_TRUE(answered(1s));
  EXPECT_EQ(offsets_of(*polled.response, 0), (std::vector<std::int64_t>{0, 1}));
  EXPECT_EQ(offsets_of(*polled.response, 1), (std::vector<std::int64_t>{0, 1}));
  EXPECT_EQ(part_of(*polled.response, 0).high_watermark, base::Offset(2));
}

TEST_F(FetchTest, WhatWasGatheredIsAnsweredWhenTheTimeIsUp) {
  node.create("t", 2);
  auto request = TestNode::fetch_request("t", {{0, 0}, {1, 0}});
  request.min_bytes = 1'000'000;
  request.max_wait_ms = base::Milliseconds32(5'000);
  begin(std::move(request));
  node.produce("t", 0, batch_of({}));
  node.produce("t", 1, batch_of({}));
  ASSERT_TRUE(answered(6s));
  EXPECT_EQ(offsets_of(*polled.response, 0), (std::vector<std::int64_t>{0}));
  EXPECT_EQ(offsets_of(*polled.response, 1), (std::vector<std::int64_t>{0}));
}

// Regression: a batch that a limit held back was taken for news again and again, and the loop did
// nothing else until the time was up.
TEST_F(FetchTest, ABatchHeldBackIsNoNews) {
  node.create("t", 3);
  ASSERT_EQ(node.loop_of_partition("t", 0), node.loop_of_partition("t", 2));
  node.produce("t", 0, batch_of({}));
  node.produce("t", 2, batch_of({.value_bytes = 5'000}));
  auto request = TestNode::fetch_request("t", {{0, 0}, {2, 0}});
  request.topics[0].partitions[1].partition_max_bytes = 1'000;
  request.min_bytes = 100'000;
  request.max_wait_ms = base::Milliseconds32(30'000);
  const std::uint64_t steps = node.world.steps();
  begin(std::move(request));
  EXPECT_FALSE(answered(20s));
  EXPECT_LT(node.world.steps() - steps, 20'000U);
  ASSERT_TRUE(answered(20s));
  EXPECT_EQ(offsets_of(*polled.response, 0), (std::vector<std::int64_t>{0}));
  EXPECT_TRUE(offsets_of(*polled.response, 2).empty());
}

// What a partition's limit holds back counts toward min_bytes as in Kafka.
TEST_F(FetchTest, HeldBackBytesCountTowardMinBytes) {
  node.create("t", 3);
  node.produce("t", 0, batch_of({}));
  node.produce("t", 2, batch_of({.value_bytes = 5'000}));
  auto request = TestNode::fetch_request("t", {{0, 0}, {2, 0}});
  request.topics[0].partitions[1].partition_max_bytes = 1'000;
  request.min_bytes = 1'000;
  request.max_wait_ms = base::Milliseconds32(600'000);
  begin(std::move(request));
  ASSERT_TRUE(answered(1s));
  EXPECT_EQ(offsets_of(*polled.response, 0), (std::vector<std::int64_t>{0}));
}

TEST_F(FetchTest, TheFirstBatchMayPassTheLimits) {
  node.create("t", 1);
  for (int i = 0; i < 3; ++i) node.produce("t", 0, batch_of({.value_bytes = 5'000}));
  auto request = TestNode::fetch_request("t", {{0, 0}});
  request.topics[0].partitions[0].partition_max_bytes = 10;
  EXPECT_EQ(offsets_of(node.fetch(request), 0), (std::vector<std::int64_t>{0}));
  request.topics[0].partitions[0].partition_max_bytes = 1 << 20;
  request.max_bytes = 0;
  EXPECT_EQ(offsets_of(node.fetch(request), 0), (std::vector<std::int64_t>{0}));
}

TEST_F(FetchTest, MaxBytesBoundsTheWholeAnswer) {
  node.create("t", 8);
  for (std::int32_t i = 0; i < 8; ++i) {
    for (int n = 0; n < 20; ++n) node.produce("t", i, batch_of({.value_bytes = 1'000}));
  }
  auto request = TestNode::fetch_request(
      "t", {{0, 0}, {1, 0}, {2, 0}, {3, 0}, {4, 0}, {5, 0}, {6, 0}, {7, 0}});
  request.max_bytes = 50'000;
  const auto response = node.fetch(request);
  std::size_t bytes = 0;
  for (std::int32_t i = 0; i < 8; ++i) bytes += bytes_of(response, i);
  EXPECT_LE(bytes, 50'000U);
  EXPECT_GT(bytes, 45'000U);
}

// librdkafka's test 0082: each loop brought a first batch beyond the limit, and the client, which
// had made room for one, closed the connection again and again.
TEST_F(FetchTest, OnlyOneBatchOfAllLoopsMayPassTheLimit) {
  node.create("t", 2);
  for (std::int32_t i = 0; i < 2; ++i) node.produce("t", i, batch_of({.value_bytes = 9'000}));
  for (const bool turned : {false, true}) {
    const std::int32_t first = turned ? 1 : 0;
    auto request = TestNode::fetch_request("t", {{first, 0}, {1 - first, 0}});
    request.max_bytes = 10'000;
    const auto response = node.fetch(request);
    EXPECT_EQ(offsets_of(response, first), (std::vector<std::int64_t>{0}));
    EXPECT_TRUE(offsets_of(response, 1 - first).empty());
  }
}

TEST_F(FetchTest, APartitionThatGoesEndsThePoll) {
  node.create("t", 2);
  auto request = TestNode::fetch_request("t", {{0, 0}, {1, 0}});
  request.max_wait_ms = base::Milliseconds32(600'000);
  begin(std::move(request));
  wire::DeleteTopicsRequest removal;
  removal.timeout_ms = 10s;
  auto& topic = removal.topics.emplace_back();
  topic.topic_id = node.id("t", 0)->topic_id;
  topic.name = std::nullopt;
  const auto removed =
      node.run(node.broker->controller_channel().call<wire::DeleteTopicsResponse>(removal));
  ASSERT_TRUE(removed.has_value());
  ASSERT_TRUE(answered(5s));
  const bool told = part_of(*polled.response, 0).error_code != ErrorCode::kNone ||
                    part_of(*polled.response, 1).error_code != ErrorCode::kNone;
  EXPECT_TRUE(told);
}

TEST_F(FetchTest, AnUnknownPartitionIsAnsweredAtOnce) {
  node.create("t", 1);
  auto request = TestNode::fetch_request("t", {{0, 0}, {7, 0}});
  request.max_wait_ms = base::Milliseconds32(600'000);
  begin(std::move(request));
  ASSERT_TRUE(answered(1s));
  EXPECT_EQ(part_of(*polled.response, 7).error_code, ErrorCode::kUnknownTopicOrPartition);
  EXPECT_EQ(part_of(*polled.response, 0).error_code, ErrorCode::kNone);
}

// Regression: a poll of a client that had left waited for its time, which the client chooses.
TEST_F(FetchTest, APollEndsWhenTheClientHasLeft) {
  node.create("t", 2);
  for (const bool both : {false, true}) {
    rt::StopSource gone;
    auto request = both ? TestNode::fetch_request("t", {{0, 0}, {1, 0}})
                        : TestNode::fetch_request("t", {{1, 0}});
    request.max_wait_ms = base::Milliseconds32(0x7FFFFFFF);
    begin(std::move(request), rt::StopToken(gone));
    EXPECT_FALSE(answered(1min));
    gone.request_stop();
    ASSERT_TRUE(answered(1s));
  }
}

// Loop 0 counts three requests that may wait, the fetch of the test among them; two are allowed.
class FetchBeyondTheLimit : public FetchTest {
 protected:
  FetchBeyondTheLimit() : FetchTest({{"moldau.parked.requests.max", "2"}}) {
    for (int i = 0; i < 3; ++i) node.broker->shard(0).request_began(true);
    node.create("t", 2);
  }
  ~FetchBeyondTheLimit() override {
    for (int i = 0; i < 3; ++i) node.broker->shard(0).request_ended(true);
  }
  // Of what is there now, and how long the client pauses after it.
  std::int32_t pause_after(wire::FetchRequest request, std::int32_t wait_ms) {
    request.max_wait_ms = base::Milliseconds32(wait_ms);
    begin(std::move(request));
    EXPECT_TRUE(answered(0ms));
    return polled.response->throttle_time_ms.count();
  }
};

TEST_F(FetchBeyondTheLimit, ItsClientPausesInPlaceOfTheWait) {
  for (const bool both : {false, true}) {
    const auto request = both ? TestNode::fetch_request("t", {{0, 0}, {1, 0}})
                              : TestNode::fetch_request("t", {{0, 0}});
    EXPECT_EQ(pause_after(request, 0), 0);
    EXPECT_EQ(pause_after(request, 300), 300);
    EXPECT_EQ(pause_after(request, 600'000), 1'000) << "new records would be late";
    EXPECT_EQ(part_of(*polled.response, 0).error_code, ErrorCode::kNone);
  }
  const std::string_view said = "moldau.parked.requests.max is 2";
  EXPECT_NE(node.log.find(said), std::string::npos) << node.log;
  EXPECT_EQ(node.log.find(said), node.log.rfind(said)) << "once in a while";
}

TEST_F(FetchBeyondTheLimit, WhatNeedsNoWaitIsNotHeldUp) {
  node.produce("t", 1, batch_of({}));
  auto request = TestNode::fetch_request("t", {{0, 0}, {1, 0}});
  EXPECT_EQ(pause_after(request, 500), 0);
  EXPECT_EQ(offsets_of(*polled.response, 1), (std::vector<std::int64_t>{0}));
  EXPECT_EQ(node.log.find("moldau.parked.requests.max"), std::string::npos) << node.log;
  // It would have waited for more, and gets what there is.
  request.min_bytes = 100'000;
  EXPECT_EQ(pause_after(request, 500), 500);
  EXPECT_EQ(offsets_of(*polled.response, 1), (std::vector<std::int64_t>{0}));
}

TEST_F(FetchBeyondTheLimit, ItWaitsAgainWhenOthersHaveEnded) {
  node.broker->shard(0).request_ended(true);
  begin(TestNode::fetch_request("t", {{0, 0}}));
  EXPECT_FALSE(answered(100ms));
  ASSERT_TRUE(answered(1s));
  EXPECT_EQ(polled.response->throttle_time_ms.count(), 0);
  node.broker->shard(0).request_began(true);
}

// Compaction has left the headers of a producer's batches at the offsets 1 to 5, which end the
// first segment, and of another producer's at 7 to 11.
class FetchOfEmptyBatches : public FetchTest {
 protected:
  using Offsets = std::vector<std::int64_t>;

  void SetUp() override {
    node.node->disk_options().maps_cached = true;
    node.create("t", 1,
                {{"cleanup.policy", "compact"},
                 {"segment.bytes", "1048576"},
                 {"min.cleanable.dirty.ratio", "0"}});
    for (const std::int64_t producer : {1, 2}) {
      produce_large(std::to_string(producer));
      for (std::int32_t sequence = 0; sequence < 5; ++sequence) {
        node.produce("t", 0, batch_of({.producer_id = producer, .sequence = sequence}));
      }
    }
    node.produce("t", 0, batch_of({}));
    produce_large("active");
    ASSERT_TRUE(node.world.run_until(
        [this] { return node.partition("t", 0)->log()->cleaned_upto() == base::Offset(13); },
        5min));
  }
  // Two of them do not fit into a segment.
  void produce_large(const std::string& key) {
    record::BatchBuilder builder({.size_max = std::size_t{1} << 20});
    const std::string value(600'000, 'v');
    ASSERT_TRUE(builder
                    .add({.timestamp = BatchSpec().timestamp,
                          .key = base::as_bytes(key),
                          .value = base::as_bytes(value)})
                    .has_value());
    record::CodecContexts contexts;
    ASSERT_EQ(node.produce("t", 0, builder.finish(contexts)->flatten()).error_code,
              ErrorCode::kNone);
  }
  static wire::FetchRequest from(std::int64_t offset, std::int32_t bytes = 1 << 20) {
    auto request = TestNode::fetch_request("t", {{0, offset}});
    request.topics[0].partitions[0].partition_max_bytes = bytes;
    return request;
  }
};

TEST_F(FetchOfEmptyBatches, AConsumerGetsOneOnlyAtTheEndAndBehindRecords) {
  const std::map<std::int64_t, Offsets> expected{
      {0, {0, 5}}, {1, {6, 12}}, {5, {6, 12}}, {7, {12}}};
  for (const bool committed : {false, true}) {
    for (const auto& [offset, batches] : expected) {
      auto request = from(offset);
      request.isolation_level = committed ? 1 : 0;
      EXPECT_EQ(offsets_of(node.fetch(request), 0), batches) << "from " << offset;
    }
  }
  EXPECT_EQ(offsets_of(node.fetch(from(1, 1)), 0), Offsets{6});
}

TEST_F(FetchOfEmptyBatches, OtherBatchesAreMappedAndTheCheckAheadStopsAtThem) {
  const auto records = part_of(node.fetch(from(6, 600'100)), 0).records.value_or(base::ByteChain());
  ASSERT_FALSE(records.empty());
  EXPECT_NE(records.parts().front().mapping(), nullptr);
  node.world.run_for(100ms);
  EXPECT_EQ(offsets_of(node.fetch(from(6)), 0), Offsets{6});
  EXPECT_EQ(offsets_of(node.fetch(from(7)), 0), Offsets{12});
}

TEST_F(FetchOfEmptyBatches, AConsumerAdvancesWhenTheNextRecordsDoNotFit) {
  node.create("first", 2);
  const std::int32_t beside =
      node.loop_of_partition("first", 0) == node.loop_of_partition("t", 0) ? 0 : 1;
  node.produce("first", beside, batch_of({}));
  auto request = TestNode::fetch_request("first", {{beside, 0}});
  request.topics.push_back(from(1, 1'000).topics[0]);
  auto response = node.fetch(request);
  ASSERT_EQ(response.responses.size(), 2U);
  response.responses.erase(response.responses.begin());
  EXPECT_EQ(offsets_of(response, 0), Offsets{5});
}

// Kafka leaves such a log if a topic's message.format.version was lowered.
TEST_F(FetchOfEmptyBatches, AMessageOfAnOldFormatIsNotTakenForOne) {
  const auto overwrite = [](rt::Disk* disk, std::int64_t offset) -> rt::Task<bool> {
    record::HeaderBytes message{};  // of format 0, and as long as an empty batch
    base::store_be(message.data(), offset);
    base::store_be(&message[8], std::int32_t{49});
    base::store_be(&message[12], std::uint32_t{0x91bb16c1});  // CRC-32
    message[17] = std::byte{1};                               // gzip
    message[25] = std::byte{35};                              // the value's length
    const auto file =
        (co_await disk->open("/data/t-0/00000000000000000000.log", rt::OpenMode::kReadWrite))
            .value();
    const std::uint64_t size = (co_await disk->size(file)).value();
    const std::uint64_t at = size - (static_cast<std::uint64_t>(6 - offset) * message.size());
    co_return (co_await disk->write_at(file, at, message)).has_value();
  };
  for (const int offset : {3, 5})
    ASSERT_TRUE(node.run(overwrite(&node.node->loop(0).disk(), offset)));
  EXPECT_EQ(offsets_of(node.fetch(from(1)), 0), (Offsets{3, 5}));
  EXPECT_EQ(offsets_of(node.fetch(from(4)), 0), Offsets{5});
}

// A promoted mirror recognises a producer's retry by these headers.
TEST_F(FetchOfEmptyBatches, ALinkGetsThemAll) {
  RequestContext context = node.context(wire::ApiKey::kFetch, kTestedFetchVersion);
  const std::string link = config::LinkCaller{.link = "copy"}.client_id();
  context.client_id = link;
  const auto response = node.run(handle_fetch(node.broker->shard(0), context, from(1)));
  EXPECT_EQ(offsets_of(response, 0), (Offsets{1, 2, 3, 4, 5}));
}

}  // namespace
}  // namespace moldau::broker::testing
