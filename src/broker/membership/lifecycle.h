// Lifecycle drives a BrokerSession: it sends the registration and the heartbeats to the active
// controller, publishes the lease, and lets the node wait for a state. Lives on loop 0.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "membership/broker_session.h"
#include "membership/session_lease.h"
#include "metadata/image.h"
#include "peers/controller_channel.h"
#include "rt/scope.h"
#include "rt/sync.h"
#include "wire/broker_heartbeat_request.h"
#include "wire/broker_heartbeat_response.h"
#include "wire/broker_registration_request.h"
#include "wire/broker_registration_response.h"
#include "wire/membership_tags.h"

namespace moldau::broker {

struct LifecycleOptions {
  base::BrokerId id;
  // All fields of the registration but the previous broker epoch's changes.
  wire::BrokerRegistrationRequest registration;
  // Data directories that have gone offline: the controller elects other leaders for what is there.
  std::function<std::vector<base::DirectoryId>()> offline_directories = [] {
    return std::vector<base::DirectoryId>();
  };
  // Those that shall get no new replicas; nothing while the cluster's level has no place for that.
  // Asked once the broker has caught up, for the cluster stores such settings.
  std::function<std::optional<std::vector<base::DirectoryId>>()> cordoned_directories = [] {
    return std::nullopt;
  };
  // Whether the broker hears from the leader of the metadata log.
  std::function<bool()> follows_metadata = [] { return true; };
  std::function<base::Duration()> disk_stall = [] { return base::Duration(); };
  std::function<std::optional<wire::DiskReport>()> disk_report;
  // The features add tagged fields to each heartbeat, and read those of a response without an
  // error.
  std::function<void(wire::UnknownTags&)> add_tags;
  std::function<void(const wire::UnknownTags&)> read_tags;
  SessionLease* lease = nullptr;
  base::Duration session_timeout = std::chrono::seconds(9);
  base::Duration heartbeat_interval = std::chrono::seconds(2);
  // How long a start goes on without any good answer of the controller.
  base::Duration start_patience = std::chrono::seconds(60);
  // True while the identity provider that gives this node its token is down. That time does not
  // count against `start_patience`: the controller has not been asked.
  std::function<bool()> waits_for_token = [] { return false; };
};

class Lifecycle {
 public:
  Lifecycle(rt::Loop& loop, ControllerChannel& controller, LifecycleOptions options);

  // Registers and sends heartbeats until stop().
  void start();
  rt::Task<> stop();

  [[nodiscard]] LifecycleState state() const { return session_.state(); }
  // Of the current registration, -1 before the first.
  [[nodiscard]] base::BrokerEpoch broker_epoch() const { return session_.epoch(); }
  [[nodiscard]] const BrokerSession& session() const { return session_; }

  // Sees each image before the broker does. False when the broker must not act on it.
  bool admit(const metadata::Image& image);
  // The broker has applied the metadata log up to this offset (the offset of the last record).
  void applied(base::Offset offset);
  // The broker can serve: from now on it asks to be unfenced.
  void set_ready();
  // Other directories are cordoned now: the controller hears of it at once.
  void cordons_changed() { hurry(); }
  // There may be a new active controller, which has not heard of this broker yet.
  void controller_changed() { hurry(); }
  // Others shall reach the broker there from now on. It keeps its epoch, and serves on.
  using Listeners = std::vector<wire::BrokerRegistrationRequest::Listener>;
  void amend(Listeners listeners);

  // Waits for a state: recovery (has applied its own registration) or running (unfenced). An error
  // when the token stopped the wait, or the controller is out of reach or refuses for too long; it
  // says why. One waiter.
  rt::Task<std::expected<void, std::string>> reach(LifecycleState state, rt::StopToken token);
  // Asks the controller to move leaderships away; returns when it may go, or the deadline is there.
  rt::Task<> controlled_shutdown(base::Duration timeout, rt::StopToken token = {});

 private:
  rt::Task<> run();
  rt::Task<> send_registration();
  rt::Task<> send_heartbeat();
  rt::Task<> wait_for_change(base::Instant deadline, rt::StopToken token);
  // Something changed that the controller should hear of now.
  void hurry();
  // After each input to the session.
  void follow_session();

  rt::Loop* loop_;
  ControllerChannel* controller_;
  LifecycleOptions options_;
  BrokerSession session_;
  rt::Signal pause_{*loop_};    // while it waits for the next heartbeat
  rt::Signal changed_{*loop_};  // of wait_for_change()
  rt::Scope scope_;             // last: its frames use the members above
};

}  // namespace moldau::broker
