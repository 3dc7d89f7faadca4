// Reads heads and bodies, runs handlers, sends responses.
#include "http/internal/http_connection.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/result.h"
#include "base/text.h"
#include "http/gunzip.h"
#include "rt/work.h"

namespace moldau::console {
namespace {

// What is read ahead, and what has to arrive or leave within kRequestTimeMax.
constexpr std::size_t kHttpPieceBytes = std::size_t{64} << 10;
constexpr std::size_t kHttpReceiveBytes = std::size_t{16} << 10;

std::unexpected<Response> body_too_large(std::size_t bytes_max) {
  return refusal(413, "The body has more than " + std::to_string(bytes_max) +
                          " bytes, which is the limit of this route or moldau.http.body.bytes. "
                          "Send it in smaller parts.");
}

// Only a browser's request is redirected: a client that followed would go on sending its password
// in the clear, and a load balancer takes a redirect for health. Not with 308, which a browser
// remembers for a port that may have no TLS tomorrow.
Response pointer_to_tls(const HttpRequest& head, const rt::Endpoint& local, bool vital) {
  constexpr std::string_view kHostCharacters =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_:[]";
  std::string host(head.header("host"));
  if (host.empty() || host.find_first_not_of(kHostCharacters) != std::string::npos) {
    host = local.to_string();
  }
  const bool redirects = (head.method == "GET" || head.method == "HEAD") && !vital &&
                         head.header("authorization").empty() && head.target.starts_with('/');
  Response response =
      last_words(redirects ? 307 : 400, "This port uses TLS: ask https://" + host + "/.");
  if (redirects) response.headers.push_back({"Location", "https://" + host + head.target});
  return response;
}

// A request that is alone in the pool, with the `own` bytes that it has, may take any amount.
bool take_share(base::PoolReserve& reserve, base::PoolOwner owner, std::size_t bytes,
                base::PoolLevel level, std::size_t own) {
  if (bytes > reserve.room(owner, level) && level.used > own) return false;
  reserve.took(owner, bytes, level);
  return true;
}

Response head_too_large() {
  return last_words(431, "The head of the request has more than " +
                             std::to_string(kRequestBytesMax) + " bytes or " +
                             std::to_string(kHeadLinesMax) +
                             " lines. Send fewer headers, or a token with fewer claims.");
}

}  // namespace

Response last_words(int status, const std::string& line) {
  return {
      .status = status, .content_type = std::string(kTextType), .body = line + "\n", .close = true};
}

// Without TLS a browser must not ask its user for a password.
Response with_challenges(Response response, const broker::HttpRefusal& why, bool tls) {
  if (response.status != 401) return response;
  if (tls) {
    response.headers.push_back({"WWW-Authenticate", R"(Basic realm="Moldau", charset="UTF-8")"});
  }
  response.headers.push_back({"WWW-Authenticate", why.bearer_challenge()});
  return response;
}

HttpConnection::Deadline::Deadline(HttpConnection& owner)
    : rt::Timer([](rt::Job& job) { static_cast<Deadline&>(job).connection->close(); }),
      connection(&owner) {}

HttpConnection::HttpConnection(HttpServer& server, rt::ConnectionPtr connection, bool early)
    : server_(&server),
      connection_(std::move(connection)),
      early_(early),
      changed_(*server.loop_),
      deadline_(*this),
      scope_(*server.loop_) {}

HttpConnection::~HttpConnection() { close_after(std::nullopt); }

void HttpConnection::close_after(std::optional<base::Duration> time) {
  rt::Loop& home = *server_->loop_;
  if (deadline_.armed()) home.disarm(deadline_);
  if (deadline_.queue != nullptr) home.withdraw(deadline_);
  if (time) home.arm(deadline_, home.now() + *time);
}

void HttpConnection::close() {
  closed_ = true;
  connection_->close();
  scope_.stop();
  changed_.notify_all();
}

void HttpConnection::begin_stop() {
  const bool reads = now_.request.method == "GET" || now_.request.method == "HEAD";
  if (!now_.handled || reads || now_.reading_body || now_.streaming) return close();
  scope_.stop();
}

rt::Task<> HttpConnection::run() {
  scope_.spawn(read_ahead());
  for (bool first = true; !closed_; first = false) {
    const std::optional<HttpParse> head = co_await read_head(first);
    if (!head) break;
    if (*head != HttpParse::kDone) {
      now_ = {};
      now_.body_unread = true;
      co_await respond(*head == HttpParse::kBad
                           ? last_words(400, "This is not a request that can be read here.")
                           : head_too_large());
      break;
    }
    if (!co_await serve_request()) break;
    now_ = {};
  }
  if (now_.body_unread && !server_->scope_.stop_requested()) co_await discard_input();
  close();
  co_await scope_.join();
}

rt::Task<> HttpConnection::read_ahead() {
  std::array<std::byte, kHttpReceiveBytes> piece;
  while (!closed_) {
    if (input_.size() >= (reads_head_ ? kRequestBytesMax : kHttpPieceBytes)) {
      co_await changed_.wait();
      continue;
    }
    const auto count = co_await connection_->receive(piece);
    if (!count) break;
    input_ += base::as_text(base::Bytes(piece).first(*count));
    changed_.notify_all();
  }
  input_ended_ = true;
  scope_.stop();
  changed_.notify_all();
}

rt::Task<bool> HttpConnection::more_input() {
  const std::size_t had = input_.size();
  changed_.notify_all();
  while (input_.size() == had && !input_ended_) co_await changed_.wait();
  co_return input_.size() > had && !closed_;
}

rt::Task<std::optional<HttpParse>> HttpConnection::read_head(bool first) {
  const std::uint64_t ticket = server_->begin_waiting(*connection_, !first);
  bool open = true;
  if (input_.empty()) {
    input_.shrink_to_fit();
    close_after(first ? kRequestTimeMax : kKeepAliveMax);
    open = co_await more_input();
  }
  close_after(kRequestTimeMax);
  reads_head_ = true;
  HttpParse state = HttpParse::kNeedMore;
  for (std::size_t seen = 0; open;) {
    const std::string_view head = std::string_view(input_).substr(0, kRequestBytesMax);
    // The parser begins anew each time, so a long head is parsed only once it is whole.
    if (seen <= kShortHeadBytes || head.substr(seen - kHeadEnd.size()).contains(kHeadEnd)) {
      state = parse_request(head, now_.request);
    }
    seen = head.size();
    if (state != HttpParse::kNeedMore || seen == kRequestBytesMax) break;
    open = co_await more_input();
  }
  reads_head_ = false;
  close_after(std::nullopt);
  server_->waiting_.erase(ticket);
  if (!open) co_return std::nullopt;
  if (state == HttpParse::kDone) input_.erase(0, now_.request.head_bytes);
  co_return state;
}

rt::Task<bool> HttpConnection::serve_request() {
  const HttpRequest& head = now_.request;
  now_.body_unread = head.chunked || head.content_length > 0;
  auto match = server_->find_route(head);
  if (server_->options_.tls != nullptr && connection_->tls() == nullptr) {
    co_return co_await respond(
        pointer_to_tls(head, connection_->local(), match && match->entry->vital));
  }
  if (early_ && server_->options_.tls->start == broker::ListenerTls::Start::kReplaced) {
    co_return co_await respond(
        last_words(503, "The node has taken the TLS settings of the cluster. Connect again."));
  }
  if (!match) co_return co_await respond(std::move(match).error());
  const HttpServer::Entry* entry = match->entry;
  if (!entry->vital && lacks_room(nullptr, {server_->busy_, server_->busy_max()}) &&
      !close_a_stranger()) {
    co_return co_await respond(
        refusal(429, "The node serves as many requests as moldau.http.connections.max allows.")
            .error());
  }
  if (entry->vital && lacks_room(entry, {entry->under_way, kVitalRequestsMax})) {
    co_return co_await respond(
        refusal(429, "The node serves as many requests for this path as it can.").error());
  }
  now_.parameters = std::move(match->parameters);
  const rt::TlsPeer* tls = connection_->tls();
  now_.caller = {.peer = connection_->peer(),
                 .listener_host = server_->local().host,
                 .tls = tls != nullptr,
                 .certificate_name = tls == nullptr ? "" : tls->principal,
                 .certificate_nameless = tls == nullptr ? "" : tls->nameless,
                 .route = head.method + " " + entry->route.path,
                 .authorization = std::string(head.header("authorization")),
                 .host = std::string(head.header("host")),
                 .origin = std::string(head.header("origin"))};
  server_->busy_ += entry->vital ? 0 : 1;
  ++entry->under_way;
  now_.handled = true;
  now_.busy = !entry->vital;
  now_.vital = entry->vital ? entry : nullptr;
  Outcome outcome = co_await entry->route.handler(this).billed_to(&bill_);
  release();
  bool open = false;
  if (!now_.streaming) {
    open = co_await respond(outcome ? std::move(*outcome) : std::move(outcome).error());
  }
  now_.handled = false;
  --entry->under_way;
  if (std::exchange(now_.busy, false)) --server_->busy_;
  if (now_.admitted) server_->admitted_reserve_.gave_back(bill_.owner, 1);
  if (now_.admitted) --server_->admitted_;
  bill_.owner = base::PoolOwner::kNobody;
  co_return open;
}

bool HttpConnection::lacks_room(const HttpServer::Entry* vital, base::PoolLevel level) const {
  if (level.free() > level.max / 16) return false;
  const auto is_alike = [&](const HttpConnection* other) {
    const Current& its = other->now_;
    return its.handled && !its.admitted && its.vital == vital &&
           its.caller.peer.host == connection_->peer().host;
  };
  return std::cmp_greater_equal(std::ranges::count_if(server_->connections_, is_alike),
                                level.free());
}

bool HttpConnection::close_a_stranger() {
  for (HttpConnection* other : server_->connections_) {
    if (!other->now_.busy || other->now_.admitted || !other->deadline_.armed()) continue;
    other->now_.busy = false;
    --server_->busy_;
    other->close();
    return true;
  }
  return false;
}

void HttpConnection::release() {
  if (const base::Duration spent = bill_.settle(); spent.count() > 0 && now_.principal) {
    admin().count_time(
        {.principal = *now_.principal, .peer = connection_->peer(), .client_id = now_.client_id},
        spent);
  }
  now_.leases.clear();
  server_->memory_->queued_reserve.gave_back(bill_.owner, now_.memory);
  server_->memory_->queued_bytes -= std::exchange(now_.memory, 0);
  if (!now_.streaming) return;
  server_->stream_reserve_.gave_back(bill_.owner, 1);
  --server_->streams_;
}

rt::Task<bool> HttpConnection::respond(Response response) {
  const HttpRequest& head = now_.request;
  if (now_.body_unread && head.content_length > 0 && head.content_length <= input_.size()) {
    input_.erase(0, head.content_length);
    now_.body_unread = false;
  }
  // A GET has changed nothing, and can be sent again. One response alone may take more.
  std::size_t held =
      head.method == "GET" && response.body.size() > kHttpPieceBytes ? response.body.size() : 0;
  const base::PoolLevel sending{server_->memory_->response_bytes,
                                server_->options_.limits.response_bytes_max};
  if (held > 0 && !take_share(server_->memory_->response_reserve, bill_.owner, held, sending, 0)) {
    response =
        refusal(429,
                "The node has no memory for this response while others are being sent. Ask again.")
            .error();
    held = 0;
  }
  if (server_->options_.reword != nullptr) server_->options_.reword(head, response);
  const bool last = response.close || !head.keep_alive || now_.body_unread ||
                    loop().now() < server_->crowded_until_ || server_->scope_.stop_requested();
  const bool has_content = response.status != 204 && response.status != 304;
  response.headers.push_back({"X-Content-Type-Options", "nosniff"});
  std::string text = response_head(
      response.status, has_content ? std::string_view(response.content_type) : std::string_view(),
      has_content ? std::optional(response.body.size()) : std::nullopt, response.headers, last);
  if (has_content && head.method != "HEAD") text += response.body;
  response = {};
  server_->memory_->response_bytes += held;
  const bool sent = co_await write(std::move(text));
  server_->memory_->response_reserve.gave_back(bill_.owner, held);
  server_->memory_->response_bytes -= held;
  co_return sent && !last;
}

rt::Task<bool> HttpConnection::write(std::string text) {
  for (std::string_view rest = text; !rest.empty() && !closed_;) {
    const std::string_view piece = rest.substr(0, kHttpPieceBytes);
    rest.remove_prefix(piece.size());
    close_after(kRequestTimeMax);
    std::optional<std::uint64_t> ticket;
    if (!now_.admitted) ticket = server_->begin_waiting(*connection_);
    const auto sent = co_await connection_->send(base::as_bytes(piece));
    if (ticket) server_->waiting_.erase(*ticket);
    if (!sent) close();
  }
  close_after(std::nullopt);
  co_return !closed_;
}

// Closing a socket with unread bytes resets it, and the peer may lose the response.
rt::Task<> HttpConnection::discard_input() {
  const std::uint64_t ticket = server_->begin_waiting(*connection_);
  close_after(kRequestTimeMax);
  input_.clear();
  while (co_await more_input()) input_.clear();
  server_->waiting_.erase(ticket);
}

const std::string& HttpConnection::parameter(std::string_view name) const {
  const auto found = std::ranges::find(now_.parameters, name, &HttpHeader::name);
  ASSERT(found != now_.parameters.end());
  return found->value;
}

rt::Task<Refusable<broker::Principal>> HttpConnection::admit(
    std::vector<broker::HttpRight> rights) {
  CO_TRY(check_site());
  broker::HttpCaller asking = now_.caller;
  const std::uint64_t version = admin().logins_version();
  if (login_ && login_->logins_version != version) login_.reset();
  if (!asking.known && login_ && login_->authorization == asking.authorization &&
      loop().now() < login_->until) {
    asking.known = login_->principal;
  }
  const bool logs_in = !asking.known;
  auto admitted = co_await admin().admit(asking, std::move(rights));
  if (!admitted) {
    Response refused = refusal(admitted.error().status, admitted.error().text).error();
    co_return std::unexpected(with_challenges(std::move(refused), admitted.error(), asking.tls));
  }
  // Whether the anonymous user is let in depends on each request's Host.
  if (logs_in && admitted->name != broker::Principal().name) {
    login_ = Login{asking.authorization, *admitted, loop().now() + kLoginKept, version};
  }
  CO_TRY(count_for(*admitted));
  co_return std::move(*admitted);
}

Refusable<void> HttpConnection::count_for(const broker::Principal& principal) {
  if (!principal.is_anonymous()) bill_.owner = principal.as_owner();
  if (now_.busy && !now_.admitted) {
    if (!server_->admitted_reserve_.try_take(bill_.owner, 1,
                                             {server_->admitted_, server_->busy_max()})) {
      return refusal(429,
                     "The node keeps the rest of moldau.http.connections.max for other users. Send "
                     "fewer requests at a time.");
    }
    ++server_->admitted_;
    now_.admitted = true;
  }
  now_.principal = principal;
  return {};
}

Refusable<PooledClient*> HttpConnection::pooled_client(std::string_view client_id) {
  if (!now_.principal) return refusal(500, "This route has not logged its caller in.");
  ClientPool::Lease lease = server_->clients_.take({.principal = *now_.principal,
                                                    .peer = connection_->peer(),
                                                    .client_id = std::string(client_id)});
  if (lease == nullptr) return refusal(503, "This node is no broker, or it stops. Ask a broker.");
  now_.client_id = client_id;
  return now_.leases.emplace_back(std::move(lease)).get();
}

// One request alone may take more, or a small limit would refuse a large body for ever.
Refusable<void> HttpConnection::take_memory(std::size_t bytes) {
  if (const std::size_t most = server_->options_.limits.request_bytes_max;
      now_.memory + bytes > most) {
    return refusal(413, "This request would take more than " + std::to_string(most) +
                            " bytes of the node's memory. Nothing was written: send it in smaller "
                            "parts.");
  }
  const base::PoolLevel queued{server_->memory_->queued_bytes,
                               server_->options_.limits.queued_bytes_max};
  if (!take_share(server_->memory_->queued_reserve, bill_.owner, bytes, queued, now_.memory)) {
    return refusal(429,
                   "The node has no memory for this request now (moldau.http.queued.bytes). "
                   "Nothing was written: send it again.");
  }
  server_->memory_->queued_bytes += bytes;
  now_.memory += bytes;
  return {};
}

Refusable<HttpParse> HttpConnection::take_body(ChunkedBody& chunks, std::string& body) {
  const std::size_t before = body.size();
  std::string_view rest = input_;
  HttpParse state = HttpParse::kNeedMore;
  if (now_.request.chunked) {
    state = chunks.take(rest, body);
  } else {
    body += rest.substr(0, now_.request.content_length - before);
    rest.remove_prefix(body.size() - before);
    if (body.size() == now_.request.content_length) state = HttpParse::kDone;
  }
  input_.erase(0, input_.size() - rest.size());
  if (state == HttpParse::kBad) return refusal(400, "The chunks of the body are malformed.");
  TRY(take_memory(body.size() - before));
  return state;
}

rt::Task<Refusable<std::string>> HttpConnection::read_raw_body(std::size_t bytes_max) {
  std::string body;
  if (!now_.body_unread) co_return body;
  if (now_.request.content_length > bytes_max) co_return body_too_large(bytes_max);
  if (input_.empty() && base::lower(now_.request.header("expect")) == "100-continue") {
    co_await write("HTTP/1.1 100 Continue\r\n\r\n");
  }
  // From here on respond() cannot tell where the body ends.
  struct Reading {
    HttpConnection* owner;
    ~Reading() {
      owner->now_.reading_body = false;
      owner->now_.request.content_length = 0;
      owner->close_after(std::nullopt);
    }
  } const reading{this};
  now_.reading_body = true;
  ChunkedBody chunks;
  std::size_t due = 0;
  while (CO_TRY(take_body(chunks, body)) != HttpParse::kDone && body.size() <= bytes_max) {
    if (body.size() >= due) {
      due = body.size() + kHttpPieceBytes;
      close_after(kRequestTimeMax);
    }
    if (!co_await more_input()) co_return refusal(400, "The body ends before it is complete.");
  }
  if (body.size() > bytes_max) co_return body_too_large(bytes_max);
  now_.body_unread = false;
  co_return body;
}

rt::Task<Refusable<std::string>> HttpConnection::read_body(std::size_t bytes_max) {
  bytes_max = std::min(bytes_max, server_->options_.limits.body_bytes_max);
  const std::string encoding = base::lower(now_.request.header("content-encoding"));
  const bool packed = encoding == "gzip" || encoding == "x-gzip";
  if (!packed && !encoding.empty() && encoding != "identity") {
    co_return refusal(415, "The only Content-Encoding that is unpacked here is gzip.");
  }
  std::string body = CO_TRY(co_await read_raw_body(bytes_max));
  if (!packed) co_return body;
  const auto turn = co_await server_->unpacking_.take();
  // A stop would otherwise wait for every body in the queue.
  if (closed_) co_return refusal(503, "The connection is closed.");
  auto content =
      co_await rt::run_work(loop(), [&body, bytes_max] { return gunzip(body, bytes_max); });
  if (!content && content.error() == GunzipError::kTooLarge) co_return body_too_large(bytes_max);
  if (!content) co_return refusal(400, "The body is no gzip, or it is damaged or cut off.");
  CO_TRY(take_memory(content->size() - std::min(content->size(), body.size())));
  co_return std::move(*content);
}

rt::Task<Refusable<void>> HttpConnection::begin_stream(Response first) {
  if (!server_->stream_reserve_.try_take(bill_.owner, 1, {server_->streams_, kStreamsMax})) {
    co_return refusal(429, "The node has " + std::to_string(server_->streams_) +
                               " open streams already. Close one, or ask another node.");
  }
  ++server_->streams_;
  now_.streaming = true;
  now_.body_unread = false;
  first.headers.push_back({"X-Content-Type-Options", "nosniff"});
  const bool head_only = now_.request.method == "HEAD";
  co_await write(
      response_head(first.status, first.content_type, std::nullopt, first.headers, true) +
      (head_only ? "" : first.body));
  if (head_only) close();
  co_return {};
}

}  // namespace moldau::console
