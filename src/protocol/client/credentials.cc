#include "client/credentials.h"

#include <algorithm>
#include <utility>

#include "base/result.h"
#include "base/text.h"
#include "client/provider_fetch.h"
#include "rt/net.h"
#include "security/jwt.h"
#include "security/sasl_messages.h"
#include "security/sasl_text.h"

namespace moldau::client {
namespace {

// The system's authorities are in no file that the settings name, so a change does not show.
constexpr base::Duration kSystemTrustFresh = std::chrono::minutes(10);
constexpr base::Milliseconds64 kTokenFreshMin = std::chrono::seconds(1);
constexpr base::Milliseconds64 kTokenFreshMax = std::chrono::days(1);
// For a token whose end is unknown or has passed.
constexpr base::Duration kUndatedTokenFresh = std::chrono::seconds(10);

bool shows_valid_certificate(const rt::TlsContext& context, base::Timestamp now) {
  const rt::TlsFacts facts = context.facts();
  return !facts.own.empty() && facts.own.front().is_valid_at(now);
}

struct StoresSource {
  rt::Task<rt::Leased<rt::TlsContextRef>> operator()(rt::Loop* loop, rt::StopToken) {
    rt::TlsSettings read = taken;
    for (std::optional<rt::TlsStore>* slot : {&read.identity, &read.key, &read.trust}) {
      std::optional<rt::TlsStore>& store = *slot;
      if (store && !store->path.empty()) store->content.reset();
    }
    read = CO_TRY(co_await rt::read_tls_stores(&loop->disk(), std::move(read)));
    made = std::min(made, loop->now());
    if (context == nullptr || read != taken ||
        (!read.trust && loop->now() - made > kSystemTrustFresh)) {
      rt::TlsContextRef next = CO_TRY(co_await loop->net().load_tls(read));
      if (context != nullptr && shows_valid_certificate(*context, loop->wall_now()) &&
          !shows_valid_certificate(*next, loop->wall_now())) {
        co_return std::unexpected("the new certificate has expired, or is not valid yet");
      }
      context = std::move(next);
      taken = std::move(read);
      made = loop->now();
    }
    auto lease = lease_of(context);
    lease.fresh_for = fresh_for;
    co_return lease;
  }

  rt::TlsSettings taken;
  rt::TlsContextRef context;
  base::Duration fresh_for;
  base::Instant made = base::kNever;
};

rt::Lease<base::Secret> secret_lease(base::Secret secret, bool is_token) {
  const auto ends = is_token ? security::claimed_expiry(secret.reveal()) : std::nullopt;
  return {.value = std::make_shared<const base::Secret>(std::move(secret)),
          .fresh_for = base::Duration(0),
          .ends = ends.value_or(base::kNoTimestamp)};
}

struct SecretFileSource {
  rt::Task<rt::Leased<base::Secret>> operator()(rt::Loop* loop, rt::StopToken token) const {
    security::ProviderRequest file;
    file.url.path = path;
    const std::string text = CO_TRY(co_await fetch_from_provider(loop, std::move(file), token));
    // Blanks may be part of a password.
    const auto trimmed = [this](std::string_view part) {
      return is_token ? base::trim(part, base::kWhitespace) : part;
    };
    const std::string_view all = trimmed(text);
    std::string line(trimmed(all.substr(0, all.find_first_of("\r\n"))));
    if (line.empty()) co_return std::unexpected(path + " begins with an empty line");
    co_return secret_lease(std::move(line), is_token);
  }

  std::string path;
  bool is_token = false;
};

struct ProviderSource {
  rt::Task<rt::Leased<base::Secret>> operator()(rt::Loop* loop, rt::StopToken token) const {
    const std::string body = CO_TRY(co_await fetch_from_provider(loop, request, token));
    const security::GrantedToken granted = security::parse_granted_token(body);
    if (granted.token.empty()) {
      co_return std::unexpected(request.url.to_string() + " responds without one");
    }
    auto lease = secret_lease(granted.token, true);
    const std::int64_t now = loop->wall_now().value();
    if (lease.ends == base::kNoTimestamp && granted.lifetime.count() > 0) {
      lease.ends = base::Timestamp(now + granted.lifetime.count());
    }
    const base::Milliseconds64 fresh(
        static_cast<std::int64_t>(static_cast<double>(lease.ends.value() - now) * refresh_factor));
    lease.fresh_for = kUndatedTokenFresh;
    if (fresh.count() > 0) lease.fresh_for = std::clamp(fresh, kTokenFreshMin, kTokenFreshMax);
    co_return lease;
  }

  security::ProviderRequest request;
  double refresh_factor = 1;
};

}  // namespace

rt::Lease<rt::TlsContextRef> lease_of(rt::TlsContextRef context) {
  const rt::TlsFacts facts = context->facts();
  rt::Lease<rt::TlsContextRef> lease{
      .value = std::make_shared<const rt::TlsContextRef>(std::move(context)),
      .ends = facts.trust_ends(),
      .ending = "all of the trust store"};
  const rt::Certificate* first = facts.first_to_end();
  if (first != nullptr && (facts.trusted.empty() || first->valid_until <= lease.ends)) {
    lease.ends = first->valid_until;
    lease.ending = "the certificate " + first->subject;
  }
  return lease;
}

HeldTls hold_tls(std::string holder, rt::TlsSettings settings, base::Duration fresh_for,
                 rt::TlsContextRef first) {
  auto lease = first == nullptr ? rt::Lease<rt::TlsContextRef>() : lease_of(first);
  return {{.holder = std::move(holder), .kind = std::string(rt::kCertificatesKind)},
          StoresSource{
              .taken = std::move(settings), .context = std::move(first), .fresh_for = fresh_for},
          std::move(lease)};
}

rt::Task<std::expected<rt::TlsContextRef, std::string>> current_tls(rt::Loop* loop, HeldTls held,
                                                                    rt::StopToken token) {
  const auto valid = co_await held.get(loop, token);
  if (const auto last = held.held()) co_return *last;
  co_return std::unexpected(valid.error());
}

HeldSecret hold_secret(rt::CredentialTerms terms, base::Secret first, std::string path) {
  const bool is_token = terms.kind == kTokenKind;
  auto lease = secret_lease(std::move(first), is_token);
  if (path.empty()) return {std::move(terms), nullptr, std::move(lease)};
  return {std::move(terms), SecretFileSource{.path = std::move(path), .is_token = is_token},
          std::move(lease)};
}

HeldSecret hold_secret_of(const security::SaslLogin& login, std::string holder, std::string path) {
  const bool is_token = login.mechanism == security::kBearerMechanism;
  rt::CredentialTerms terms{.holder = std::move(holder),
                            .kind = is_token ? kTokenKind : kPasswordKind};
  const auto& request = login.token_request;
  if (!request) {
    return hold_secret(std::move(terms), is_token ? login.bearer_token : login.password,
                       std::move(path));
  }
  if (request->url.scheme == security::ProviderUrl::Scheme::kFile) {
    return {std::move(terms), SecretFileSource{.path = request->url.path, .is_token = true}};
  }
  return {std::move(terms),
          ProviderSource{.request = *request, .refresh_factor = login.refresh_factor}};
}

}  // namespace moldau::client
