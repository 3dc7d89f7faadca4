// The limits and the end of sessions; cookies.
#include "web/internal/sessions.h"

#include <gtest/gtest.h>

namespace moldau::web {
namespace {

Session session_of(std::string user, std::size_t second) {
  const base::Instant at{std::chrono::seconds(second)};
  return {.principal = {.name = std::move(user)}, .authorization = {}, .begun = at, .checked = at};
}

TEST(Sessions, EndByLogoutAndByTime) {
  Sessions sessions;
  sessions.begin("a", session_of("alice", 0));
  sessions.begin("b", session_of("bob", 1));
  EXPECT_EQ(sessions.find("c", {}), nullptr);
  EXPECT_EQ(sessions.find("a", {})->principal.name, "alice");
  EXPECT_EQ(sessions.find("a", {kSessionTimeMax}), nullptr);
  EXPECT_NE(sessions.find("b", {kSessionTimeMax}), nullptr);
  sessions.end("b");
  EXPECT_EQ(sessions.find("b", {}), nullptr);
}

TEST(Sessions, AUserWhoLogsInOftenEndsOnlyItsOwn) {
  Sessions sessions;
  sessions.begin("first", session_of("alice", 0));
  for (std::size_t i = 1; i <= 2 * kSessionsMax; ++i) {
    sessions.begin(std::to_string(i), session_of("bob", i));
  }
  EXPECT_NE(sessions.find("first", {}), nullptr);
  EXPECT_EQ(sessions.find(std::to_string(2 * kSessionsMax - kSessionsOfUserMax), {}), nullptr);
  EXPECT_NE(sessions.find(std::to_string(2 * kSessionsMax - kSessionsOfUserMax + 1), {}), nullptr);
}

TEST(Sessions, TheOldestGivesWayAtTheLimit) {
  Sessions sessions;
  for (std::size_t i = 0; i <= kSessionsMax; ++i) {
    sessions.begin(std::to_string(i), session_of(std::to_string(i), i));
  }
  EXPECT_EQ(sessions.find("0", {}), nullptr);
  EXPECT_NE(sessions.find("1", {}), nullptr);
}

TEST(Cookies, AreFoundByTheirWholeName) {
  const std::string_view header = "moldau-10=a; x; moldau-1=b==;y=moldau-2=c";
  EXPECT_EQ(cookie_value(header, "moldau-1"), "b==");
  EXPECT_EQ(cookie_value(header, "moldau-10"), "a");
  EXPECT_EQ(cookie_value(header, "moldau-2"), std::nullopt);
  EXPECT_EQ(cookie_value(header, "x"), std::nullopt);
}

}  // namespace
}  // namespace moldau::web
