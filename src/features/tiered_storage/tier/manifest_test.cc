#include "tier/manifest.h"

#include <gtest/gtest.h>

#include "tier/names.h"
#include "tier/policy.h"

namespace moldau::tier {
namespace {

using base::LeaderEpoch;
using base::Offset;
using base::Timestamp;

// Ten offsets and 100 bytes, of the time `number` seconds.
Segment segment(std::int64_t number) {
  return {.id = {.base = Offset(number * 10), .nonce = static_cast<std::uint64_t>(number)},
          .chunks = {{.end = Offset(number * 10 + 10),
                      .bytes = 100,
                      .max_timestamp = Timestamp(number * 1000)}}};
}

Manifest with_segments(std::int64_t count) {
  Manifest manifest{.topic = base::TopicName("orders"), .end = Offset(count * 10)};
  for (std::int64_t i = 0; i < count; ++i) manifest.segments.push_back(segment(i));
  return manifest;
}

std::vector<logstate::EpochEntry> epochs(std::vector<std::pair<int, int>> entries) {
  std::vector<logstate::EpochEntry> all;
  for (const auto& [epoch, start] : entries) all.emplace_back(LeaderEpoch(epoch), Offset(start));
  return all;
}

TEST(Manifest, ComesBackFromItsBytes) {
  Manifest manifest = with_segments(3);
  manifest.settings = {{"retention.ms", "-1"}};
  manifest.epochs = epochs({{0, 0}, {4, 12}});
  manifest.open = {{base::ProducerId(7), Offset(3), true}};
  manifest.garbage = {{Garbage::Kind::kPage, {.home = "a/b/0/"}, Timestamp(5)}};
  EXPECT_EQ(decode<Manifest>(encode(manifest).span()), manifest);
}

TEST(Manifest, HasFrozenBytes) {
  const Page page{.segments = {segment(1)}};
  EXPECT_EQ(base::to_hex(encode(page).span()),
            "4d54504700010000000100000000000000000000000a000000000000000000000001"
            "000000010000000000000014000000640000000000000000000003e8"
            "000000000000000000000000000000000000000000001cc9ffb0");
}

TEST(Manifest, IsRefusedWithAnyTurnedBitOrMissingByte) {
  const std::string bytes(encode(with_segments(2)).text());
  for (std::size_t i = 0; i < bytes.size(); ++i) {
    std::string turned = bytes;
    turned[i] = static_cast<char>(turned[i] ^ 4);
    EXPECT_FALSE(decode<Manifest>(base::as_bytes(turned))) << i;
    EXPECT_FALSE(is_intact_manifest(base::as_bytes(turned))) << i;
    EXPECT_FALSE(decode<Manifest>(base::as_bytes(bytes).first(i))) << i;
  }
  EXPECT_EQ(decode<Page>(base::as_bytes(bytes)).error(), "it is another kind of object");
}

TEST(Manifest, IsRefusedWhenItsFieldsDoNotFit) {
  Manifest overlapping = with_segments(2);
  overlapping.segments[1].id.base = Offset(9);
  EXPECT_FALSE(decode<Manifest>(encode(overlapping).span()));
  EXPECT_TRUE(is_intact_manifest(encode(overlapping).span()));
  Manifest elsewhere = with_segments(1);
  elsewhere.segments[0].id.home = "../x/0/";
  EXPECT_FALSE(decode<Manifest>(encode(elsewhere).span()));
}

TEST(Manifest, StaysSmallWithAHundredThousandSegments) {
  Manifest manifest = with_segments(0);
  for (std::size_t first = 0; first < 100'000; first += kPageSegments) {
    Page page;
    for (std::size_t i = 0; i < kPageSegments; ++i) {
      page.segments.push_back(segment(static_cast<std::int64_t>(first + i)));
    }
    manifest.pages.push_back(page_ref(page.segments.front().id, page));
  }
  EXPECT_GE(manifest.segment_count(), 100'000U);
  EXPECT_LT(encode(manifest).size(), 80'000U);
  EXPECT_LT(manifest.pages.size() * sizeof(PageRef), 100'000U);
}

TEST(Names, AreReadBackOnlyWhenTheyAreOurs) {
  const ObjectId id{.base = Offset(12), .writer = LeaderEpoch(3), .nonce = 99};
  EXPECT_EQ(object_key("c/t/0/", id, kBatchesSuffix), "c/t/0/00000000000000000012-3-99.log");
  EXPECT_EQ(parse_object_key("c/t/0/00000000000000000012-3-99.idx"), id);
  EXPECT_FALSE(parse_object_key("c/t/0/manifest"));
  EXPECT_FALSE(parse_object_key("c/t/0/00000000000000000012-3-99.log.bak"));
  EXPECT_EQ(cluster_prefix("a/b"), "x612f62/");
}

TEST(Policy, FindsWhereALogPartsFromTheManifest) {
  Manifest manifest = with_segments(10);
  manifest.epochs = epochs({{1, 0}, {3, 50}});
  const auto common = [&](std::vector<std::pair<int, int>> own, int end) {
    return common_end(manifest, epochs(std::move(own)), Offset(end)).value();
  };
  EXPECT_EQ(common({{1, 0}, {3, 50}, {4, 120}}, 130), 100);
  EXPECT_EQ(common({{1, 0}, {3, 50}, {4, 80}}, 130), 80);
  EXPECT_EQ(common({{1, 0}, {2, 40}, {4, 80}}, 130), 40);
  EXPECT_EQ(common({{1, 0}, {4, 70}}, 130), 50);
  EXPECT_EQ(common({{1, 0}}, 30), 30);
  // A log that knows only its local epochs.
  EXPECT_EQ(common({{3, 90}}, 130), 100);
  EXPECT_EQ(common({{5, 100}}, 130), 100);
  EXPECT_EQ(common({{5, 90}}, 130), 90);
  // Regression: a leader cut off the markers of a given-up gap, and served aborted records (seed
  // 80063 of `eras`).
  Segment& last = manifest.segments.back();
  last.merges = kGivenUp;
  last.chunks.back().max_timestamp = base::Timestamp(1);
  EXPECT_EQ(common({{1, 0}, {3, 50}, {4, 95}}, 130), 95) << "it has records";
  for (Chunk& chunk : last.chunks) chunk.max_timestamp = base::Timestamp(-1);
  EXPECT_EQ(common({{1, 0}, {3, 50}, {4, 95}}, 130), 100);
  EXPECT_EQ(common({{1, 0}, {3, 50}, {4, 95}}, 97), 97);
  EXPECT_EQ(common({{1, 0}, {3, 50}, {4, 80}}, 130), 80);
}

TEST(Policy, CopiesClosedAndFullSegmentsAtOnceAndTheRestInTime) {
  const CopyRules rules{.sync_ms = 1000, .segment_bytes = 500};
  CopyFacts facts{.copied = Offset(10), .stable = Offset(90), .closed = Offset(50)};
  EXPECT_EQ(plan_copy(rules, facts).full_upto, Offset(50));
  facts.uncopied_bytes = 500;
  EXPECT_EQ(plan_copy(rules, facts).all_upto, Offset(50));
  EXPECT_EQ(plan_copy(rules, facts).full_upto, Offset(90));
  facts.since_synced_ms = 1000;
  EXPECT_EQ(plan_copy(rules, facts).all_upto, Offset(90));

  const CopyRules lagging{.sync_ms = 1000, .lag_ms = 5000, .lag_bytes = 900, .segment_bytes = 500};
  EXPECT_EQ(plan_copy(lagging, facts).full_upto, Offset(10));
  facts.behind_ms = 5000;
  EXPECT_EQ(plan_copy(lagging, facts).all_upto, Offset(90));
  facts.behind_ms = 0;
  facts.wanted = Offset(11);
  EXPECT_EQ(plan_copy(lagging, facts).all_upto, Offset(90));
}

Offset start_after(Expiry::Terms terms) {
  Manifest manifest = with_segments(10);
  terms.high_watermark = terms.high_watermark == Offset(0) ? Offset(1000) : terms.high_watermark;
  Expiry expiry(manifest, terms);
  const bool due = expiry.is_due(manifest);
  expiry.finish(manifest);
  EXPECT_EQ(due, manifest.start > Offset(0));
  EXPECT_EQ(manifest.segments.size() + manifest.garbage.size(), 10U);
  return manifest.start;
}

TEST(Policy, ExpiresWholeSegments) {
  EXPECT_EQ(start_after({.now = Timestamp(99'000)}), Offset(0));
  EXPECT_EQ(start_after({.retention_ms = 5000, .now = Timestamp(8000)}), Offset(30));
  // KAFKA-17995
  EXPECT_EQ(start_after({.retention_ms = INT64_MAX, .now = Timestamp(8000)}), Offset(0));
  EXPECT_EQ(start_after({.retention_bytes = 250}), Offset(70));
  EXPECT_EQ(start_after({.retention_bytes = 250, .uncopied_bytes = 100}), Offset(80));
  EXPECT_EQ(start_after({.high_watermark = Offset(25), .retention_bytes = 0}), Offset(20));
  EXPECT_EQ(start_after({.log_start = Offset(35)}), Offset(35));
  EXPECT_EQ(start_after({.log_start = Offset(500)}), Offset(500));
}

TEST(Policy, MergesOnlySmallSegmentsOfOneSizeAndTime) {
  Manifest manifest = with_segments(9);
  EXPECT_EQ(segments_to_merge(manifest, 800, 10), kMergedSegments);
  EXPECT_EQ(segments_to_merge(manifest, 799, 10), 0U);
  manifest.segments.back().last_copied = Timestamp(11);
  EXPECT_EQ(segments_to_merge(manifest, 800, 10), 0U);
  manifest.segments[1].merges = 1;
  EXPECT_EQ(segments_to_merge(manifest, 800, 99), 0U);
}

}  // namespace
}  // namespace moldau::tier
