// The table of sessions, and cookies.
#include "web/internal/sessions.h"

#include <algorithm>
#include <utility>

#include "security/digest.h"

namespace moldau::web {
namespace {

std::string session_key(std::string_view token) {
  return security::digest_of(security::Digest::kSha256, token);
}

}  // namespace

void Sessions::begin(std::string_view token, Session session) {
  const auto is_own = [&](const auto& entry) {
    return entry.second.principal.to_string() == session.principal.to_string();
  };
  const bool user_is_full =
      std::cmp_greater_equal(std::ranges::count_if(sessions_, is_own), kSessionsOfUserMax);
  if (user_is_full || sessions_.size() >= kSessionsMax) {
    sessions_.erase(std::ranges::min_element(sessions_, {}, [&](const auto& entry) {
      return user_is_full && !is_own(entry) ? base::kNever : entry.second.begun;
    }));
  }
  sessions_[session_key(token)] = std::move(session);
}

Session* Sessions::find(std::string_view token, base::Instant now) {
  std::erase_if(sessions_,
                [now](const auto& entry) { return now - entry.second.begun >= kSessionTimeMax; });
  const auto found = sessions_.find(session_key(token));
  return found == sessions_.end() ? nullptr : &found->second;
}

void Sessions::end(std::string_view token) { sessions_.erase(session_key(token)); }

std::optional<std::string> cookie_value(std::string_view header, std::string_view name) {
  while (!header.empty()) {
    std::string_view pair = header.substr(0, header.find(';'));
    header.remove_prefix(std::min(header.size(), pair.size() + 1));
    pair.remove_prefix(std::min(pair.size(), pair.find_first_not_of(' ')));
    if (pair.starts_with(name) && pair.substr(name.size()).starts_with('=')) {
      return std::string(pair.substr(name.size() + 1));
    }
  }
  return std::nullopt;
}

}  // namespace moldau::web
