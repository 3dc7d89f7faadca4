// Processor is the network side of one loop: the memory budgets, quotas and counters that its
// connections share. It knows no API: the class that derives from it says which APIs are served,
// and serves them. One for each loop, used only there.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "base/limit_use.h"
#include "base/time.h"
#include "config/broker_config.h"
#include "rt/loop.h"
#include "rt/sync.h"
#include "server/admissions.h"
#include "server/allowance.h"
#include "server/answer_budget.h"
#include "server/audit_log.h"
#include "server/frame_budget.h"
#include "server/paced_log.h"
#include "server/quotas.h"
#include "server/request.h"
#include "server/request_stats.h"
#include "server/response_room.h"
#include "server/seat.h"
#include "server/session.h"
#include "server/slow_requests.h"
#include "tunnel/opening.h"
#include "tunnel/tunnel_stats.h"

namespace moldau::broker {

class ClientConnection;
class Logins;

struct NetworkLimits {
  std::size_t request_bytes_max = 0;  // socket.request.max.bytes
  std::size_t served_bytes_max = 0;   // what a handler may make of one request
  std::size_t frame_bytes_max = 0;    // all request frames of the loop
  std::size_t answer_bytes_max = 0;   // all answers of the loop that peers have not taken
  std::size_t parked_max = 0;         // requests of the loop that may wait for what others do
  base::Duration idle_max{0};         // connections.max.idle.ms; negative: never
  // The rest has an effect only in a container.
  bool in_container = false;
  std::size_t connection_bytes_max = 0;  // of the node
  std::size_t tunnel_bytes_max = 0;      // of the node: what streams have not read
};

// What the loops of a node count together.
struct SharedMemory {
  Overdraft large_frames;
  Overdraft large_answers;
  Allowance unsent_by_controller;
  SeatPool connections;  // in bytes
  // For when clients have taken all of `connections`.
  SeatPool spare_of_brokers;
  SeatPool spare_of_controllers;
  SeatPool descriptors;
  std::atomic<std::size_t> other_descriptors = 0;  // the most that were seen beside those
  std::atomic<std::size_t> descriptors_max = 0;    // of the pool, when the last connection came
  std::atomic<std::size_t> unread_in_tunnels = 0;
  std::atomic<std::size_t> audit_bytes = 0;
};

// What the processors of a node share.
struct SharedNetwork {
  const config::BrokerConfig* config = nullptr;
  rt::Loops loops;
  Admissions* admissions = nullptr;  // lives on loop 0
  rt::StopToken stopping;            // of loop 0
  Logins* logins = nullptr;
  std::shared_ptr<SharedMemory> memory = std::make_shared<SharedMemory>();
};

class Processor {
 public:
  Processor(rt::Loop& loop, const SharedNetwork& shared);
  Processor(const Processor&) = delete;
  Processor& operator=(const Processor&) = delete;
  virtual ~Processor() = default;

  // Nothing when that kind of listener does not serve the key.
  [[nodiscard]] virtual std::optional<ServedApi> served_api(std::int16_t key,
                                                            ListenerKind listener) const = 0;
  // Only for a request of an API that served_api() knows.
  virtual rt::Task<Answer> serve_request(Request request) = 0;
  [[nodiscard]] virtual ResponseEstimate estimate_response(const Request& /*request*/) {
    return {};
  }
  // Asked for each connection of a routed listener. Null: serve_request() serves it.
  [[nodiscard]] virtual std::unique_ptr<Session> open_session(ClientConnection& /*connection*/) {
    return nullptr;
  }
  // For some seconds, the clients of a broker's listeners shall try other brokers.
  [[nodiscard]] virtual bool lets_clients_go() const { return false; }

  // The response to who asks for a tunnel; whether it may keep one that it has; and why a stream
  // may not open on it, which is empty when it may.
  [[nodiscard]] virtual tunnel::Welcome welcome(const RequestContext& asker,
                                                const tunnel::Hello& hello) const;
  [[nodiscard]] virtual bool may_keep_tunnel(const RequestContext& asker,
                                             const tunnel::Hello& hello) const;
  [[nodiscard]] virtual std::string stream_refusal(const tunnel::Hello& hello,
                                                   const tunnel::Opening& opening) const;
  // Runs beside each tunnel of an edge, with its Hello::users.
  virtual rt::Task<> follow_edge(std::string principal, base::SharedBytes users,
                                 rt::StopToken stop);
  [[nodiscard]] tunnel::TunnelStats& served_tunnels() { return served_tunnels_; }

  [[nodiscard]] rt::Loop& loop() const { return *loop_; }
  [[nodiscard]] const NetworkLimits& limits() const { return limits_; }
  [[nodiscard]] FrameBudget& frame_budget() { return frame_budget_; }
  // For controllers and other brokers, so that they never wait behind clients.
  [[nodiscard]] FrameBudget& frame_budget_of_nodes() { return frame_budget_of_nodes_; }
  [[nodiscard]] bool frames_contended() const {
    return frame_budget_.contended() || frame_budget_of_nodes_.contended();
  }
  [[nodiscard]] AnswerBudget& answer_budget() { return answer_budget_; }
  // Whether a response of that size may be read from a tunnel. If so, `hold` grows by it.
  [[nodiscard]] bool take_relayed(AnswerBudget::Hold& hold, std::size_t bytes,
                                  Recipient* recipient);
  // Whether a controller listener may keep a response of that size for a node. If so, `charge`
  // counts it.
  [[nodiscard]] bool keep_for_node(std::size_t bytes, Allowance::Charge& charge,
                                   const rt::Endpoint& peer);
  [[nodiscard]] std::atomic<std::size_t>& unread_in_tunnels() const {
    return shared_.memory->unread_in_tunnels;
  }
  // Requests that wait for other nodes have their own: those nodes may be waiting for this one.
  [[nodiscard]] ResponseRoom& response_room(bool awaits_nodes) {
    return awaits_nodes ? awaited_responses_ : own_responses_;
  }
  [[nodiscard]] Quotas& quotas() { return quotas_; }
  [[nodiscard]] const Quotas& quotas() const { return quotas_; }
  [[nodiscard]] const Admissions& admissions() const { return *shared_.admissions; }

  // Waits until the node takes one more connection of a client, and counts it until leave().
  rt::Task<Admission> admit(Arrival arrival);
  rt::Task<> leave(Arrival arrival);
  // False when the container has no memory for one more, which the log then says. `listener` is
  // null for a stream.
  [[nodiscard]] bool take_seat(Seat& seat, const ListenerInfo* listener, const rt::Endpoint& peer);
  // After that, for a socket: where there are logins, principals share the other limits too.
  void share_seat(Seat& seat, const Admission& admission, rt::Descriptors descriptors,
                  const rt::Endpoint& peer);
  void tell_has_share(const Seat& seat, const Principal& principal, const rt::Endpoint& peer);
  void tell_no_seat(const rt::Endpoint& peer);
  void note_no_descriptor();
  // Only loop 0 adds what the loops share.
  void add_limits(std::vector<base::LimitUse>& of_loop, std::vector<base::LimitUse>& of_node) const;
  // Brokers or edges connect to it.
  [[nodiscard]] bool has_nodes(const ListenerInfo& listener) const;
  // Whether the principal is one that nodes or edges have on that listener.
  [[nodiscard]] virtual bool may_be_node(const RequestContext& /*asker*/) const { return false; }
  [[nodiscard]] base::PoolOwner owner_of(const Principal& principal) const {
    return has_logins_ || !principal.is_anonymous() ? principal.as_owner()
                                                    : base::PoolOwner::kNobody;
  }
  // Open connections of this loop.
  [[nodiscard]] std::size_t connections() const;
  [[nodiscard]] std::uint64_t connections_accepted() const;
  // Has each listener that the node has had.
  [[nodiscard]] StatsByListener& listener_stats() { return listener_stats_; }

  // `parks`: it may wait for what others do.
  void request_began(bool parks) {
    ++requests_running_;
    requests_parked_ += parks ? 1 : 0;
  }
  void request_ended(bool parks) {
    --requests_running_;
    requests_parked_ -= parks ? 1 : 0;
    ++responses_waiting_;
  }
  // It was sent, or its connection has ended.
  void response_left() { --responses_waiting_; }
  [[nodiscard]] std::size_t responses_waiting() const { return responses_waiting_; }
  [[nodiscard]] std::size_t requests_running() const { return requests_running_; }
  [[nodiscard]] std::size_t requests_parked() const { return requests_parked_; }
  // With the request that asks: it shall not wait if it can be answered without. Joins wait all the
  // same: a connection has one at most, and a group could not settle without its members.
  [[nodiscard]] bool parks_too_many() const {
    return requests_parked_ > limits_.parked_max || frame_budget_.parked_too_much() ||
           frame_budget_of_nodes_.parked_too_much();
  }
  // The log shall say that a request was answered for that reason.
  void tell_parks_too_many();
  // The answer has left, or nobody wants it any more.
  void count_request(const ServedRequest& request, const PhaseTimes& phases,
                     const rt::Endpoint& peer);
  [[nodiscard]] SlowRequests& slow_requests() { return slow_requests_; }
  // Of all partitions of the loop, also of those that are gone.
  [[nodiscard]] Traffic& traffic() { return stats_.traffic; }
  [[nodiscard]] RequestStats& stats() { return stats_; }
  [[nodiscard]] const RequestStats& stats() const { return stats_; }
  // For what peers do wrong.
  [[nodiscard]] PacedLog& peer_log() { return peer_log_; }
  [[nodiscard]] Logins& logins() const { return *shared_.logins; }
  [[nodiscard]] AuditLog& audit() const { return audit_; }

 private:
  [[nodiscard]] bool memory_limits_connections() const;

  rt::Loop* loop_;
  SharedNetwork shared_;
  NetworkLimits limits_;
  bool has_logins_;  // a listener has SASL or TLS
  // Beyond each limit of connections, for logins: more than the strangers whom all loops spare, so
  // that these cannot close the door.
  std::size_t extra_seats_ = has_logins_ ? 2 * kStrangersSpared * shared_.loops.size() : 0;
  StrangersByPool strangers_;
  FrameBudget frame_budget_;
  FrameBudget frame_budget_of_nodes_;
  AnswerBudget answer_budget_;
  ResponseRoom own_responses_;
  ResponseRoom awaited_responses_;
  RequestStats stats_;
  tunnel::TunnelStats served_tunnels_;
  PacedLog peer_log_;
  PacedLog parked_log_;
  mutable AuditLog audit_;
  SlowRequests slow_requests_;
  std::size_t requests_running_ = 0;
  std::size_t requests_parked_ = 0;  // of these
  std::size_t responses_waiting_ = 0;
  StatsByListener listener_stats_;
  Quotas quotas_;
};

}  // namespace moldau::broker
