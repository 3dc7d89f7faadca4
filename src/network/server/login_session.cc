#include "server/login_session.h"

#include <algorithm>
#include <array>
#include <utility>

#include "rt/sleep.h"
#include "security/sasl_messages.h"
#include "server/processor.h"
#include "wire/api_versions_response.h"
#include "wire/frame.h"
#include "wire/registry.h"
#include "wire/sasl_authenticate_request.h"
#include "wire/sasl_authenticate_response.h"
#include "wire/sasl_handshake_request.h"
#include "wire/sasl_handshake_response.h"

namespace moldau::broker {
namespace {

constexpr std::size_t kClaimedNameShown = 100;
// As in Kafka a connection logs in again at most so often.
constexpr base::Duration kLoginAgainPauseMin = std::chrono::seconds(1);
constexpr base::Milliseconds64 kSessionLifetimeMax = std::chrono::hours(24 * 3'650);
constexpr std::string_view kActsAsOther =
    "Authentication failed: Client requested an authorization id that is different from username";
constexpr std::string_view kInvalidToken = R"({"status":"invalid_token"})";

template <class Response>
Answer login_answer(const RequestContext& context, const Response& response) {
  wire::Writer out;
  wire::begin_response(out, Response::kApiKey, context.api_version, context.correlation_id);
  encode(response, context.api_version, out);
  const auto frame = wire::end_frame(out);
  if (!frame) return {.frame = std::nullopt, .close = true};
  // The connection writes the size.
  return {.frame = base::ByteChain(frame->flatten().slice(sizeof(std::int32_t))),
          .errors = out.take_error_codes()};
}

Answer illegal_state_answer(RequestContext context) {
  constexpr wire::ErrorCode kError = wire::ErrorCode::kIllegalSaslState;
  if (context.api_key == wire::ApiKey::kSaslHandshake) {
    return login_answer(context, wire::SaslHandshakeResponse{.error_code = kError});
  }
  if (context.api_version < 0 || context.api_version > wire::ApiVersionsResponse::kStableVersion)
    context.api_version = 0;
  return login_answer(context, wire::ApiVersionsResponse{.error_code = kError});
}

template <class Message>
bool read_login_body(const Request& request, Message& message) {
  wire::Reader in(request.frame.slice(request.body_from), kLoginFrameBytesMax);
  return decode(message, request.context.api_version, in).has_value();
}

}  // namespace

LoginSession::LoginSession(Processor& processor, const ListenerInfo& listener,
                           AccountWatch& account)
    : processor_(&processor),
      listener_(&listener),
      watch_(&account),
      logins_(processor.logins().of(listener.name)) {
  // A listener whose settings cannot be honoured offers no mechanism.
  if (logins_ == nullptr) logins_ = std::make_shared<const ListenerLogins>();
}

LoginSession::Verdict LoginSession::judge(wire::ApiKey key, std::int16_t version) {
  switch (state_) {
    case State::kHandshake:
      if (key == wire::ApiKey::kSaslHandshake) return Verdict::kLogIn;
      return key == wire::ApiKey::kApiVersions && ++early_requests_ <= kRequestsBeforeLoginMax
                 ? Verdict::kServe
                 : Verdict::kRefuse;
    case State::kExchange:
      // The other two have a response that says what is wrong.
      return key == wire::ApiKey::kSaslAuthenticate || key == wire::ApiKey::kSaslHandshake ||
                     key == wire::ApiKey::kApiVersions
                 ? Verdict::kLogIn
                 : Verdict::kRefuse;
    case State::kLoggedIn:
      break;
    case State::kFailed:
      return Verdict::kRefuse;
  }
  if (ends_ == base::kNever) return Verdict::kServe;
  const base::Instant now = processor_->loop().now();
  const bool may_renew = !renewed_ || now - *renewed_ >= kLoginAgainPauseMin;
  if (key == wire::ApiKey::kSaslHandshake && version > 0 && may_renew) {
    renewed_ = now;
    return Verdict::kLogIn;
  }
  return now > ends_ ? Verdict::kRefuse : Verdict::kServe;
}

// Kafka before 4.0 takes a ticket without a handshake, and clients rely on that.
bool LoginSession::take_as_bare_message(std::string_view frame) {
  constexpr char kGssTokenTag = 0x60;  // No api key begins with it.
  if (state_ == State::kHandshake && frame.starts_with(kGssTokenTag) &&
      logins_->settings.has(security::kKerberosMechanism)) {
    mechanism_ = security::kKerberosMechanism;
    bare_ = true;
    state_ = State::kExchange;
  }
  return state_ == State::kExchange && bare_;
}

bool LoginSession::is_current() const {
  return state_ == State::kLoggedIn && processor_->loop().now() <= ends_;
}

rt::Task<> LoginSession::refuse(RequestContext context) {
  // Some clients take the refusal of their token for a success, and go on.
  if (state_ == State::kFailed || !token_refusal_.empty()) co_return;
  const std::string api(name(context.api_key));
  if (state_ == State::kLoggedIn) {
    state_ = State::kFailed;
    processor_->peer_log().write(
        base::LogLevel::kInfo,
        "closing the connection from {} on listener {}: the session of {} has ended, and the "
        "client has not logged in again",
        {context.peer.to_string(), listener_->name, principal_.to_string()});
    co_return;
  }
  std::string why = state_ == State::kExchange
                        ? "it sent " + api + " in the middle of its login"
                        : "it sent " + api +
                              " before a login: the client does not use SASL, and needs "
                              "security.protocol=" +
                              std::string(to_string(listener_->protocol));
  co_await fail(std::move(context), std::move(why), {});
}

rt::Task<bool> LoginSession::times_out() {
  const bool over = co_await rt::sleep_for(
      processor_->loop(), processor_->logins().times().login_max, rt::StopToken(stop_));
  co_return over && !has_logged_in_ && state_ != State::kFailed;
}

rt::Task<Answer> LoginSession::serve(Request request) {
  const wire::ApiKey key = request.context.api_key;
  if (state_ == State::kExchange && !bare_ && key != wire::ApiKey::kSaslAuthenticate) {
    Answer answer = illegal_state_answer(request.context);
    co_return co_await fail(request.context,
                            "it sent " + std::string(name(key)) + " in the middle of its login",
                            std::move(answer));
  }
  if (request.context.api_key == wire::ApiKey::kSaslHandshake) {
    co_return co_await handshake(std::move(request));
  }
  co_return co_await authenticate(std::move(request));
}

rt::Task<Answer> LoginSession::handshake(Request request) {
  wire::SaslHandshakeRequest message;
  if (!read_login_body(request, message)) {
    co_return co_await fail(request.context, "its SaslHandshake is malformed", {});
  }
  if (auto newest = processor_->logins().of(listener_->name)) logins_ = std::move(newest);
  wire::SaslHandshakeResponse response;
  response.mechanisms = logins_->settings.mechanisms;
  if (!logins_->settings.has(message.mechanism)) {
    response.error_code = wire::ErrorCode::kUnsupportedSaslMechanism;
    co_return co_await fail(request.context,
                            "the mechanism " + message.mechanism.substr(0, kClaimedNameShown) +
                                " is not among the listener's sasl.enabled.mechanisms",
                            login_answer(request.context, response));
  }
  mechanism_ = message.mechanism;
  bare_ = request.context.api_version == 0;
  state_ = State::kExchange;
  co_return login_answer(request.context, response);
}

rt::Task<Answer> LoginSession::authenticate(Request request) {
  wire::SaslAuthenticateResponse response;
  if (!token_refusal_.empty()) {
    state_ = State::kFailed;
    response.error_code = wire::ErrorCode::kSaslAuthenticationFailed;
    response.error_message = std::string(kInvalidToken);
    Answer last = bare_ ? Answer() : login_answer(request.context, response);
    last.close = true;
    co_return last;
  }
  wire::SaslAuthenticateRequest message;
  if (bare_) {
    message.auth_bytes = request.frame;
  } else if (!read_login_body(request, message)) {
    co_return co_await fail(request.context, "its SaslAuthenticate is malformed", {});
  }
  Step done = co_await step(std::string(message.auth_bytes.text()));
  if (done.unavailable) {
    if (!done.failure.empty()) note_failure(request.context, done.failure);
    state_ = State::kFailed;
    co_return Answer{.frame = std::nullopt, .close = true};
  }
  if (done.principal && has_logged_in_ && done.principal->name != principal_.name) {
    done.failure = "it has logged in as " + principal_.to_string() + " before";
    done.told = "Cannot change principals during re-authentication from User." + principal_.name +
                ": User." + done.principal->name;
  }
  if (!done.failure.empty()) {
    response.error_code = wire::ErrorCode::kSaslAuthenticationFailed;
    response.error_message =
        !done.told.empty()
            ? done.told
            : "Authentication failed during " +
                  std::string(has_logged_in_ ? "re-authentication" : "authentication") +
                  " due to invalid credentials with SASL mechanism " + mechanism_;
    co_return co_await fail(request.context, std::move(done.failure),
                            bare_ ? Answer() : login_answer(request.context, response));
  }
  if (done.principal) {
    response.session_lifetime_ms = succeed(request.context, *done.principal, done);
    // GSSAPI ends with the client's message, and without a header there is nothing to send.
    if (bare_ && mechanism_ == security::kKerberosMechanism) co_return Answer();
  }
  response.error_message = std::nullopt;
  response.auth_bytes = base::SharedBytes::copy_of(done.reply);
  Answer answer = bare_ ? Answer{.frame = base::ByteChain(response.auth_bytes)}
                        : login_answer(request.context, response);
  if (!token_refusal_.empty()) {
    note_failure(request.context, token_refusal_);
    answer.waiting = co_await delay();
  }
  co_return answer;
}

rt::Task<LoginSession::Step> LoginSession::step(std::string message) {
  if (message.size() > frame_bytes_max()) {
    co_return Step{.failure = "its message is larger than sasl.server.max.receive.size"};
  }
  if (has_logged_in_ && mechanism_ != first_mechanism_) {
    co_return Step{.failure = "it has logged in with " + first_mechanism_ + " before",
                   .told = "SASL mechanism '" + mechanism_ +
                           "' requested by client is not supported for re-authentication of "
                           "mechanism '" +
                           first_mechanism_ + "'"};
  }
  // A client may wait between its handshake and its password.
  if (auto newest = processor_->logins().of(listener_->name)) logins_ = std::move(newest);
  if (!logins_->settings.has(mechanism_)) co_return Step{.failure = "the mechanism was turned off"};
  if (const auto scram = security::scram_named(mechanism_)) {
    co_return co_await scram_step(*scram, std::move(message));
  }
  if (mechanism_ == security::kBearerMechanism) co_return co_await bearer_step(std::move(message));
  if (mechanism_ == security::kKerberosMechanism) {
    co_return co_await kerberos_step(std::move(message));
  }
  co_return plain_step(message);
}

LoginSession::Step LoginSession::plain_step(std::string_view message) {
  const auto hello = security::parse_plain_hello(message);
  if (!hello) {
    return {.failure = "its PLAIN message is malformed",
            .told = "Invalid SASL/PLAIN response: expected 3 tokens"};
  }
  claimed_ = hello->user;
  if (hello->user.empty() || hello->password.empty()) {
    const std::string lacking = hello->user.empty() ? "username" : "password";
    return {.failure = "it sent no " + lacking,
            .told = "Authentication failed: " + lacking + " not specified"};
  }
  if (!logins_->knows_plain(hello->user, hello->password.reveal())) {
    return {.failure = logins_->settings.plain_users.contains(hello->user) ? "the password is wrong"
                                                                           : "the user is unknown",
            .told = "Authentication failed: Invalid username or password"};
  }
  if (!hello->acts_as.empty() && hello->acts_as != hello->user) {
    return {.failure = "it wants to act as another user", .told = std::string(kActsAsOther)};
  }
  return {
      .principal = Principal{.type = "User", .name = hello->user},
      .account = processor_->logins().plain_account(listener_->name, hello->user, hello->password)};
}

rt::Task<LoginSession::Step> LoginSession::finish_scram(security::ScramServer exchange,
                                                        std::string message) {
  auto reply = exchange.finish(message);
  ScramAccount account = std::exchange(account_, {});
  if (!account.refusal.empty()) co_return Step{.failure = std::string(account.refusal)};
  if (!reply) co_return Step{.failure = std::string(reply.error())};
  const base::Secret verifier = verifier_of(account.credential);
  if (processor_->logins().version() != asked_at_) {
    account = co_await processor_->logins().scram_account(
        &processor_->loop(), listener_->kind, query_.mechanism, query_.user, query_.by_token);
    if (account.unavailable) co_return Step{.unavailable = true};
    if (!account.refusal.empty()) co_return Step{.failure = std::string(account.refusal)};
    // A token's password never changes, and each node salts it in its own way.
    if (!query_.by_token && verifier_of(account.credential) != verifier) {
      co_return Step{.failure = "the password has changed during the login"};
    }
  }
  using Kind = Account::Kind;
  co_return Step{.reply = std::move(*reply),
                 .principal = std::move(account.principal),
                 .expires = account.expires,
                 .account = {.kind = query_.by_token ? Kind::kDelegationToken : Kind::kScram,
                             .name = query_.user,
                             .verifier = verifier}};
}

rt::Task<LoginSession::Step> LoginSession::scram_step(security::ScramMechanism mechanism,
                                                      std::string message) {
  if (scram_) {
    security::ScramServer exchange = std::move(*scram_);
    scram_.reset();
    co_return co_await finish_scram(std::move(exchange), std::move(message));
  }
  auto hello = security::parse_scram_hello(message);
  if (!hello) co_return Step{.failure = std::string(hello.error())};
  claimed_ = hello->user;
  if (!hello->acts_as.empty() && hello->acts_as != hello->user) {
    co_return Step{.failure = "it wants to act as another user", .told = std::string(kActsAsOther)};
  }
  query_ = {.mechanism = mechanism, .user = hello->user, .by_token = hello->by_token};
  asked_at_ = processor_->logins().version();
  account_ = co_await processor_->logins().scram_account(&processor_->loop(), listener_->kind,
                                                         mechanism, hello->user, hello->by_token);
  if (account_.unavailable) co_return Step{.unavailable = true};
  std::array<std::byte, security::kScramRandomBytes> random{};
  processor_->loop().fill_random(random);
  co_return Step{
      .reply =
          scram_.emplace(mechanism, std::move(*hello), account_.credential, base::as_text(random))
              .challenge()};
}

// RFC 7628 has a refusal in two steps: the server says why, and the client gives up.
rt::Task<LoginSession::Step> LoginSession::bearer_step(std::string message) {
  const auto hello = security::parse_bearer_hello(message);
  if (!hello) co_return Step{.failure = "its OAUTHBEARER message is malformed"};
  auto bearer = co_await processor_->logins().bearer_of(
      &processor_->loop(), logins_, hello->token.reveal(), rt::StopToken(stop_));
  // Clients give up after an error, and try again after a closed connection.
  if (!bearer && is_undecided(bearer.error())) {
    co_return Step{.failure = stop_.stop_requested() ? "" : std::string(bearer.error()),
                   .unavailable = true};
  }
  if (!bearer) {
    token_refusal_ = bearer.error();
    co_return Step{.reply = std::string(kInvalidToken)};
  }
  claimed_ = bearer->subject;
  if (!hello->acts_as.empty() && hello->acts_as != bearer->subject) {
    co_return Step{.failure = "it wants to act as another user", .told = std::string(kActsAsOther)};
  }
  // A token that only the clock skew has let in lasts as long as that does.
  const bool late = bearer->expires <= processor_->loop().wall_now();
  const std::int64_t skew = late ? logins_->settings.bearer_rules.clock_skew.count() : 0;
  co_return Step{.principal = Principal{.type = "User", .name = std::move(bearer->subject)},
                 .expires = base::Timestamp(bearer->expires.value() + skew)};
}

// The client hears the cause of a refusal: there is no password that it could guess from that. As
// in Kafka, the end of the ticket does not end the session.
rt::Task<LoginSession::Step> LoginSession::kerberos_step(std::string message) {
  const auto refusal = [](const std::string& why) {
    return Step{.failure = why, .told = "Authentication failed with SASL mechanism GSSAPI: " + why};
  };
  if (kerberos_ == nullptr) {
    auto accepted =
        co_await logins_->keytab->accept(&processor_->loop(), message, rt::StopToken(stop_));
    if (stop_.stop_requested()) co_return Step{.unavailable = true};
    if (!accepted) {
      Step refused = refusal(accepted.error().cause);
      refused.failure += " (" + accepted.error().detail + ")";
      refused.unavailable = accepted.error().unavailable;
      co_return refused;
    }
    kerberos_ = std::make_unique<KerberosExchange>(std::move(*accepted));
    claimed_ = kerberos_->server.client();
  }
  auto reply = kerberos_->server.reply_to(message);
  if (!reply) co_return refusal(reply.error());
  if (!kerberos_->server.is_complete()) co_return Step{.reply = std::move(*reply)};
  const std::unique_ptr<KerberosExchange> exchange = std::move(kerberos_);
  const std::string& client = exchange->server.client();
  auto user = logins_->settings.kerberos_rules.name_of(client, exchange->default_realm);
  if (!user) {
    co_return refusal(std::string(security::kKerberosRulesKey) + " gives no name to " +
                      client.substr(0, kClaimedNameShown) + ": " + user.error());
  }
  co_return Step{.principal = Principal{.type = "User", .name = std::move(*user)}};
}

base::Milliseconds64 LoginSession::succeed(RequestContext context, const Principal& principal,
                                           const Step& done) {
  rt::Loop& loop = processor_->loop();
  std::optional<base::Milliseconds64> lifetime;
  const SessionLimits limits = processor_->logins().session_limits(listener_->name);
  if (const auto limit = limits.find(mechanism_); limit != limits.end()) lifetime = limit->second;
  if (const auto& expires = done.expires) {
    const base::Milliseconds64 left(
        std::max<std::int64_t>(expires->value() - loop.wall_now().value(), 1));
    lifetime = std::min(left, lifetime.value_or(kSessionLifetimeMax));
  }
  ends_ = lifetime ? loop.now() + *lifetime : base::kNever;
  state_ = State::kLoggedIn;
  has_logged_in_ = true;
  first_mechanism_ = mechanism_;
  principal_ = principal;
  watch_->watch(done.account);
  context.principal = principal;
  ++processor_->stats().logins;
  processor_->audit().login(context, mechanism_, "");
  LOG_DEBUG(loop.log(), "login",
            "{principal} has logged in from {peer} on listener {listener} with {mechanism}",
            principal.to_string(), context.peer.to_string(), listener_->name, mechanism_);
  return lifetime.value_or(base::Milliseconds64(0));
}

void LoginSession::note_failure(RequestContext context, std::string_view why) {
  const std::string user = claimed_.substr(0, kClaimedNameShown);
  if (!user.empty()) context.principal = {.type = "User", .name = user};
  ++processor_->stats().failed_logins;
  ++processor_->listener_stats()[listener_->name].failed_logins;
  processor_->audit().login(context, mechanism_, why);
  const std::string who = (user.empty() ? "" : " as \"" + user + "\"") +
                          (mechanism_.empty() ? "" : " with " + mechanism_);
  processor_->peer_log().write(base::LogLevel::kWarn,
                               "client \"{}\" at {} has failed to log in on listener {}{}: {}",
                               {context.client_id.substr(0, kClaimedNameShown),
                                context.peer.to_string(), listener_->name, who, why});
}

rt::Task<Answer> LoginSession::fail(RequestContext context, std::string why, Answer answer) {
  state_ = State::kFailed;
  note_failure(std::move(context), why);
  answer.close = true;
  answer.waiting = co_await delay();
  co_return answer;
}

// Only a closed connection ends it early: a client that closes its own side waits all the same.
rt::Task<base::Duration> LoginSession::delay() {
  const base::Instant began = processor_->loop().now();
  co_await rt::sleep_for(processor_->loop(), processor_->logins().times().failure_delay,
                         rt::StopToken(stop_));
  co_return processor_->loop().now() - began;
}

}  // namespace moldau::broker
