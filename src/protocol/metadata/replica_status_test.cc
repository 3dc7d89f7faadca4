#include "metadata/replica_status.h"

#include <string>

#include <gtest/gtest.h>

#include "metadata/withdrawn_directory.h"

namespace moldau::metadata {
namespace {

std::string cell_of(ReplicaStatus status, Election election) {
  const auto mandate = may_lead(status, election);
  if (!mandate) return "no";
  if (*mandate == Mandate::kNominated) return "once online";
  return *mandate == Mandate::kClean ? "yes" : "unclean";
}

std::string row_of(ReplicaStatus status) {
  using enum Election;
  EXPECT_EQ(may_lead(status, kPreferred), may_lead(status, kOnline));
  std::string row = cell_of(status, kOnline);
  for (const Election each : {kUnclean, kRequested, kDesignated}) {
    row += " | " + cell_of(status, each);
  }
  return row;
}

// The table "Who may lead" of docs/internals/elections.md.
// Guards: empty-disk, restored-disk
TEST(ReplicaStatus, WhoMayLead) {
  const std::pair<Records, const char*> rows[] = {
      {Records::kInSync, "yes | yes | yes | yes"},
      {Records::kEligible, "yes | yes | yes | yes"},
      {Records::kLastLeader, "unclean | unclean | unclean | unclean"},
      {Records::kBehind, "no | unclean | unclean | unclean"},
      {Records::kNew, "no | no | unclean | unclean"},
      {Records::kLost, "no | no | no | unclean"},
  };
  for (const auto& [records, row] : rows) {
    EXPECT_EQ(row_of({records, Presence::kActive}), row);
    EXPECT_EQ(row_of({records, Presence::kWithdrawn}), "no | no | once online | once online");
    EXPECT_EQ(row_of({records, Presence::kFenced}), "no | no | no | no");
  }
}

TEST(ReplicaStatus, WhatThePartitionKnowsOfAReplica) {
  const base::BrokerId self[] = {base::BrokerId(1)};
  const base::BrokerId other[] = {base::BrokerId(2)};
  const base::BrokerId both[] = {self[0], other[0]};
  const std::pair<Candidates, Records> rows[] = {
      {{.isr = both}, Records::kInSync},
      {{.eligible = both}, Records::kEligible},
      {{.isr = other, .eligible = self}, Records::kBehind},
      {{.last_known_elr = self}, Records::kLastLeader},
      {{.eligible = other, .last_known_elr = self}, Records::kBehind},
      {{.isr = other, .last_known_elr = self}, Records::kBehind},
      {{.last_known_elr = both}, Records::kBehind},
      {{.adding = self}, Records::kNew},
      {{.isr = self, .adding = self}, Records::kInSync},
      {{.isr = other, .eligible = self, .adding = self}, Records::kBehind},
      {{}, Records::kBehind},
  };
  for (const auto& [candidates, records] : rows) {
    const auto status = [&](bool active, Place place) {
      return status_of(candidates, self[0], {.active = active, .place = place});
    };
    EXPECT_EQ(status(true, Place::kOnline), (ReplicaStatus{records, Presence::kActive}));
    EXPECT_EQ(status(true, Place::kWithdrawn), (ReplicaStatus{records, Presence::kWithdrawn}));
    EXPECT_EQ(status(false, Place::kWithdrawn), (ReplicaStatus{records, Presence::kFenced}));
    EXPECT_EQ(status(true, Place::kLost), (ReplicaStatus{Records::kLost, Presence::kActive}));
  }
}

TEST(ReplicaStatus, WhatADirectoryIdSays) {
  const base::DirectoryId own(base::Uuid{.msb = 7, .lsb = 1});
  const base::DirectoryId gone(base::Uuid{.msb = 7, .lsb = 2});
  const BrokerRegistration broker{.log_dirs = {own}};
  const std::pair<base::DirectoryId, Place> rows[] = {
      {own, Place::kOnline},
      {base::kDirectoryUnassigned, Place::kOnline},
      {base::kDirectoryMigrating, Place::kOnline},
      {withdrawn_from(own), Place::kWithdrawn},
      {gone, Place::kLost},
      {withdrawn_from(gone), Place::kLost},
      {base::kDirectoryLost, Place::kLost},
  };
  for (const auto& [recorded, place] : rows) EXPECT_EQ(place_of(broker, recorded), place);
}

}  // namespace
}  // namespace moldau::metadata
