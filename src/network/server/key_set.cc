#include "server/key_set.h"

#include <utility>

#include "base/backoff.h"
#include "base/result.h"
#include "rt/sleep.h"

namespace moldau::broker {

KeySet::KeySet(rt::Loop& loop, KeySetSettings settings, FetchFromProvider fetch,
               rt::StopToken token)
    : loop_(&loop),
      settings_(std::move(settings)),
      fetch_(fetch),
      token_(token),
      keys_(std::make_shared<const security::SigningKeys>()),
      refreshing_(loop) {}

rt::Task<std::expected<void, std::string>> KeySet::fetch_once() {
  const std::string text = CO_TRY(co_await fetch_(loop_, settings_.request, token_));
  auto keys = security::parse_key_set(text);
  if (!keys) {
    co_return std::unexpected("cannot use " + settings_.request.url.to_string() + ": " +
                              std::string(keys.error()));
  }
  keys_.store(std::make_shared<const security::SigningKeys>(std::move(*keys)));
  co_return {};
}

rt::Task<std::expected<void, std::string>> KeySet::load() {
  const bool is_file = settings_.request.url.scheme == security::ProviderUrl::Scheme::kFile;
  const base::Instant end = loop_->now() + settings_.backoff_max;
  for (base::Backoff backoff(settings_.backoff, base::Duration::max());;) {
    const base::Duration pause = backoff.next();
    auto fetched = co_await fetch_once();
    if (fetched || is_file || loop_->now() + pause > end) co_return fetched;
    if (!co_await rt::sleep_for(*loop_, pause, token_)) co_return fetched;
  }
}

rt::Task<> KeySet::refresh_unless_fresh() {
  const auto turn = co_await refreshing_.lock();
  if (refreshed_ && loop_->now() - *refreshed_ < kKeySetPauseMin) co_return;
  if (const auto fetched = co_await fetch_once(); !fetched) warn(fetched.error());
  refreshed_ = loop_->now();
}

rt::Task<> KeySet::keep_fresh(std::shared_ptr<KeySet> set) {
  while (co_await rt::sleep_for(*set->loop_, set->settings_.refresh, set->token_)) {
    if (set.use_count() == 1) co_return;
    if (const auto loaded = co_await set->load(); !loaded) set->warn(loaded.error());
  }
}

void KeySet::warn(const std::string& why) const {
  if (token_.stop_requested()) return;
  LOG_WARN(loop_->log(), "login", "the keys for bearer tokens stay as they were: {error}", why);
}

}  // namespace moldau::broker
