// Passes the requests of one client on, and the responses back.
#include "edge/edge_session.h"

#include <algorithm>
#include <deque>
#include <utility>

#include "base/endian.h"
#include "server/client_connection.h"
#include "server/client_software.h"
#include "server/logins.h"
#include "wire/api_versions_request.h"
#include "wire/frame.h"
#include "wire/own_apis.h"
#include "wire/registry.h"

namespace moldau::edge {
namespace {

// Older Java clients cannot read a supported feature whose lowest level is 0.
constexpr std::int16_t kZeroLevelsFrom = 4;

// A stream and who waits for its responses. It may outlive its session.
struct Carried {
  struct Waiter {
    std::optional<base::SharedBytes> response;
    bool done = false;
  };

  explicit Carried(rt::Loop& loop) : changed(loop) {}

  [[nodiscard]] bool awaits_introduction() const {
    return !ended && !waiters.empty() && waiters.front() == nullptr;
  }

  tunnel::StreamPtr stream;
  const tunnel::Tunnel* tunnel = nullptr;
  broker::ClientConnection* connection = nullptr;  // null once the session is gone
  std::deque<Waiter*> waiters;                     // null for a response that nobody wants
  bool ended = false;
  rt::Signal changed;
};

rt::Task<> read_responses(EdgeProcessor* edge, Uplinks* uplinks, std::shared_ptr<Carried> carried) {
  for (;;) {
    broker::AnswerBudget::Hold hold(edge->answer_budget());
    auto frame = co_await carried->stream->next_frame([&](std::size_t bytes) {
      broker::ClientConnection* client = carried->connection;
      return edge->take_relayed(hold, bytes, client == nullptr ? nullptr : &client->recipient());
    });
    if (!frame || carried->waiters.empty()) break;
    if (Carried::Waiter* waiter = carried->waiters.front()) {
      *waiter = {.response = std::move(frame), .done = true};
    }
    carried->waiters.pop_front();
    carried->changed.notify_all();
  }
  carried->stream->close();
  carried->ended = true;
  carried->changed.notify_all();
  const std::string why = carried->stream->failure();
  if (why == tunnel::kHandedBack) uplinks->put_last(carried->tunnel);
  if (carried->connection == nullptr) co_return;
  if (!why.empty()) {
    edge->peer_log().write(base::LogLevel::kWarn, "closing the connection from {}: {}",
                           {carried->connection->peer().to_string(), why});
  }
  carried->connection->hand_back();
}

// False for a Produce with acks=0. Every version begins with the transactional id and acks.
bool has_response(const broker::Request& request) {
  const broker::RequestContext& context = request.context;
  if (context.api_key != wire::ApiKey::kProduce) return true;
  const auto key = static_cast<std::int16_t>(context.api_key);
  wire::Reader in(request.frame.slice(request.body_from));
  static_cast<void>(in.string(wire::request_header_version(key, context.api_version) == 2, true));
  return in.i16() != 0 || !in.ok();
}

// Where a fetch has max_wait_ms, min_bytes and max_bytes; nothing for other requests. A Fetch has
// them from version 3 on, until version 14 behind the replica's id. A ShareFetch has them behind
// its group, member and epoch.
std::optional<std::size_t> place_of_limits(const broker::Request& request) {
  constexpr std::int16_t kWithoutReplicaFrom = 15;
  const std::int16_t version = request.context.api_version;
  if (request.context.api_key == wire::ApiKey::kFetch && version >= 3) {
    return request.body_from + (version < kWithoutReplicaFrom ? sizeof(std::int32_t) : 0);
  }
  if (request.context.api_key != wire::ApiKey::kShareFetch) return std::nullopt;
  wire::Reader in(request.frame.slice(request.body_from));
  static_cast<void>(in.string(true, true));
  static_cast<void>(in.string(true, true));
  static_cast<void>(in.i32());
  if (!in.ok()) return std::nullopt;
  return request.body_from + in.position();
}

// A broker knows nothing of the edge's memory, so in a container a fetch asks for less.
base::ByteChain within_memory(const broker::Request& request, EdgeProcessor& edge) {
  constexpr std::size_t kField = sizeof(std::int32_t);
  constexpr std::int32_t kShortWaitMs = 500;
  if (!edge.limits().in_container) return base::ByteChain(request.frame);
  const std::size_t at = place_of_limits(request).value_or(request.frame.size());
  if (request.frame.size() < at + 3 * kField) return base::ByteChain(request.frame);
  base::ByteBuffer head(at + 3 * kField);
  head.append(request.frame.span().first(at + 3 * kField));
  const auto lower = [fields = head.mutable_span().subspan(at)](std::size_t field,
                                                                std::size_t most) {
    std::byte* place = &fields[field * kField];
    if (std::cmp_greater(base::load_be<std::int32_t>(place), most)) {
      base::store_be(place, static_cast<std::int32_t>(most));
    }
  };
  if (edge.frame_budget().parked_too_much()) lower(0, kShortWaitMs);
  lower(2, edge.answer_budget().fetch_bytes_max());
  base::ByteChain frame(head.freeze());
  frame.append(request.frame.slice(at + 3 * kField));
  return frame;
}

tunnel::Opening opening_for(const broker::RequestContext& context) {
  tunnel::Opening opening;
  opening.principal_type = context.principal.type;
  opening.principal_name = context.principal.name;
  opening.by_token = context.principal.by_token;
  opening.peer = context.peer;
  opening.server_name = context.server_name;
  opening.listener = context.listener->name;
  opening.protocol = static_cast<std::uint8_t>(context.listener->protocol);
  opening.advertised = context.listener->advertised;
  return opening;
}

broker::Answer hang_up() { return {.frame = std::nullopt, .close = true}; }

}  // namespace

class EdgeSession final : public broker::Session {
 public:
  EdgeSession(EdgeProcessor& edge, broker::ClientConnection& connection)
      : edge_(&edge),
        carried_(std::make_shared<Carried>(edge.loop())),
        place_(edge.clients_.insert(edge.clients_.end(), &connection)),
        in_line_(edge.loop()) {
    carried_->connection = &connection;
  }
  EdgeSession(const EdgeSession&) = delete;
  EdgeSession& operator=(const EdgeSession&) = delete;
  ~EdgeSession() override {
    edge_->clients_.erase(place_);
    carried_->connection = nullptr;
    if (carried_->stream != nullptr) carried_->stream->close();
  }

  void login_advanced(const broker::RequestContext& context) override;
  rt::Task<broker::Answer> serve(broker::Request request) override;

 private:
  // False when no tunnel is open.
  bool open_stream(const broker::RequestContext& context);
  void introduce();
  rt::Task<bool> has_former_password();
  rt::Task<broker::Answer> relay_fetch(broker::Request* request);
  // `turn`: a fetch first waits in line for so much memory, which its response then takes over.
  rt::Task<broker::Answer> relay(broker::Request* asked, std::size_t turn = 0);

  EdgeProcessor* edge_;
  std::shared_ptr<Carried> carried_;
  std::list<broker::ClientConnection*>::iterator place_;
  // A connection has one pass, which stands for one response. All its overlapping fetches would get
  // in with it, so only one of them waits in line, and the next one comes after its response.
  rt::Mutex in_line_;
  base::SharedBytes introduction_;  // the client's last ApiVersions request
  bool introduced_ = false;
  std::optional<std::size_t> last_fetch_bytes_;  // of the response
};

bool EdgeSession::open_stream(const broker::RequestContext& context) {
  tunnel::Tunnel* tunnel = edge_->uplinks_->choose();
  if (tunnel == nullptr) return false;
  carried_->tunnel = tunnel;
  tunnel::Opening opening = opening_for(context);
  const broker::Account& account = carried_->connection->account();
  opening.account_kind = std::to_underlying(account.kind);
  opening.account_name = account.name;
  if (account.kind == broker::Account::Kind::kScram) {
    opening.account_verifier = account.verifier.reveal();
  }
  carried_->stream = tunnel->open(opening);
  edge_->readers_.spawn(read_responses(edge_, edge_->uplinks_, carried_));
  return true;
}

// The verifier may have been outdated. The broker checks it when the stream opens, and later it
// could not tell whether the login or the new password came first.
void EdgeSession::login_advanced(const broker::RequestContext& context) {
  const bool by_scram = carried_->connection->account().kind == broker::Account::Kind::kScram;
  if (by_scram && carried_->stream == nullptr) open_stream(context);
}

// The broker learns from the client's own ApiVersions request which software it is and which node
// it means. That leaves together with the first request, so it costs no round trip.
void EdgeSession::introduce() {
  introduced_ = true;
  if (introduction_.empty()) return;
  carried_->stream->send_frame(base::ByteChain(std::exchange(introduction_, {})));
  carried_->waiters.push_back(nullptr);
}

rt::Task<bool> EdgeSession::has_former_password() {
  using security::ScramMechanism;
  const broker::Account account = carried_->connection->account();
  if (account.kind != broker::Account::Kind::kScram) co_return false;
  for (const auto mechanism : {ScramMechanism::kSha256, ScramMechanism::kSha512}) {
    const broker::ScramAccount now = co_await edge_->logins().scram_account(
        &edge_->loop(), broker::ListenerKind::kBroker, mechanism, account.name, false);
    if (broker::verifier_of(now.credential) == account.verifier) co_return false;
  }
  co_return true;
}

rt::Task<broker::Answer> EdgeSession::serve(broker::Request request) {
  const broker::RequestContext& context = request.context;
  if (context.api_key == wire::ApiKey::kApiVersions) {
    const bool keeps = !introduced_ && request.frame.size() <= tunnel::kPieceBytesMax;
    if (keeps) introduction_ = request.frame;
    co_return co_await edge_->serve_request(std::move(request));
  }
  if (request.share != nullptr && broker::may_wait_for_others(context.api_key)) {
    request.share->park();
  }
  // A token would outlast the session of a password that was replaced.
  if (context.api_key == wire::ApiKey::kCreateDelegationToken && co_await has_former_password()) {
    co_return broker::Answer{.frame = std::nullopt, .close = true};
  }
  const bool fetches =
      context.api_key == wire::ApiKey::kFetch || context.api_key == wire::ApiKey::kShareFetch;
  if (fetches) co_return co_await relay_fetch(&request);
  co_return co_await relay(&request);
}

// Responses that overfill the budget brake the link for all clients. So a client whose last fetch
// was large waits here for memory. If a response is far larger than the last and finds no room,
// the edge drops that and asks again in its turn. Within a fetch session the broker refuses the
// repeat, and the client begins a new session. A ShareFetch cannot be repeated.
rt::Task<broker::Answer> EdgeSession::relay_fetch(broker::Request* request) {
  using Budget = broker::AnswerBudget;
  Budget& budget = edge_->answer_budget();
  const auto turn_for = [&budget](std::size_t bytes) -> std::size_t {
    if (bytes <= Budget::kSmallBytes) return 0;
    return budget.is_ample() ? std::min(bytes, Budget::kBatchBytesUsual) : bytes;
  };
  const auto size_of = [](const broker::Answer& of) { return of.frame ? of.frame->size() : 0; };
  const std::size_t guess = turn_for(last_fetch_bytes_.value_or(0));
  broker::Answer answer = co_await relay(request, guess);
  const std::size_t bytes = size_of(answer);
  const bool may_repeat = bytes > 2 * guess && request->context.api_key == wire::ApiKey::kFetch &&
                          !request->context.peer_gone.stop_requested();
  if (may_repeat && turn_for(bytes) > 0 && budget.is_promised() &&
      !budget.try_reserves(bytes, request->recipient)) {
    answer = {};
    answer = co_await relay(request, turn_for(bytes));
  }
  last_fetch_bytes_ = bytes;
  co_return answer;
}

rt::Task<broker::Answer> EdgeSession::relay(broker::Request* asked, std::size_t turn) {
  broker::Request& request = *asked;
  const broker::RequestContext& context = request.context;
  const base::ByteChain frame = within_memory(request, *edge_);
  broker::AnswerBudget::Hold hold(edge_->answer_budget());
  std::optional<rt::Mutex::Guard> in_line;
  if (turn > 0 && !hold.try_batch(turn)) {
    in_line.emplace(co_await in_line_.lock());
    co_await edge_->answer_budget().wait_for_batch(&hold, turn, context.peer_gone,
                                                   request.recipient);
  }
  // The rest of a larger pass would count as room for others, and vanish with the response.
  if (turn > 0 && request.recipient != nullptr) request.recipient->pass.shrink_to(turn);
  if (carried_->ended || (carried_->stream == nullptr && !open_stream(context)))
    co_return hang_up();
  if (!introduced_) introduce();
  tunnel::Stream* stream = carried_->stream.get();
  // A connection that is handed back stops its token, too, and still wants its responses.
  const rt::OnStop guard(context.peer_gone, [edge = edge_, &unread = *stream] {
    if (!edge->stopping()) unread.close();
  });
  stream->send_frame(frame);
  if (!has_response(request)) {
    // The client may leave at once. A broker that then cannot respond to the introduction would
    // close the stream, and drop the requests behind it.
    while (carried_->awaits_introduction()) co_await carried_->changed.wait();
    co_return co_await stream->drained() ? broker::Answer() : hang_up();
  }
  const base::Instant sent = edge_->loop().now();
  Carried::Waiter waiter;
  carried_->waiters.push_back(&waiter);
  while (!waiter.done && !carried_->ended) co_await carried_->changed.wait();
  if (!waiter.response) co_return hang_up();
  co_return broker::Answer{.frame = base::ByteChain(std::move(*waiter.response)),
                           .waiting = edge_->loop().now() - sent};
}

EdgeProcessor::EdgeProcessor(rt::Loop& loop, const broker::SharedNetwork& network, Uplinks& uplinks)
    : Processor(loop, network), uplinks_(&uplinks), readers_(loop) {
  uplinks.on_new_tunnel([this](tunnel::Tunnel& tunnel) {
    // The brokers then keep what they have, and read no more than their own memory takes.
    tunnel.set_brake([this] { return answer_budget().overfull(); });
    if (limits().in_container) {
      tunnel.share_unread_limit(unread_in_tunnels(), limits().tunnel_bytes_max);
    }
  });
}

std::optional<broker::ServedApi> EdgeProcessor::served_api(std::int16_t key,
                                                           broker::ListenerKind) const {
  const auto& rows = uplinks_->versions().api_keys;
  const auto row = std::ranges::find_if(rows, [key](auto& each) { return each.api_key == key; });
  if (row == rows.end() || wire::find_api(key) == nullptr) return std::nullopt;
  const auto api = static_cast<wire::ApiKey>(key);
  const bool own = api == wire::ApiKey::kApiVersions || api == wire::ApiKey::kSaslHandshake ||
                   api == wire::ApiKey::kSaslAuthenticate;
  return broker::ServedApi{.key = api,
                           .min_version = row->min_version,
                           .max_version = row->max_version,
                           .pipelined = !own && api != wire::ApiKey::kCreateDelegationToken};
}

rt::Task<broker::Answer> EdgeProcessor::serve_request(broker::Request request) {
  constexpr auto kKey = static_cast<std::int16_t>(wire::ApiKey::kApiVersions);
  wire::ApiVersionsResponse response = uplinks_->versions();
  std::int16_t version = request.context.api_version;
  const auto served = served_api(kKey, broker::ListenerKind::kBroker);
  wire::ApiVersionsRequest asked;
  wire::Reader in(request.frame.slice(request.body_from));
  if (!served || version < served->min_version || version > served->max_version) {
    version = 0;
    response.error_code = wire::ErrorCode::kUnsupportedVersion;
    std::erase_if(response.api_keys, [](const auto& row) { return row.api_key != kKey; });
  } else if (!decode(asked, version, in)) {
    co_return hang_up();
  } else if (asked.cluster_id && *asked.cluster_id != uplinks_->cluster_id()) {
    response = {};
    response.error_code = wire::ErrorCode::kRebootstrapRequired;
  }
  if (!wire::knows_own_apis(asked.client_software_name)) {
    std::erase_if(response.api_keys, [](const auto& row) { return wire::is_own_api(row.api_key); });
  }
  broker::hide_topic_ids(*request.context.listener, asked.client_software_name, response);
  if (version < kZeroLevelsFrom) {
    std::erase_if(response.supported_features, [](auto& each) { return each.min_version == 0; });
  }
  const auto sized = wire::response_frame(response, version, request.context.correlation_id);
  if (!sized) co_return hang_up();
  co_return broker::Answer{.frame = base::ByteChain(sized->flatten().slice(sizeof(std::int32_t)))};
}

std::unique_ptr<broker::Session> EdgeProcessor::open_session(broker::ClientConnection& connection) {
  if (!uplinks_->ready()) {
    peer_log().write(base::LogLevel::kWarn,
                     "closing the connection from {}: this edge has no link to the cluster ({})",
                     {connection.peer().to_string(), uplinks_->trouble()});
  }
  if (!uplinks_->ready() || stopping_) connection.close();
  return std::make_unique<EdgeSession>(*this, connection);
}

void EdgeProcessor::hand_back_all() {
  stopping_ = true;
  for (broker::ClientConnection* client : clients_) client->hand_back();
}

}  // namespace moldau::edge
