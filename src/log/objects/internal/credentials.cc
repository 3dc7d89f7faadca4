// Source: AWS STS API Reference, AssumeRoleWithWebIdentity; EC2 User Guide, "Retrieve security
// credentials from instance metadata"; AWS SDKs and Tools Reference Guide, "Container credential
// provider".
#include "objects/internal/credentials.h"

#include <algorithm>
#include <utility>

#include "base/result.h"
#include "objects/internal/arguments.h"
#include "rt/disk.h"
#include "security/sasl_text.h"

namespace moldau::objects::internal {
namespace {

constexpr std::size_t kCredentialBytesMax = std::size_t{128} << 10;
constexpr base::Duration kCredentialTimeout = std::chrono::seconds(5);
constexpr base::Duration kFetchPause = std::chrono::seconds(1);
constexpr base::Duration kRenewalPause = std::chrono::seconds(10);
constexpr std::int64_t kRenewalMsMax = 3'600'000;
constexpr std::string_view kHopLimitRemedy =
    "; in a container the response needs a hop limit of 2: aws ec2 "
    "modify-instance-metadata-options --http-put-response-hop-limit 2";

}  // namespace

rt::Task<Result<rt::TlsContextRef>> load_trust(rt::Loop* loop, Server server, std::string ca_file) {
  if (!server.tls) co_return rt::TlsContextRef();
  rt::TlsSettings settings;
  if (!ca_file.empty()) {
    settings.trust.emplace();
    settings.trust->setting = "moldau.tier.s3.ca.file";
    settings.trust->path = std::move(ca_file);
  }
  auto read = co_await rt::read_tls_stores(&loop->disk(), std::move(settings));
  if (!read) co_return failure(Error::Kind::kRefused, std::move(read.error()));
  auto context = co_await loop->net().load_tls(std::move(*read));
  if (!context) co_return failure(Error::Kind::kRefused, std::move(context.error()));
  co_return std::move(*context);
}

std::string http_clause(const client::HttpError& error) {
  using Kind = client::HttpError::Kind;
  switch (error.kind) {
    case Kind::kConnect:
      return "cannot be reached: " + error.cause;
    case Kind::kTls:
      return "failed in TLS: " + error.cause +
             " (see moldau.tier.s3.endpoint and moldau.tier.s3.ca.file)";
    case Kind::kSend:
      return "did not take the request: " + error.cause;
    case Kind::kTimeout:
      return "did not respond in time";
    case Kind::kCutOff:
      return "closed the connection before the end of its response";
    case Kind::kMalformed:
      return "sent a response that is not HTTP";
    case Kind::kTooLarge:
      return "sent a response that is too large";
  }
  UNREACHABLE();
}

rt::Task<Result<AccessKey>> Credentials::get(Limit limit) {
  if (const auto* fixed = std::get_if<AccessKey>(&settings_->credentials)) co_return *fixed;
  const base::Instant deadline = loop_->now() + limit.timeout;
  while (fetching_ && !key_) {
    if (!co_await fetched_.wait(deadline, limit.token) || loop_->now() >= deadline) {
      const std::string before = error_.message.empty() ? "" : "; before that, " + error_.message;
      co_return failure(Error::Kind::kUnavailable,
                        "the credentials have not come in time" + before);
    }
  }
  if (!fetching_ && loop_->now() >= fetch_at_) {
    fetching_ = true;
    limit.timeout = std::min(limit.timeout, kCredentialTimeout);
    const auto* identity = std::get_if<WebIdentity>(&settings_->credentials);
    Result<LeasedKey> leased;
    if (identity != nullptr) {
      leased = co_await assume_role(*identity, limit);
    } else if (const auto* role = std::get_if<ContainerRole>(&settings_->credentials)) {
      leased = co_await ask_container(*role, limit);
    } else {
      leased =
          co_await ask_instance(std::get<InstanceRole>(settings_->credentials).metadata, limit);
    }
    last_fetch_ = loop_->now();
    if (leased) {
      key_ = AccessKey{leased->id, leased->secret, leased->session_token};
      const std::int64_t half = (leased->expires.value() - server_time_.value()) / 2;
      const base::Milliseconds64 until_renewal(std::clamp<std::int64_t>(half, 0, kRenewalMsMax));
      fetch_at_ = last_fetch_ + std::max<base::Duration>(until_renewal, kFetchPause);
    } else {
      error_ = std::move(leased.error());
      if (!limit.token.stop_requested()) {
        fetch_at_ = last_fetch_ + (key_ ? kRenewalPause : kFetchPause);
      }
    }
    fetching_ = false;
    fetched_.notify_all();
  }
  if (key_) co_return *key_;
  co_return std::unexpected(error_);
}

bool Credentials::discard() {
  if (std::holds_alternative<AccessKey>(settings_->credentials)) return false;
  key_.reset();
  error_ = {.kind = Error::Kind::kUnavailable, .message = "the store refused the temporary key"};
  fetch_at_ = last_fetch_ + kFetchPause;
  return true;
}

rt::Task<Result<std::string>> Credentials::ask(Server server, RequestHead head, std::string body,
                                               Limit limit, std::string_view if_silent) {
  head.fields["host"] = server.host();
  head.fields["connection"] = "close";
  if (head.method != "GET") head.fields["content-length"] = std::to_string(body.size());
  rt::TlsContextRef tls = CO_TRY(co_await load_trust(loop_, server, settings_->ca_file));
  client::HttpCall call{.server = server.endpoint,
                        .tls = std::move(tls),
                        .request = head_text(head) + body,
                        .connect_timeout = limit.timeout,
                        .read_timeout = limit.timeout,
                        .response_bytes_max = kCredentialBytesMax};
  auto response = co_await client::call_http(loop_, std::move(call), limit.token);
  const std::string who = "there are no credentials, because " + server.url() + " ";
  if (!response) {
    std::string message = who + http_clause(response.error());
    if (response.error().kind == client::HttpError::Kind::kTimeout) message += if_silent;
    co_return failure(Error::Kind::kUnavailable, std::move(message));
  }
  server_time_ = parse_http_time(response->field("date")).value_or(loop_->wall_now());
  if (response->status == 200) co_return std::move(response->body);
  // Its message may quote the token.
  const std::string code = parse_error(response->body).value_or(ServerError()).code;
  const bool passes = response->status >= 500 || response->status == 429 ||
                      code == "IDPCommunicationError" || code == "Throttling";
  co_return failure(
      passes ? Error::Kind::kUnavailable : Error::Kind::kRefused,
      who + "responded " + std::to_string(response->status) + (code.empty() ? "" : " " + code));
}

// It is read each time, because whoever writes it renews it.
rt::Task<Result<std::string>> Credentials::read_token(std::string name, std::string path) {
  const auto token = co_await rt::read_file(loop_->disk(), path, kCredentialBytesMax);
  if (token) co_return std::string(security::without_blanks(token->text()));
  co_return failure(Error::Kind::kRefused,
                    "cannot read the " + name + " " + path + ": " + token.error().to_string());
}

rt::Task<Result<LeasedKey>> Credentials::assume_role(WebIdentity identity, Limit limit) {
  const std::string token = CO_TRY(co_await read_token("web identity token", identity.token_file));
  Pairs form{{"Action", "AssumeRoleWithWebIdentity"},
             {"Version", "2011-06-15"},
             {"RoleSessionName", "moldau"},
             {"WebIdentityToken", token}};
  if (!identity.role.empty()) form["RoleArn"] = identity.role;
  RequestHead head{.method = "POST", .path = "/"};
  head.fields["content-type"] = "application/x-www-form-urlencoded";
  auto xml = co_await ask(identity.sts, head, query_text(form), limit);
  if (xml) {
    if (auto key = parse_assumed_role(*xml)) co_return std::move(*key);
    xml = failure(Error::Kind::kUnavailable, identity.sts.url() + " responded without a key");
  }
  co_return failure(xml.error().kind, xml.error().message +
                                          "; if another server exchanges the token, set "
                                          "moldau.tier.s3.sts.endpoint or AWS_ENDPOINT_URL_STS");
}

rt::Task<Result<LeasedKey>> Credentials::ask_container(ContainerRole role, Limit limit) {
  std::string token = role.token.reveal();
  if (!role.token_file.empty()) {
    token = CO_TRY(co_await read_token("container's token", role.token_file));
  }
  if (!std::ranges::all_of(token, [](char c) { return c >= ' ' && c <= '~'; })) {
    co_return failure(Error::Kind::kRefused,
                      "the container's token must be one line of ASCII: correct "
                      "AWS_CONTAINER_AUTHORIZATION_TOKEN, or the token's file");
  }
  RequestHead head{.method = "GET", .path = role.target.reveal(), .is_verbatim = true};
  head.fields["accept"] = "application/json";
  if (!token.empty()) head.fields["authorization"] = token;
  const std::string json = CO_TRY(co_await ask(role.agent, head, "", limit));
  if (auto key = parse_instance_role(json)) co_return std::move(*key);
  co_return failure(Error::Kind::kUnavailable, role.agent.url() + " responded without a key");
}

rt::Task<Result<LeasedKey>> Credentials::ask_instance(Server server, Limit limit) {
  const auto garbled =
      failure(Error::Kind::kUnavailable, server.url() + " responded without a key");
  RequestHead head{.method = "PUT", .path = "/latest/api/token"};
  head.fields["x-aws-ec2-metadata-token-ttl-seconds"] = "60";
  const std::string token = CO_TRY(co_await ask(server, head, "", limit, kHopLimitRemedy));
  head = {.method = "GET", .path = "/latest/meta-data/iam/security-credentials/"};
  head.fields["x-aws-ec2-metadata-token"] = security::without_blanks(token);
  if (!is_field_value(security::without_blanks(token))) co_return garbled;
  const std::string roles = CO_TRY(co_await ask(server, head, "", limit));
  head.path += security::without_blanks(security::split_at(roles, '\n').front());
  const std::string json = CO_TRY(co_await ask(server, head, "", limit));
  if (auto key = parse_instance_role(json)) co_return std::move(*key);
  co_return garbled;
}

}  // namespace moldau::objects::internal
