#include "replication/follower_monitor.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "metadata/node_kind.h"
#include "replication/replica_manager.h"
#include "replication/topic_lookup.h"
#include "rt/call_all.h"
#include "rt/sleep.h"
#include "wire/fetch_request.h"
#include "wire/replication_tags.h"

namespace moldau::broker {
namespace {

// For partitions that had an ISR change in flight, or have become leaders since.
constexpr base::Duration kVerdictRepeat = std::chrono::seconds(1);

rt::Task<FetchContacts> take_fetch_contacts(ReplicaManager* replicas) {
  co_return replicas->take_fetch_contacts();
}

rt::Task<bool> apply_verdict_on(ReplicaManager* replicas, replica::ReachabilityVerdict verdict) {
  // Markers and verifications then look for the leader again, which may be another one by now.
  for (const base::BrokerId id : verdict.cut) {
    replicas->brokers().abandon(id, "the broker responds to no probe");
  }
  co_return replicas->partitions().apply_reachability(verdict);
}

// Without transactions and share groups, both ends of a cut link can lead.
bool leaders_need_each_other(const metadata::Image& image) {
  return image.topic(kTransactionsTopic) != nullptr || image.topic(kShareStateTopic) != nullptr;
}

// A follower that reaches nobody would make every leader yield, and that would help none.
bool is_dropped_only_by(const metadata::Image& image, base::BrokerId follower,
                        base::BrokerId self) {
  bool dropped = false;
  bool kept = false;
  for (const auto& [id, topic] : image.topics()) {
    for (const auto& [index, partition] : topic->partitions) {
      if (partition.leader == follower || partition.leader == base::kNoBroker ||
          !partition.replicas.contains(follower) || partition.adding_replicas.contains(follower)) {
        continue;
      }
      const bool in_sync = partition.isr.contains(follower);
      if (partition.leader != self && !in_sync) return false;
      dropped = dropped || !in_sync;
      kept = kept || partition.leader != self;
    }
  }
  return dropped && kept;
}

// Of a link that is cut in one direction, the end that cannot be reached yields, because it can
// still follow every leader.
void yield_across_one_way_cuts(const metadata::Image& image, base::BrokerId self,
                               replica::ReachabilityVerdict& verdict) {
  for (const base::BrokerId id : verdict.successors) {
    if (verdict.leave_isr.contains(id) && !verdict.yields_to.contains(id) &&
        leaders_need_each_other(image) && is_dropped_only_by(image, id, self)) {
      verdict.yields_to.insert(id);
    }
  }
}

}  // namespace

FollowerMonitor::FollowerMonitor(std::vector<ReplicaManager*> managers,
                                 std::function<base::Duration()> session_timeout)
    : managers_(std::move(managers)),
      session_timeout_(std::move(session_timeout)),
      scope_(managers_.front()->loop()) {
  scope_.spawn(run());
}

rt::Task<> FollowerMonitor::stop() {
  co_await scope_.stop_and_join();
  for (const auto& [id, link] : links_) co_await link.channel->close();
}

rt::Task<> FollowerMonitor::run() {
  while (co_await rt::sleep_for(scope_.loop(), replica::kReachabilityPeriod, scope_.token())) {
    if (managers_.front()->image()->brokers().size() > 1) co_await run_round();
  }
}

rt::Task<> FollowerMonitor::run_round() {
  rt::CallAll<FetchContacts> calls(scope_.loop());
  for (ReplicaManager* replicas : managers_) {
    if (misses_follower_ || replicas->has_fetch_contacts()) {
      calls.add(replicas->loop(), take_fetch_contacts(replicas));
    }
  }
  std::vector<FetchContacts> of_loops = co_await calls;
  if (scope_.stop_requested()) co_return;
  replica::BrokerSet probing;
  for (FetchContacts& contacts : of_loops) {
    round_.heard.merge(contacts.heard);
    probing.merge(contacts.probing);
  }
  round_.session_timeout = session_timeout_();
  read_metadata();
  const base::Instant now = scope_.loop().now();
  replica::Reachability::Output out = core_.step(round_, now);
  misses_follower_ = !out.probe.empty();
  round_.heard.clear();
  round_.probed.clear();
  for (const auto& [id, link] : links_) {
    link.channel->follow_peer();
    if (now >= link.deadline) link.channel->abandon("the broker does not respond");
  }
  // A probe serves as a call back too.
  for (const base::BrokerId id : out.probe) send(id, true);
  for (const base::BrokerId id : probing) send(id, false);
  co_await apply(std::move(out.verdict));
}

void FollowerMonitor::read_metadata() {
  const ImagePtr image = managers_.front()->image();
  const metadata::BrokerRegistration* self = image->broker(managers_.front()->node_id());
  round_.brokers.clear();
  for (const auto& [id, broker] : image->brokers()) {
    // No broker calls a fenced one back.
    if (self != nullptr && self->active() && id != self->id && broker.active()) {
      round_.brokers.insert(id);
    }
    // A pause that its session outlasts must not pass for a cut network.
    if (broker.active() && metadata::runs_kafka(broker.features)) {
      round_.session_timeout =
          std::max<base::Duration>(round_.session_timeout, metadata::kKafkaSessionTimeout);
    }
  }
  if (self == nullptr) {
    tally_ = {};
  } else {
    tally_.follow(*image, *self);
  }
  tally_.fill(round_);
  if (!leaders_need_each_other(*image)) round_.dropped_by.clear();
}

void FollowerMonitor::send(base::BrokerId to, bool probe) {
  Link& link = links_[to];
  if (link.deadline != base::kNever) return;
  if (link.channel == nullptr) {
    link.channel = managers_.front()->brokers().make_channel(to, PeerPurpose::kFetch);
  }
  // The channel's own timeouts grow during an outage. After it, a call back must get through
  // before the other broker takes itself for unreachable.
  link.deadline = scope_.loop().now() + replica::silence_limit(round_.session_timeout) / 2;
  scope_.spawn(exchange(to, probe));
}

rt::Task<> FollowerMonitor::exchange(base::BrokerId to, bool probe) {
  const ReplicationServices& node = managers_.front()->node();
  wire::FetchRequest request;
  request.replica_state.replica_id = node.node_id();
  request.replica_state.replica_epoch = node.broker_epoch();
  if (probe) request.unknown_tags.push_back({.tag = wire::kFollowerProbeTag, .bytes = {}});
  Link& link = links_.at(to);
  const auto response =
      co_await link.channel->call<wire::FetchResponse>(std::move(request), scope_.token());
  link.deadline = base::kNever;
  if (!probe) co_return;
  using enum replica::ProbeResult;
  if (!response) {
    round_.probed[to] = kFailed;
  } else {
    round_.probed[to] = wire::has_tag(response->unknown_tags, wire::kFollowerProbeTag)
                            ? kWillCallBack
                            : kCannotCallBack;
  }
}

void FollowerMonitor::log_changes(const replica::ReachabilityVerdict& verdict) const {
  const auto limit =
      std::chrono::ceil<std::chrono::milliseconds>(replica::silence_limit(round_.session_timeout));
  for (const base::BrokerId id : verdict.leave_isr) {
    if (applied_.leave_isr.contains(id)) continue;
    LOG_WARN(scope_.loop().log(), "replication",
             "broker {broker} has not reached this broker for {ms} ms, while others have; writes "
             "go on without it where min.insync.replicas allows. Check the network between the two",
             id, limit.count());
    scope_.loop().mark("follower went silent");
  }
  for (const base::BrokerId id : verdict.yields_to) {
    if (applied_.yields_to.contains(id)) continue;
    LOG_WARN(scope_.loop().log(), "replication",
             "broker {broker} cannot reach this broker, which stops transactions; this "
             "broker hands its partitions over until it can. Check the network between the two",
             id);
  }
  for (const base::BrokerId id : verdict.successors) {
    if (applied_.successors.contains(id)) continue;
    LOG_WARN(scope_.loop().log(), "replication",
             "broker {broker} is running, but has not reached this broker for {ms} ms; partitions "
             "that no follower reaches are handed over. Check the advertised address of listener "
             "{listener}, and firewalls in front of it",
             id, limit.count(), managers_.front()->node().config().network.inter_broker_listener);
  }
}

rt::Task<> FollowerMonitor::apply(replica::ReachabilityVerdict verdict) {
  const base::Instant now = scope_.loop().now();
  // A handover removes its own grounds, so only a request of the other broker may end it.
  for (const base::BrokerId id : applied_.yields_to) {
    if (round_.followers.contains(id) && !verdict.connected.contains(id))
      verdict.yields_to.insert(id);
  }
  if (verdict == applied_ && now - applied_at_ < kVerdictRepeat) co_return;
  yield_across_one_way_cuts(*managers_.front()->image(), managers_.front()->node_id(), verdict);
  log_changes(verdict);
  applied_ = verdict;
  applied_at_ = now;
  if (verdict.leave_isr.empty() && verdict.successors.empty() && !has_handed_over_) co_return;
  rt::CallAll<bool> calls(scope_.loop());
  for (ReplicaManager* replicas : managers_)
    calls.add(replicas->loop(), apply_verdict_on(replicas, verdict));
  const auto of_loops = co_await calls;
  has_handed_over_ = std::ranges::any_of(of_loops, [](bool any) { return any; });
}

}  // namespace moldau::broker
