#include "replication/keep_rules.h"

#include <string_view>
#include <vector>

#include <gtest/gtest.h>

namespace moldau::broker {
namespace {

TEST(KeepRules, ALogFrom10To30WithHighWatermark20) {
  using base::Offset;
  using enum storage::Keep;
  struct Row {
    std::string_view name;
    int truncate_to;
    KeepFacts facts;
    storage::Keep keep;
  };
  const std::vector<Row> rows = {
      {"at the high watermark", 20, {}, kUnconfirmed},
      {"below the high watermark", 19, {}, kCommitted},
      {"for an unclean leader", 25, {.unclean_leader = true}, kCommitted},
      {"for damage", 25, {.for_damage = true, .is_copy = true}, kCommitted},
      {"the source has them", 15, {.is_copy = true, .copied_from = Offset(15)}, kUnconfirmed},
      {"the source may lack one", 14, {.is_copy = true, .copied_from = Offset(15)}, kCommitted},
      {"below the log start", 0, {.is_copy = true, .copied_from = Offset(10)}, kUnconfirmed},
      {"the leader has deleted all", 30, {.everything = true}, kNothing},
      {"copied afresh", 29, {.everything = true}, kUnconfirmed},
      {"never sent", 30, {.everything = true, .has_unshared = true}, kUnconfirmed},
      {"half seeded", 10, {.everything = true, .half_seeded = true}, kNothing},
      {"the leader has lost them",
       30,
       {.everything = true, .missing_on_leader = {Offset(25), Offset(30)}},
       kCommitted},
      {"the leader has lost others",
       40,
       {.everything = true, .missing_on_leader = {Offset(35), Offset(40)}},
       kNothing},
  };
  for (const Row& row : rows) {
    KeepFacts facts = row.facts;
    facts.truncate_to = Offset(row.truncate_to);
    facts.log_start = Offset(10);
    facts.high_watermark = Offset(20);
    facts.log_end = Offset(30);
    EXPECT_EQ(what_to_keep(facts), row.keep) << row.name;
  }
}

}  // namespace
}  // namespace moldau::broker
