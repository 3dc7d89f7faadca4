// A link's fetch session: what requests leave out, and what a response says by silence.
#include "links/pull_session.h"

#include <gtest/gtest.h>

namespace moldau::links {
namespace {

class PullSessionTest : public testing::Test {
 protected:
  using Numbers = std::map<int, std::int64_t>;  // by partition

  // Yields the fetch offsets that the request still names.
  Numbers ask(const Numbers& offsets, std::int16_t version = 12) {
    request_ = {};
    request_.topics.emplace_back().topic = name_;
    for (const auto& [partition, offset] : offsets) {
      auto& asked = request_.topics.back().partitions.emplace_back();
      asked.partition = base::PartitionIndex(partition);
      asked.fetch_offset = base::Offset(offset);
    }
    session_.shorten(request_, version);
    Numbers named;
    for (const auto& topic : request_.topics) {
      for (const auto& asked : topic.partitions) {
        named[asked.partition.value()] = asked.fetch_offset.value();
      }
    }
    return named;
  }

  // A negative high watermark stands for an error.
  [[nodiscard]] wire::FetchResponse response(const Numbers& ends, std::int32_t id = 5) const {
    wire::FetchResponse made;
    made.session_id = id;
    for (const auto& [partition, end] : ends) {
      made.responses.emplace_back().topic = name_;
      auto& data = made.responses.back().partitions.emplace_back();
      data.partition_index = base::PartitionIndex(partition);
      data.high_watermark = base::Offset(end);
      if (end < 0) data.error_code = wire::ErrorCode::kNotLeaderOrFollower;
    }
    return made;
  }

  void open() {
    EXPECT_EQ(ask({{0, 10}, {1, 20}}), (Numbers{{0, 10}, {1, 20}}));
    EXPECT_EQ(request_.session_epoch, 0);
    EXPECT_TRUE(session_.take(response({{0, 10}, {1, 25}})));
  }

  // -1 when the last response says nothing of it.
  [[nodiscard]] std::int64_t unchanged_end(int partition) const {
    const auto data =
        session_.unchanged(session_.place_of({}, name_, base::PartitionIndex(partition)));
    return data ? data->high_watermark.value() : -1;
  }

  base::TopicName name_{"t"};
  PullSession session_;
  wire::FetchRequest request_;
};

TEST_F(PullSessionTest, RequestsNameOnlyWhatHasChanged) {
  open();
  EXPECT_EQ(ask({{0, 10}, {1, 25}, {2, 0}}), (Numbers{{1, 25}, {2, 0}}));
  EXPECT_EQ(std::pair(request_.session_id, request_.session_epoch), std::pair(5, 1));
  EXPECT_TRUE(session_.take(response({{2, 0}})));
  EXPECT_EQ(ask({{1, 25}, {2, 0}}), Numbers());
  ASSERT_EQ(request_.forgotten_topics_data.size(), 1U);
  EXPECT_EQ(request_.forgotten_topics_data[0].partitions, std::vector{base::PartitionIndex(0)});
  EXPECT_TRUE(session_.take(response({})));
  EXPECT_EQ(ask({{0, 10}, {1, 25}, {2, 0}}), (Numbers{{0, 10}}));
}

TEST_F(PullSessionTest, SilenceRepeatsTheLastGoodWord) {
  open();
  EXPECT_EQ(unchanged_end(0), -1);
  ask({{0, 10}, {1, 20}, {2, 0}});
  EXPECT_TRUE(session_.take(response({{0, -1}})));
  EXPECT_EQ(unchanged_end(0), -1);
  EXPECT_EQ(unchanged_end(1), 25);
  EXPECT_EQ(unchanged_end(2), -1);
}

TEST_F(PullSessionTest, AThrottledResponseSaysNothing) {
  open();
  ask({{0, 10}, {1, 20}});
  wire::FetchResponse throttled = response({});
  throttled.throttle_time_ms = base::Milliseconds32(100);
  EXPECT_TRUE(session_.take(throttled));
  EXPECT_EQ(unchanged_end(0), -1);
  EXPECT_EQ(ask({{0, 10}, {1, 20}}), Numbers());
  EXPECT_EQ(request_.session_epoch, 2);
}

TEST_F(PullSessionTest, ALostSessionIsOpenedAgainAtOnceButOnlyOnce) {
  open();
  wire::FetchResponse lost = response({}, 0);
  lost.error_code = wire::ErrorCode::kFetchSessionIdNotFound;
  ask({{0, 10}, {1, 20}});
  EXPECT_FALSE(session_.take(lost));
  EXPECT_EQ(unchanged_end(0), -1);
  EXPECT_EQ(ask({{0, 10}, {1, 20}}).size(), 2U);
  EXPECT_EQ(std::pair(request_.session_id, request_.session_epoch), std::pair(0, 0));
  EXPECT_TRUE(session_.take(lost));
}

TEST_F(PullSessionTest, TheNextFullRequestClosesTheSessionOfABrokenConnection) {
  open();
  session_.lose();
  EXPECT_EQ(ask({{0, 10}, {1, 20}}).size(), 2U);
  EXPECT_EQ(std::pair(request_.session_id, request_.session_epoch), std::pair(5, 0));
}

TEST_F(PullSessionTest, WithoutASessionEveryRequestIsFull) {
  for (int i = 0; i < 3; ++i) {
    EXPECT_EQ(ask({{0, 10}}).size(), 1U);
    EXPECT_TRUE(session_.take(response({{0, 10}}, 0)));
    EXPECT_EQ(unchanged_end(0), -1);
  }
}

TEST_F(PullSessionTest, AnotherVersionBeginsAnew) {
  open();
  EXPECT_EQ(ask({{0, 10}, {1, 20}}, 13).size(), 2U);
  EXPECT_TRUE(request_.forgotten_topics_data.empty());
  EXPECT_EQ(request_.session_epoch, 0);
}

}  // namespace
}  // namespace moldau::links
