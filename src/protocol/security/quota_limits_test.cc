#include "security/quota_limits.h"

#include <gtest/gtest.h>

namespace moldau::security {
namespace {

// "limit for owner's user/owner's client id".
std::string found(const QuotaLimits& limits, std::string_view user, std::string_view client_id) {
  const auto limit = limits.find(user, client_id);
  if (!limit) return "none";
  return std::to_string(static_cast<int>(limit->a_second)) + " for " + limit->owner.user + "/" +
         limit->owner.client_id;
}

// Each form alone wins over all that come after it.
TEST(QuotaLimits, TheMostPreciseOneWins) {
  const std::vector<QuotaSubject> forms = {
      {.user = "ann", .client_id = "app"}, {.user = "ann", .client_id = ""},
      {.user = "ann", .client_id = {}},    {.user = "", .client_id = "app"},
      {.user = "", .client_id = ""},       {.user = "", .client_id = {}},
      {.user = {}, .client_id = "app"},    {.user = {}, .client_id = ""}};
  const std::vector<std::string> expected = {"1 for ann/app", "2 for ann/app", "3 for ann/",
                                             "4 for ann/app", "5 for ann/app", "6 for ann/",
                                             "7 for /app",    "8 for /app"};
  QuotaLimits limits;
  EXPECT_TRUE(limits.empty());
  for (std::size_t i = forms.size(); i-- > 0;) {
    limits.set(forms[i], static_cast<double>(i + 1));
    EXPECT_EQ(found(limits, "ann", "app"), expected[i]);
  }
  EXPECT_FALSE(limits.empty());
  EXPECT_EQ(found(limits, "ann", "other"), "2 for ann/other");
  EXPECT_EQ(found(limits, "bob", "app"), "4 for bob/app");
  EXPECT_EQ(found(limits, "bob", "other"), "5 for bob/other");
  // Without a client id only the user's own limits are left.
  EXPECT_EQ(found(limits, "ann", ""), "3 for ann/");
  EXPECT_EQ(found(limits, "bob", ""), "6 for bob/");
}

TEST(QuotaLimits, WhoIsNotMeantHasNone) {
  QuotaLimits limits;
  limits.set({.user = "ann", .client_id = "app"}, 1);
  limits.set({.user = {}, .client_id = "tool"}, 2);
  EXPECT_EQ(found(limits, "ann", "other"), "none");
  EXPECT_EQ(found(limits, "bob", "app"), "none");
  EXPECT_EQ(found(limits, "ann", ""), "none");
  EXPECT_EQ(found(limits, "bob", "tool"), "2 for /tool");
}

}  // namespace
}  // namespace moldau::security
