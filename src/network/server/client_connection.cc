#include "server/client_connection.h"

#include <algorithm>
#include <limits>
#include <string>
#include <utility>

#include "base/endian.h"
#include "rt/sleep.h"
#include "server/listener_tls.h"
#include "server/login_session.h"
#include "server/processor.h"
#include "server/request_gate.h"
#include "server/request_trace.h"
#include "server/served_tunnel.h"
#include "tunnel/stream.h"
#include "wire/frame.h"

namespace moldau::broker {
namespace {

// From the refusal of a login until the connection is closed, unless the client closes it first:
// kafka-python drops a response that arrives together with the end of the connection.
constexpr base::Duration kRefusalReadTime = std::chrono::milliseconds(100);
// While the node lets its clients go: the time for a new connection's first requests, and for an
// operator's next one.
constexpr base::Duration kNewcomerStay = std::chrono::seconds(1);
constexpr base::Duration kOperatorStay = std::chrono::seconds(5);

}  // namespace

ClientConnection::ClientConnection(Processor& processor, const ListenerInfo& listener,
                                   rt::ConnectionPtr connection, tunnel::Stream* stream)
    : processor_(&processor),
      listener_(&listener),
      connection_(std::move(connection)),
      stream_(stream),
      role_{.listener = listener.kind,
            .of_cluster = listener.kind == ListenerKind::kController,
            .relayed = stream != nullptr && stream->opening().hops > 0},
      account_(processor.logins(), listener),
      frames_(*connection_, processor.frame_budget(), processor.limits().request_bytes_max),
      changed_(processor.loop()),
      memory_(processor, role_, frames_),
      headers_(processor, listener, *connection_),
      sender_(processor, *connection_, stream, role_, memory_.recipient()),
      moved_at_(processor.loop().now()),
      progress_at_(moved_at_),
      opened_at_(moved_at_),
      kept_until_(moved_at_ + kNewcomerStay),
      within_budget_at_(moved_at_),
      scope_(processor.loop()) {
  // The node that relays a frame has counted it already. If it waited here too, two nodes that
  // relay to each other could wait for ever.
  if (role_.relayed) frames_.prefer(std::numeric_limits<std::size_t>::max());
  if (stream == nullptr && has_sasl(listener.protocol)) {
    login_ = std::make_unique<LoginSession>(processor, listener, account_);
  }
  // An edge has checked the password. Whether that still holds is known here.
  if (stream != nullptr) {
    const tunnel::Opening& opening = stream->opening();
    const auto kind = static_cast<Account::Kind>(opening.account_kind);
    if (kind == Account::Kind::kScram || kind == Account::Kind::kDelegationToken) {
      account_.watch({.kind = kind,
                      .name = opening.account_name,
                      .verifier = opening.account_verifier,
                      .unconfirmed = true});
      account_.standing();
    }
  }
}

ClientConnection::~ClientConnection() {
  for (const RequestSlot& slot : slots_) {
    if (!slot.ready) continue;
    memory_.give_back(slot);
    processor_->response_left();
  }
}

void ClientConnection::set_seat(Seat& seat) {
  seat_ = &seat;
  if (role_.of_cluster || processor_->has_nodes(*listener_)) {
    frames_.expect_nodes(processor_->frame_budget_of_nodes(), role_.of_cluster);
  }
}

bool ClientConnection::settle_seat(bool spoken) {
  if (seat_ == nullptr || (login_ != nullptr && !login_->has_logged_in())) return true;
  const RequestContext asker = context();
  const bool may_be_node = processor_->may_be_node(asker);
  frames_.set_may_be_node(may_be_node);
  if (frames_.claims_node() || (may_be_node && seat_->exempt)) {
    seat_->give_to_node();
  } else if (!seat_->give_to(processor_->owner_of(asker.principal))) {
    if (may_be_node && !spoken) return true;
    seat_->only_for_nodes ? processor_->tell_no_seat(peer())
                          : processor_->tell_has_share(*seat_, asker.principal, peer());
    return false;
  }
  seat_ = nullptr;
  return true;
}

ClientConnection::Look ClientConnection::look(base::Instant now) {
  if (is_link_) return {};
  // An idle connection, too, has to see the deletion before a new user gets the name.
  // A voter's connection may not have been served a request of nodes yet.
  const auto is_of_voter = [this] {
    return listener_->kind == ListenerKind::kController && frames_.claims_node() &&
           processor_->may_be_node(context());
  };
  if (has_outlived_password(now) && !is_between_nodes() && !closing_ && !is_of_voter()) {
    close_for_lost_account();
    close();
  }
  const std::uint64_t moved = frames_.received_bytes() + sender_.sent_bytes();
  // An answer that waits for the one before it is not the peer's fault.
  const bool holds_memory = frames_.waits_for_peer() || sender_.waits_for_peer();
  if (moved != moved_bytes_) {
    moved_bytes_ = moved;
    moved_at_ = now;
  }
  if (!holds_memory || moved - progress_bytes_ >= kProgressBytesMin) {
    progress_bytes_ = moved;
    progress_at_ = now;
  }
  if (!frames_.over_budget() || !frames_.budget().contended()) within_budget_at_ = now;
  const bool stalls = now - progress_at_ > kStallMax;
  const bool keeps_others = now - within_budget_at_ > kOverBudgetMax;
  return {.idle = now - moved_at_,
          .stalls_in_frame = frames_.waits_for_peer() && (stalls || keeps_others),
          .stalls_in_answer = sender_.waits_for_peer() && stalls,
          .keeps_spare_seat = seat_ != nullptr && (seat_->only_for_nodes || login_ == nullptr) &&
                              !frames_.claims_node() && now - opened_at_ > kStallMax};
}

void ClientConnection::close() {
  if (closing_) return;
  closing_ = true;
  if (login_ != nullptr) login_->stop();
  if (stream_ != nullptr && handed_back_) stream_->close_because(tunnel::kHandedBack);
  connection_->close();
  closed_.request_stop();
  scope_.stop();
  changed_.notify_all();
}

void ClientConnection::hand_back() {
  handed_back_ = true;
  scope_.stop();
  if (slots_.empty()) close();
}

void ClientConnection::let_go(base::Instant now) {
  if (closing_ || is_link_ || role_.of_cluster) return;
  // A write or a join would wait for its whole timeout, because nothing commits here.
  if (handed_back_) return close();
  const auto administers = [](const RequestSlot& slot) { return slot.api.administers; };
  if (now < kept_until_ || std::ranges::any_of(slots_, administers)) return;
  processor_->loop().mark("client let go");
  hand_back();
}

bool ClientConnection::admits(const ServedApi& api, std::string_view client_id, base::Instant now) {
  if (!std::exchange(has_spoken_, true)) {
    // A link reads for another cluster, and finds its leaders as any client does.
    const bool of_node = frames_.claims_node() && !client_id.ends_with("-linker");
    if (of_node || stream_ != nullptr) kept_until_ = base::kNever;
  }
  if (api.administers) kept_until_ = std::max(kept_until_, now + kOperatorStay);
  if (api.administers || role_.of_cluster || kept_until_ == base::kNever) return true;
  if (!processor_->lets_clients_go()) return true;
  // Our commands and Kafka's tools have no other node when the quorum is lost.
  return (client_id.starts_with("moldau") || client_id.starts_with("adminclient")) &&
         api.key != wire::ApiKey::kProduce && !api.fetches_records();
}

rt::Task<> ClientConnection::run() {
  const rt::CloseOnStop makes_way(*this, seat_ == nullptr ? rt::StopToken() : seat_->lost());
  if (!settle_seat(false)) close();
  if (listener_->routed) session_ = processor_->open_session(*this);
  role_.routed = session_ != nullptr;
  scope_.spawn(write_answers());
  if (login_ != nullptr) scope_.spawn(close_without_login());
  co_await read_requests();
  // What was accepted is served to its end: its answers may still reach a half-closed peer.
  while (!slots_.empty() && !closing_) co_await changed_.wait();
  close();
  co_await scope_.join();
  session_.reset();
  // Whoever gave up waiting for an answer had good reason to: that request counts, too.
  const base::Instant now = processor_->loop().now();
  for (const RequestSlot& slot : slots_) {
    if (slot.ready) processor_->count_request(slot.request, slot.request.phases(now, now), peer());
  }
}

rt::Task<> ClientConnection::read_requests() {
  while (!closing_) {
    if (alone_ && !co_await request_alone_ends()) co_return;
    const bool may_pause =
        processor_->quotas().enabled() || muted_until_ > processor_->loop().now();
    if (may_pause && !co_await pause_ends()) co_return;
    while (memory_.stops_reading(slots_) && !closing_) co_await changed_.wait();
    if (closing_) co_return;
    if (login_ != nullptr) {
      const std::size_t most = processor_->limits().request_bytes_max;
      frames_.set_frame_bytes_max(
          login_->has_logged_in() ? most : std::min(most, login_->frame_bytes_max()));
    }
    auto frame = co_await frames_.next(scope_.token());
    if (!frame) {
      if (frame.error() == FrameError::kNegative || frame.error() == FrameError::kOversized) {
        headers_.refuse_size(frames_.refused_size(), login_.get());
      }
      co_return;
    }
    if (!co_await dispatch(std::move(*frame))) co_return;
  }
}

rt::Task<bool> ClientConnection::request_alone_ends() {
  const auto begun = co_await frames_.begin();
  // The client has closed its side: it may still read the answer, but it waits for nothing more.
  if (!begun) scope_.stop();
  if (next_request_) next_request_->request_stop();
  while (begun && alone_ && !closing_) co_await changed_.wait();
  co_return begun && !closing_;
}

// Only begun: a whole frame would hold memory that others wait for. What is whole already when an
// answer brings the pause is served, and the pause begins behind it.
rt::Task<bool> ClientConnection::pause_ends() {
  const auto begun = co_await frames_.begin();
  while (begun && !closing_ && muted_until_ > processor_->loop().now()) {
    co_await rt::sleep_until(processor_->loop(), muted_until_, scope_.token());
  }
  co_return begun && !closing_;
}

// Nodes keep their connections as in Kafka. Otherwise one wrong `user delete` or `user set` would
// take the cluster apart, and nobody could undo it.
bool ClientConnection::is_between_nodes() const {
  if (stream_ != nullptr) return false;
  if (listener_->kind == ListenerKind::kController) return role_.of_node;
  return role_.of_cluster || processor_->logins().is_nodes_login(listener_->name, account().name);
}

bool ClientConnection::has_stale_login() {
  return account_.standing() == Standing::kStale ||
         (early_ && listener_->tls->start == ListenerTls::Start::kReplaced);
}

bool ClientConnection::has_lost_account() {
  const Standing standing = account_.standing();
  if (standing == Standing::kValid && !early_) return false;
  return has_stale_login() || (standing == Standing::kDeleted && !is_between_nodes());
}

bool ClientConnection::has_outlived_password(base::Instant now) {
  if (account_.standing() != Standing::kChanged) {
    password_changed_at_.reset();
    return false;
  }
  if (!password_changed_at_) password_changed_at_ = now;
  return now - *password_changed_at_ >= kChangedPasswordGrace;
}

void ClientConnection::close_for_lost_account() {
  std::string why = account().kind == Account::Kind::kDelegationToken
                        ? "its delegation token is gone"
                        : "its user " + account().name + " was deleted";
  if (account_.standing() == Standing::kChanged) {
    why = "the password of its user " + account().name + " was changed";
  }
  if (has_stale_login()) why = "it was let in by metadata that has turned out to be outdated";
  processor_->peer_log().write(base::LogLevel::kInfo,
                               "closing the connection from {} on listener {}: {}",
                               {peer().to_string(), listener_->name, why});
  if (stream_ != nullptr) stream_->close_because(why);
}

bool ClientConnection::may_keep_link(bool of_node) {
  if (has_outlived_password(processor_->loop().now()) && !of_node) return false;
  const Standing standing = account_.standing();
  if (standing == Standing::kValid) return true;
  if (standing == Standing::kStale) return false;
  return (of_node || standing == Standing::kChanged) && login_->is_current();
}

rt::Task<> ClientConnection::close_without_login() {
  if (!co_await login_->times_out()) co_return;
  processor_->peer_log().write(base::LogLevel::kInfo,
                               "closing the connection from {} on listener {}: it has not logged "
                               "in within moldau.sasl.login.timeout.ms",
                               {peer().to_string(), listener_->name});
  close();
}

RequestContext ClientConnection::context() const {
  RequestContext made{.listener = listener_, .peer = connection_->peer()};
  const rt::TlsPeer* tls = connection_->tls();
  made.server_name = tls == nullptr || tls->server_name.empty() ? authority_ : tls->server_name;
  if (login_ != nullptr) {
    made.principal = login_->principal();
  } else if (vouched_) {
    made.principal = *vouched_;
  } else if (tls != nullptr && !tls->principal.empty()) {
    made.principal.name = tls->principal;
  }
  return made;
}

bool ClientConnection::asks_for_link(const base::SharedBytes& frame) const {
  return frame.size() >= 2 * sizeof(std::int16_t) &&
         base::load_be<std::int16_t>(frame.data()) == tunnel::kTunnelApiKey && stream_ == nullptr &&
         listener_->kind == ListenerKind::kBroker && (login_ == nullptr || login_->is_current());
}

rt::Task<bool> ClientConnection::dispatch(Frame frame) {
  const base::Instant arrived = processor_->loop().now();
  if (!settle_seat(true)) co_return false;
  if (seat_ != nullptr && seat_->only_for_nodes && !frames_.claims_node()) {
    processor_->tell_no_seat(peer());
    co_return false;
  }
  if (has_lost_account()) {
    close_for_lost_account();
    co_return false;
  }
  if (asks_for_link(frame.bytes)) {
    co_await become_link(std::move(frame));
    co_return false;
  }
  Request request{.context = context(), .frame = std::move(frame.bytes)};
  request.context.peer_gone = scope_.token();
  request.context.closed = rt::StopToken(closed_);
  const std::optional<ServedApi> api = headers_.read(request, login_.get());
  if (!api || !admits(*api, request.context.client_id, arrived)) co_return false;
  using Verdict = LoginSession::Verdict;
  const std::int16_t version = request.context.api_version;
  const Verdict verdict = login_ == nullptr ? Verdict::kServe : login_->judge(api->key, version);
  if (verdict == Verdict::kRefuse) {
    frame.share.release();
    co_await login_->refuse(std::move(request.context));
    co_return false;
  }
  if (!api->pipelined) {
    while (running_ > 0 && !closing_) co_await changed_.wait();
    if (has_lost_account()) {
      close_for_lost_account();
      co_return false;
    }
  } else if (api->fetches_records()) {
    while (memory_.holds_back_next_fetch(slots_) && !closing_) co_await changed_.wait();
  }
  if (handed_back_) co_return false;
  RequestSlot& slot = slots_.emplace_back(*api, std::move(frame.share), std::move(request));
  slot.request = {.api_key = api->key,
                  .api_version = version,
                  .correlation_id = slot.unserved.context.correlation_id,
                  .client_id = slot.unserved.context.client_id,
                  .arrived = arrived,
                  .began = arrived,
                  .ready = arrived};
  slot.logs_in = verdict == Verdict::kLogIn;
  start_serving(slot);
  co_return true;
}

void ClientConnection::start_serving(RequestSlot& slot) {
  const ServedApi& api = slot.api;
  Request& request = slot.unserved;
  slot.brief = slots_.size() == 1 && (slot.logs_in || is_brief(api.key, request.frame.size()));
  request.share = &slot.share;
  request.overdrawn = &slot.overdrawn;
  request.recipient = &memory_.recipient();
  if (api.may_commit() && account_.shared() != nullptr && !is_between_nodes()) {
    request.context.principal.account = account_.shared();
  }
  if (stream_ != nullptr) speak_for_client(request.context, !api.pipelined);
  ++running_;
  processor_->request_began(may_wait_for_others(api.key));
  if (!api.pipelined) {
    alone_ = true;
    request.context.next_request = rt::StopToken(next_request_.emplace());
  }
  scope_.spawn(serve(&slot));
}

// Inlined, its frame would be a part of the frame of every connection.
[[gnu::noinline]] rt::Task<> ClientConnection::become_link(Frame frame) {
  frame.share.release();
  while (!slots_.empty() && !closing_) co_await changed_.wait();
  if (closing_) co_return;
  is_link_ = true;
  co_await serve_tunnel(processor_, this, connection_.get(), context(), std::move(frame.bytes));
}

void ClientConnection::speak_for_client(RequestContext& context, bool alone) {
  const tunnel::Opening& opening = stream_->opening();
  context.principal.type = opening.principal_type;
  context.principal.name = opening.principal_name;
  context.principal.by_token = opening.by_token;
  context.server_name = opening.server_name;
  context.relayed = &opening;
  ++stream_requests_;
  // Only a node wakes its streams; an edge's clients are handed back as those of a socket are.
  if (alone && opening.hops > 0) context.peer_gone = stream_->patience(stream_requests_);
}

bool ClientConnection::finish_login_step() {
  if (!settle_seat(true)) return false;
  if (session_ != nullptr && !closing_) session_->login_advanced(context());
  return true;
}

rt::Task<> ClientConnection::serve(RequestSlot* slot) {
  Request& request = slot->unserved;
  if (!slot->api.pipelined && !slot->brief) slot->estimate = memory_.estimate_response(request);
  ResponseRoom::Share building;
  // A peer that sends no more, or is handed back, may still want its answers.
  if (!memory_.may_start_at_once(*slot) &&
      !co_await memory_.wait_for_room(slot, &building, rt::StopToken(closed_))) {
    request.frame = {};
    slot->answer.close = true;
    co_return finish(*slot);
  }
  slot->request.began = processor_->loop().now();
  base::Logger& log = processor_->loop().log();
  const bool traced = !slot->logs_in && log.enabled(base::LogLevel::kTrace);
  if (traced) [[unlikely]] {
    trace_request(log, {*listener_, peer(), slot->request}, request.frame.slice(request.body_from));
  }
  Quotas& quotas = processor_->quotas();
  auto owner = quotas.enabled() ? quotas.owner_of_time(request.context) : std::nullopt;
  rt::Bill bill(processor_->owner_of(request.context.principal));
  rt::Task<Answer> handler = slot->logs_in         ? login_->serve(std::move(request))
                             : session_ == nullptr ? processor_->serve_request(std::move(request))
                                                   : session_->serve(std::move(request));
  if (owner) {
    slot->answer = co_await Quotas::FirstRun(quotas, *owner, std::move(handler).billed_to(&bill));
    if (!slot->answer.to_follower) quotas.add_time(*owner, bill.settle());
  } else {
    slot->answer = co_await std::move(handler).billed_to(&bill);
  }
  if (slot->logs_in && !finish_login_step()) slot->answer = {.frame = std::nullopt, .close = true};
  if (slot->api.must_not_outlast_account() && has_lost_account()) {
    close_for_lost_account();
    slot->answer = {.frame = std::nullopt, .close = true};
  }
  if (slot->answer.frame && traced) [[unlikely]] {
    trace_answer(log, {*listener_, peer(), slot->request}, *slot->answer.frame);
  }
  finish(*slot);
}

void ClientConnection::finish(RequestSlot& slot) {
  const ServedApi& api = slot.api;
  if (slot.answer.to_follower) {
    role_.of_cluster = true;
    frames_.set_may_be_node(true);  // The ACLs may have come after its login.
    frames_.prefer(kFollowerFrameBytes);
  }
  // Anybody can send such a request; only a node is served.
  if (listener_->kind == ListenerKind::kController &&
      api.only_nodes_send(slot.request.api_version) && slot.answer.frame &&
      slot.answer.errors.empty()) {
    role_.of_node = true;
    frames_.set_may_be_node(true);
  }
  slot.ready = true;
  slot.request.ready = processor_->loop().now();
  slot.request.is_follower_fetch =
      api.serves_followers() &&
      (slot.answer.to_follower || listener_->kind == ListenerKind::kController);
  slot.request.is_relayed = stream_ != nullptr && stream_->opening().hops > 0;
  slot.request.committing = slot.answer.committing;
  slot.request.waiting = api.waits_for_others(listener_->kind)
                             ? slot.request.ready - slot.request.began
                             : slot.answer.waiting;
  --running_;
  if (!api.pipelined) alone_ = false;
  processor_->request_ended(may_wait_for_others(api.key));
  ApiStats& stats = processor_->stats().of(api.key);
  stats.charged_bytes += slot.share.charged_bytes() + slot.estimate.bytes;
  slot.share.release();
  // The broker that relays these two counts their errors. It passes most others on unread.
  const bool is_counted = slot.request.is_relayed &&
                          (api.key == wire::ApiKey::kProduce || api.key == wire::ApiKey::kFetch);
  if (!slot.answer.errors.empty() && !is_counted) stats.errors += slot.answer.errors;
  if (slot.answer.throttle.count() > 0) {
    stats.count_throttled(slot.answer.throttle);
    muted_until_ = std::max(muted_until_, processor_->loop().now() + slot.answer.throttle);
  }
  memory_.count_response(slot, *connection_, stream_ == nullptr, running_ == 0);
  changed_.notify_all();
}

rt::Task<> ClientConnection::write_answers() {
  while (!closing_) {
    if (slots_.empty() || !slots_.front().ready) {
      co_await changed_.wait();
      continue;
    }
    const std::optional<ResponseSender::Sent> sent = co_await sender_.send_ready(&slots_);
    if (!sent) co_return close();
    if (sent->refuses_login) {
      co_await rt::sleep_for(processor_->loop(), kRefusalReadTime, scope_.token());
    }
    for (std::size_t i = 0; i < sent->count; ++i) {
      const ServedRequest& request = slots_.front().request;
      processor_->count_request(request, request.phases(sent->began, sent->ended), peer());
      memory_.give_back(slots_.front());
      processor_->response_left();
      slots_.pop_front();
    }
    changed_.notify_all();
    if (sent->hang_up || (handed_back_ && slots_.empty())) co_return close();
  }
}

}  // namespace moldau::broker
