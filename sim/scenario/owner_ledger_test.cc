// The ledger finds two owners of a partition, and nothing else.
#include "sim/scenario/owner_ledger.h"

#include <gtest/gtest.h>

namespace moldau::sim {
namespace {

class OwnerLedgerTest : public ::testing::Test {
 protected:
  OwnerLedger::Tenure give(const std::string& owner) { return ledger_.given(owner, kOwned); }
  void commit(OwnerLedger::Tenure tenure) {
    ledger_.commit_taken(kOwned, tenure, ledger_.next_moment());
  }

  static constexpr base::PartitionIndex kOwned{0};
  Problems problems_;
  OwnerLedger ledger_{"g", problems_};
};

TEST_F(OwnerLedgerTest, OwnersMayFollowEachOther) {
  const auto a = give("a");
  const OwnerLedger::Moment sent = ledger_.next_moment();
  const auto b = give("b");
  commit(b);
  ledger_.commit_taken(kOwned, a, sent);  // Its response was slow.
  EXPECT_TRUE(problems_.texts().empty());
}

TEST_F(OwnerLedgerTest, AMemberThatHearsOfItsPartitionTooLateIsNoOwner) {
  const auto b = give("b");
  static_cast<void>(give("a"));
  commit(b);
  EXPECT_TRUE(problems_.texts().empty());
}

TEST_F(OwnerLedgerTest, FindsAnOwnerThatCommitsAfterItsSuccessorHasBegun) {
  const auto a = give("a");
  const auto b = give("b");
  commit(a);
  commit(b);
  ASSERT_EQ(problems_.texts().size(), 1U);
  EXPECT_EQ(problems_.texts()[0], "group g: partition 0 has two owners, a and b");
}

}  // namespace
}  // namespace moldau::sim
