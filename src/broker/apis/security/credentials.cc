// Source: KafkaApis.scala, ControllerApis.scala, DelegationTokenManager.java (4.4).
#include "apis/security/credentials.h"

#include <algorithm>
#include <set>
#include <type_traits>
#include <utility>

#include "apis/admin/controller.h"
#include "apis/forward.h"
#include "config/principal.h"
#include "rt/work.h"
#include "security/scram.h"
#include "server/logins.h"
#include "wire/describe_delegation_token_request.h"
#include "wire/describe_delegation_token_response.h"
#include "wire/plain_token_tag.h"
#include "wire/sasl_authenticate_request.h"
#include "wire/sasl_authenticate_response.h"
#include "wire/sasl_handshake_request.h"
#include "wire/sasl_handshake_response.h"

namespace moldau::broker {
namespace {

// The messages of tokens name the requester from this version on.
constexpr std::int16_t kTokenRequesterSince = 3;

// Nobody gets a token without a login, or for a token.
bool may_handle_tokens(const RequestContext& context) {
  if (context.principal.by_token) return false;
  // The broker has looked at the client's listener.
  if (context.forwarded) return true;
  const config::SecurityProtocol protocol = context.listener->protocol;
  return has_sasl(protocol) ||
         (protocol == config::SecurityProtocol::kSsl && context.principal.name != Principal().name);
}

Principal token_owner(const RequestContext& context,
                      const wire::CreateDelegationTokenRequest& message) {
  const std::string name = message.owner_principal_name.value_or("");
  if (name.empty()) return context.principal;
  return {.type = message.owner_principal_type.value_or(""), .name = name};
}

template <class Message>
wire::ErrorCode token_refusal(const Authorizer& rights, const RequestContext& context,
                              const Message& message) {
  if (!may_handle_tokens(context)) return wire::ErrorCode::kDelegationTokenRequestNotAllowed;
  if constexpr (std::is_same_v<Message, wire::CreateDelegationTokenRequest>) {
    const std::string owner = token_owner(context, message).to_string();
    if (owner != context.principal.to_string() &&
        !rights.authorize(context, Operation::kCreateTokens, ResourceType::kUser, owner)) {
      return wire::ErrorCode::kDelegationTokenAuthorizationFailed;
    }
  }
  return wire::ErrorCode::kNone;
}

// The controller cannot tell, since it does not have the passwords of other nodes' files.
bool has_former_plain_password(const ApiContext& shard, const RequestContext& context) {
  const Account* account = context.principal.account.get();
  return account != nullptr && account->kind == Account::Kind::kPlain &&
         !account->verifier.empty() &&
         shard.logins().standing_of(*account, *context.listener) != Standing::kValid;
}

// Tells the controller that the owner whom the request names is a PLAIN user of this node. It
// drops a client's own tag, which would keep the owner's node from binding the token.
void note_plain_owner(const ApiContext& shard, Request& request,
                      wire::CreateDelegationTokenRequest& message) {
  const std::string owner = token_owner(request.context, message).name;
  if (request.context.forwarded || owner == request.context.principal.name) return;
  const std::vector<wire::PlainUser> users = shard.logins().plain_users();
  const auto user = std::ranges::find(users, owner, &wire::PlainUser::name);
  if (user == users.end() && message.unknown_tags.empty()) return;
  message.unknown_tags.clear();
  if (user != users.end()) {
    message.unknown_tags.push_back(
        wire::plain_login_tag(wire::kPlainOwnerTag, {shard.node_id(), user->listener}));
  }
  wire::Writer out;
  out.raw(request.frame.span().first(request.body_from));
  encode(message, request.context.api_version, out);
  if (auto frame = out.finish()) request.frame = frame->flatten();
}

// Tells the controller that the requester is a PLAIN user of an edge.
void note_edge_user(RequestContext& context) {
  const tunnel::Opening* opening = context.relayed;
  if (context.forwarded || opening == nullptr || context.listener->edge.empty() ||
      opening->account_kind != std::to_underlying(Account::Kind::kPlain)) {
    return;
  }
  const auto login = wire::login_at_edge(context.listener->edge, opening->advertised.to_string());
  context.principal.account =
      std::make_shared<const Account>(Account{.kind = Account::Kind::kPlain,
                                              .name = context.principal.name,
                                              .node = login.node,
                                              .listener = login.listener});
}

// An older broker passes on whatever tags its client has sent.
wire::UnknownTags plain_user_tags(const Account* requester, const wire::UnknownTags& sent) {
  constexpr std::size_t kListenerNameBytesMax = 255;
  wire::UnknownTags tags;
  if (requester != nullptr && requester->kind == Account::Kind::kPlain) {
    tags.push_back(
        wire::plain_login_tag(wire::kPlainTokenTag, {requester->node, requester->listener}));
  }
  const auto owner = wire::plain_login_in(sent, wire::kPlainOwnerTag);
  if (owner && owner->listener.size() <= kListenerNameBytesMax) {
    tags.push_back(wire::plain_login_tag(wire::kPlainOwnerTag, *owner));
  }
  return tags;
}

std::pair<std::string, std::string> type_and_name(const std::string& principal) {
  const auto parts = config::parse_principal(principal).value_or(config::PrincipalParts());
  return {std::string(parts.type), std::string(parts.name)};
}

wire::DescribeDelegationTokenResponse::DescribedDelegationToken described_token(
    const wire::DelegationTokenRecord& token, std::int16_t version) {
  wire::DescribeDelegationTokenResponse::DescribedDelegationToken told;
  std::tie(told.principal_type, told.principal_name) = type_and_name(token.owner);
  if (version >= kTokenRequesterSince) {
    std::tie(told.token_requester_principal_type, told.token_requester_principal_name) =
        type_and_name(token.requester);
  }
  told.issue_timestamp = token.issue_timestamp;
  told.expiry_timestamp = token.expiration_timestamp;
  told.max_timestamp = token.max_timestamp;
  told.token_id = token.token_id;
  for (const std::string& renewer : token.renewers) {
    auto& each = told.renewers.emplace_back();
    std::tie(each.principal_type, each.principal_name) = type_and_name(renewer);
  }
  return told;
}

// Without their HMACs.
wire::DescribeDelegationTokenResponse visible_tokens(
    const ApiContext& shard, const RequestContext& context,
    const wire::DescribeDelegationTokenRequest& message) {
  std::set<std::string> owners;
  if (message.owners) {
    for (const auto& each : *message.owners) {
      owners.insert(each.principal_type + ":" + each.principal_name);
    }
  }
  const std::set<std::string> asker{context.principal.to_string()};
  const Authorizer& rights = shard.authorizer();
  wire::DescribeDelegationTokenResponse response;
  const ImagePtr image = shard.image();
  for (const auto& [id, token] : image->tokens()) {
    const auto concerns = [&of = token](const std::set<std::string>& principals) {
      const auto is_one = [&](const std::string& name) { return principals.contains(name); };
      return is_one(of.owner) || is_one(of.requester) || std::ranges::any_of(of.renewers, is_one);
    };
    if (message.owners && !concerns(owners)) continue;
    if (concerns(asker) ||
        rights.allows(context, Operation::kDescribe, ResourceType::kDelegationToken, id) ||
        rights.allows(context, Operation::kDescribeTokens, ResourceType::kUser, token.owner)) {
      response.tokens.push_back(described_token(token, context.api_version));
    }
  }
  return response;
}

}  // namespace

// A login never gets here: the connection serves it.
template <class Message, class Response>
rt::Task<Answer> refuse_outside_login(ApiContext* shard, Request request) {
  Message message;
  if (auto refused = read_body(*shard, request, message)) co_return std::move(*refused);
  const RequestContext& context = request.context;
  Response response;
  response.error_code = wire::ErrorCode::kIllegalSaslState;
  if constexpr (requires { response.error_message; }) {
    response.error_message = "SaslAuthenticate request received after successful authentication";
  } else if (!has_sasl(context.listener->protocol)) {
    shard->peer_log().write(
        base::LogLevel::kInfo,
        "the client at {} wants to log in with SASL, and listener {} has none: it needs "
        "security.protocol={}",
        {context.peer.to_string(), context.listener->name, to_string(context.listener->protocol)});
  }
  co_return answer(*shard, context, response);
}

template rt::Task<Answer>
refuse_outside_login<wire::SaslHandshakeRequest, wire::SaslHandshakeResponse>(ApiContext*, Request);
template rt::Task<Answer>
refuse_outside_login<wire::SaslAuthenticateRequest, wire::SaslAuthenticateResponse>(ApiContext*,
                                                                                    Request);

template <class Message>
rt::Task<Answer> serve_token_change(ApiContext* shard, Request request) {
  constexpr bool kCreates = std::is_same_v<Message, wire::CreateDelegationTokenRequest>;
  const RequestContext& context = request.context;
  controller::SentBy<Message> sent;
  Message& message = sent;
  if (auto refused = read_body(*shard, request, message)) co_return std::move(*refused);
  if constexpr (kCreates) {
    note_edge_user(request.context);
    note_plain_owner(*shard, request, message);
  }
  ResponseOf<Message> response;
  response.error_code = token_refusal(shard->authorizer(), context, message);
  if (kCreates && has_former_plain_password(*shard, context)) {
    response.error_code = wire::ErrorCode::kDelegationTokenAuthorizationFailed;
  }
  if (response.error_code != wire::ErrorCode::kNone) {
    response.expiry_timestamp_ms = base::kNoTimestamp;
    if constexpr (kCreates) {
      response.issue_timestamp_ms = base::kNoTimestamp;
      response.max_timestamp_ms = base::kNoTimestamp;
    }
  } else if (context.listener->kind == ListenerKind::kBroker) {
    co_return co_await forward<Message>(shard, std::move(request));
  } else {
    sent.principal = context.principal.to_string();
    const Account* account = context.principal.account.get();
    if constexpr (kCreates) sent.unknown_tags = plain_user_tags(account, sent.unknown_tags);
    sent.by_plain = !sent.unknown_tags.empty();
    const auto check = [&](const metadata::Image& image, const Message& asked) {
      const CommitRights rights(shard->broker(), image);
      // A token would outlast the session of a password that was replaced.
      if (!rights.has_account(context) ||
          (kCreates && account != nullptr && standing_in(image, *account) != Standing::kValid)) {
        return wire::ErrorCode::kDelegationTokenAuthorizationFailed;
      }
      return token_refusal(rights, context, asked);
    };
    response = co_await rt::call(
        shard->loop(), shard->broker().loop0(),
        decide<controller::SentBy<Message>>(shard->broker(), context, sent, check));
  }
  if constexpr (kCreates) {
    const Principal owner = token_owner(context, message);
    response.principal_type = owner.type;
    response.principal_name = owner.name;
    if (context.api_version >= kTokenRequesterSince) {
      response.token_requester_principal_type = context.principal.type;
      response.token_requester_principal_name = context.principal.name;
    }
  }
  Answer answered = answer(*shard, context, response);
  answered.not_controller = says_not_controller(response);
  co_return answered;
}

template rt::Task<Answer> serve_token_change<wire::CreateDelegationTokenRequest>(ApiContext*,
                                                                                 Request);
template rt::Task<Answer> serve_token_change<wire::RenewDelegationTokenRequest>(ApiContext*,
                                                                                Request);
template rt::Task<Answer> serve_token_change<wire::ExpireDelegationTokenRequest>(ApiContext*,
                                                                                 Request);

rt::Task<Answer> serve_describe_tokens(ApiContext* shard, Request request) {
  const RequestContext& context = request.context;
  wire::DescribeDelegationTokenRequest message;
  if (auto refused = read_body(*shard, request, message)) co_return std::move(*refused);
  base::Milliseconds32 throttle(0);
  if (has_quotas(*shard)) throttle = co_await pause_after_request(*shard, context);
  wire::DescribeDelegationTokenResponse response;
  const base::Secret* secret = &shard->broker().config().tokens.secret;
  if (!may_handle_tokens(context) || secret->empty()) {
    response.error_code = may_handle_tokens(context)
                              ? wire::ErrorCode::kDelegationTokenAuthDisabled
                              : wire::ErrorCode::kDelegationTokenRequestNotAllowed;
    co_return throttled_answer(*shard, context, response, throttle);
  }
  response = visible_tokens(*shard, context, message);
  std::vector<std::string> ids;
  ids.reserve(response.tokens.size());
  for (const auto& token : response.tokens) ids.push_back(token.token_id);
  const std::vector<std::string> hmacs =
      co_await rt::run_work(shard->loop(), [key = *secret, texts = std::move(ids)]() mutable {
        for (std::string& text : texts) text = security::token_hmac(key.reveal(), text);
        return std::move(texts);
      });
  for (std::size_t i = 0; i < hmacs.size(); ++i) {
    response.tokens[i].hmac = base::SharedBytes::copy_of(hmacs[i]);
  }
  co_return throttled_answer(*shard, context, response, throttle);
}

}  // namespace moldau::broker
