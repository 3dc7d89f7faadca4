#include "sim/scenario/era_ledger.h"

#include <gtest/gtest.h>

namespace moldau::sim {
namespace {

// A value of one key, and its tombstone.
struct TwoEraRecords : ::testing::Test {
  TwoEraRecords() {
    for (const bool tombstone : {false, true}) {
      ledger.acknowledge(
          owner,
          ledger.add({.topic = "t", .key = "k", .tombstone = tombstone, .compactable = true}));
    }
  }

  std::string observe(History& history, const RecordSet& records, const RecordSet& kept = {}) {
    Served served;
    for (const std::size_t number : records) {
      served.offsets.emplace(number, base::Offset(static_cast<std::int64_t>(number)));
    }
    return ledger.observe(history, served, kept);
  }

  EraLedger ledger;
  History owner{.owns_store = true};
};

TEST_F(TwoEraRecords, ATransactionIsWholeOrAbsentUnlessAPartWasGivenUp) {
  ledger.at(0).transaction = ledger.at(1).transaction = 0;
  EXPECT_EQ(ledger.torn({0, 1}, {0, 1}), "");
  EXPECT_EQ(ledger.torn({}, {0, 1}), "");
  EXPECT_NE(ledger.torn({1}, {0, 1}), "");
  ledger.give_up(owner, {0});
  EXPECT_EQ(ledger.torn({1}, {0, 1}), "");
}

TEST(RecordTags, AreFoundOnlyWhole) {
  EXPECT_EQ(records_in("x" + record_tag(7) + record_tag(12) + "<record 3"), (RecordSet{7, 12}));
}

TEST_F(TwoEraRecords, OneThatIsNotServedStaysOwed) {
  EXPECT_TRUE(observe(owner, {1}).contains("nowhere"));
  EXPECT_EQ(observe(owner, {1}, {0}), "");
  EXPECT_EQ(ledger.owed(), (RecordSet{0, 1}));
}

TEST_F(TwoEraRecords, ADeletionInACopyCountsFromItsTakeOverOn) {
  History copy{.held = owner.held};
  ledger.erase(copy, {0});
  EXPECT_EQ(ledger.owed(), (RecordSet{0, 1}));
  EXPECT_TRUE(observe(copy, {0, 1}).contains("back"));
  ledger.take_over(copy);
  EXPECT_EQ(ledger.owed(), RecordSet{1});
}

TEST_F(TwoEraRecords, AnErasedKeyReturnsOnlyWithItsTombstone) {
  ledger.compact(owner, "t");
  EXPECT_EQ(observe(owner, {}), "");
  EXPECT_EQ(observe(owner, {0, 1}), "");
  EXPECT_TRUE(observe(owner, {0}).contains("back"));
}

TEST_F(TwoEraRecords, OlderDisksBringBackOnlyWhatTheyHave) {
  ledger.erase(owner, {0, 1});
  ledger.synced = owner;
  History older{.brought = {0}};
  EXPECT_EQ(observe(older, {0}), "");
  EXPECT_TRUE(observe(older, {0, 1}).contains("back"));
}

}  // namespace
}  // namespace moldau::sim
