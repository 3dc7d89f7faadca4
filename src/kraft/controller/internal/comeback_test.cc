// The table "a broker comes back" of docs/internals/elections.md.
#include "controller/internal/comeback.h"

#include <gtest/gtest.h>

#include "metadata/withdrawn_directory.h"

namespace moldau::controller {
namespace {

TEST(Comeback, WhatAReplicaHasKept) {
  using enum LastRun;
  constexpr base::DirectoryId kOwn{base::Uuid{.msb = 7, .lsb = 1}};
  constexpr base::DirectoryId kOther{base::Uuid{.msb = 7, .lsb = 2}};
  constexpr base::DirectoryId kUnplaced = base::kDirectoryUnassigned;
  struct Row {
    const char* broker;
    Comeback comeback;
    base::DirectoryId recorded;
    Kept replicated;
    Kept alone;
  };
  const Row rows[] = {
      {"stopped cleanly", {kStoppedCleanly}, kOwn, Kept::kAll, Kept::kAll},
      {"crashed, with syncs", {kSyncedItsWrites}, kOwn, Kept::kAll, Kept::kAll},
      {"crashed, without syncs", {kUnknown}, kOwn, Kept::kMaybeLess, Kept::kMaybeLess},
      // The id of a directory that is gone keeps its replicas offline.
      {"lacks a directory", {kSyncedItsWrites, true}, kOwn, Kept::kAll, Kept::kAll},
      {"lacks one, unplaced", {kSyncedItsWrites, true}, kUnplaced, Kept::kUnknown, Kept::kUnknown},
      {"restored", {kSyncedItsWrites, false, {kOwn}}, kOwn, Kept::kUnknown, Kept::kMaybeLess},
      {"restored, withdrawn",
       {kSyncedItsWrites, false, {kOwn}},
       metadata::withdrawn_from(kOwn),
       Kept::kUnknown,
       Kept::kMaybeLess},
      {"restored another directory",
       {kSyncedItsWrites, false, {kOther}},
       kOwn,
       Kept::kMaybeLess,
       Kept::kMaybeLess},
      {"restored one, unplaced",
       {kSyncedItsWrites, false, {kOther}},
       kUnplaced,
       Kept::kUnknown,
       Kept::kMaybeLess},
  };
  for (const Row& row : rows) {
    EXPECT_EQ(kept_after(row.comeback, row.recorded, true), row.replicated) << row.broker;
    EXPECT_EQ(kept_after(row.comeback, row.recorded, false), row.alone) << row.broker;
  }
}

}  // namespace
}  // namespace moldau::controller
