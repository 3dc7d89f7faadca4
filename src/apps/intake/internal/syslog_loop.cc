// Accepts senders, and reads their streams and datagrams.
#include "intake/internal/syslog_loop.h"

#include <algorithm>
#include <utility>

#include "intake/internal/syslog_sender.h"
#include "rt/clock_leap.h"
#include "rt/sleep.h"

namespace moldau::intake {
namespace {

constexpr std::size_t kSyslogReadBytes = std::size_t{64} << 10;
// An unfinished message up to this size is part of what its connection takes.
constexpr std::size_t kShortMessageBytes = 4096;
constexpr base::Duration kSyslogRetry = std::chrono::milliseconds(100);
constexpr std::uint32_t kSyslogLinesMax = 5;

base::PoolOwner owner_by_address(const rt::Endpoint& peer) {
  return broker::Principal{.type = "Address", .name = peer.host}.as_owner();
}

}  // namespace

SyslogLoop::SyslogLoop(rt::Loop& loop, const SyslogOptions& options,
                       std::shared_ptr<std::atomic<std::size_t>> unfinished_bytes)
    : loop_(&loop),
      options_(&options),
      clients_(*options.admin, loop,
               std::min(console::kIdleClientsMax, options.idle_clients_max / options.loops.size())),
      unfinished_bytes_(std::move(unfinished_bytes)),
      written_(loop),
      log_(loop, "syslog", kSyslogLinesMax),
      scope_(loop) {}

rt::Task<rt::IoResult<rt::Endpoint>> SyslogLoop::open(config::SyslogListener::Transport transport,
                                                      rt::Endpoint endpoint) {
  using Transport = config::SyslogListener::Transport;
  if (transport == Transport::kUdp) {
    auto socket = CO_TRY(co_await loop_->net().bind(endpoint));
    rt::Endpoint bound = socket->local();
    // The socket calls itself ::, but an ACL may name the address as it is configured.
    if (endpoint.host == "0.0.0.0") bound.host = endpoint.host;
    scope_.spawn(read_datagrams(std::move(socket), bound));
    co_return bound;
  }
  auto listener = CO_TRY(co_await loop_->net().listen(std::move(endpoint)));
  scope_.spawn(accept_all(listener.get(), transport == Transport::kTls));
  co_return listeners_.emplace_back(std::move(listener))->local();
}

rt::Task<> SyslogLoop::accept_all(rt::Listener* listener, bool tls) {
  Counters::Count& open = options_->counters->syslog_connections;
  const auto has_room = [&](const rt::Endpoint& peer) {
    const auto most = static_cast<std::size_t>(options_->settings->syslog_connections_max);
    return options_->counters->syslog_reserve.try_take(owner_by_address(peer), 1, open, most);
  };
  while (!scope_.stop_requested()) {
    auto connection = co_await listener->accept(scope_.token());
    if (!connection) {
      co_await rt::sleep_for(*loop_, kSyslogRetry, scope_.token());
    } else if (has_room((*connection)->peer())) {
      scope_.spawn(serve(std::move(*connection), tls));
    } else {
      options_->counters->syslog_reserve.note_refusal(loop_->now());
      log_.write(base::LogLevel::kWarn,
                 "closing the syslog connection from {}: its address gets no more of "
                 "moldau.syslog.connections.max",
                 {(*connection)->peer().to_string()});
    }
  }
}

rt::Task<rt::ConnectionPtr> SyslogLoop::shake_hands(rt::ConnectionPtr connection,
                                                    broker::LocalClient* who) {
  using Kind = rt::TlsError::Kind;
  broker::ListenerTls* tls = options_->tls.get();
  // A sender stays for days, and nothing of it could be written yet.
  while (tls->start == broker::ListenerTls::Start::kProvisional) {
    if (!co_await rt::sleep_for(*loop_, kSyslogRetry, scope_.token())) co_return nullptr;
  }
  if (tls->shut) co_return nullptr;
  auto secured =
      co_await loop_->net().start_tls(std::move(connection), tls->context,
                                      {.host = {}, .timeout = kSyslogHandshakeMax}, scope_.token());
  std::string refusal;
  bool is_login = false;
  if (secured) {
    rt::TlsPeer& peer = *(*secured)->tls();
    tls->name(peer);
    refusal = peer.nameless;
    is_login = peer.subject.has_value();
    if (peer.subject) who->principal.name = refusal.empty() ? peer.principal : *peer.subject;
  } else {
    const Kind kind = secured.error().kind;
    if (kind == Kind::kSilent || kind == Kind::kStopped) co_return nullptr;
    refusal = secured.error().message;
    is_login = kind == Kind::kRejected;
  }
  if (is_login) options_->admin->audit_tls_login(*loop_, "SYSLOG", *who, refusal);
  if (secured && refusal.empty()) {
    ++tls->handshakes;
    co_return std::move(*secured);
  }
  ++tls->failed_handshakes;
  log_.write(base::LogLevel::kWarn,
             "closing the syslog connection from {}: this listener uses TLS: {}",
             {who->peer.to_string(), refusal});
  co_return nullptr;
}

rt::Task<> SyslogLoop::serve(rt::ConnectionPtr connection, bool tls) {
  broker::LocalClient who{.peer = connection->peer()};
  const base::PoolOwner owner = owner_by_address(who.peer);
  who.principal.name = options_->settings->syslog_user;
  if (tls) connection = co_await shake_hands(std::move(connection), &who);
  if (connection != nullptr && !scope_.stop_requested()) {
    SyslogSender sender(*this, std::move(who), connection.get());
    connections_.insert(connection.get());
    co_await read_stream(connection.get(), &sender);
    connections_.erase(connection.get());
    connection->close();
    co_await sender.finish();
  }
  options_->counters->syslog_reserve.gave_back(owner, 1);
  --options_->counters->syslog_connections;
}

rt::Task<> SyslogLoop::wait_for_room() {
  const auto most = static_cast<std::size_t>(options_->settings->syslog_queued_bytes_max) /
                    options_->loops.size();
  while (queued_bytes_ > most && co_await written_.wait(scope_.token())) {
  }
}

bool SyslogLoop::keep_unfinished(std::string& begun, std::string_view bytes) {
  if (begun.size() > kShortMessageBytes) *unfinished_bytes_ -= begun.size();
  // Assigning a short text would keep the memory of a long one.
  std::string(bytes).swap(begun);
  if (begun.size() <= kShortMessageBytes) return true;
  return (*unfinished_bytes_ += begun.size()) <= options_->unfinished_bytes_max;
}

rt::Task<> SyslogLoop::read_stream(rt::Connection* connection, SyslogSender* sender) {
  logformat::SyslogFrames frames(
      static_cast<std::size_t>(options_->settings->syslog_message_bytes_max));
  std::string begun;  // a silent sender holds no other memory
  for (bool ended = false; !ended;) {
    ended = !co_await connection->receive(base::MutableBytes());
    if (ended && begun.empty()) break;
    co_await sender->prepare();
    co_await wait_for_room();
    base::ByteBuffer buffer(begun.size() + kSyslogReadBytes);
    buffer.append(base::as_bytes(begun));
    const auto count = co_await connection->receive(buffer.extend(kSyslogReadBytes));
    ended = !count;
    std::string_view bytes =
        base::as_text(buffer.span()).substr(0, begun.size() + count.value_or(0));
    co_await rt::wait_out_leap(loop_, base::kNever, scope_.token());
    const base::Timestamp now = options_->admin->stamp_time(*loop_);
    while (const auto frame = frames.next(bytes, ended)) {
      if (!sender->try_write(*frame, connection->peer().host, now)) co_await sender->write_last();
    }
    sender->release_last();
    if (!keep_unfinished(begun, bytes)) {
      log_.write(base::LogLevel::kWarn,
                 "closing the syslog connection from {} within a message, whose first {} bytes are "
                 "written: unfinished messages take their share of the container's memory",
                 {connection->peer().to_string(), begun.size()});
      connection->close();
    }
    // A fast sender leaves the loop to others between its pieces.
    if (count.value_or(0) == kSyslogReadBytes)
      co_await rt::sleep_for(*loop_, std::chrono::nanoseconds(1));
  }
}

// Anybody can forge the address of a datagram, so ACLs see the listener's own.
rt::Task<> SyslogLoop::read_datagrams(std::unique_ptr<rt::DatagramSocket> socket,
                                      rt::Endpoint own) {
  broker::LocalClient who{.peer = std::move(own)};
  who.principal.name = options_->settings->syslog_user;
  SyslogSender sender(*this, std::move(who), nullptr);
  base::ByteBuffer buffer(kSyslogReadBytes);
  const base::MutableBytes room = buffer.extend(kSyslogReadBytes);
  while (!scope_.stop_requested()) {
    const auto datagram = co_await socket->receive(room, scope_.token());
    if (!datagram) {
      co_await rt::sleep_for(*loop_, kSyslogRetry, scope_.token());
      continue;
    }
    if (datagram->dropped > 0) {
      options_->counters->syslog_overflown += datagram->dropped;
      log_.write(base::LogLevel::kWarn,
                 "the kernel has dropped {} syslog datagrams: use TCP, or raise net.core.rmem_max",
                 {datagram->dropped});
    }
    const logformat::SyslogFrame frame{
        .text = logformat::without_trailer(base::as_text(room.first(datagram->size)))};
    if (frame.text.empty()) continue;
    co_await sender.prepare();
    co_await wait_for_room();
    // It does not wait out a leap of the clock, because the kernel would drop datagrams meanwhile.
    if (!sender.try_write(frame, datagram->peer.host, options_->admin->stamp_time(*loop_)))
      co_await sender.write_last();
  }
  co_await sender.finish();
}

rt::Task<> SyslogLoop::wait_until_done(base::Duration patience) {
  const base::Instant deadline = loop_->now() + patience;
  while (scope_.size() > 0 && loop_->now() < deadline) {
    co_await rt::sleep_for(*loop_, std::chrono::milliseconds(5));
  }
}

rt::Task<> SyslogLoop::stop() {
  for (const auto& listener : listeners_) listener->close();
  co_await wait_until_done(kSyslogLastReads);
  scope_.stop();
  for (rt::Connection* connection : connections_) connection->close();
  co_await wait_until_done(kSyslogLastWrites);
  co_await clients_.stop();
  co_await scope_.join();
}

}  // namespace moldau::intake
