// ControllerDriver pumps the pure controller core: it replays committed batches, appends what the
// core decides through the raft driver, and answers once that is committed. While this node leads
// the quorum it also runs the core's upkeep (sessions, elections, NoOp records). It decides
// nothing. A replay that fails means that log and code disagree: the node gives up the lead and
// failed() says why. Lives on loop 0.
//
// A broker that comes or goes changes all its partitions. In a large cluster that would hold the
// loop for longer than the voters wait for their leader, and each next leader would fail in the
// same way. So there such a decision is made off the loop and appended a batch a turn. All other
// decisions wait meanwhile, so the result is the same as if it had been one step.
// controller/batches.h says what a successor finds if the lead is lost in between.
#pragma once

#include <expected>
#include <functional>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <type_traits>
#include <vector>

#include "base/pool_reserve.h"
#include "config/rack_settings.h"
#include "controller/clock_judge.h"
#include "controller/controller.h"
#include "controller_server/admin_changes.h"
#include "controller_server/broker_watch.h"
#include "controller_server/controller_answers.h"
#include "controller_server/large_decisions.h"
#include "controller_server/receipts.h"
#include "controller_server/request_deadline.h"
#include "metadata/delta.h"
#include "metadata/node_kind.h"
#include "metadata/record.h"
#include "quorum/raft_driver.h"
#include "rt/scope.h"
#include "rt/sleep.h"
#include "rt/sync.h"
#include "rt/turns.h"
#include "rt/work.h"

namespace moldau::broker {

// How a request has reached the controller.
struct RequestRoute {
  bool forwarded = false;
  std::optional<wire::ForwardId> attempt;
  std::int16_t api_version = 0;
};

// Runs just before the decision, with the image that the decision sees. It may take parts out of
// the request, and an error refuses all of it.
template <class Request>
using LastCheck = std::function<wire::ErrorCode(const metadata::Image&, Request&)>;

class ControllerDriver final : public RaftListener {
 public:
  ControllerDriver(rt::Loop& loop, RaftDriver& raft, controller::Settings settings,
                   std::vector<metadata::Record> bootstrap, LargeDecisions large = {});

  void start();
  rt::Task<> stop();

  [[nodiscard]] bool active() const { return core_.active(); }
  void set_voters(std::vector<base::BrokerId> voters, std::int16_t kraft_version) {
    core_.set_voters(std::move(voters), kraft_version);
  }
  void set_heartbeat_connection(base::BrokerId broker, BrokerWatch::OpenFlag open) {
    watch_.set_heartbeat_connection(broker, std::move(open));
  }
  // Lets one caller through in each turn of the loop. Clients' requests wait here before serve(),
  // so that heartbeats and the quorum's fetches wait for one decision and not for a flood of them.
  rt::Task<> take_turn() {
    const auto turn = co_await turns_.take();
    co_await rt::sleep_for(*loop_, {});
  }
  [[nodiscard]] const metadata::Image& image() const { return core_.image(); }
  [[nodiscard]] std::int64_t stored_bytes() const { return core_.stored_bytes(); }
  void add_limits(std::vector<base::LimitUse>& uses) const;
  [[nodiscard]] const std::optional<std::string>& failed() const { return failed_; }

  // Nothing unless this is the active controller.
  [[nodiscard]] std::optional<wire::ClockVerdict> judge_clock(const wire::ClockReport& report);

  // Decides, appends, waits for the commit, answers. kNotController inside the answer when this
  // node does not lead, or lost the lead before the commit; kRecordListTooLarge when the decision
  // does not fit into one batch; kRequestTimedOut when the client's time was over before the
  // decision, or before the commit: then the change may still come.
  // The quota, if any, outlives the call, and so does `changes`, which gets what was appended.
  template <class Request, class Response = ResponseOf<Request>>
  rt::Task<Response> serve(Request request, security::MutationQuota* quota = nullptr,
                           AdminChanges* changes = nullptr, RequestRoute route = {},
                           LastCheck<Request> check = nullptr);

  // RaftListener
  void handle_commit(const raft::CommittedBatch& batch) override;
  void begin_snapshot(raft::SnapshotId id, base::Timestamp last_contained_log_time) override;
  void handle_snapshot_records(std::span<const base::SharedBytes> records) override;
  void end_snapshot() override;
  void handle_leader_change(const raft::LeaderAndEpoch& leader) override;

 private:
  [[nodiscard]] controller::Context context(security::MutationQuota* quota = nullptr) const;
  template <class Response, class Request, class Decide>
  controller::Decision<Response> decide_once(const Request& request, const RequestRoute& route,
                                             Decide decide);
  // Appends and replays at once: the last offset, or why the append was refused. Records that need
  // several batches are changed by controller::divide().
  using Appended = std::expected<base::Offset, wire::ErrorCode>;
  Appended append(std::vector<metadata::Record>& records);
  Appended append_batch(std::span<const metadata::Record> records);
  Appended append(std::vector<metadata::Record>& records, AdminChanges& changes);
  // While it lives, decisions keep within the owner's share of the metadata, and count for it.
  class OwnersShare {
   public:
    OwnersShare(ControllerDriver& driver, base::PoolOwner owner);
    OwnersShare(const OwnersShare&) = delete;
    OwnersShare& operator=(const OwnersShare&) = delete;
    ~OwnersShare();

   private:
    ControllerDriver* driver_;
    base::PoolOwner owner_;
    base::PoolLevel bulk_;
    base::PoolLevel all_;
    base::PoolLevel partitions_;
  };
  [[nodiscard]] base::PoolLevel bulk_level() const;
  [[nodiscard]] base::PoolLevel partition_level() const;
  [[nodiscard]] bool is_large() const;
  [[nodiscard]] bool leads_in(base::LeaderEpoch epoch) const {
    return core_.active() && epoch_ == epoch;
  }
  // Decides off the loop and appends.
  template <class Request, class Response>
  rt::Task<Appended> append_large(const Request* request, RequestRoute route,
                                  controller::Decision<Response>* decision, AdminChanges* changes);
  rt::Task<Appended> fence_large(base::BrokerId broker);
  rt::Task<Appended> append_in_turns(base::LeaderEpoch epoch,
                                     std::vector<metadata::Record>* records);
  void end_large();
  // Waits until the core may append, or does not lead; false when raft has lost the lead and the
  // core will hear so later, and when the deadline came first.
  rt::Task<bool> room(base::Instant deadline);
  rt::Task<> run_upkeep();
  // False when the quorum refuses its records.
  rt::Task<bool> do_upkeep();
  void end_dead_sessions();
  // The response to a heartbeat that only keeps a session. It waits for no commit: the broker sends
  // one heartbeat at a time, and a slow disk here would get it fenced.
  std::optional<wire::BrokerHeartbeatResponse> keep_session(
      const wire::BrokerHeartbeatRequest& request);
  void add_session_tags(wire::BrokerHeartbeatResponse& response) const;
  // An old release does not show why it is refused, so the controller logs that, once a node.
  void log_old_release(base::BrokerId node);
  // Fails if the heartbeat shows that this node was upgraded in a cluster that runs an old release.
  void check_release(const wire::BrokerHeartbeatRequest& request);
  void fail(std::string why);

  rt::Loop* loop_;
  rt::Turns turns_{*loop_};
  base::PoolReserve bulk_reserve_;
  base::PoolReserve reserve_;
  base::PoolReserve partition_reserve_;
  base::Refusals acl_refusals_;
  RaftDriver* raft_;
  base::BrokerId node_id_;
  std::vector<metadata::Record> bootstrap_;
  LargeDecisions large_;
  base::Duration session_timeout_;
  BrokerWatch watch_;
  controller::Controller core_;
  controller::ClockJudge clocks_;
  rt::CarriedTime verdict_time_ = rt::CarriedTime::none();  // of the last verdict that had one
  Receipts receipts_;
  base::LeaderEpoch epoch_{-1};   // while leading
  base::Offset replayed_to_{-1};  // last offset the core has seen, its own appends included
  std::optional<std::string> failed_;
  std::set<base::BrokerId> logged_old_nodes_;
  rt::Signal pause_{*loop_};  // of the upkeep task
  // While a large decision is under way: the broker that it is about, or kNoBroker.
  std::optional<base::BrokerId> large_for_;
  rt::Signal large_ended_{*loop_};
  // A snapshot that is being loaded.
  std::optional<metadata::Delta> snapshot_;
  base::Offset snapshot_end_{-1};
  rt::Scope scope_;  // last: its frames use the members above
};

template <class Request>
inline constexpr bool kAltersConfigs =
    std::is_same_v<Request, wire::AlterConfigsRequest> ||
    std::is_same_v<Request, wire::IncrementalAlterConfigsRequest>;

// Whether it may change more partitions than it names. These use neither chance nor a quota.
template <class Request>
inline constexpr bool kMayBeLarge =
    std::is_same_v<Request, wire::BrokerHeartbeatRequest> ||
    std::is_same_v<Request, wire::BrokerRegistrationRequest> ||
    std::is_same_v<Request, wire::UnregisterBrokerRequest> ||
    std::is_same_v<Request, wire::ElectLeadersRequest> || kAltersConfigs<Request>;

// Of all settings, only a minimum for all brokers changes every partition.
template <class Request>
[[nodiscard]] bool may_be_large(const Request& request) {
  if constexpr (kAltersConfigs<Request>) {
    for (const auto& resource : request.resources) {
      if (static_cast<metadata::ResourceType>(resource.resource_type) !=
          metadata::ResourceType::kBroker)
        continue;
      for (const auto& setting : resource.configs) {
        if (config::is_minimum_key(setting.name)) return true;
      }
    }
    return false;
  }
  return kMayBeLarge<Request>;
}

template <class Response, class Request, class Decide>
controller::Decision<Response> ControllerDriver::decide_once(const Request& request,
                                                             const RequestRoute& route,
                                                             Decide decide) {
  if (!route.attempt) return decide();
  const wire::ForwardId attempt = *route.attempt;
  if (auto stored = receipts_.response<Response>(attempt.id, route.api_version)) {
    return {.response = std::move(*stored)};
  }
  auto decision = decide();
  if (decision.records.empty()) {
    // After this response, a delayed attempt must not change anything either.
    receipts_.add(attempt.id, replayed_to_);
  } else if (receipts_.may_be_decided(attempt)) {
    return {.response = refuse_all(request, wire::ErrorCode::kRequestTimedOut)};
  } else {
    decision.records.push_back(Receipts::record(attempt.id, decision.response, route.api_version));
  }
  return decision;
}

template <class Request, class Response>
rt::Task<ControllerDriver::Appended> ControllerDriver::append_large(
    const Request* request, RequestRoute route, controller::Decision<Response>* decision,
    AdminChanges* changes) {
  large_for_ = base::kNoBroker;
  if constexpr (requires { request->broker_id; }) large_for_ = request->broker_id;
  const base::LeaderEpoch epoch = epoch_;
  const auto core = core_.frozen();
  controller::Context asked = context();
  asked.forwarded = route.forwarded;
  auto decided = co_await rt::run_work(*loop_, [&] { return core->decide(asked, *request); });
  if (leads_in(epoch)) {
    *decision = decide_once<Response>(*request, route, [&] { return std::move(decided); });
  }
  const Appended last = co_await append_in_turns(epoch, &decision->records);
  if (last) *changes = changes_of(decision->records, core->image(), core_.image(), core_.links());
  end_large();
  co_return last;
}

template <class Request, class Response>
rt::Task<Response> ControllerDriver::serve(Request request, security::MutationQuota* quota,
                                           AdminChanges* changes, RequestRoute route,
                                           LastCheck<Request> check) {
  if constexpr (std::is_same_v<Request, wire::BrokerHeartbeatRequest>) {
    check_release(request);
    if (auto response = keep_session(request)) co_return std::move(*response);
  } else if constexpr (std::is_same_v<Request, wire::BrokerRegistrationRequest>) {
    if (metadata::runs_old_release(metadata::features_of(request)))
      log_old_release(request.broker_id);
  } else if constexpr (std::is_same_v<Request, wire::ControllerRegistrationRequest>) {
    if (metadata::runs_old_release(metadata::features_of(request)))
      log_old_release(request.controller_id);
  }
  const base::Instant deadline = deadline_of(request, loop_->now());
  const bool room_left = co_await room(deadline);
  if (loop_->now() >= deadline) co_return refuse_all(request, wire::ErrorCode::kRequestTimedOut);
  if (!room_left || !core_.active()) co_return refuse_all(request, wire::ErrorCode::kNotController);
  const base::LeaderEpoch epoch = epoch_;
  controller::Decision<Response> decision;
  // What the answer relies on may not be committed either: it is not to tell of a change that a
  // lost lead undoes.
  Appended last = replayed_to_;
  AdminChanges appended;
  const wire::ErrorCode refusal = check ? check(core_.image(), request) : wire::ErrorCode::kNone;
  if (refusal != wire::ErrorCode::kNone) {
    decision = decide_once<Response>(request, route, [&] {
      return controller::Decision<Response>{.response = refuse_all(request, refusal)};
    });
  } else if (!is_large() || !may_be_large(request)) {
    const OwnersShare share(*this, rt::owner_of(co_await rt::CurrentBill()));
    controller::Context asked = context(quota);
    asked.forwarded = route.forwarded;
    decision = decide_once<Response>(request, route, [&] { return core_.decide(asked, request); });
    if (!decision.records.empty()) last = append(decision.records, appended);
  } else if constexpr (kMayBeLarge<Request>) {
    last = co_await append_large(&request, route, &decision, &appended);
  }
  if (!last) co_return refuse_all(request, last.error());
  const auto committed = co_await raft_->wait_committed(epoch, *last, deadline);
  if (!committed) {
    // The change may still come, and a short timeout must not keep it out of the audit trail.
    if constexpr (std::is_same_v<Request, wire::ElectLeadersRequest> ||
                  std::is_same_v<Request, wire::AlterPartitionReassignmentsRequest>) {
      appended = partition_changes_of(decision.records, core_.image());
    }
    appended.mark_unconfirmed();
  }
  if (changes != nullptr) *changes = std::move(appended);
  if (!committed) co_return refuse_all(request, committed.error());
  pause_.notify_all();
  if constexpr (std::is_same_v<Request, wire::BrokerHeartbeatRequest>) {
    add_session_tags(decision.response);
  }
  co_return std::move(decision.response);
}

}  // namespace moldau::broker
