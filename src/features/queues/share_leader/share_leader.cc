// The rows, the stop, health and metrics.
#include "share_leader/share_leader.h"

#include <array>
#include <string>

#include "apis/share/share_waits.h"
#include "rt/call.h"
#include "share_leader/delayed_retention.h"
#include "share_leader/loop_shares.h"
#include "share_leader/share_partition.h"
#include "share_leader/share_requests.h"
#include "wire/share_acknowledge_request.h"
#include "wire/share_fetch_request.h"
#include "wire/waits_tags.h"

namespace moldau::broker {
namespace {

using share_leader::LoopShares;
using share_leader::ShareCounts;

rt::Task<> add_counts(const LoopShares* shares, ShareCounts* sum) {
  shares->add_counts(*sum);
  co_return;
}

rt::Task<> add_waits(const LoopShares* shares, const base::GroupId* group, ShareWaitTags* places) {
  for (auto& [id, tags] : *places) {
    const auto partition = shares->find({*group, id.topic_id, id.partition});
    if (partition == nullptr || partition->deliveries() == nullptr) continue;
    const share::Waiting waiting = partition->deliveries()->waiting();
    if (waiting == share::Waiting()) continue;
    tags.push_back(wire::share_waits_tag(
        {.backoff = waiting.backoff, .delay = waiting.delay, .key = waiting.key}));
  }
  co_return;
}

MetricFamilies share_metrics(const ShareCounts& counts, std::size_t sessions) {
  MetricFamilies families;
  const auto add = [&families](std::string_view name, std::string_view help, auto value) {
    families.emplace_back(MetricFamily{name, help}).add({}, value);
  };
  add("moldau_share_sessions", "Share sessions that are open.", sessions);
  add("moldau_share_partitions", "Partitions of share groups whose state is loaded.",
      counts.partitions);
  add("moldau_share_records_locked", "Records that members of share groups hold.", counts.locked);
  add("moldau_share_records_acquired_total", "Deliveries of records to share groups.",
      counts.acquired);
  add("moldau_share_locks_expired_total", "Records whose lock has expired.", counts.expired);
  add("moldau_share_delivery_limit_total", "Records that have reached the delivery limit.",
      counts.at_limit);
  add("moldau_share_records_deleted_total",
      "Offsets that retention or a trim has deleted before their share group had finished them.",
      counts.deleted);
  add("moldau_share_state_writes_total", "Writes to share coordinators.", counts.writes);
  add("moldau_share_state_write_errors_total", "Writes to share coordinators that have failed.",
      counts.write_errors);
  add("moldau_share_dead_letters_total", "Dead letters that were written.", counts.letters);
  add("moldau_share_dead_letter_errors_total", "Attempts to write dead letters that have failed.",
      counts.letter_errors);
  add("moldau_share_dead_letters_waiting", "Records whose dead letter is not written yet.",
      counts.archiving);
  MetricFamily& waiting = families.emplace_back(MetricFamily{
      "moldau_share_records_waiting",
      "Records that wait for their back-off, their time or an earlier record of their key. A "
      "leader counts those that it has read for a fetch."});
  waiting.add({{"reason", "backoff"}}, counts.waiting.backoff);
  waiting.add({{"reason", "delay"}}, counts.waiting.delay);
  waiting.add({{"reason", "key"}}, counts.waiting.key);
  constexpr std::array<const char*, share::kAckTypes> kTypes{"gap", "accept", "release", "reject",
                                                             "renew"};
  MetricFamily& acknowledged = families.emplace_back(MetricFamily{
      "moldau_share_acknowledgements_total", "Offsets that members have acknowledged."});
  for (std::size_t type = 0; type < kTypes.size(); ++type) {
    acknowledged.add({{"type", kTypes[type]}}, counts.acknowledged[type]);
  }
  return families;
}

class ShareLeader final : public Feature, public ShareWaitSource {
 public:
  explicit ShareLeader(BrokerServices& broker) : broker_(&broker), shares_(broker) {}

  void add_apis(ApiTable& table) override {
    table.add(routed(
        Routing::kLeader,
        row<wire::ShareFetchRequest>(Serve::with<&share_leader::serve_share_fetch>(&shares_), {})));
    table.add(routed(Routing::kLeader,
                     row<wire::ShareAcknowledgeRequest>(
                         Serve::with<&share_leader::serve_share_acknowledge>(&shares_), {})));
  }
  std::unique_ptr<PartitionFeature> for_partitions(ReplicaManager& replicas) override {
    return share_leader::make_delayed_retention(*broker_, replicas.loop().index());
  }
  rt::Task<> stop_on_loop(ApiContext* shard) override {
    shares_.of(*shard).stop();
    co_return;
  }
  rt::Task<> join() override {
    for (const auto& shares : shares_.loops) {
      co_await rt::call(broker_->loop0(), shares->loop(), shares->join());
    }
  }
  rt::Task<> add_share_waits(const base::GroupId* group, ShareWaitTags* places) override {
    for (const auto& shares : shares_.loops) {
      co_await rt::call(broker_->loop0(), shares->loop(), add_waits(shares.get(), group, places));
    }
  }
  void check_health(Health& health) const override {
    for (const auto& shares : shares_.loops) health.merge(*shares->health());
  }
  void add_limits(std::size_t loop, std::vector<base::LimitUse>& /*of_loop*/,
                  std::vector<base::LimitUse>& of_node) const override {
    if (loop != 0) return;
    of_node.push_back(
        shares_.loaded_reserve.use("share.partitions", {shares_.loaded, shares_.loaded_max}));
    of_node.push_back(shares_.session_reserve.use("group.share.max.share.sessions",
                                                  {shares_.sessions, shares_.sessions_max}));
    of_node.push_back(shares_.partition_reserve.use(
        "share.session.partitions",
        {shares_.session_partitions, share_leader::kPartitionsInSessionsMax}));
    of_node.push_back(
        shares_.stray_reserve.use("share.session.unknown.partitions",
                                  {shares_.session_strays, share_leader::kStraysInSessionsMax}));
  }
  rt::Task<MetricFamilies> metrics() override {
    ShareCounts sum;
    for (const auto& shares : shares_.loops) {
      co_await rt::call(broker_->loop0(), shares->loop(), add_counts(shares.get(), &sum));
    }
    co_return share_metrics(sum, shares_.sessions.load());
  }

 private:
  BrokerServices* broker_;
  share_leader::NodeShares shares_;
};

}  // namespace

std::unique_ptr<Feature> make_share_leader(BrokerServices& broker) {
  return std::make_unique<ShareLeader>(broker);
}

}  // namespace moldau::broker
