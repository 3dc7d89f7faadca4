// The transitions of a log's state.
#include "storage/internal/log/log_status.h"

#include <gtest/gtest.h>

namespace moldau::storage::internal {
namespace {

TEST(LogStatus, AClosingLogNeverOpensAgain) {
  for (const LogStatus from :
       {LogStatus::kClosing, LogStatus::kClosingTruncating, LogStatus::kLeft}) {
    for (int event = 0; event <= static_cast<int>(LogEvent::kCloseBegins); ++event) {
      const LogStatus to = next_status(from, static_cast<LogEvent>(event)).value_or(from);
      EXPECT_TRUE(to == LogStatus::kClosing || to == LogStatus::kClosingTruncating ||
                  to == LogStatus::kLeft)
          << event;
    }
  }
}

TEST(LogStatus, ATruncationAndTheEndOfAMoveExcludeEachOther) {
  EXPECT_EQ(next_status(LogStatus::kTruncating, LogEvent::kMoveFinishes), std::nullopt);
  EXPECT_EQ(next_status(LogStatus::kTruncating, LogEvent::kTruncationBegins), std::nullopt);
  EXPECT_EQ(next_status(LogStatus::kLeaving, LogEvent::kTruncationBegins), std::nullopt);
  EXPECT_EQ(next_status(LogStatus::kTruncating, LogEvent::kMoveLetsGo), LogStatus::kTruncating);
}

}  // namespace
}  // namespace moldau::storage::internal
