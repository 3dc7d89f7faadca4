#include "security/quota_table.h"

#include <string>

#include <gtest/gtest.h>

namespace moldau::security {
namespace {

using namespace std::chrono_literals;

// Counts how often one is looked at.
struct Watched {
  static inline std::size_t looks = 0;
  bool known = false;
  bool over = false;
  [[nodiscard]] bool expired(const QuotaWindows&, base::Instant) const {
    ++looks;
    return over;
  }
};

class QuotaTableTest : public ::testing::Test {
 protected:
  Watched* add(std::size_t number) {
    return table.find_or_add({.user = std::to_string(number), .client_id = {}}, windows, now);
  }
  void add_all(std::size_t count) {
    for (std::size_t i = 0; i < count; ++i) ASSERT_NE(add(i), nullptr);
  }
  QuotaTable<Watched> table;
  QuotaWindows windows;
  base::Instant now{1h};
};

TEST_F(QuotaTableTest, ForgetsOnlyWhatIsOver) {
  for (std::size_t i = 0; i < kQuotaOwnersLook; ++i) *add(i) = {.known = true, .over = i > 0};
  ASSERT_NE(add(kQuotaOwnersLook), nullptr);
  EXPECT_TRUE(table.take({.user = "0", .client_id = {}}).known);
  EXPECT_FALSE(table.take({.user = "1", .client_id = {}}).known);
}

// Regression: a full table was gone through at each request.
TEST_F(QuotaTableTest, AFullTableIsGoneThroughOnceInAWindow) {
  add_all(kQuotaOwnersMax);
  now = now + windows.length;
  EXPECT_EQ(add(kQuotaOwnersMax), nullptr);
  const std::size_t looks = Watched::looks;
  EXPECT_EQ(add(kQuotaOwnersMax), nullptr);
  EXPECT_NE(add(0), nullptr);
  EXPECT_EQ(Watched::looks, looks);
  add(0)->over = true;
  now = now + windows.length;
  EXPECT_NE(add(kQuotaOwnersMax), nullptr) << "one has gone";
  EXPECT_EQ(Watched::looks, looks + kQuotaOwnersMax);
}

TEST_F(QuotaTableTest, LongNamesHaveALimitInBytes) {
  const auto add_long = [&](std::size_t number) {
    return table.find_or_add(
        {.user = std::to_string(number), .client_id = std::string(30'000, 'c')}, windows, now);
  };
  std::size_t count = 0;
  while (add_long(count) != nullptr) ++count;
  EXPECT_EQ(count, kQuotaNameBytesMax / 30'003);
  add_long(0)->over = true;
  now = now + windows.length;
  EXPECT_NE(add_long(count), nullptr);
}

}  // namespace
}  // namespace moldau::security
