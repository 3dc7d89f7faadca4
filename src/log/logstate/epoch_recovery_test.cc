// Which epochs a start takes from whole and from damaged batches.
#include "logstate/epoch_recovery.h"

#include <string_view>
#include <vector>

#include <gtest/gtest.h>

namespace moldau::logstate {
namespace {

TEST(EpochRecovery, BelievesANewEpochOnlyWithoutContradiction) {
  struct Row {
    std::string_view name;
    int saved_below;  // the file says that epoch 2 starts at offset 0
    std::vector<int> stored;
    std::vector<int> wanted;
  };
  const std::vector<Row> rows = {
      {"whole, an epoch a batch", 1, {2, 3, 5, 9}, {2, 3, 5, 9}},
      {"too high in the middle", 0, {2, 66, 2, 2, 3}, {2, 2, 2, 2, 3}},
      {"too high before the last", 0, {2, 66, 2}, {2, 2, 2}},
      {"too high at an epoch's end", 0, {2, 66, 5, 5}, {2, 2, 5, 5}},
      {"too high at an epoch's start", 0, {2, 69, 5, 5}, {2, 5, 5, 5}},
      {"too low behind an epoch's start", 0, {2, 5, 4, 5}, {2, 5, 5, 5}},
      {"below the epoch before", 0, {2, 5, 1}, {2, 5, 5}},
      {"negative", 0, {2, 5, -9, 5}, {2, 5, 5, 5}},
      {"the last, which the file covers", 3, {2, 2, 3}, {2, 2, 2}},
      {"two that the file covers", 3, {2, 6, 66}, {2, 2, 2}},
      {"the file's last, before a new epoch", 2, {2, 3, 7}, {2, 2, 7}},
      {"two batches outvote the file", 3, {2, 3, 3}, {2, 3, 3}},
  };
  for (const Row& row : rows) {
    LeaderEpochCache epochs;
    epochs.assign(base::LeaderEpoch(2), base::Offset(0));
    EpochRecovery recovery(epochs);
    recovery.set_saved_below(base::Offset(row.saved_below));
    for (int walk = 0; walk < 2; ++walk) {
      int offset = 0;
      for (const int epoch : row.stored) {
        recovery.add({.epoch = base::LeaderEpoch(epoch), .start_offset = base::Offset(offset++)});
      }
    }
    recovery.finish();
    int offset = 0;
    for (const int epoch : row.wanted) {
      EXPECT_EQ(epochs.epoch_for_offset(base::Offset(offset++)), base::LeaderEpoch(epoch))
          << row.name;
    }
    EXPECT_EQ(recovery.changed_cache(), row.wanted.back() != 2) << row.name;
  }
}

TEST(EpochRecovery, DropsAnEpochOfTheFileThatNeverGotARecord) {
  // The file says that epoch 2 starts at offset 0, and epoch 7 at offset 1.
  const auto epoch_at_1 = [](int saved_below, const std::vector<int>& stored) {
    LeaderEpochCache epochs;
    epochs.assign(base::LeaderEpoch(2), base::Offset(0));
    epochs.assign(base::LeaderEpoch(7), base::Offset(1));
    EpochRecovery recovery(epochs);
    recovery.set_saved_below(base::Offset(saved_below));
    int offset = 0;
    for (const int epoch : stored) {
      recovery.add({.epoch = base::LeaderEpoch(epoch), .start_offset = base::Offset(offset++)});
    }
    recovery.finish();
    return epochs.epoch_for_offset(base::Offset(1));
  };
  EXPECT_EQ(epoch_at_1(1, {2, 2}), base::LeaderEpoch(2));
  EXPECT_EQ(epoch_at_1(1, {2, 3, 3, 8}), base::LeaderEpoch(3));
  EXPECT_EQ(epoch_at_1(2, {2, 3}), base::LeaderEpoch(7)) << "the file is younger than the batch";
  EXPECT_EQ(epoch_at_1(1, {2, 7, 3}), base::LeaderEpoch(7)) << "the epoch has a record";
  EXPECT_EQ(epoch_at_1(1, {2, 1}), base::LeaderEpoch(7)) << "epochs never fall";
}

}  // namespace
}  // namespace moldau::logstate
