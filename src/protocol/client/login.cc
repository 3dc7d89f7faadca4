#include "client/login.h"

#include <array>
#include <utility>

#include "base/base64.h"
#include "base/result.h"
#include "base/text.h"
#include "client/channel.h"
#include "client/kerberos_tickets.h"
#include "rt/work.h"
#include "security/sasl_messages.h"
#include "wire/sasl_authenticate_request.h"
#include "wire/sasl_authenticate_response.h"
#include "wire/sasl_handshake_request.h"
#include "wire/sasl_handshake_response.h"

namespace moldau::client {

Login::Login(security::SaslLogin settings, const std::string& holder, std::string secret_file)
    : settings_(std::move(settings)),
      secret_(hold_secret_of(settings_, holder, std::move(secret_file))) {
  if (const auto& kerberos = settings_.kerberos) {
    tickets_ = std::make_shared<const KerberosTickets>(*kerberos, holder);
  }
}

rt::Task<ClientResult<base::Milliseconds64>> Login::log_in(Channel* channel,
                                                           rt::StopToken token) const {
  if (tickets_ != nullptr) co_return CO_TRY(co_await by_kerberos(channel, token)).lifetime;
  // First, since a broker gives a login little time.
  const auto held = co_await secret_.get(channel->loop(), token);
  if (token.stop_requested()) co_return fail(ClientErrorKind::kConnection, "the login was stopped");
  if (!held) {
    co_return fail(security::may_be_temporary(held.error()) ? ClientErrorKind::kConnection
                                                            : ClientErrorKind::kAuthentication,
                   "no token: " + held.error());
  }
  const bool is_bearer = settings_.mechanism == security::kBearerMechanism;
  const base::Secret secret = is_bearer ? **held : *password_.load();
  const bool was_accepted = accepted_token_.load() == *held;
  CO_TRY(co_await shake_hands(channel));
  ClientResult<Reply> last;
  if (const auto scram = security::scram_named(settings_.mechanism)) {
    last = co_await by_scram(channel, *scram, secret);
  } else if (is_bearer) {
    last = co_await by_bearer(channel, secret.reveal());
  } else {
    last = co_await send(channel, security::plain_hello(settings_.user, secret.reveal()));
  }
  if (last && is_bearer && settings_.token_request) accepted_token_.store(*held);
  if (!last && last.error().kind == ClientErrorKind::kAuthentication &&
      (was_accepted || secret != **held)) {
    // The caller connects again, with the file's new password or the provider's next token.
    password_.store(*held);
    last.error().kind = ClientErrorKind::kConnection;
  }
  co_return CO_TRY(std::move(last)).lifetime;
}

rt::Task<std::expected<base::Secret, std::string>> Login::http_authorization(
    rt::Loop* loop, rt::StopToken token) const {
  if (tickets_ != nullptr || settings_.by_token) co_return base::Secret();
  const auto held = CO_TRY(co_await secret_.get(loop, token));
  co_return base::Secret(settings_.mechanism == security::kBearerMechanism
                             ? "Bearer " + held->reveal()
                             : "Basic " + base::to_base64(settings_.user + ":" + held->reveal()));
}

rt::Task<ClientResult<void>> Login::shake_hands(Channel* channel) const {
  if (!channel->common_version(wire::ApiKey::kSaslHandshake, 1, 1)) {
    co_return refused(*channel, "it does not serve SASL");
  }
  const auto response = CO_TRY(co_await channel->call_at<wire::SaslHandshakeResponse>(
      wire::SaslHandshakeRequest{.mechanism = settings_.mechanism}, 1));
  if (response.error_code == wire::ErrorCode::kNone) co_return {};
  if (response.error_code == wire::ErrorCode::kIllegalSaslState) {
    co_return refused(*channel, "that listener expects no SASL login");
  }
  const std::string offered = base::join(response.mechanisms);
  co_return refused(*channel, "that listener offers the mechanisms [" + offered + "]");
}

rt::Task<ClientResult<Login::Reply>> Login::send(Channel* channel, std::string message) const {
  const auto response = CO_TRY(co_await channel->call<wire::SaslAuthenticateResponse>(
      wire::SaslAuthenticateRequest{.auth_bytes = base::SharedBytes::copy_of(message)}));
  if (response.error_code != wire::ErrorCode::kNone) {
    co_return refused(*channel, response.error_message.value_or(to_string(response.error_code)));
  }
  co_return Reply{.message = std::string(response.auth_bytes.text()),
                  .lifetime = response.session_lifetime_ms};
}

rt::Task<ClientResult<Login::Reply>> Login::by_scram(Channel* channel,
                                                     security::ScramMechanism mechanism,
                                                     base::Secret plain) const {
  std::array<std::byte, security::kScramRandomBytes> random{};
  channel->loop()->fill_random(random);
  security::ScramClient scram(mechanism, settings_.user, settings_.by_token, base::to_hex(random));
  const Reply challenge = CO_TRY(co_await send(channel, scram.hello()));
  const auto how = scram.read_challenge(challenge.message);
  if (!how) co_return refused(*channel, std::string(how.error()));
  auto stretched = stretched_.load();
  if (!stretched || stretched->plain != plain || stretched->salt != how->salt ||
      stretched->iterations != how->iterations) {
    std::string password =
        co_await rt::run_work(*channel->loop(), [mechanism, as = *how, text = plain] {
          return stretch_password(digest_for(mechanism), text.reveal(), as.salt, as.iterations);
        });
    stretched = std::make_shared<const Stretched>(Stretched{.salt = how->salt,
                                                            .iterations = how->iterations,
                                                            .plain = plain,
                                                            .password = std::move(password)});
    stretched_.store(stretched);
  }
  Reply last = CO_TRY(co_await send(channel, scram.proof(stretched->password.reveal())));
  if (!scram.accepts(last.message)) {
    co_return refused(*channel, "it has not proved that it knows the user's credential");
  }
  co_return last;
}

rt::Task<ClientResult<Login::Reply>> Login::by_bearer(Channel* channel, std::string bearer) const {
  auto reply = co_await send(channel, security::bearer_hello(bearer, settings_.extensions));
  if (!reply || reply->message.empty()) co_return reply;
  // The provider may have replaced its keys.
  secret_.doubt();
  static_cast<void>(co_await send(channel, std::string(security::kBearerGivesUp)));
  co_return refused(*channel, "it refuses the token: " + reply->message);
}

rt::Task<ClientResult<Login::Reply>> Login::by_kerberos(Channel* channel,
                                                        rt::StopToken token) const {
  rt::Loop* loop = channel->loop();
  const KerberosTickets::Ticket held = tickets_->for_host(channel->host(), loop->now());
  const auto ticket = co_await wait_for_ticket(loop, held, channel->request_timeout(), token);
  if (!ticket) {
    co_return fail(ticket.error().kind, refused(*channel, ticket.error().message).error().message);
  }
  CO_TRY(co_await shake_hands(channel));
  const std::unique_ptr<rt::KerberosExchange> exchange = (*ticket)->begin_login();
  ClientResult<Reply> last = Reply();
  while (last && !exchange->complete()) {
    auto next = co_await rt::run_work(*loop, [&] { return exchange->respond(last->message); });
    if (next) {
      last = co_await send(channel, std::move(*next));
    } else {
      last = refused(*channel, next.error());
    }
  }
  // The service may have a new key. For some such errors Kafka only closes the connection.
  if (!last) held.doubt();
  co_return last;
}

std::unexpected<ClientError> Login::refused(const Channel& channel, const std::string& why) const {
  const std::string who = settings_.user.empty() ? "" : " as " + settings_.user;
  return fail(ClientErrorKind::kAuthentication, "cannot log in at " + channel.peer().to_string() +
                                                    who + " with " + settings_.mechanism + ": " +
                                                    why);
}

}  // namespace moldau::client
