#include "client/provider_fetch.h"

#include <utility>

#include "base/result.h"
#include "base/text_file.h"
#include "client/http_client.h"
#include "client/tls_keys.h"
#include "rt/disk.h"
#include "rt/net.h"
#include "security/jwt.h"

namespace moldau::client {
namespace {

using security::kTemporaryMark;

template <class T>
using FromProvider = std::expected<T, std::string>;

rt::Task<FromProvider<rt::TlsContextRef>> provider_tls(rt::Loop* loop,
                                                       const security::ProviderRequest* request) {
  rt::TlsContextRef context;
  if (request->url.scheme == security::ProviderUrl::Scheme::kHttps) {
    const auto lookup = [request](std::string_view key) -> std::optional<TlsKey> {
      const auto found = request->tls.find(std::string(key));
      if (found == request->tls.end()) return std::nullopt;
      return TlsKey{.name = found->first, .value = found->second.reveal()};
    };
    rt::TlsSettings settings = CO_TRY(tls_settings_of(lookup, rt::TlsRole::kClient));
    rt::TlsSettings read = CO_TRY(co_await rt::read_tls_stores(&loop->disk(), std::move(settings)));
    context = CO_TRY(co_await loop->net().load_tls(std::move(read)));
  }
  co_return context;
}

std::string provider_error(const HttpError& error) {
  switch (error.kind) {
    case HttpError::Kind::kConnect:
    case HttpError::Kind::kSend:
      return error.cause + kTemporaryMark;
    case HttpError::Kind::kTls:
      return "TLS failed: " + error.cause + (error.interrupted ? kTemporaryMark : "");
    case HttpError::Kind::kTimeout:
      return std::string("no response within sasl.login.read.timeout.ms") + kTemporaryMark;
    case HttpError::Kind::kCutOff:
      return std::string("its response is cut off") + kTemporaryMark;
    case HttpError::Kind::kMalformed:
      return "its response is not HTTP";
    case HttpError::Kind::kTooLarge:
      return "its response is larger than 1 MiB";
  }
  UNREACHABLE();
}

rt::Task<FromProvider<security::HttpResponse>> call_provider(
    rt::Loop* loop, const security::ProviderRequest* request, rt::StopToken token) {
  rt::TlsContextRef tls = CO_TRY(co_await provider_tls(loop, request));
  HttpCall call{.server = {.host = request->url.host, .port = request->url.port},
                .tls = std::move(tls),
                .request = request->to_http(),
                .connect_timeout = request->connect_timeout,
                .read_timeout = request->read_timeout,
                .response_bytes_max = security::kProviderResponseBytesMax};
  auto response = co_await call_http(loop, std::move(call), token);
  if (!response) co_return std::unexpected(provider_error(response.error()));
  co_return std::move(*response);
}

bool is_redirect(int status) {
  return status == 301 || status == 302 || status == 303 || status == 307 || status == 308;
}

// Leaves the last request that it has made in `request`.
rt::Task<FromProvider<std::string>> fetch_body(rt::Loop* loop, security::ProviderRequest* request,
                                               rt::StopToken token) {
  if (request->url.scheme == security::ProviderUrl::Scheme::kFile) {
    const auto bytes = co_await rt::read_file(loop->disk(), request->url.path,
                                              security::kProviderResponseBytesMax);
    if (!bytes) co_return std::unexpected(bytes.error().to_string());
    auto text = base::decode_text_file(bytes->text());
    if (!text) co_return std::unexpected("it " + text.error());
    co_return std::move(*text);
  }
  security::HttpResponse response = CO_TRY(co_await call_provider(loop, request, token));
  for (int redirects = 0; request->form.empty() && is_redirect(response.status); ++redirects) {
    if (redirects == security::kProviderRedirectsMax) {
      co_return std::unexpected("it redirects more than " + std::to_string(redirects) + " times");
    }
    *request = CO_TRY(request->redirected(response.field("location")));
    response = CO_TRY(co_await call_provider(loop, request, token));
  }
  if (response.status / 100 == 2) co_return std::move(response.body);
  const std::string code = security::parse_granted_token(response.body).error;
  const bool is_busy = response.status >= 500 || response.status == 408 || response.status == 429;
  co_return std::unexpected("it responds with the HTTP status " + std::to_string(response.status) +
                            (code.empty() ? "" : " (" + code + ")") +
                            (is_busy ? kTemporaryMark : ""));
}

}  // namespace

rt::Task<std::expected<std::string, std::string>> fetch_from_provider(
    rt::Loop* loop, security::ProviderRequest request, rt::StopToken token) {
  const std::string first = request.url.to_string();
  auto body = co_await fetch_body(loop, &request, token);
  if (body) co_return body;
  const std::string last = request.url.to_string();
  co_return std::unexpected("cannot read " + first +
                            (last == first ? "" : ", which leads to " + last) + ": " +
                            body.error());
}

}  // namespace moldau::client
