// BrokerSession decides what a broker sends to the controller and when, how long its lease lasts,
// and when the process has lost its node.id. It takes the broker through its states:
//   starting -> recovery   when the broker has applied its own registration
//   recovery -> running    when the controller has unfenced it
//   -> controlled shutdown -> shutting down, on request
// One request is in flight at a time. Pure: Lifecycle sends the requests and keeps the time.
// Source: KIP-631; server/.../BrokerLifecycleManager.java (4.4).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "base/time.h"
#include "wire/broker_heartbeat_request.h"
#include "wire/broker_heartbeat_response.h"
#include "wire/broker_registration_response.h"

namespace moldau::broker {

enum class LifecycleState : std::uint8_t {
  kStarting,
  kRecovery,
  kRunning,
  kControlledShutdown,
  kShuttingDown,
};
[[nodiscard]] std::string_view to_string(LifecycleState state);

class BrokerSession {
 public:
  struct Options {
    base::BrokerId id;
    std::string cluster_id;
    // Counts only under a controller that sends no timeout.
    base::Duration session_timeout = std::chrono::seconds(9);
    base::Duration heartbeat_interval = std::chrono::seconds(2);
  };
  enum class Call : std::uint8_t { kRegistration, kHeartbeat };
  // Why the process must end.
  enum class End : std::uint8_t {
    kWrongCluster,
    kReplaced,      // the metadata has another registration of this id
    kUnregistered,  // the metadata has none
    kRejected,      // the controller rejects the epoch, and the metadata does not say why
  };

  BrokerSession(Options options, base::Instant now);

  // --- What happens in the broker
  // The metadata is about to have this registration of the broker's id, or none. False when the
  // broker must not act on that metadata: its roles are meant for another process.
  [[nodiscard]] bool admit(std::optional<base::BrokerEpoch> registered);
  // The offset of the last metadata record that the broker has applied.
  void applied(base::Offset offset);
  // The broker can serve: from now on it asks to be unfenced.
  void set_ready();
  // The registration has changed. The broker keeps its epoch.
  void amend();
  // The next request is due at once.
  void hurry() { hurry_ = true; }
  void begin_shutdown();
  void end_shutdown() { state_ = LifecycleState::kShuttingDown; }

  // --- Requests. One of the three results follows each send().
  [[nodiscard]] base::Instant send_at() const;
  [[nodiscard]] Call send(base::Instant now);
  // Without the directories.
  [[nodiscard]] wire::BrokerHeartbeatRequest heartbeat() const;
  void received(const wire::BrokerRegistrationResponse& response, base::Instant now);
  // `follows_metadata`: the broker hears from the leader of the metadata log.
  void received(const wire::BrokerHeartbeatResponse& response, bool follows_metadata,
                base::Instant now);
  void failed(const std::string& error, base::Instant now);

  [[nodiscard]] LifecycleState state() const { return state_; }
  // Of the last registration, -1 before the first.
  [[nodiscard]] base::BrokerEpoch epoch() const { return epoch_; }
  // As the last heartbeat response said.
  [[nodiscard]] bool fenced() const { return fenced_; }
  [[nodiscard]] base::Duration timeout() const { return timeout_; }
  [[nodiscard]] base::Instant lease_end() const { return lease_end_; }
  [[nodiscard]] std::optional<End> ended() const { return ended_; }
  // Why the session has ended, or why the last request failed; else empty.
  [[nodiscard]] const std::string& problem() const { return problem_; }
  // The last response without an error, or the start.
  [[nodiscard]] base::Instant last_success() const { return last_success_; }

 private:
  void accepted(const wire::BrokerHeartbeatResponse& response);
  void rejected(wire::ErrorCode error, base::Instant now);
  void renew_lease(base::Duration quorum_silence, base::Instant now);
  void drop_lease();
  void succeed(base::Instant now);
  void retry(std::string problem, base::Instant now);
  void end(End why);
  [[nodiscard]] base::Duration interval() const;
  // A broker past its start may have acted under its registration, so it never takes another.
  [[nodiscard]] bool is_bound() const;

  Options options_;
  LifecycleState state_ = LifecycleState::kStarting;
  std::optional<End> ended_;
  base::BrokerEpoch epoch_{-1};
  std::optional<base::BrokerEpoch> epoch_in_metadata_;
  base::Offset applied_{-1};
  bool registered_ = false;
  bool fenced_ = true;
  bool ready_ = false;
  bool amended_ = false;  // and the controller does not know yet
  bool hurry_ = false;
  Call last_call_ = Call::kRegistration;
  base::Instant sent_at_;
  base::Instant due_at_;
  base::Instant last_success_;
  std::optional<base::Instant> rejected_since_;
  base::Duration timeout_;
  std::optional<base::Instant> session_end_;  // nothing before the first lease
  base::Instant lease_end_;
  std::string problem_;
};

}  // namespace moldau::broker
