// What the gateway decides without a node: the order of batches, and common versions.
#include <gtest/gtest.h>

#include "gateway/internal/produce_order.h"
#include "gateway/internal/rewrite.h"
#include "record/builder.h"

namespace moldau::broker::gateway {
namespace {

base::SharedBytes batch_at(std::int32_t sequence, std::int16_t epoch = 0) {
  record::BuilderOptions options;
  options.producer_id = base::ProducerId(7);
  options.producer_epoch = base::ProducerEpoch(epoch);
  options.base_sequence = base::Sequence(sequence);
  record::BatchBuilder builder(options);
  EXPECT_TRUE(builder.add({.timestamp = base::Timestamp(1), .value = base::as_bytes("v")}));
  record::CodecContexts contexts;
  return builder.finish(contexts)->flatten();
}

const base::TopicIdPartition kFirst{.topic_id = {}, .partition = base::PartitionIndex(0)};
const base::TopicIdPartition kSecond{.topic_id = {}, .partition = base::PartitionIndex(1)};

TEST(ProduceOrder, BatchesBehindARefusedOneWaitForItsRetry) {
  ProduceOrder order;
  const base::Instant now;
  const auto is_held = [&](const base::SharedBytes& batch, const base::TopicIdPartition& id) {
    return order.is_behind_gap(id, batch.span(), now);
  };
  const base::SharedBytes refused = batch_at(3);
  const base::SharedBytes next = batch_at(4);
  order.note_gap(kFirst, refused.span(), now);
  EXPECT_TRUE(is_held(next, kFirst));
  order.note_gap(kFirst, next.span(), now);
  EXPECT_TRUE(is_held(next, kFirst));
  EXPECT_FALSE(is_held(next, kSecond));
  EXPECT_FALSE(is_held(refused, kFirst));
  EXPECT_FALSE(is_held(next, kFirst));
}

TEST(ProduceOrder, AGapEndsWhenTheRetryWentAnotherWay) {
  ProduceOrder order;
  const base::Instant now;
  const base::SharedBytes refused = batch_at(3);
  const base::SharedBytes next = batch_at(4);
  const base::SharedBytes of_next_epoch = batch_at(4, 1);
  order.note_gap(kFirst, refused.span(), now);
  EXPECT_FALSE(order.is_behind_gap(kFirst, next.span(), now + kGapTime));
  order.note_gap(kFirst, refused.span(), now);
  EXPECT_FALSE(order.is_behind_gap(kFirst, of_next_epoch.span(), now));
}

wire::ApiVersionsResponse serving(const std::vector<std::array<std::int16_t, 3>>& ranges) {
  wire::ApiVersionsResponse response;
  for (const auto& [key, min, max] : ranges) {
    auto& range = response.api_keys.emplace_back();
    range.api_key = key;
    range.min_version = min;
    range.max_version = max;
  }
  return response;
}

TEST(CommonVersions, ClientsHearOnlyOfWhatBothNodesServe) {
  wire::ApiVersionsResponse ours = serving({{0, 0, 13}, {1, 4, 18}, {2, 0, 1}, {68, 0, 1}});
  keep_common_versions(ours, serving({{0, 3, 12}, {1, 4, 19}, {2, 2, 3}, {99, 0, 0}}));
  EXPECT_EQ(ours, serving({{0, 3, 12}, {1, 4, 18}}));
}

}  // namespace
}  // namespace moldau::broker::gateway
