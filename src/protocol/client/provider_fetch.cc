#include "client/provider_fetch.h"

#include <utility>
#include <vector>

#include "base/result.h"
#include "base/text_file.h"
#include "client/tls_keys.h"
#include "rt/disk.h"
#include "rt/net.h"
#include "rt/scope.h"
#include "rt/timed_event.h"
#include "security/jwt.h"

namespace moldau::client {
namespace {

template <class T>
using FromProvider = std::expected<T, std::string>;

rt::Task<FromProvider<rt::ConnectionPtr>> connect_to_provider(
    rt::Loop* loop, const security::ProviderRequest* request, rt::StopToken token) {
  rt::TlsContextRef context;
  if (request->url.scheme == security::ProviderUrl::Scheme::kHttps) {
    const auto lookup = [request](std::string_view key) -> std::optional<TlsKey> {
      const auto found = request->tls.find(std::string(key));
      if (found == request->tls.end()) return std::nullopt;
      return TlsKey{.name = found->first, .value = found->second};
    };
    rt::TlsSettings settings = CO_TRY(tls_settings_of(lookup, rt::TlsRole::kClient));
    rt::TlsSettings read = CO_TRY(co_await rt::read_tls_stores(&loop->disk(), std::move(settings)));
    context = CO_TRY(co_await loop->net().load_tls(std::move(read)));
  }
  const rt::Endpoint endpoint{.host = request->url.host, .port = request->url.port};
  auto connection = co_await loop->net().connect(endpoint, request->connect_timeout, token);
  if (!connection) co_return std::unexpected(connection.error().to_string());
  if (context == nullptr) co_return std::move(*connection);
  auto secured = co_await loop->net().start_tls(
      std::move(*connection), context, {.host = endpoint.host, .timeout = request->connect_timeout},
      token);
  if (!secured) co_return std::unexpected("TLS failed: " + secured.error().message);
  co_return std::move(*secured);
}

rt::Task<> hang_up_on_provider(rt::Connection* connection, rt::TimedEvent* end, bool* hung_up,
                               rt::StopToken token) {
  co_await end->wait(token);
  *hung_up = true;
  connection->close();
}

rt::Task<FromProvider<security::ProviderResponse>> ask_provider(rt::Connection* connection,
                                                                std::string text,
                                                                const bool* hung_up) {
  const auto sent = co_await connection->send(base::as_bytes(text));
  if (!sent) co_return std::unexpected(sent.error().to_string());
  std::string received;
  std::vector<std::byte> block(std::size_t{16} << 10);
  while (received.size() <= security::kProviderResponseBytesMax) {
    const auto count = co_await connection->receive(base::MutableBytes(block));
    if (*hung_up) co_return std::unexpected("no response within sasl.login.read.timeout.ms");
    if (count) received += base::as_text(base::Bytes(block).first(*count));
    const auto parsed = security::parse_provider_response(received, !count);
    if (!parsed) co_return std::unexpected(std::string(parsed.error()));
    if (const auto& response = *parsed) co_return *response;
  }
  co_return std::unexpected("its response is larger than 1 MiB");
}

rt::Task<FromProvider<std::string>> fetch_body(rt::Loop* loop,
                                               const security::ProviderRequest* request,
                                               rt::StopToken token) {
  if (request->url.scheme == security::ProviderUrl::Scheme::kFile) {
    const auto bytes = co_await rt::read_file(loop->disk(), request->url.path,
                                              security::kProviderResponseBytesMax);
    if (!bytes) co_return std::unexpected(bytes.error().to_string());
    auto text = base::decode_text_file(bytes->text());
    if (!text) co_return std::unexpected("it " + text.error());
    co_return std::move(*text);
  }
  const rt::ConnectionPtr connection = CO_TRY(co_await connect_to_provider(loop, request, token));
  bool hung_up = false;
  rt::TimedEvent end(*loop, loop->now() + request->read_timeout);
  rt::Scope watching(*loop);
  watching.spawn(hang_up_on_provider(connection.get(), &end, &hung_up, token));
  auto response = co_await ask_provider(connection.get(), request->to_http(), &hung_up);
  end.set();
  co_await watching.join();
  if (!response) co_return std::unexpected(response.error());
  if (response->status / 100 == 2) co_return std::move(response->body);
  const std::string code = security::parse_granted_token(response->body).error;
  co_return std::unexpected("it responds with the HTTP status " + std::to_string(response->status) +
                            (code.empty() ? "" : " (" + code + ")"));
}

}  // namespace

rt::Task<std::expected<std::string, std::string>> fetch_from_provider(
    rt::Loop* loop, security::ProviderRequest request, rt::StopToken token) {
  auto body = co_await fetch_body(loop, &request, token);
  if (body) co_return body;
  co_return std::unexpected("cannot read " + request.url.to_string() + ": " + body.error());
}

}  // namespace moldau::client
