#include "server/key_set.h"

#include <algorithm>
#include <utility>

#include "base/result.h"
#include "base/text.h"
#include "rt/sleep.h"

namespace moldau::broker {
namespace {

constexpr base::Duration kEmptyKeySetFresh = std::chrono::seconds(10);

bool is_in_a_file(const KeySetSettings& settings) {
  return settings.request.url.scheme == security::ProviderUrl::Scheme::kFile;
}

struct KeySetSource {
  rt::Task<rt::Leased<security::SigningKeys>> operator()(rt::Loop* loop,
                                                         rt::StopToken token) const {
    const std::string text = CO_TRY(co_await fetch(loop, settings.request, token));
    auto keys = security::parse_key_set(text);
    if (!keys) {
      // A proxy may serve a page of its own, with the status 200, while the provider is down.
      const bool is_page =
          !is_in_a_file(settings) && !base::trim(text, base::kWhitespace).starts_with('{');
      co_return std::unexpected("cannot use " + settings.request.url.to_string() + ": " +
                                std::string(keys.error()) +
                                (is_page ? security::kTemporaryMark : ""));
    }
    rt::Lease<security::SigningKeys> lease{
        .value = std::make_shared<const security::SigningKeys>(std::move(*keys)),
        .fresh_for = settings.refresh};
    if (lease.value->empty()) {
      // Nobody can log in, which operators have to hear of.
      lease.fresh_for = std::min<base::Duration>(settings.refresh, kEmptyKeySetFresh);
      lease.ends = base::Timestamp(0);
      lease.ending = "the key set has no usable key, so it";
    }
    co_return lease;
  }

  KeySetSettings settings;
  FetchFromProvider fetch = nullptr;
};

}  // namespace

KeySet hold_key_set(const std::string& listener, const KeySetSettings& settings,
                    FetchFromProvider fetch) {
  return {{.holder = "listener " + listener,
           .kind = "signing keys",
           .pause_min = settings.backoff,
           .pause_max = std::clamp<base::Duration>(settings.backoff_max, std::chrono::seconds(1),
                                                   settings.refresh)},
          KeySetSource{.settings = settings, .fetch = fetch},
          // Until a fetch succeeds nobody can log in, which is as grave as an expiry.
          {.value = nullptr,
           .ends = base::Timestamp(0),
           .ending = "no key has been fetched yet, so the key set"}};
}

rt::Task<std::expected<void, std::string>> load_key_set(rt::Loop* loop, KeySet set,
                                                        KeySetSettings settings,
                                                        rt::StopToken token) {
  const base::Instant end = loop->now() + settings.backoff_max;
  for (;;) {
    const auto keys = co_await set.get(loop, token);
    if (keys && (*keys)->empty() && is_in_a_file(settings)) {
      co_return std::unexpected("cannot use " + settings.request.url.to_string() +
                                ": it has no signing key that is RSA with 2048 bits or more, or on "
                                "P-256, P-384, P-521, Ed25519 or Ed448");
    }
    if (keys || security::may_be_temporary(keys.error())) co_return {};
    if (is_in_a_file(settings) || set.due_at() > end ||
        !co_await rt::sleep_until(*loop, set.due_at(), token)) {
      co_return std::unexpected(keys.error());
    }
  }
}

}  // namespace moldau::broker
