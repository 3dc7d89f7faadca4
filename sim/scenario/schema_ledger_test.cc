// The checker finds what a registry may not say of its ids, and nothing when all is well.
#include "sim/scenario/schema_ledger.h"

#include <gtest/gtest.h>

namespace moldau::sim {
namespace {

struct SchemaLedgerTest : ::testing::Test {
  SchemaLedgerTest() { ledger.acknowledged(first); }
  void acknowledge_at_risk(const Registration& registration) {
    ledger.set_at_risk(true);
    ledger.acknowledged(registration);
    ledger.set_at_risk(false);
  }
  [[nodiscard]] std::size_t found() const { return problems.texts().size(); }

  Problems problems;
  SchemaLedger ledger{problems};
  const Registration first{.subject = "bets", .id = 1, .schema = "a"};
  const Registration second{.subject = "bets", .id = 2, .schema = "b"};
};

TEST_F(SchemaLedgerTest, WhatWasAcknowledgedIsNoProblem) {
  const Registration shared{.subject = "odds", .id = 1, .schema = "a"};
  ledger.acknowledged(first);
  ledger.acknowledged(shared);
  ledger.served(1, "a");
  ledger.unknown(3);
  // The response for the second one was lost.
  EXPECT_EQ(ledger.listed({first, shared, second}), 0U);
  EXPECT_EQ(ledger.registrations().size(), 2U);
  EXPECT_EQ(found(), 0U) << problems.texts().front();
}

TEST_F(SchemaLedgerTest, AnIdWithTwoSchemasIsFoundWhereverItShows) {
  ledger.served(1, "b");
  EXPECT_EQ(found(), 1U);
  ledger.listed({first, {.subject = "odds", .id = 1, .schema = "c"}});
  EXPECT_EQ(found(), 2U);
  ledger.acknowledged({.subject = "odds", .id = 1, .schema = "d"});
  EXPECT_EQ(found(), 3U);
}

TEST_F(SchemaLedgerTest, ALostRegistrationIsFound) {
  ledger.unknown(1);
  EXPECT_EQ(found(), 1U);
  EXPECT_EQ(ledger.listed({{.subject = "odds", .id = 1, .schema = "a"}}), 0U);
  EXPECT_EQ(found(), 2U);
  ledger.acknowledged({.subject = "bets", .id = 5, .schema = "a"});
  EXPECT_EQ(found(), 3U);
}

TEST_F(SchemaLedgerTest, ARegistrationAtRiskMayGoAndItsSchemaGetsANewId) {
  acknowledge_at_risk(second);
  ledger.unknown(2);
  EXPECT_EQ(ledger.listed({first}), 1U);
  ledger.acknowledged({.subject = "bets", .id = 100'002, .schema = "b"});
  EXPECT_EQ(found(), 0U) << problems.texts().front();
}

TEST_F(SchemaLedgerTest, TheIdOfALostSchemaIsNeverGivenAgain) {
  acknowledge_at_risk(second);
  ledger.acknowledged({.subject = "bets", .id = 2, .schema = "c"});
  EXPECT_EQ(found(), 1U);
}

TEST_F(SchemaLedgerTest, ARepeatedRegistrationDoesNotComeAtRisk) {
  acknowledge_at_risk(first);
  EXPECT_EQ(ledger.listed({}), 0U);
  EXPECT_EQ(found(), 1U);
}

}  // namespace
}  // namespace moldau::sim
