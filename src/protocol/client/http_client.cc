// Connects, sends and reads. A second task closes the connection at the deadline.
#include "client/http_client.h"

#include <utility>
#include <vector>

#include "base/result.h"
#include "rt/scope.h"
#include "rt/sleep.h"

namespace moldau::client {
namespace {

constexpr std::size_t kHttpReadBytes = std::size_t{16} << 10;

rt::Task<std::expected<rt::ConnectionPtr, HttpError>> connect_http(rt::Loop* loop,
                                                                   const HttpCall* call,
                                                                   rt::StopToken token) {
  auto connection = co_await loop->net().connect(call->server, call->connect_timeout, token);
  if (!connection) {
    co_return std::unexpected(HttpError{HttpError::Kind::kConnect, connection.error().to_string()});
  }
  if (call->tls == nullptr) co_return std::move(*connection);
  auto secured = co_await loop->net().start_tls(
      std::move(*connection), call->tls,
      {.host = call->server.host, .timeout = call->connect_timeout}, token);
  if (!secured)
    co_return std::unexpected(HttpError{HttpError::Kind::kTls, secured.error().message});
  co_return std::move(*secured);
}

rt::Task<> stop_scope_after(rt::Scope* scope, base::Duration timeout) {
  co_await rt::sleep_for(scope->loop(), timeout, scope->token());
  scope->stop();
}

rt::Task<HttpResult> exchange_http(rt::Connection* connection, const HttpCall* call,
                                   rt::StopToken token) {
  using Kind = HttpError::Kind;
  using State = security::HttpResponseReader::State;
  const rt::CloseOnStop guard(*connection, token);
  const auto sent = co_await connection->send(base::as_bytes(call->request));
  if (!sent) co_return std::unexpected(HttpError{Kind::kSend, sent.error().to_string()});
  security::HttpResponseReader reader;
  std::vector<std::byte> block(kHttpReadBytes);
  std::size_t received = 0;
  const auto failed = [&received](Kind kind) {
    return std::unexpected(HttpError{kind, "", received});
  };
  while (received <= call->response_bytes_max) {
    const auto count = co_await connection->receive(base::MutableBytes(block));
    if (token.stop_requested()) co_return failed(Kind::kTimeout);
    received += count.value_or(0);
    const State state =
        count ? reader.read(base::as_text(base::Bytes(block).first(*count))) : reader.read_end();
    if (state == State::kComplete) co_return reader.take();
    if (state == State::kMalformed) co_return failed(Kind::kMalformed);
    if (!count) co_return failed(Kind::kCutOff);
  }
  co_return failed(Kind::kTooLarge);
}

}  // namespace

rt::Task<HttpResult> call_http(rt::Loop* loop, HttpCall call, rt::StopToken token) {
  const rt::ConnectionPtr connection = CO_TRY(co_await connect_http(loop, &call, token));
  rt::Scope deadline(*loop);
  deadline.spawn(stop_scope_after(&deadline, call.read_timeout));
  const rt::OnStop stopped(token, [&deadline] { deadline.stop(); });
  HttpResult response = co_await exchange_http(connection.get(), &call, deadline.token());
  connection->close();
  co_await deadline.stop_and_join();
  co_return response;
}

}  // namespace moldau::client
