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
    // This timeout applies only if the controller sends none of its own.
    base::Duration session_timeout = std::chrono::seconds(9);
    base::Duration heartbeat_interval = std::chrono::seconds(2);
  };
  enum class Call : std::uint8_t { kRegistration, kHeartbeat };
  // The reasons for which the broker's process must exit.
  enum class End : std::uint8_t {
    kWrongCluster,
    kReplaced,      // The metadata has another registration with this broker id.
    kUnregistered,  // The metadata has no registration with this broker id.
    kRejected,      // The controller rejects the broker epoch, and the metadata does not show why.
  };

  BrokerSession(Options options, base::Instant now);

  // --- Events in the broker
  //
  // Call this before new metadata is applied. `registered` is the epoch that it has for this broker
  // id, or nullopt. Returns false if the broker must not act on that metadata, because its roles
  // are meant for another process.
  [[nodiscard]] bool admit(std::optional<base::BrokerEpoch> registered);
  // Records the offset of the last metadata record that the broker has applied.
  void applied(base::Offset offset);
  // Notes that the broker can serve clients, so that its heartbeats ask to be unfenced.
  void set_ready();
  // Notes that the registration has changed and must be sent again. The broker keeps its epoch.
  void amend();
  // Makes the next request due at once.
  void hurry() { hurry_ = true; }
  void begin_shutdown();
  void end_shutdown() { state_ = LifecycleState::kShuttingDown; }

  // --- Requests. Each send() is followed by one call of received() or failed().
  [[nodiscard]] base::Instant send_at() const;
  [[nodiscard]] Call send(base::Instant now);
  // Builds the next heartbeat request, except for its log directories.
  [[nodiscard]] wire::BrokerHeartbeatRequest heartbeat() const;
  void received(const wire::BrokerRegistrationResponse& response, base::Instant now);
  // Handles a heartbeat response. `follows_metadata` says that the broker is in contact with the
  // leader of the metadata log.
  void received(const wire::BrokerHeartbeatResponse& response, bool follows_metadata,
                base::Instant now);
  void failed(const std::string& error, base::Instant now);

  [[nodiscard]] LifecycleState state() const { return state_; }
  // Returns the broker epoch of the last registration, or -1 before the first.
  [[nodiscard]] base::BrokerEpoch epoch() const { return epoch_; }
  // Returns whether the last heartbeat response said that the broker is fenced.
  [[nodiscard]] bool fenced() const { return fenced_; }
  [[nodiscard]] base::Duration timeout() const { return timeout_; }
  [[nodiscard]] base::Instant lease_end() const { return lease_end_; }
  [[nodiscard]] std::optional<End> ended() const { return ended_; }
  // Returns why the session has ended or why the last request failed; otherwise it is empty.
  [[nodiscard]] const std::string& problem() const { return problem_; }
  // Returns the time of the last response without an error, or of construction if there was none.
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
  // Returns whether the broker is tied to its registration. A broker past its startup may have
  // acted under that registration, so it never takes another.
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
  bool amended_ = false;  // The controller has not seen the changed registration yet.
  bool hurry_ = false;
  Call last_call_ = Call::kRegistration;
  base::Instant sent_at_;
  base::Instant due_at_;
  base::Instant last_success_;
  std::optional<base::Instant> rejected_since_;
  base::Duration timeout_;
  std::optional<base::Instant> session_end_;  // It is nullopt before the first lease.
  base::Instant lease_end_;
  std::string problem_;
};

}  // namespace moldau::broker
