#include "node/plain_tokens.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <optional>
#include <vector>

#include "apis/admin/config_resources.h"
#include "apis/ask_as.h"
#include "rt/sleep.h"
#include "security/scram.h"
#include "wire/plain_token_tag.h"

namespace moldau::broker {
namespace {

constexpr std::array kPlainUserTags{wire::kPlainTokenTag, wire::kPlainOwnerTag};

std::vector<wire::DelegationTokenRecord> tokens_without_user(const BrokerServices& broker,
                                                             const Logins& logins) {
  const ImagePtr image = broker.image();
  std::vector<wire::DelegationTokenRecord> tokens;
  for (const auto& [id, token] : image->tokens()) {
    auto login = wire::plain_login_in(token.unknown_tags, wire::kPlainTokenTag);
    if (!login) login = wire::plain_login_in(token.unknown_tags, wire::kPlainOwnerTag);
    if (!login || login->node != broker.config().node_id) continue;
    const Account account{.kind = Account::Kind::kDelegationToken, .name = id};
    if (logins.standing_of(account, {}) == Standing::kDeleted) tokens.push_back(token);
  }
  if (tokens.empty()) return tokens;
  // A stored value that cannot be used hides the users only until it is mended.
  const config::Layers layers = layers_of(broker.shard(0), *image);
  const bool may_hide_listeners = !config::load_anew(layers).ok();
  const bool may_hide_users = may_hide_listeners || !logins.try_out(broker.config().layers, layers);
  std::erase_if(tokens, [&](const wire::DelegationTokenRecord& token) {
    return std::ranges::any_of(kPlainUserTags, [&](std::uint32_t tag) {
      const auto login = wire::plain_login_in(token.unknown_tags, tag);
      if (!login) return false;
      const ListenerLoginsRef listener = logins.of(login->listener);
      if (listener == nullptr) return may_hide_listeners;
      // Such a value leaves at most the node's own user.
      return may_hide_users && listener->settings.plain_users.size() <= 1;
    });
  });
  return tokens;
}

// In its owner's name, which controllers of every release take. False when none responds.
rt::Task<bool> revoke_token(BrokerServices* broker, wire::DelegationTokenRecord token) {
  RequestContext owner;
  owner.principal.name = token.owner.substr(token.owner.find(':') + 1);
  wire::ExpireDelegationTokenRequest request;
  request.hmac = base::SharedBytes::copy_of(
      security::token_hmac(broker->config().tokens.secret.reveal(), token.token_id));
  request.expiry_time_period_ms = base::Milliseconds64(-1);
  const auto told = co_await ask_controller_as(&broker->shard(0), owner, request, base::kNever);
  if (told && told->error_code == wire::ErrorCode::kNone) {
    LOG_INFO(broker->loop0().log(), "login",
             "revoked the delegation token {token} of {principal}: its PLAIN user was removed",
             token.token_id, token.owner);
  }
  co_return told && !wire::is_retriable(told->error_code);
}

}  // namespace

rt::Task<> revoke_plain_tokens(BrokerServices* broker, const Logins* logins, rt::StopToken stop) {
  constexpr base::Duration kLook = std::chrono::milliseconds(200);
  std::optional<std::uint64_t> done;
  while (co_await rt::sleep_for(broker->loop0(), kLook, stop)) {
    if (!broker->serving() || !logins->is_current() || done == logins->version()) continue;
    done = logins->version();
    for (const wire::DelegationTokenRecord& token : tokens_without_user(*broker, *logins)) {
      if (!stop.stop_requested() && co_await revoke_token(broker, token)) continue;
      done.reset();
      break;
    }
  }
}

}  // namespace moldau::broker
