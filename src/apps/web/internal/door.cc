// Logins of the pages, and their cookies.
#include "web/internal/door.h"

#include <array>

#include "base/base64.h"
#include "base/result.h"

namespace moldau::web {
namespace {

using Admitted = console::Refusable<broker::Principal>;

rt::Task<Admitted> admit_caller(console::Exchange* exchange, broker::HttpCaller caller) {
  CO_TRY(exchange->check_site());
  auto admitted = co_await exchange->admin().admit(std::move(caller), {});
  if (admitted) {
    CO_TRY(exchange->count_for(*admitted));
    co_return std::move(*admitted);
  }
  auto refused = console::refusal(admitted.error().status, admitted.error().text);
  // No challenge for Basic: the browser would put a dialog of its own over the login page.
  if (admitted.error().status == 401) {
    refused.error().headers.push_back({"WWW-Authenticate", admitted.error().bearer_challenge()});
  }
  co_return refused;
}

}  // namespace

// With this prefix a browser takes the cookie only from this host, and only over TLS.
std::string Door::cookie_name(console::Exchange& exchange) const {
  return exchange.caller().tls ? "__Host-" + cookie_ : cookie_;
}

std::string Door::token_of(console::Exchange& exchange) const {
  return cookie_value(exchange.request().header("cookie"), cookie_name(exchange)).value_or("");
}

console::HttpHeader Door::set_cookie(console::Exchange& exchange, const std::string& token) const {
  return {"Set-Cookie",
          cookie_name(exchange) + "=" + token + "; Path=/; HttpOnly; SameSite=Strict" +
              (exchange.caller().tls ? "; Secure" : "") + (token.empty() ? "; Max-Age=0" : "")};
}

bool Door::has_session(console::Exchange& exchange) {
  const std::string token = token_of(exchange);
  return !token.empty() && sessions_.find(token, exchange.loop().now()) != nullptr;
}

rt::Task<Admitted> Door::admit(console::Exchange* exchange) {
  broker::HttpCaller caller = exchange->caller();
  const std::string token = caller.authorization.empty() ? token_of(*exchange) : "";
  const base::Instant now = exchange->loop().now();
  const Session* session = token.empty() ? nullptr : sessions_.find(token, now);
  const std::uint64_t version = exchange->admin().logins_version();
  const bool checks = session != nullptr && (now - session->checked >= kLoginCheckPeriod ||
                                             session->logins_version != version);
  if (checks) {
    caller.authorization = session->authorization;
  } else if (session != nullptr) {
    caller.known = session->principal;
  }
  Admitted admitted = co_await admit_caller(exchange, std::move(caller));
  if (!checks) co_return admitted;
  if (!admitted && admitted.error().status == 401) sessions_.end(token);
  if (Session* checked = sessions_.find(token, now); checked != nullptr && admitted) {
    checked->checked = now;
    checked->logins_version = version;
  }
  co_return admitted;
}

rt::Task<console::Refusable<console::HttpHeader>> Door::log_in(console::Exchange* exchange) {
  const base::Secret authorization = exchange->caller().authorization;
  if (authorization.empty()) {
    co_return console::refusal(400, "A login needs an Authorization header: Basic or Bearer.");
  }
  const std::uint64_t version = exchange->admin().logins_version();
  const broker::Principal principal = CO_TRY(co_await admit_caller(exchange, exchange->caller()));
  std::array<std::byte, 33> random{};
  exchange->loop().fill_random(random);
  const std::string token = base::to_base64(base::as_text(random));
  const base::Instant now = exchange->loop().now();
  sessions_.end(token_of(*exchange));
  sessions_.begin(token, {.principal = principal,
                          .authorization = authorization,
                          .begun = now,
                          .checked = now,
                          .logins_version = version});
  co_return set_cookie(*exchange, token);
}

console::HttpHeader Door::log_out(console::Exchange& exchange) {
  sessions_.end(token_of(exchange));
  return set_cookie(exchange, "");
}

}  // namespace moldau::web
