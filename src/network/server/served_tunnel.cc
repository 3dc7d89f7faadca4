// Admits tunnels and their streams, and serves the streams.
#include "server/served_tunnel.h"

#include <list>
#include <utility>

#include "rt/disk.h"
#include "rt/scope.h"
#include "rt/sleep.h"
#include "server/account_question.h"
#include "server/client_connection.h"
#include "server/processor.h"
#include "tunnel/tunnel.h"
#include "wire/reader.h"
#include "wire/writer.h"

namespace moldau::broker {
namespace {

tunnel::Welcome welcome_to(const Processor& processor, const RequestContext& asker,
                           const tunnel::Hello& hello) {
  tunnel::Welcome welcome = processor.welcome(asker, hello);
  if (welcome.refusal.empty() && hello.role == tunnel::Role::kEdge) {
    welcome.session_limits = processor.logins().session_limits(asker.listener->name);
  }
  return welcome;
}

class ServedTunnel {
 public:
  ServedTunnel(Processor& processor, ClientConnection& carrier, RequestContext asker,
               tunnel::Hello hello)
      : processor_(&processor),
        carrier_(&carrier),
        asker_(std::move(asker)),
        hello_(std::move(hello)),
        tunnel_(processor.loop(), hello_, processor.served_tunnels(),
                [this](tunnel::StreamPtr stream) {
                  scope_.spawn(&ServedTunnel::serve, this, std::move(stream));
                }),
        scope_(processor.loop()) {
    if (!processor.limits().in_container) return;
    const std::size_t most = processor.limits().tunnel_bytes_max;
    tunnel_.share_unread_limit(processor.unread_in_tunnels(), most);
    // Requests that are being served make room for those that wait in the streams.
    tunnel_.set_brake([&processor, most] {
      return processor.unread_in_tunnels() > most / 4 && processor.frame_budget().will_return();
    });
  }

  rt::Task<> run(rt::Connection* connection) {
    scope_.spawn(watch());
    if (hello_.role == tunnel::Role::kEdge && !hello_.users.empty()) {
      scope_.spawn(
          processor_->follow_edge(asker_.principal.to_string(), hello_.users, scope_.token()));
    }
    co_await tunnel_.run(connection);
    for (ClientConnection& client : clients_) client.close();
    co_await scope_.stop_and_join();
  }

 private:
  [[nodiscard]] ListenerInfo listener_of(const tunnel::Opening& opening) const;
  void note_login(const ListenerInfo& listener, const tunnel::Opening& opening);
  rt::Task<> serve(tunnel::StreamPtr stream);
  rt::Task<> tell_account(tunnel::Stream* stream);
  rt::Task<> tell_of_logins(tunnel::Stream* stream);
  rt::Task<> watch();

  Processor* processor_;
  ClientConnection* carrier_;
  RequestContext asker_;
  tunnel::Hello hello_;
  tunnel::Tunnel tunnel_;
  SeatPool streams_;
  // Before the connections, which refer to them.
  std::list<ListenerInfo> listeners_;
  std::list<ClientConnection> clients_;
  rt::Scope scope_;  // last: its frames use the members above
};

ListenerInfo ServedTunnel::listener_of(const tunnel::Opening& opening) const {
  ListenerInfo listener = *asker_.listener;
  listener.advertised = opening.advertised;
  listener.protocol = static_cast<config::SecurityProtocol>(opening.protocol);
  listener.routed = hello_.role == tunnel::Role::kEdge;
  // An edge's clients count as those of the listener that the edge has dialled.
  if (hello_.role == tunnel::Role::kNode) {
    listener.name = opening.listener;
    listener.entry = opening.entry;
    listener.edge = opening.edge;
  } else {
    listener.edge = asker_.principal.to_string();
  }
  return listener;
}

// An edge has no audit trail of its own.
void ServedTunnel::note_login(const ListenerInfo& listener, const tunnel::Opening& opening) {
  RequestContext client;
  client.listener = &listener;
  client.principal.name = opening.principal_name;
  client.peer = opening.peer;
  processor_->audit().login(client, "edge " + asker_.principal.to_string(), "");
}

rt::Task<> ServedTunnel::serve(tunnel::StreamPtr stream) {
  if (scope_.stop_requested()) co_return;
  const tunnel::Opening& opening = stream->opening();
  if (const std::string why = processor_->stream_refusal(hello_, opening); !why.empty()) {
    processor_->peer_log().write(
        base::LogLevel::kWarn, "refusing the client {} on the link of {} from {}: {}",
        {opening.peer.to_string(), asker_.principal.to_string(), asker_.peer.to_string(), why});
    co_return stream->close_because(why);
  }
  if (opening.purpose == tunnel::Purpose::kLoginNews) {
    co_return co_await tell_of_logins(stream.get());
  }
  if (opening.purpose == tunnel::Purpose::kScramAccount)
    co_return co_await tell_account(stream.get());
  // An edge asks for the broker's versions on a stream of its own.
  Seat seat;
  if (opening.principal_type != "Edge") {
    if (!processor_->take_seat(seat, nullptr, opening.peer)) {
      co_return stream->close_because("the broker has no memory for another connection");
    }
    seat.count_in(streams_, tunnel::kTunnelStreamsMax);
    const Principal principal{.type = opening.principal_type, .name = opening.principal_name};
    if (!seat.give_to(processor_->owner_of(principal))) {
      processor_->tell_has_share(seat, principal, opening.peer);
      co_return stream->close_because("the broker keeps its last connections for other users");
    }
  }
  const auto listener = listeners_.insert(listeners_.end(), listener_of(opening));
  if (hello_.role == tunnel::Role::kEdge && opening.principal_type == "User") {
    note_login(*listener, opening);
  }
  tunnel::Stream* carried = stream.get();
  const auto client =
      clients_.emplace(clients_.end(), *processor_, *listener, std::move(stream), carried);
  co_await client->run();
  clients_.erase(client);
  listeners_.erase(listener);
}

rt::Task<> ServedTunnel::tell_account(tunnel::Stream* stream) {
  const auto frame = co_await stream->next_frame();
  const std::optional<ScramQuery> query = frame ? query_of(*frame) : std::nullopt;
  if (!query) co_return;
  ScramAccount account = co_await processor_->logins().scram_account(
      &processor_->loop(), ListenerKind::kBroker, query->mechanism, query->user, query->by_token);
  tunnel::Opening user;
  user.principal_name = account.principal.name;
  if (std::string why = processor_->stream_refusal(hello_, user); !why.empty()) {
    account.refusal = std::move(why);
    account.credential.stored_key = account.credential.server_key = base::SharedBytes();
  }
  stream->send_frame(account_frame(account));
  stream->finish();
}

rt::Task<> ServedTunnel::tell_of_logins(tunnel::Stream* stream) {
  Logins* logins = &processor_->logins();
  while (!scope_.stop_requested()) {
    const std::uint64_t told = logins->version();
    stream->send_frame(base::ByteChain(tunnel::encoded(welcome_to(*processor_, asker_, hello_))));
    if (!co_await stream->drained()) co_return;
    co_await logins->wait_for_change(&processor_->loop(), told, scope_.token());
  }
}

rt::Task<> ServedTunnel::watch() {
  rt::Loop& loop = processor_->loop();
  while (co_await rt::sleep_for(loop, tunnel::kPingInterval, scope_.token())) {
    if (!processor_->may_keep_tunnel(asker_, hello_) ||
        !carrier_->may_keep_link(hello_.role == tunnel::Role::kNode)) {
      LOG_WARN(loop.log(), "relay", "ending the link from {peer}: {principal} may have none now",
               asker_.peer.to_string(), asker_.principal.to_string());
      co_return tunnel_.end("the permission for the link is gone");
    }
    const bool frames_wait = processor_->frames_contended();
    const bool answers_wait = processor_->answer_budget().contended();
    for (ClientConnection& client : clients_) {
      const ClientConnection::Look seen = client.look(loop.now());
      if ((frames_wait && seen.stalls_in_frame) || (answers_wait && seen.stalls_in_answer)) {
        processor_->peer_log().write(base::LogLevel::kWarn,
                                     "closing the stream of the client {} from {}: it holds memory "
                                     "that others wait for, and does not get on",
                                     {client.peer().to_string(), asker_.peer.to_string()});
        client.close();
      }
    }
  }
}

}  // namespace

rt::Task<> serve_tunnel(Processor* processor, ClientConnection* carrier, rt::Connection* connection,
                        RequestContext asker, base::SharedBytes frame) {
  wire::Reader in(frame);
  static_cast<void>(in.i16());
  const std::int16_t version = in.i16();
  const std::int32_t correlation_id = in.i32();
  asker.client_id = in.string(false, true).value_or("");
  const auto hello = in.ok() && version == tunnel::kTunnelVersion
                         ? tunnel::hello_of(frame.slice(in.position()))
                         : std::nullopt;
  tunnel::Welcome welcome;
  welcome.refusal = "the request is malformed, or of a version that this node lacks";
  if (hello) welcome = welcome_to(*processor, asker, *hello);
  if (!welcome.refusal.empty()) {
    processor->peer_log().write(base::LogLevel::kWarn,
                                "refusing a link of {} from {} on listener {}: {}",
                                {asker.principal.to_string(), asker.peer.to_string(),
                                 asker.listener->name, welcome.refusal});
  }
  const base::SharedBytes body = tunnel::encoded(welcome);
  wire::Writer out;
  out.i32(static_cast<std::int32_t>(sizeof correlation_id + body.size()));
  out.i32(correlation_id);
  out.raw(body.span());
  const base::SharedBytes response = out.finish().value_or(base::ByteChain()).flatten();
  const auto sent = co_await connection->send(response.span());
  if (!sent || !hello || !welcome.refusal.empty()) co_return;
  ServedTunnel tunnel(*processor, *carrier, std::move(asker), *hello);
  co_await tunnel.run(connection);
}

rt::Task<bool> send_on_stream(rt::Loop* loop, tunnel::Stream* stream, base::ByteChain frame) {
  if (stream->reads_frames()) {
    base::ByteBuffer whole(frame.size());
    for (const base::SharedBytes& part : frame.parts()) {
      const auto* mapping = static_cast<const rt::FileMapping*>(part.mapping());
      if (mapping == nullptr) {
        whole.append(part.span());
        continue;
      }
      const rt::FileRange range = mapping->range_of(part.span());
      const auto count =
          co_await loop->disk().read_at(range.file, range.position, whole.extend(part.size()));
      if (!count || *count < part.size()) co_return false;
    }
    frame = base::ByteChain(whole.freeze());
  }
  stream->send_frame(frame);
  co_return co_await stream->drained();
}

}  // namespace moldau::broker
