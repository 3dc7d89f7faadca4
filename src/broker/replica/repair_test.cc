#include "replica/repair.h"

#include <string_view>

#include <gtest/gtest.h>

namespace moldau::replica {
namespace {

std::vector<base::BrokerId> brokers_in(std::string_view digits) {
  std::vector<base::BrokerId> brokers;
  for (const char digit : digits) brokers.emplace_back(digit - '0');
  return brokers;
}

// Guards: damaged-replica
TEST(Repair, TheNextStepOfBroker1) {
  using enum RepairStep;
  struct Row {
    std::string_view name;
    bool has_leader;
    std::string_view isr;
    std::string_view eligible;
    RepairStep clean;
    RepairStep unclean;
  };
  const std::vector<Row> rows = {
      {"another eligible replica is down", false, "", "12", kWaitForCopy, kLeadWithLoss},
      {"only others are eligible", false, "", "23", kWaitForCopy, kLeadWithLoss},
      {"without ELR, the last ISR member is down", false, "2", "", kWaitForCopy, kLeadWithLoss},
      {"the only eligible replica", false, "", "1", kLeadWithLoss, kLeadWithLoss},
      {"the last ISR member, or elected uncleanly", false, "1", "", kLeadWithLoss, kLeadWithLoss},
      {"no replica is eligible", false, "", "", kLeadWithLoss, kLeadWithLoss},
      {"in the ISR", true, "21", "", kLeaveIsr, kLeaveIsr},
      {"still eligible", true, "2", "1", kLeaveElr, kLeaveElr},
      {"another is eligible", true, "2", "3", kCopyFromLeader, kCopyFromLeader},
      {"the others are in sync", true, "23", "", kCopyFromLeader, kCopyFromLeader},
  };
  for (const Row& row : rows) {
    RepairFacts facts{.self = base::BrokerId(1),
                      .has_leader = row.has_leader,
                      .isr = brokers_in(row.isr),
                      .eligible = brokers_in(row.eligible)};
    EXPECT_EQ(next_repair_step(facts), row.clean) << row.name;
    facts.unclean_election = true;
    EXPECT_EQ(next_repair_step(facts), row.unclean) << row.name;
  }
}

TEST(Repair, AReplicaThatMayBeJoiningTheIsrKeepsItsLog) {
  RepairFacts facts{.self = base::BrokerId(1), .has_leader = true, .isr = brokers_in("23")};
  facts.may_be_joining = true;
  EXPECT_EQ(next_repair_step(facts), RepairStep::kFenceJoin);
  facts.isr = brokers_in("231");
  EXPECT_EQ(next_repair_step(facts), RepairStep::kLeaveIsr);
}

// Guards: damaged-replica
TEST(Repair, AReplicaDoesNotWaitForOneThatHasNothingMore) {
  using enum RepairStep;
  struct Row {
    std::string_view exhausted;
    bool is_filled;
    bool awaits_response;
    RepairStep step;
  };
  const std::vector<Row> rows = {
      {"2", true, false, kWaitForCopy}, {"23", true, false, kGoOnWhole},
      {"23", true, true, kGoOnWhole},   {"23", false, false, kLeadWithLoss},
      {"23", false, true, kAskAgain},   {"4", false, false, kWaitForCopy},
  };
  for (const Row& row : rows) {
    EXPECT_EQ(next_repair_step({.self = base::BrokerId(1),
                                .eligible = brokers_in("123"),
                                .exhausted = brokers_in(row.exhausted),
                                .is_filled = row.is_filled,
                                .awaits_response = row.awaits_response}),
              row.step)
        << &row - rows.data();
  }
}

TEST(Repair, ALeaderRepeatsADeletionThatEnoughFollowersShow) {
  struct Row {
    MissedDeletion deletion;
    bool repeats;
  };
  const std::vector<Row> rows = {
      {{.followers = 1, .agreeing = 0}, false},
      {{.followers = 1, .agreeing = 1}, true},
      {{.followers = 2, .agreeing = 1}, false},
      {{.followers = 2, .agreeing = 2}, true},
      {{.followers = 4, .agreeing = 2}, true},
      {{.followers = 4, .agreeing = 2, .still_held = true}, false},
  };
  for (const Row& row : rows)
    EXPECT_EQ(may_repeat(row.deletion), row.repeats) << &row - rows.data();
}

}  // namespace
}  // namespace moldau::replica
