// ClientConnection serves one connection: it reads frames, dispatches them to handlers and writes
// the answers in the order of the requests. A request starts when the one before it is done, as in
// Kafka, except that requests of pipelined APIs (Produce) overlap up to kPipelinedRequestsMax.
// Back-pressure is not reading: no further request is read while that many are unanswered, while
// more than kUnsentBytesMax of answers were not taken by the peer, or while one is unanswered and
// the loop's memory is used up. A request of a client that has been read waits for that memory
// before its handler starts. Only the first bytes of one more request are read beside a request
// that others may not overlap: so a client that leaves is noticed while its long poll waits, which
// then ends. Malformed input closes the connection, with one line in the log. One loop.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/time.h"
#include "rt/net.h"
#include "rt/scope.h"
#include "rt/sync.h"
#include "server/account.h"
#include "server/connection_memory.h"
#include "server/frame_reader.h"
#include "server/header_reader.h"
#include "server/request.h"
#include "server/request_admission.h"
#include "server/request_slot.h"
#include "server/response_sender.h"
#include "server/session.h"

namespace moldau::tunnel {
class Stream;
}

namespace moldau::broker {

class Processor;
class LoginSession;
class Seat;

// A peer that holds memory of the node gets on by kProgressBytesMin in so long, or it is cut off
// when memory is short: others wait for it as long.
inline constexpr base::Duration kStallMax = std::chrono::seconds(2);
// A frame that went over the loop's budget gets so long while others wait, however it gets on.
inline constexpr base::Duration kOverBudgetMax = std::chrono::seconds(10);
// A connection outlives its password by so long, so that clients can move to the new one in turn.
// With the delay until a node notices the change, that stays below 10 minutes.
inline constexpr base::Duration kChangedPasswordGrace = std::chrono::seconds(590);

class ClientConnection {
 public:
  // `stream` is the connection itself when that is a stream of a link: its client has logged in at
  // the other end.
  ClientConnection(Processor& processor, const ListenerInfo& listener, rt::ConnectionPtr connection,
                   tunnel::Stream* stream = nullptr);
  ClientConnection(const ClientConnection&) = delete;
  ClientConnection& operator=(const ClientConnection&) = delete;
  ~ClientConnection();

  // Serves until the peer leaves, an error, or close(); returns when nothing is in flight any more.
  rt::Task<> run();
  void close();
  // Starts no further request, ends those that wait for others, and closes when all responses have
  // left.
  void hand_back();
  // At each look while the node lets its clients go: hands the connection back, and closes it at
  // the next look. Nodes keep theirs, and so do operators who are at work.
  void let_go(base::Instant now);
  // The host name from a PROXY header, which counts when TLS tells none. Before run().
  void set_authority(std::string name) { authority_ = std::move(name); }
  // Its TLS handshake began before the node knew what the cluster stores. Before run().
  void mark_early() { early_ = true; }
  // The client has logged in to another part of this node. Before run().
  void vouch_for(Principal principal) { vouched_ = std::move(principal); }
  // Of a socket. It outlives the connection. Before run().
  void set_seat(Seat& seat);

  [[nodiscard]] const Account& account() const { return account_.account(); }
  [[nodiscard]] Recipient& recipient() { return memory_.recipient(); }
  // For a connection that has become a link, which cannot log in again: false once its login would
  // have ended any other connection. `of_node`: another node has opened it.
  [[nodiscard]] bool may_keep_link(bool of_node);

  // What the Server sees when it looks, every second. The look closes a connection that has
  // outlived its password.
  struct Look {
    base::Duration idle{0};  // since bytes last moved, in either direction
    // The peer holds memory of that kind and does not get on.
    bool stalls_in_frame = false;
    bool stalls_in_answer = false;
    bool keeps_spare_seat = false;  // and has not said in time that it is a node
  };
  [[nodiscard]] Look look(base::Instant now);
  [[nodiscard]] const rt::Endpoint& peer() const { return connection_->peer(); }

 private:
  rt::Task<> read_requests();
  // False when no other request will come.
  rt::Task<bool> request_alone_ends();
  // Waits for the next request, and until the pause after the last answer is over. False when there
  // is none.
  rt::Task<bool> pause_ends();
  rt::Task<> write_answers();
  // False when the connection has to be closed.
  rt::Task<bool> dispatch(Frame frame);
  // What all requests of the connection have in common.
  [[nodiscard]] RequestContext context() const;
  [[nodiscard]] bool asks_for_link(const base::SharedBytes& frame) const;
  [[nodiscard]] bool is_between_nodes() const;
  // False when the node lets its clients go, and this is the request of one.
  [[nodiscard]] bool admits(const ServedApi& api, std::string_view client_id, base::Instant now);
  // Only outdated metadata has let it in.
  [[nodiscard]] bool has_stale_login();
  // That, or its user is deleted or its token revoked and it is no connection between nodes.
  [[nodiscard]] bool has_lost_account();
  // Its password has changed more than kChangedPasswordGrace before. Call it every second or so.
  [[nodiscard]] bool has_outlived_password(base::Instant now);
  void close_for_lost_account();
  // False when the user that has logged in gets no seat.
  bool finish_login_step();
  rt::Task<> close_without_login();
  // Once the principal is known. False when it has its share, which the log then says. A node
  // that has not `spoken` yet cannot be told from a client, and keeps the seat until it does.
  [[nodiscard]] bool settle_seat(bool spoken);
  rt::Task<> become_link(Frame frame);
  void start_serving(RequestSlot& slot);
  void speak_for_client(RequestContext& context, bool alone);
  rt::Task<> serve(RequestSlot* slot);
  void finish(RequestSlot& slot);

  Processor* processor_;
  const ListenerInfo* listener_;
  rt::ConnectionPtr connection_;
  std::string authority_;
  std::optional<Principal> vouched_;
  tunnel::Stream* stream_;
  std::uint64_t stream_requests_ = 0;
  ConnectionRole role_;
  bool is_link_ = false;
  bool early_ = false;
  bool has_spoken_ = false;
  AccountWatch account_;
  std::optional<base::Instant> password_changed_at_;
  std::unique_ptr<LoginSession> login_;  // on a listener with SASL
  FrameReader frames_;
  RequestSlots slots_;
  rt::Signal changed_;
  bool closing_ = false;
  bool handed_back_ = false;
  std::unique_ptr<Session> session_;  // of a routed listener
  std::size_t running_ = 0;           // slots without their answer
  bool alone_ = false;                // a request is served that others may not overlap
  Seat* seat_ = nullptr;              // until it is given to a principal or a node
  ConnectionMemory memory_;
  rt::StopSource closed_;
  HeaderReader headers_;
  ResponseSender sender_;
  std::optional<rt::StopSource> next_request_;  // of the request that is served alone
  base::Instant muted_until_;                   // by the last answers
  // Of the last look() that saw bytes move, and of the last that saw enough of them.
  std::uint64_t moved_bytes_ = 0;
  base::Instant moved_at_;
  std::uint64_t progress_bytes_ = 0;
  base::Instant progress_at_;
  base::Instant opened_at_;
  base::Instant kept_until_;        // by let_go()
  base::Instant within_budget_at_;  // or nobody waited
  rt::Scope scope_;                 // last: its frames use the members above
};

}  // namespace moldau::broker
