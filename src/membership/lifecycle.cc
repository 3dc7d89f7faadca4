#include "membership/lifecycle.h"

#include <algorithm>

#include "rt/sleep.h"
#include "wire/quorum_silence.h"

namespace moldau::broker {
namespace {

using namespace std::chrono_literals;

// Pause between heartbeats while a controlled shutdown is pending.
constexpr base::Duration kShutdownPollDelay = 50ms;

std::string explain_refusal(const wire::BrokerRegistrationRequest& request, wire::ErrorCode error) {
  const std::string id = std::to_string(request.broker_id.value());
  const std::string refused =
      "the controller refused the registration of node " + id + ": " + std::string(name(error));
  switch (error) {
    case wire::ErrorCode::kDuplicateBrokerRegistration:
      return refused + ": another process has a session with node.id=" + id +
             "; if it is this node's former process, the session ends within "
             "broker.session.timeout.ms; otherwise give each node a node.id of its own";
    case wire::ErrorCode::kInconsistentClusterId:
      return refused + ": this node's data directories belong to cluster " + request.cluster_id +
             ", and the controller to another; correct controller.quorum.bootstrap.servers or "
             "controller.quorum.voters, or format empty directories with the id that moldau "
             "cluster "
             "shows";
    case wire::ErrorCode::kInvalidRegistration:
      return refused +
             ": two data directories, here or on another broker, have the same "
             "directory.id in meta.properties, or this node has none; format a new "
             "directory instead of copying one";
    case wire::ErrorCode::kPolicyViolation:
      return refused +
             ": this broker holds replicas of a topic whose moldau.residency does not allow the "
             "region in its broker.rack; restore broker.rack, or reassign those replicas first";
    case wire::ErrorCode::kUnsupportedVersion:
      return refused +
             ": the cluster has finalized a feature level that this node or the "
             "controller does not serve; list the levels with moldau cluster features, "
             "and upgrade the node or lower the level";
    default:
      return refused;
  }
}

}  // namespace

std::string_view to_string(LifecycleState state) {
  switch (state) {
    case LifecycleState::kStarting:
      return "STARTING";
    case LifecycleState::kRecovery:
      return "RECOVERY";
    case LifecycleState::kRunning:
      return "RUNNING";
    case LifecycleState::kControlledShutdown:
      return "PENDING_CONTROLLED_SHUTDOWN";
    case LifecycleState::kShuttingDown:
      return "SHUTTING_DOWN";
  }
  UNREACHABLE();
}

Lifecycle::Lifecycle(rt::Loop& loop, ControllerChannel& controller, LifecycleOptions options)
    : loop_(&loop),
      controller_(&controller),
      options_(std::move(options)),
      last_well_(loop.now()),
      scope_(loop) {}

void Lifecycle::start() {
  last_well_ = loop_->now();
  scope_.spawn(run());
}

rt::Task<> Lifecycle::stop() { co_await scope_.stop_and_join(); }

void Lifecycle::hurry() {
  hurry_ = true;
  if (pause_ != nullptr) pause_->set();
}

void Lifecycle::applied(base::Offset offset) {
  applied_ = offset;
  // Only STARTING waits for an offset; later ones travel with the next heartbeat.
  if (state_ == LifecycleState::kStarting) hurry();
}

void Lifecycle::set_ready() {
  ready_ = true;
  hurry();
}

void Lifecycle::amend(Listeners listeners) {
  options_.registration.listeners = std::move(listeners);
  amended_ = true;
  hurry();
}

rt::Task<std::expected<void, std::string>> Lifecycle::reach(LifecycleState state,
                                                            rt::StopToken token) {
  while (state_ < state) {
    if (token.stop_requested()) co_return std::unexpected("stopped while starting");
    if (refused_for_good_) co_return std::unexpected(last_problem_);
    const base::Instant deadline = last_well_ + options_.start_patience;
    if (loop_->now() >= deadline) {
      co_return std::unexpected(
          (last_problem_.empty() ? "the controller does not answer" : last_problem_) +
          "; gave up after initial.broker.registration.timeout.ms");
    }
    rt::TimedEvent reached(*loop_, deadline);
    reaching_ = &reached;
    co_await reached.wait(token);
    reaching_ = nullptr;
  }
  co_return {};
}

void Lifecycle::enter(LifecycleState state) {
  state_ = state;
  if (reaching_ != nullptr) reaching_->set();
}

rt::Task<> Lifecycle::controlled_shutdown(base::Duration timeout, rt::StopToken token) {
  if (epoch_ == base::kNoBrokerEpoch || state_ == LifecycleState::kShuttingDown) {
    state_ = LifecycleState::kShuttingDown;
    co_return;
  }
  state_ = LifecycleState::kControlledShutdown;
  hurry();
  const base::Instant deadline = loop_->now() + timeout;
  while (state_ == LifecycleState::kControlledShutdown && loop_->now() < deadline) {
    if (!co_await rt::sleep_for(*loop_, kShutdownPollDelay / 10, token)) break;
  }
  state_ = LifecycleState::kShuttingDown;
}

rt::Task<> Lifecycle::run() {
  while (!scope_.stop_requested()) {
    if (!co_await register_once()) {
      co_await rt::sleep_for(*loop_, options_.retry_delay, scope_.token());
      continue;
    }
    do {
      co_await pause();
      hurry_ = false;
      if (amended_ && !scope_.stop_requested()) co_await amend_once();
    } while (!scope_.stop_requested() && co_await heartbeat_once());
  }
}

rt::Task<> Lifecycle::pause() {
  if (hurry_) co_return;
  base::Duration time = options_.heartbeat_interval;
  if (!last_problem_.empty()) time = std::min(time, options_.retry_delay);
  if (state_ == LifecycleState::kControlledShutdown) time = kShutdownPollDelay;
  rt::TimedEvent pause(*loop_, loop_->now() + time);
  pause_ = &pause;
  co_await pause.wait(scope_.token());
  pause_ = nullptr;
}

rt::Task<bool> Lifecycle::register_once() {
  amended_ = false;
  const auto answer =
      co_await controller_->call<wire::BrokerRegistrationResponse>(options_.registration);
  if (!answer) {
    problem("cannot register with the controller: " + answer.error().message);
    co_return false;
  }
  if (answer->error_code != wire::ErrorCode::kNone) {
    problem(explain_refusal(options_.registration, answer->error_code));
    refused_for_good_ = answer->error_code == wire::ErrorCode::kInconsistentClusterId;
    if (refused_for_good_ && reaching_ != nullptr) reaching_->set();
    co_return false;
  }
  no_problem();
  epoch_ = answer->broker_epoch;
  // A renewed registration makes the broker fenced again: it has to catch up anew.
  hurry_ = true;
  if (state_ == LifecycleState::kRunning || state_ == LifecycleState::kRecovery) {
    state_ = LifecycleState::kStarting;
  }
  LOG_INFO(loop_->log(), "lifecycle", "registered as broker {broker_id} with epoch {broker_epoch}",
           options_.id, epoch_);
  co_return true;
}

// A controller that has forgotten the registration says so to the next heartbeat.
rt::Task<> Lifecycle::amend_once() {
  amended_ = false;
  const auto answer =
      co_await controller_->call<wire::BrokerRegistrationResponse>(options_.registration);
  if (answer && answer->error_code == wire::ErrorCode::kNone) co_return;
  amended_ = true;  // Again with the next heartbeat.
  problem("the controller does not know of the new listeners yet: " +
          (answer ? std::string(name(answer->error_code)) : answer.error().message));
}

rt::Task<bool> Lifecycle::heartbeat_once() {
  wire::BrokerHeartbeatRequest request;
  request.broker_id = options_.id;
  request.broker_epoch = epoch_;
  request.current_metadata_offset = applied_;
  request.want_fence = !ready_;
  request.want_shut_down = state_ == LifecycleState::kControlledShutdown;
  request.offline_log_dirs = options_.offline_directories();
  if (state_ != LifecycleState::kStarting) {
    request.cordoned_log_dirs = options_.cordoned_directories();
  }
  const base::Instant sent = loop_->now();
  if (request.want_shut_down && options_.lease != nullptr) options_.lease->give_up(sent);
  const auto answer = co_await controller_->call<wire::BrokerHeartbeatResponse>(request);
  if (!answer) {
    problem("no heartbeat reaches the controller: " + answer.error().message);
    co_return true;
  }
  switch (answer->error_code) {
    case wire::ErrorCode::kNone:
      no_problem();
      keep_lease(*answer, sent);
      act_on(*answer);
      co_return true;
    case wire::ErrorCode::kNotController:
      problem("no heartbeat reaches the controller: the quorum is changing its leader");
      co_return true;
    case wire::ErrorCode::kStaleBrokerEpoch:
    case wire::ErrorCode::kBrokerIdNotRegistered:
      problem("the controller does not know this registration any more: " +
              std::string(name(answer->error_code)) + "; registering again");
      co_return false;
    default:
      problem("the controller refused a heartbeat: " + std::string(name(answer->error_code)));
      co_return true;
  }
}

void Lifecycle::keep_lease(const wire::BrokerHeartbeatResponse& response,
                           base::Instant sent) const {
  if (options_.lease == nullptr) return;
  if (response.is_fenced || state_ > LifecycleState::kRunning) {
    options_.lease->give_up(loop_->now());
  } else if (options_.follows_metadata()) {
    // A controller that is cut off responds for a while, but its successor counts the session.
    const base::Duration silence = wire::quorum_silence_in(response.unknown_tags);
    options_.lease->renew(sent - silence, loop_->now(), options_.session_timeout);
  }
}

void Lifecycle::act_on(const wire::BrokerHeartbeatResponse& response) {
  switch (state_) {
    case LifecycleState::kStarting:
      if (!response.is_caught_up) return;
      enter(LifecycleState::kRecovery);
      if (ready_) hurry_ = true;
      return;
    case LifecycleState::kRecovery:
      if (response.is_fenced) return;
      enter(LifecycleState::kRunning);
      return;
    case LifecycleState::kControlledShutdown:
      if (response.should_shut_down) state_ = LifecycleState::kShuttingDown;
      return;
    case LifecycleState::kRunning:
    case LifecycleState::kShuttingDown:
      return;
  }
}

void Lifecycle::no_problem() {
  last_problem_.clear();
  last_well_ = loop_->now();
}

// The same problem every 100 ms is one line.
void Lifecycle::problem(std::string text) {
  if (text == last_problem_ || scope_.stop_requested()) return;
  LOG_WARN(loop_->log(), "lifecycle", "{}", text);
  last_problem_ = std::move(text);
}

}  // namespace moldau::broker
