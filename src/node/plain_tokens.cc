#include "node/plain_tokens.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "apis/admin/config_resources.h"
#include "apis/ask_as.h"
#include "apis/broker_services.h"
#include "config/principal.h"
#include "rt/cluster_time.h"
#include "rt/sleep.h"
#include "security/scram.h"
#include "server/edge_users.h"
#include "server/logins.h"
#include "wire/plain_token_tag.h"

namespace moldau::broker {
namespace {

struct LinkedEdge {
  std::vector<wire::PlainLogin> places;
  std::set<std::string> users;
  // A later token may be of a new user, whom only another edge at that address has so far.
  base::Timestamp started;
};

// The PLAIN users of an edge or else of this node, at one moment.
class PlainHome {
 public:
  PlainHome(const ApiContext& shard, const metadata::Image& image, const LinkedEdge* edge)
      : shard_(&shard), edge_(edge), layers_(layers_of(shard, image)) {
    for (const wire::PlainUser& user : shard.logins().plain_users()) {
      listeners_.emplace(user.name, user.listener);
    }
  }

  [[nodiscard]] std::optional<wire::PlainLogin> place_of(const std::string& user) const {
    const auto own = listeners_.find(user);
    if (own == listeners_.end()) {
      if (edge_ != nullptr && edge_->users.contains(user)) return edge_->places.front();
    } else if (edge_ == nullptr) {
      return wire::PlainLogin{.node = shard_->node_id(), .listener = own->second};
    }
    return std::nullopt;
  }

  bool has_lost(const std::string& user, const wire::PlainLogin& login, base::Timestamp issued) {
    if (listeners_.contains(user)) return false;
    if (edge_ != nullptr) {
      return issued <= edge_->started && std::ranges::count(edge_->places, login) > 0 &&
             !edge_->users.contains(user);
    }
    if (login.node != shard_->node_id()) return false;
    const auto [named, is_new] = named_.try_emplace({login.listener, user});
    if (is_new) named->second = shard_->logins().names_plain_user(layers_, login.listener, user);
    return !named->second;
  }

 private:
  const ApiContext* shard_;
  const LinkedEdge* edge_;
  config::Layers layers_;
  std::map<std::string, std::string> listeners_;               // of this node, by user
  std::map<std::pair<std::string, std::string>, bool> named_;  // by listener and user
};

struct TokenChores {
  std::map<std::string, std::string> revoke;  // the owner, by the token's id
  std::map<std::string, wire::UnknownTags> bind;
};

TokenChores token_chores(const ApiContext& shard, const LinkedEdge* edge) {
  const ImagePtr image = shard.broker().image();
  TokenChores chores;
  if (image->tokens().empty()) return chores;
  PlainHome home(shard, *image, edge);
  for (const auto& [id, token] : image->tokens()) {
    for (const std::uint32_t tag : {wire::kPlainTokenTag, wire::kPlainOwnerTag}) {
      if (tag == wire::kPlainOwnerTag && token.owner == token.requester) continue;
      const std::string& principal = tag == wire::kPlainTokenTag ? token.requester : token.owner;
      const auto parts = config::parse_principal(principal).value_or(config::PrincipalParts());
      const Account user{.kind = Account::Kind::kScram, .name = std::string(parts.name)};
      // The controller revokes the tokens of a SCRAM user.
      if (standing_in(*image, user) != Standing::kDeleted) continue;
      if (const auto login = wire::plain_login_in(token.unknown_tags, tag)) {
        if (home.has_lost(user.name, *login, token.issue_timestamp))
          chores.revoke[id] = token.owner;
      } else if (const auto place = home.place_of(user.name)) {
        chores.bind[id].push_back(wire::plain_login_tag(tag, *place));
      }
    }
  }
  return chores;
}

template <class Message>
rt::Task<wire::ErrorCode> ask_about_token(ApiContext* shard, std::string principal, std::string id,
                                          Message request) {
  constexpr std::int16_t kFirstWithTags = 2;
  constexpr base::Duration kWait = std::chrono::seconds(5);
  RequestContext asker;
  const auto parts = config::parse_principal(principal).value_or(config::PrincipalParts());
  asker.principal = {.type = std::string(parts.type), .name = std::string(parts.name)};
  request.hmac =
      base::SharedBytes::copy_of(security::token_hmac(shard->logins().token_secret().reveal(), id));
  const auto told = co_await ask_controller_as(shard, asker, std::move(request),
                                               shard->loop().now() + kWait, kFirstWithTags);
  co_return told ? told->error_code : wire::ErrorCode::kRequestTimedOut;
}

// False when something is left to try again.
rt::Task<bool> do_token_chores(ApiContext* shard, TokenChores chores, rt::StopToken stop) {
  for (const auto& [id, owner] : chores.revoke) {
    wire::ExpireDelegationTokenRequest request;
    request.expiry_time_period_ms = base::Milliseconds64(-1);
    // In its owner's name, which controllers of every release take.
    const wire::ErrorCode error = co_await ask_about_token(shard, owner, id, std::move(request));
    if (error == wire::ErrorCode::kNone) {
      LOG_INFO(shard->loop().log(), "login",
               "revoked the delegation token {token} of {principal}: its PLAIN user was removed",
               id, owner);
    }
    if (stop.stop_requested() || wire::is_retriable(error)) co_return false;
  }
  for (const auto& [id, tags] : chores.bind) {
    wire::RenewDelegationTokenRequest request;
    request.unknown_tags = tags;
    const wire::ErrorCode error =
        co_await ask_about_token(shard, std::string(wire::kTokenBinder), id, std::move(request));
    if (error == wire::ErrorCode::kNone) {
      LOG_INFO(shard->loop().log(), "login",
               "the delegation token {token} now ends with its PLAIN user", id);
    }
    const bool is_older = error == wire::ErrorCode::kDelegationTokenOwnerMismatch;
    if (stop.stop_requested() || is_older || wire::is_retriable(error)) co_return false;
  }
  co_return true;
}

rt::Task<> follow_tokens(ApiContext* shard, const LinkedEdge* edge, rt::StopToken stop) {
  // Each look reads all tokens, so a run of changes shares one.
  constexpr base::Duration kPause = std::chrono::milliseconds(200);
  constexpr base::Duration kRetryPause = std::chrono::seconds(2);
  Logins* logins = &shard->logins();
  while (co_await rt::sleep_for(shard->loop(), kPause, stop)) {
    if (!shard->broker().serving() || !logins->is_current()) continue;
    const std::uint64_t seen = logins->version();
    if (co_await do_token_chores(shard, token_chores(*shard, edge), stop)) {
      co_await logins->wait_for_change(&shard->loop(), seen, stop);
    } else {
      co_await rt::sleep_for(shard->loop(), kRetryPause, stop);
    }
  }
}

}  // namespace

rt::Task<> follow_node_tokens(ApiContext* shard, rt::StopToken stop) {
  co_await follow_tokens(shard, nullptr, stop);
}

rt::Task<> follow_edge_tokens(ApiContext* shard, std::string principal, base::SharedBytes told,
                              rt::StopToken stop) {
  if (shard->logins().token_secret().empty()) co_return;
  std::optional<EdgeUsers> users = edge_users_of(std::move(told));
  if (!users || users->addresses.empty()) co_return;
  // The controller's clock has dated the tokens.
  const base::Milliseconds64 ago = users->uptime - rt::kClockErrorMax;
  LinkedEdge edge{.places = {},
                  .users = std::move(users->names),
                  .started = shard->loop().wall_now() - ago.count()};
  for (const std::string& address : users->addresses) {
    edge.places.push_back(wire::login_at_edge(principal, address));
  }
  co_await follow_tokens(shard, &edge, stop);
}

}  // namespace moldau::broker
