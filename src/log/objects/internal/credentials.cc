// Source: AWS STS API Reference, AssumeRoleWithWebIdentity; EC2 User Guide, "Retrieve security
// credentials from instance metadata"; AWS SDKs and Tools Reference Guide, "Container credential
// provider".
#include "objects/internal/credentials.h"

#include <algorithm>
#include <atomic>
#include <utility>

#include "base/result.h"
#include "base/text.h"
#include "objects/internal/arguments.h"
#include "rt/disk.h"
#include "security/sasl_text.h"

namespace moldau::objects::internal {
namespace {

constexpr std::size_t kCredentialBytesMax = std::size_t{128} << 10;
constexpr base::Duration kCredentialTimeout = std::chrono::seconds(5);
constexpr base::Duration kFetchPause = std::chrono::seconds(1);
constexpr base::Duration kTrustFresh = std::chrono::seconds(10);
constexpr const char* kStoreHolder = "tiered storage";
constexpr std::int64_t kRenewalMsMax = 3'600'000;
constexpr std::string_view kHopLimitRemedy =
    "; in a container the response needs a hop limit of 2: aws ec2 "
    "modify-instance-metadata-options --http-put-response-hop-limit 2";

rt::TlsSettings trust_in(std::string ca_file) {
  rt::TlsSettings settings;
  if (!ca_file.empty()) {
    settings.trust.emplace();
    settings.trust->setting = "moldau.tier.s3.ca.file";
    settings.trust->path = std::move(ca_file);
  }
  return settings;
}

// One request for a temporary key.
class KeyFetch {
 public:
  KeyFetch(rt::Loop* loop, const S3Settings* settings) : loop_(loop), settings_(settings) {}

  rt::Task<Result<rt::Lease<AccessKey>>> run(Limit limit);

 private:
  rt::Task<Result<LeasedKey>> assume_role(WebIdentity identity, Limit limit);
  rt::Task<Result<LeasedKey>> ask_container(ContainerRole role, Limit limit);
  rt::Task<Result<LeasedKey>> ask_instance(Server server, Limit limit);
  rt::Task<Result<std::string>> ask(Server server, RequestHead head, std::string body, Limit limit,
                                    std::string_view if_silent = {});
  rt::Task<Result<std::string>> read_token(std::string name, std::string path);

  rt::Loop* loop_;
  const S3Settings* settings_;
  base::Timestamp server_time_;  // of the last response
};

}  // namespace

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

// What passes between the callers and the source, which may run on another loop.
struct Credentials::Fetches {
  std::atomic<base::Duration> timeout{kCredentialTimeout};
  std::atomic<Error::Kind> failed_as{Error::Kind::kUnavailable};
};

struct Credentials::KeySource {
  rt::Task<rt::Leased<AccessKey>> operator()(rt::Loop* loop, rt::StopToken token) const {
    KeyFetch fetch(loop, &settings);
    auto lease = co_await fetch.run({.token = token, .timeout = fetches->timeout});
    fetches->failed_as = lease ? Error::Kind::kUnavailable : lease.error().kind;
    if (!lease) co_return std::unexpected(std::move(lease.error().message));
    co_return std::move(*lease);
  }

  S3Settings settings;
  std::shared_ptr<Fetches> fetches;
};

Credentials::Credentials(rt::Loop& loop, const S3Settings& settings)
    : loop_(&loop),
      settings_(&settings),
      fetches_(std::make_shared<Fetches>()),
      key_({.holder = kStoreHolder, .kind = "access key"}, KeySource{settings, fetches_}),
      trust_(client::hold_tls(kStoreHolder, trust_in(settings.ca_file), kTrustFresh)) {}

rt::Task<Result<AccessKey>> Credentials::get(Limit limit) {
  fetches_->timeout = std::min(limit.timeout, kCredentialTimeout);
  const auto key = co_await key_.get(loop_, limit.token, loop_->now() + limit.timeout);
  fetches_->timeout = kCredentialTimeout;
  if (!key) co_return failure(fetches_->failed_as, key.error());
  co_return **key;
}

bool Credentials::discard() {
  if (std::holds_alternative<AccessKey>(settings_->credentials)) return false;
  fetches_->failed_as = Error::Kind::kUnavailable;
  key_.discard("the store refused the temporary key");
  return true;
}

rt::Task<Result<rt::TlsContextRef>> Credentials::trust(rt::StopToken token) {
  if (!settings_->server.tls) co_return rt::TlsContextRef();
  auto context = co_await client::current_tls(loop_, trust_, token);
  if (!context) co_return failure(Error::Kind::kRefused, std::move(context.error()));
  co_return std::move(*context);
}

rt::Task<Result<rt::Lease<AccessKey>>> KeyFetch::run(Limit limit) {
  if (const auto* fixed = std::get_if<AccessKey>(&settings_->credentials)) {
    co_return rt::Lease<AccessKey>{.value = std::make_shared<const AccessKey>(*fixed)};
  }
  Result<LeasedKey> leased;
  if (const auto* identity = std::get_if<WebIdentity>(&settings_->credentials)) {
    leased = co_await assume_role(*identity, limit);
  } else if (const auto* role = std::get_if<ContainerRole>(&settings_->credentials)) {
    leased = co_await ask_container(*role, limit);
  } else {
    leased = co_await ask_instance(std::get<InstanceRole>(settings_->credentials).metadata, limit);
  }
  const LeasedKey key = CO_TRY(std::move(leased));
  // By the server's clock, since ours may differ.
  const std::int64_t life = key.expires.value() - server_time_.value();
  const base::Milliseconds64 half(std::clamp<std::int64_t>(life / 2, 0, kRenewalMsMax));
  co_return rt::Lease<AccessKey>{
      .value = std::make_shared<const AccessKey>(AccessKey{key.id, key.secret, key.session_token}),
      .fresh_for = std::max<base::Duration>(half, kFetchPause),
      // The store judges a key that is handed out after its end.
      .ends = life > 0 ? base::Timestamp(loop_->wall_now().value() + life) : base::kNoTimestamp};
}

rt::Task<Result<std::string>> KeyFetch::ask(Server server, RequestHead head, std::string body,
                                            Limit limit, std::string_view if_silent) {
  head.fields["host"] = server.host();
  head.fields["connection"] = "close";
  if (head.method != "GET") head.fields["content-length"] = std::to_string(body.size());
  std::expected<rt::TlsContextRef, std::string> tls;
  if (server.tls) tls = co_await loop_->net().load_tls(trust_in(settings_->ca_file));
  if (!tls) co_return failure(Error::Kind::kRefused, std::move(tls.error()));
  client::HttpCall call{.server = server.endpoint,
                        .tls = std::move(*tls),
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
rt::Task<Result<std::string>> KeyFetch::read_token(std::string name, std::string path) {
  const auto token = co_await rt::read_file(loop_->disk(), path, kCredentialBytesMax);
  if (token) co_return std::string(base::trim(token->text(), base::kWhitespace));
  co_return failure(Error::Kind::kRefused,
                    "cannot read the " + name + " " + path + ": " + token.error().to_string());
}

rt::Task<Result<LeasedKey>> KeyFetch::assume_role(WebIdentity identity, Limit limit) {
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

rt::Task<Result<LeasedKey>> KeyFetch::ask_container(ContainerRole role, Limit limit) {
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

rt::Task<Result<LeasedKey>> KeyFetch::ask_instance(Server server, Limit limit) {
  const auto garbled =
      failure(Error::Kind::kUnavailable, server.url() + " responded without a key");
  RequestHead head{.method = "PUT", .path = "/latest/api/token"};
  head.fields["x-aws-ec2-metadata-token-ttl-seconds"] = "60";
  const std::string token = CO_TRY(co_await ask(server, head, "", limit, kHopLimitRemedy));
  head = {.method = "GET", .path = "/latest/meta-data/iam/security-credentials/"};
  head.fields["x-aws-ec2-metadata-token"] = base::trim(token, base::kWhitespace);
  if (!is_field_value(base::trim(token, base::kWhitespace))) co_return garbled;
  const std::string roles = CO_TRY(co_await ask(server, head, "", limit));
  head.path += base::trim(security::split_at(roles, '\n').front(), base::kWhitespace);
  const std::string json = CO_TRY(co_await ask(server, head, "", limit));
  if (auto key = parse_instance_role(json)) co_return std::move(*key);
  co_return garbled;
}

}  // namespace moldau::objects::internal
