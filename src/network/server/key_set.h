// KeySet keeps the keys that sign bearer tokens, from a file or an identity provider. It fetches
// them anew at a steady pace, and when a token names a key that it lacks, but then at most once in
// kKeySetPauseMin. When a fetch fails, the keys that it has stay in force. It lives on loop 0.
#pragma once

#include <chrono>
#include <expected>
#include <memory>
#include <optional>
#include <string>

#include "rt/loop.h"
#include "rt/published.h"
#include "rt/stop.h"
#include "rt/sync.h"
#include "rt/task.h"
#include "security/jwt.h"
#include "server/login_settings.h"

namespace moldau::broker {

inline constexpr base::Duration kKeySetPauseMin = std::chrono::seconds(5);

// The body of a response or the content of a file; else a sentence.
using FetchFromProvider = rt::Task<std::expected<std::string, std::string>> (*)(
    rt::Loop* loop, security::ProviderRequest request, rt::StopToken token);

class KeySet {
 public:
  KeySet(rt::Loop& loop, KeySetSettings settings, FetchFromProvider fetch, rt::StopToken token);

  // Any loop. Empty before the first fetch.
  [[nodiscard]] std::shared_ptr<const security::SigningKeys> keys() const { return keys_.load(); }
  [[nodiscard]] const KeySetSettings& settings() const { return settings_; }

  // Tries again with the settings' backoff.
  rt::Task<std::expected<void, std::string>> load();
  // For a token with an unknown key.
  rt::Task<> refresh_unless_fresh();
  // Until the token stops, or nobody else holds the set.
  static rt::Task<> keep_fresh(std::shared_ptr<KeySet> set);

 private:
  rt::Task<std::expected<void, std::string>> fetch_once();
  void warn(const std::string& why) const;

  rt::Loop* loop_;
  KeySetSettings settings_;
  FetchFromProvider fetch_;
  rt::StopToken token_;
  rt::Published<security::SigningKeys> keys_;
  rt::Mutex refreshing_;
  std::optional<base::Instant> refreshed_;  // for a token
};

}  // namespace moldau::broker
