// Connects, sends and reads. A second task closes the connection at the deadline.
#include "client/http_client.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include "base/result.h"
#include "rt/scope.h"
#include "rt/sleep.h"

namespace moldau::client {
namespace {

constexpr std::size_t kHttpReadBytes = std::size_t{16} << 10;
// The quiet timeout sees progress in such steps.
constexpr std::size_t kHttpSendBytes = std::size_t{512} << 10;
constexpr std::size_t kHttpIdleMax = 16;
// Many servers close an idle connection after five seconds.
constexpr base::Duration kHttpIdleTime = std::chrono::seconds(4);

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
  if (secured) co_return std::move(*secured);
  using Kind = rt::TlsError::Kind;
  const Kind kind = secured.error().kind;
  co_return std::unexpected(
      HttpError{.kind = HttpError::Kind::kTls,
                .cause = secured.error().message,
                .interrupted = kind == Kind::kSilent || kind == Kind::kBroken});
}

using HttpOutcome = std::expected<HttpReply, HttpError>;

// One request and its response.
class HttpExchange {
 public:
  HttpExchange(rt::Loop& loop, rt::Connection& connection, const HttpCall& call)
      : connection_(&connection), call_(&call), progress_(loop.now()), deadline_(loop) {}

  rt::Task<HttpOutcome> run(rt::StopToken token) {
    deadline_.spawn(watch(progress_ + call_->read_timeout));
    const rt::OnStop stopped(token, [this] { deadline_.stop(); });
    HttpOutcome outcome = co_await exchange();
    co_await deadline_.stop_and_join();
    co_return outcome;
  }

 private:
  using Kind = HttpError::Kind;

  rt::Task<> watch(base::Instant end) {
    const auto due = [&] {
      const bool watches_quiet = call_->quiet_timeout > base::Duration(0);
      return watches_quiet ? std::min(end, progress_ + call_->quiet_timeout) : end;
    };
    while (co_await rt::sleep_until(deadline_.loop(), due(), deadline_.token())) {
      if (deadline_.loop().now() >= due()) break;
    }
    deadline_.stop();
  }

  rt::Task<HttpOutcome> exchange() {
    const rt::CloseOnStop guard(*connection_, deadline_.token());
    const auto sent = co_await send();
    if (sent) co_return co_await receive();
    // A server that refuses a request may say why, and close, before it has read the body.
    if (!call_->body.empty()) {
      HttpOutcome early = co_await receive();
      if (early && early->head.status >= 300) {
        early->head.keeps_alive = false;
        co_return early;
      }
      if (deadline_.stop_requested()) co_return failed(Kind::kTimeout);
    }
    co_return std::unexpected(HttpError{Kind::kSend, sent.error().to_string()});
  }

  rt::Task<rt::IoResult<void>> send() {
    CO_TRY(co_await connection_->send(base::as_bytes(call_->request)));
    for (base::Bytes rest = call_->body.span(); !rest.empty();) {
      const std::size_t count = std::min(rest.size(), kHttpSendBytes);
      CO_TRY(co_await connection_->send(rest.first(count)));
      rest = rest.subspan(count);
      progress_ = deadline_.loop().now();
    }
    co_return {};
  }

  rt::Task<HttpOutcome> receive() {
    using State = security::HttpResponseReader::State;
    security::HttpResponseReader reader;
    std::vector<std::byte> block(kHttpReadBytes);
    while (received_ <= call_->response_bytes_max) {
      const std::uint64_t left = reader.body_bytes_left();
      if (left > call_->response_bytes_max - received_) break;
      if (left > 0) co_return co_await receive_rest(reader.take(), left);
      const auto count = co_await connection_->receive(base::MutableBytes(block));
      if (deadline_.stop_requested()) co_return failed(Kind::kTimeout);
      received_ += count.value_or(0);
      progress_ = deadline_.loop().now();
      const State state =
          count ? reader.read(base::as_text(base::Bytes(block).first(*count))) : reader.read_end();
      if (state == State::kComplete) co_return co_await receive_rest(reader.take(), 0);
      if (state == State::kMalformed) co_return failed(Kind::kMalformed);
      if (!count) co_return failed(Kind::kCutOff);
    }
    co_return failed(Kind::kTooLarge);
  }

  // Past the parser, which would copy a large body twice.
  rt::Task<HttpOutcome> receive_rest(security::HttpResponse head, std::size_t left) {
    base::ByteBuffer body(head.body.size() + left);
    body.append(base::as_bytes(std::exchange(head.body, {})));
    for (base::MutableBytes rest = body.extend(left); !rest.empty();) {
      const auto count = co_await connection_->receive(rest);
      if (deadline_.stop_requested()) co_return failed(Kind::kTimeout);
      if (!count) co_return failed(Kind::kCutOff);
      received_ += *count;
      progress_ = deadline_.loop().now();
      rest = rest.subspan(*count);
    }
    co_return HttpReply{.head = std::move(head), .body = body.freeze()};
  }

  [[nodiscard]] std::unexpected<HttpError> failed(Kind kind) const {
    return std::unexpected(HttpError{kind, "", received_});
  }

  rt::Connection* connection_;
  const HttpCall* call_;
  base::Instant progress_;
  std::size_t received_ = 0;
  rt::Scope deadline_;
};

}  // namespace

rt::Task<HttpOutcome> HttpPool::call(HttpCall call, rt::StopToken token) {
  std::erase_if(idle_, [&](const Idle& idle) { return loop_->now() - idle.since > kHttpIdleTime; });
  rt::ConnectionPtr connection;
  if (idle_.empty()) {
    connection = CO_TRY(co_await connect_http(loop_, &call, token));
  } else {
    connection = std::move(idle_.back().connection);
    idle_.pop_back();
  }
  HttpExchange exchange(*loop_, *connection, call);
  HttpOutcome outcome = co_await exchange.run(token);
  // What broke this connection has probably broken the others.
  if (!outcome && !token.stop_requested()) idle_.clear();
  if (outcome && outcome->head.keeps_alive && idle_.size() < kHttpIdleMax) {
    idle_.push_back({.connection = std::move(connection), .since = loop_->now()});
  } else {
    connection->close();
  }
  co_return outcome;
}

rt::Task<HttpResult> call_http(rt::Loop* loop, HttpCall call, rt::StopToken token) {
  HttpPool pool(*loop);
  HttpReply reply = CO_TRY(co_await pool.call(std::move(call), token));
  reply.head.body = reply.body.text();
  co_return std::move(reply.head);
}

}  // namespace moldau::client
