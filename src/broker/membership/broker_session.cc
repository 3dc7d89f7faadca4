// BrokerSession: the decisions, and the messages for the operator.
#include "membership/broker_session.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/planted.h"
#include "wire/duration_tag.h"
#include "wire/membership_tags.h"
#include "wire/tag_content.h"

namespace moldau::broker {
namespace {

constexpr base::Duration kSessionRetryDelay = std::chrono::milliseconds(100);
constexpr base::Duration kShutdownHeartbeatInterval = std::chrono::milliseconds(50);
// A session then outlasts a lost heartbeat, its timeout, and the retry.
constexpr int kHeartbeatsInSessionMin = 4;

std::string explain_refusal(const BrokerSession::Options& options,
                            const wire::BrokerRegistrationResponse& response) {
  const wire::ErrorCode error = response.error_code;
  const std::string id = std::to_string(options.id.value());
  const std::string refused =
      "the controller refused the registration of node " + id + ": " + std::string(name(error));
  const base::SharedBytes reason =
      wire::tag_content(response.unknown_tags, wire::kRefusalReasonTag);
  if (!reason.empty()) return refused + ": " + std::string(reason.text());
  switch (error) {
    case wire::ErrorCode::kDuplicateBrokerRegistration:
      return refused + ": another process has a session with node.id=" + id +
             "; if it is this node's former process, the session ends within "
             "broker.session.timeout.ms; otherwise give each node a node.id of its own";
    case wire::ErrorCode::kInconsistentClusterId:
      return refused + ": this node's data directories belong to cluster " + options.cluster_id +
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

std::string explain_end(const BrokerSession::Options& options, BrokerSession::End why) {
  const std::string id = std::to_string(options.id.value());
  switch (why) {
    case BrokerSession::End::kWrongCluster:
      return explain_refusal(options, {.error_code = wire::ErrorCode::kInconsistentClusterId});
    case BrokerSession::End::kReplaced:
      return "another process has registered with node.id=" + id +
             "; if it replaces this node, do not start this node again; otherwise give each node a "
             "node.id of its own";
    case BrokerSession::End::kUnregistered:
      return "broker " + id +
             " was unregistered; start it again only if it shall rejoin the cluster";
    case BrokerSession::End::kRejected:
      return "the controller no longer accepts this registration of node.id=" + id +
             "; check with moldau cluster that no other process has this id before you start this "
             "node again";
  }
  UNREACHABLE();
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

BrokerSession::BrokerSession(Options options, base::Instant now)
    : options_(std::move(options)),
      due_at_(now),
      last_success_(now),
      timeout_(options_.session_timeout) {}

bool BrokerSession::is_bound() const {
  if (base::planted(base::PlantedBug::kReplacedBrokerGoesOn)) return false;
  return state_ != LifecycleState::kStarting;
}

bool BrokerSession::admit(std::optional<base::BrokerEpoch> registered) {
  if (is_bound() && epoch_in_metadata_ == epoch_ && registered != epoch_) {
    end(registered ? End::kReplaced : End::kUnregistered);
  }
  epoch_in_metadata_ = registered;
  return !ended_;
}

void BrokerSession::applied(base::Offset offset) {
  applied_ = offset;
  // Only the start waits for an offset; later ones travel with the next heartbeat.
  if (registered_ && state_ == LifecycleState::kStarting) hurry();
}

void BrokerSession::set_ready() {
  ready_ = true;
  hurry();
}

void BrokerSession::amend() {
  amended_ = true;
  hurry();
}

void BrokerSession::begin_shutdown() {
  const bool hands_over = registered_ && !ended_ && state_ != LifecycleState::kShuttingDown;
  state_ = hands_over ? LifecycleState::kControlledShutdown : LifecycleState::kShuttingDown;
  drop_lease();
  hurry();
}

base::Instant BrokerSession::send_at() const {
  if (ended_) return base::kNever;
  return hurry_ ? base::Instant() : due_at_;
}

BrokerSession::Call BrokerSession::send(base::Instant now) {
  ASSERT(!ended_);
  // An amendment from a replaced process would take the id back, so it needs a live session. It
  // takes turns with heartbeats, which keep that session should the amendment fail.
  const bool amends = amended_ && last_call_ == Call::kHeartbeat && now < lease_end_;
  last_call_ = !registered_ || amends ? Call::kRegistration : Call::kHeartbeat;
  if (last_call_ == Call::kRegistration) amended_ = false;
  hurry_ = false;
  sent_at_ = now;
  return last_call_;
}

wire::BrokerHeartbeatRequest BrokerSession::heartbeat() const {
  wire::BrokerHeartbeatRequest request;
  request.broker_id = options_.id;
  request.broker_epoch = epoch_;
  request.current_metadata_offset = applied_;
  request.want_fence = !ready_;
  // Also after the controller has agreed: any other heartbeat would unfence the broker.
  request.want_shut_down = state_ >= LifecycleState::kControlledShutdown;
  return request;
}

void BrokerSession::received(const wire::BrokerRegistrationResponse& response, base::Instant now) {
  ASSERT(last_call_ == Call::kRegistration);
  if (ended_) return;
  if (const wire::ErrorCode error = response.error_code; error != wire::ErrorCode::kNone) {
    if (registered_) return failed(std::string(name(error)), now);
    if (error == wire::ErrorCode::kInconsistentClusterId) return end(End::kWrongCluster);
    return retry(explain_refusal(options_, response), now);
  }
  if (registered_ && response.broker_epoch != epoch_) return end(End::kRejected);
  registered_ = true;
  epoch_ = response.broker_epoch;
  succeed(now);
  hurry();
}

void BrokerSession::received(const wire::BrokerHeartbeatResponse& response, bool follows_metadata,
                             base::Instant now) {
  ASSERT(last_call_ == Call::kHeartbeat);
  if (ended_) return;
  switch (response.error_code) {
    case wire::ErrorCode::kNone:
      break;
    case wire::ErrorCode::kNotController:
      return failed("the quorum is changing its leader", now);
    case wire::ErrorCode::kStaleBrokerEpoch:
    case wire::ErrorCode::kBrokerIdNotRegistered:
      return rejected(response.error_code, now);
    default:
      return retry("the controller refused a heartbeat: " + std::string(name(response.error_code)),
                   now);
  }
  timeout_ = wire::session_timeout_in(response.unknown_tags).value_or(options_.session_timeout);
  fenced_ = response.is_fenced;
  if (fenced_ || state_ > LifecycleState::kRunning) {
    drop_lease();
  } else if (follows_metadata) {
    renew_lease(wire::duration_in(response.unknown_tags, wire::kQuorumSilenceTag), now);
  }
  accepted(response);
  succeed(now);
}

void BrokerSession::failed(const std::string& error, base::Instant now) {
  if (ended_) return;
  if (last_call_ == Call::kHeartbeat)
    return retry("no heartbeat reaches the controller: " + error, now);
  if (!registered_) return retry("cannot register with the controller: " + error, now);
  amended_ = true;
  retry("the controller does not know of the new listeners yet: " + error, now);
}

void BrokerSession::accepted(const wire::BrokerHeartbeatResponse& response) {
  switch (state_) {
    case LifecycleState::kStarting:
      if (!response.is_caught_up || epoch_in_metadata_ != epoch_) return;
      state_ = LifecycleState::kRecovery;
      if (ready_) hurry();
      return;
    case LifecycleState::kRecovery:
      if (!response.is_fenced) state_ = LifecycleState::kRunning;
      return;
    case LifecycleState::kControlledShutdown:
      if (response.should_shut_down) end_shutdown();
      return;
    case LifecycleState::kRunning:
    case LifecycleState::kShuttingDown:
      return;
  }
}

void BrokerSession::rejected(wire::ErrorCode error, base::Instant now) {
  drop_lease();
  retry("the controller does not know this registration any more: " + std::string(name(error)),
        now);
  if (!is_bound()) {
    // A delayed request of this node's former process can displace a new registration.
    registered_ = false;
    return;
  }
  // The metadata gets time to say why, and a controller that is out of date to find that out.
  if (!rejected_since_) rejected_since_ = now;
  if (now - *rejected_since_ >= timeout_) end(End::kRejected);
}

void BrokerSession::renew_lease(base::Duration quorum_silence, base::Instant now) {
  // After a break the broker may have been fenced and unfenced again, and may not know it yet: the
  // metadata gets the time until the next heartbeat.
  const bool unbroken = !session_end_ || now < *session_end_;
  // A controller that is cut off responds for a while, but its successor counts the session.
  const base::Instant latest = sent_at_ + timeout_;
  const base::Instant until =
      std::clamp(session_end_.value_or(base::Instant()), latest - quorum_silence, latest);
  session_end_ = until;
  if (unbroken) lease_end_ = until;
}

void BrokerSession::drop_lease() {
  if (session_end_) session_end_ = base::Instant();
  lease_end_ = {};
}

base::Duration BrokerSession::interval() const {
  if (state_ == LifecycleState::kControlledShutdown) return kShutdownHeartbeatInterval;
  return std::min(options_.heartbeat_interval, timeout_ / kHeartbeatsInSessionMin);
}

void BrokerSession::succeed(base::Instant now) {
  problem_.clear();
  rejected_since_.reset();
  last_success_ = now;
  // From the send, so that a slow response does not widen the gap that the controller sees.
  due_at_ = sent_at_ + interval();
}

void BrokerSession::retry(std::string problem, base::Instant now) {
  problem_ = std::move(problem);
  due_at_ = std::max(now, sent_at_ + std::min(interval(), kSessionRetryDelay));
}

void BrokerSession::end(End why) {
  ended_ = why;
  problem_ = explain_end(options_, why);
  drop_lease();
  if (state_ == LifecycleState::kControlledShutdown) end_shutdown();
}

}  // namespace moldau::broker
