#include "replication/hole_exchange.h"

#include <string>
#include <string_view>

#include <gtest/gtest.h>

#include "record/builder.h"
#include "record/placeholder.h"
#include "wire/replication_tags.h"

namespace moldau::broker {
namespace {

using base::Offset;

// One character for each offset from 10 on: a record, a transaction's, a placeholder, or a gap.
base::SharedBytes batches_of(std::string_view log) {
  base::ByteChain chain;
  record::CodecContexts contexts;
  for (Offset offset(10); const char kind : log) {
    if (kind == 'p') {
      chain.append(record::placeholder_batch({offset, offset + 1}, record::kPlaceholderBytes));
    } else if (kind != '.') {
      record::BatchBuilder builder({.base_offset = offset,
                                    .producer_id = base::ProducerId(1),
                                    .producer_epoch = base::ProducerEpoch(0),
                                    .base_sequence = base::Sequence(0),
                                    .transactional = kind == 't'});
      EXPECT_TRUE(builder.add({.timestamp = base::Timestamp(1), .value = base::as_bytes("v")}));
      builder.finish(contexts)->append_to(chain);
    }
    offset = offset + 1;
  }
  return chain.flatten();
}

// The hole from offset 10 to 13 after the patches.
std::string patched(const HolePlan& plan) {
  std::string log = "pppp";
  for (const storage::Patch& patch : plan.patches) {
    const auto at = [&](Offset offset) -> char& {
      return log.at(static_cast<std::size_t>(offset.value() - 10));
    };
    for (Offset offset = patch.from; offset < patch.upto; offset = offset + 1) at(offset) = '.';
    for (const record::StoredBatch& batch : patch.batches) at(batch.header.base_offset) = 'r';
  }
  return log;
}

// Guards: different-damage
TEST(HoleExchange, WhatALogTakesFromAnother) {
  using enum HoleVerdict;
  struct Row {
    std::string_view name;
    std::string_view other;
    std::string_view result;
    HoleVerdict verdict;
    std::int64_t agreed = 20;
    std::int64_t compacted = 0;
    std::int64_t own_purged = 0;
    std::int64_t other_purged = 0;
    std::int64_t log_start = 0;
    bool ends_transaction = false;
  };
  const std::vector<Row> rows = {
      {"all, and no more", "rrrrrr", "rrrr", kDone},
      {"a part", "rr", "rrpp", kAskOn},
      {"around its own damage", "rppr", "rppr", kDone},
      {"only the common history", "rrrr", "rrpp", kUncovered, 12},
      {"no common history", "rrrr", "pppp", kUncovered, 0},
      {"a gap without compaction", "r.rr", "rppp", kUncovered},
      {"a compacted log", ".r..r", ".r..", kDone, 20, 20},
      {"nothing is left there", "", "....", kDone, 20, 20},
      {"below its log start", "..rr", "pprr", kDone, 20, 0, 0, 0, 12},
      {"a tombstone may be gone there", "r.rr", "rppp", kPurged, 20, 20, 0, 15},
      {"it has purged, but not here", "rrrr", "rrrr", kDone, 20, 20, 0, 15},
      {"a record's tombstone may be gone here", "rrrr", "pppp", kPurged, 20, 20, 15, 12},
      {"both have purged alike", "r.rr", "r.rr", kDone, 20, 20, 15, 15},
      {"a record's marker may be gone here", "rtrr", "rppp", kPurged, 20, 20, 15, 15},
      {"a marker may be gone there", "r.rr", "rppp", kPurged, 20, 20, 15, 15, 0, true},
  };
  for (const Row& row : rows) {
    const HoleResponse sent{.ready = true,
                            .end = {.offset = Offset(20)},
                            .log_start = Offset(row.log_start),
                            .compacted_upto = Offset(row.compacted),
                            .purged_upto = Offset(row.other_purged),
                            .batches = batches_of(row.other)};
    const HolePlan plan = plan_hole({.hole = {Offset(10), Offset(14), row.ends_transaction},
                                     .from = Offset(10),
                                     .agreed_upto = Offset(row.agreed),
                                     .purged_upto = Offset(row.own_purged)},
                                    hole_response_in({hole_tag(sent)}).value());
    EXPECT_EQ(patched(plan), row.result) << row.name;
    EXPECT_EQ(plan.verdict, row.verdict) << row.name;
  }
}

TEST(HoleExchange, TakesNothingOfDamagedOrShortBytes) {
  std::string bytes(batches_of("r").text());
  bytes.back() ^= 1;
  for (const std::string& sent : {bytes, bytes.substr(0, 30)}) {
    const HolePlan plan =
        plan_hole({.hole = {Offset(10), Offset(14)}, .from = Offset(10), .agreed_upto = Offset(20)},
                  {.batches = base::SharedBytes::copy_of(sent)});
    EXPECT_TRUE(plan.patches.empty());
    EXPECT_EQ(plan.verdict, HoleVerdict::kUncovered);
  }
  const wire::UnknownTags cut = {
      {.tag = wire::kHoleTag, .bytes = base::SharedBytes::copy_of("short")}};
  EXPECT_FALSE(hole_request_in(cut));
  EXPECT_FALSE(hole_response_in(cut));
}

TEST(HoleExchange, AFollowerKeepsItsRecordsInsideTheLeadersPlaceholder) {
  record::StoredBatch batch =
      record::BatchView::parse(record::placeholder_batch({Offset(5), Offset(15)}, 200))->stored();
  clip_placeholder(batch, Offset(10));
  EXPECT_EQ(batch.header.base_offset, Offset(10));
  EXPECT_EQ(batch.header.next_offset(), Offset(15));
}

}  // namespace
}  // namespace moldau::broker
