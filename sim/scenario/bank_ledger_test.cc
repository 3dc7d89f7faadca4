// Each rule of the bank's ledger, kept and broken.
#include "sim/scenario/bank_ledger.h"

#include <cstdint>
#include <string>

#include <gtest/gtest.h>

namespace moldau::sim {
namespace {

class BankLedgerTest : public ::testing::Test {
 protected:
  static constexpr base::PartitionIndex kFrom{0};
  static constexpr base::PartitionIndex kTo{1};

  std::int64_t transfer(bool moves_offset = false) {
    return ledger_.begin(0, {{kFrom, -5}, {kTo, 5}}, moves_offset);
  }
  std::int64_t committed(bool moves_offset = false) {
    const std::int64_t number = transfer(moves_offset);
    ledger_.ask_commit(number);
    ledger_.acknowledge_commit(number);
    return number;
  }
  Posting posting(std::int64_t number, base::PartitionIndex account, std::int64_t offset = 0) {
    return {account, base::Offset(offset), ledger_.value_of(number, account)};
  }
  [[nodiscard]] std::string told() const {
    std::string text;
    for (const std::string& problem : problems_.texts()) text += problem + "\n";
    return text;
  }

  Problems problems_;
  BankLedger ledger_{problems_};
};

TEST_F(BankLedgerTest, ACommitWithoutAResponseMayHaveHappenedOrNot) {
  const std::int64_t there = transfer(true);
  ledger_.ask_commit(there);
  ledger_.ask_commit(transfer(true));
  ledger_.audit({posting(there, kFrom), posting(there, kTo)}, {there});
  EXPECT_EQ(told(), "");
}

TEST_F(BankLedgerTest, FindsAReadBeforeTheCommit) {
  ledger_.see(posting(transfer(), kTo));
  EXPECT_TRUE(told().contains("an aborted read")) << told();
}

TEST_F(BankLedgerTest, FindsWhatNobodyWrote) {
  committed();
  ledger_.see({kTo, base::Offset(0), "0 adds 6 to account 1"});
  EXPECT_TRUE(told().contains("nobody has written that")) << told();
}

TEST_F(BankLedgerTest, FindsARecordTwice) {
  const std::int64_t number = committed();
  ledger_.see(posting(number, kTo, 3));
  ledger_.see(posting(number, kTo, 3));
  EXPECT_EQ(told(), "");
  ledger_.see(posting(number, kTo, 4));
  EXPECT_TRUE(told().contains("offset 3 has it too")) << told();
}

TEST_F(BankLedgerTest, FindsATornTransfer) {
  ledger_.audit({posting(committed(), kTo)}, {-1});
  EXPECT_EQ(
      told(),
      "transfer 0 is torn: 1 of its 2 accounts have it\nthe accounts add up to 5, not to 0\n");
}

TEST_F(BankLedgerTest, WhatWasSeenHasToStay) {
  const std::int64_t number = transfer();
  ledger_.ask_commit(number);
  ledger_.see(posting(number, kTo));
  ledger_.audit({}, {-1});
  EXPECT_EQ(told(), "transfer 0 is committed, and no account has it\n");
}

TEST_F(BankLedgerTest, RecordsAndTheOffsetGoTogether) {
  const std::int64_t number = transfer(true);
  ledger_.ask_commit(number);
  ledger_.audit({}, {number});
  EXPECT_EQ(told(), "transfer 0 is committed, and no account has it\n");
  ledger_.audit({posting(number, kFrom), posting(number, kTo)}, {-1});
  EXPECT_TRUE(told().contains("has offset -1, and transfer 0 is committed")) << told();
}

TEST_F(BankLedgerTest, FindsAnAbortedOffset) {
  ledger_.see_offset(0, transfer(true), -1);
  EXPECT_TRUE(told().contains("an aborted read")) << told();
}

}  // namespace
}  // namespace moldau::sim
