// Sessions remembers who has logged in to the pages, so that a browser keeps no password. A session
// holds the header with which it logged in: checking that again ends the sessions of a user who is
// removed, whose password has changed, or whose token has expired. Pure.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/secret.h"
#include "base/time.h"
#include "node/admin.h"

namespace moldau::web {

inline constexpr std::size_t kSessionsMax = 1024;
// So that one user cannot end the sessions of all others.
inline constexpr std::size_t kSessionsOfUserMax = 16;
inline constexpr auto kSessionTimeMax = std::chrono::hours(12);
inline constexpr auto kLoginCheckPeriod = std::chrono::minutes(1);

struct Session {
  broker::Principal principal;
  base::Secret authorization;
  base::Instant begun;
  base::Instant checked;
  std::uint64_t logins_version = 0;  // at that check
};

class Sessions {
 public:
  // At a limit the oldest session ends.
  void begin(std::string_view token, Session session);
  // Valid until the next call.
  [[nodiscard]] Session* find(std::string_view token, base::Instant now);
  void end(std::string_view token);

 private:
  // By the token's hash, so that the time of a search tells nothing about tokens.
  std::map<std::string, Session> sessions_;
};

// The value of one cookie in a Cookie header.
[[nodiscard]] std::optional<std::string> cookie_value(std::string_view header,
                                                      std::string_view name);

}  // namespace moldau::web
