// From the metadata to pullers, and a leader's steps in the transitions of a topic.
#include "linker/loop_links.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/endian.h"
#include "config/lineage_settings.h"
#include "linker/abort_markers.h"
#include "linker/local_cluster.h"
#include "links/checkpoints.h"
#include "links/merge_members.h"
#include "links/plan.h"
#include "links/restored_term.h"
#include "links/trim_plan.h"
#include "links/unreadable.h"
#include "replication/partition_copies.h"
#include "replication/route.h"
#include "rt/random.h"

namespace moldau::linker {
namespace {

// A table has at least this part of the loop's keys: 10,000 of them, or fewer in a container.
constexpr std::size_t kWindowPartsMax = 400;
constexpr std::uint32_t kUnreadableLinesMax = 50;

std::size_t index_of(const PullTarget& target) {
  return static_cast<std::size_t>(target.id.partition.value());
}

void give_note(PullTarget& target, const links::LocalTopic& topic) {
  target.stored = links::note_of(topic, target.source_id, index_of(target));
  target.change = topic.change();
  target.partitions = static_cast<std::int64_t>(topic.partitions());
}

void tell_producer(links::PartitionReport& told, const storage::Log& log, base::ProducerId id) {
  const logstate::ProducerEntry* entry = log.producers().find(id);
  told.producer_ending =
      std::to_underlying(entry == nullptr ? logstate::TxnEnding::kUnknown : entry->ending);
  if (entry == nullptr) return;
  told.producer_epoch = entry->epoch;
  // A restored log marks its entries only with its first own batch.
  const logstate::ForkEpochs& fork = log.options().fork;
  told.producer_inherited =
      entry->inherited_at(log.promoted_at()) ||
      (fork.inherits() && log.epoch_for_offset(log.end_offset() - 1) < fork.first_own);
}

// A log takes any gap in what it copies for compaction. A link that has begun late or skipped a
// range explains a mark up to there, and no higher one.
base::Offset compacted_upto_of(const links::LocalTopic& topic, const PullTarget& led,
                               const storage::Log& log) {
  const base::Offset marked = log.compaction_marks().compacted_upto;
  if (marked <= log.cleaned_upto()) return marked;
  const links::CopyNote note = links::read_note(topic.settings(), {}, index_of(led), false).note;
  return marked <= note.owed_from ? log.cleaned_upto() : marked;
}

}  // namespace

struct LoopLinks::Wanted {
  struct Work {
    links::LinkSpec link;
    std::vector<PullTarget> targets;
  };

  // A link that was deleted copies nothing, and no link copies what its pattern leaves out.
  void add(std::string_view name, PullKind kind, PullTarget target) {
    const auto link = std::ranges::find(specs, name, &links::LinkSpec::name);
    if (link == specs.end() || link->merges() == (kind == PullKind::kMirror)) return;
    if (left_out->contains({link->name, target.source_name.value()})) return;
    const auto [region, is_new] = regions.try_emplace(link->name);
    if (is_new) region->second = links::declared_region(*link, *image);
    if (is_new) connections[link->name] = link->connection();
    Work& work = by_key[{link->name, connections[link->name], region->second, kind}];
    if (work.targets.empty()) work.link = *link;
    work.targets.push_back(std::move(target));
  }

  const metadata::Image* image = nullptr;
  std::vector<links::LinkSpec> specs;
  LinkRates rates;
  const links::LeftOut* left_out = nullptr;
  std::map<std::string, std::string> regions;
  std::map<std::string, std::string> connections;
  std::map<PullerKey, Work> by_key;
  Tables tables;
};

LoopLinks::LoopLinks(broker::ReplicaManager& replicas, LocalCluster& local_cluster,
                     std::string cluster_id, std::int64_t fetch_bytes_max,
                     std::size_t window_keys_max)
    : replicas_(&replicas),
      local_cluster_(&local_cluster),
      cluster_id_(std::move(cluster_id)),
      fetch_bytes_max_(fetch_bytes_max),
      window_keys_max_(window_keys_max),
      own_(replicas),
      log_(replicas.loop(), "link", kUnreadableLinesMax),
      scope_(replicas.loop()) {}

rt::Task<> LoopLinks::follow(broker::ImagePtr image, LinkRates rates) {
  if (scope_.stop_requested()) co_return;
  co_await left_out_.update(&loop(), image.get());
  if (scope_.stop_requested()) co_return;
  Wanted wanted{.image = image.get(),
                .specs = links::links_in(*image),
                .rates = std::move(rates),
                .left_out = &left_out_.get()};
  wanted.specs.push_back({.name = std::string(links::kOwnCluster)});
  const std::set<base::TopicId> told = std::exchange(unreadable_, {});
  for (const links::LocalTopic& topic : links::linked_topics(*image)) {
    move_cuts(*image, topic);
    if (const std::string problem = links::unreadable_problem(topic); !problem.empty()) {
      unreadable_.insert(topic.id());
      if (&loop() == &local_cluster_->loop() && !told.contains(topic.id())) {
        log_.write(base::LogLevel::kError, "the links of topic {topic} are stopped. {error}",
                   {topic.name(), problem});
      }
      continue;
    }
    if (links::is_in_transition(topic.state())) take_step(topic);
    if (!links::residency_violation(*image, topic).empty()) continue;
    if (config::is_copying(topic.state())) want_mirror(wanted, topic);
    if (topic.state() == config::LinkState::kOpen && topic.merged()) want_merges(wanted, topic);
  }
  std::erase_if(tails_, [&](const auto& one) {
    const metadata::Topic* topic = image->topic(one.first.first.topic_id);
    return topic == nullptr || links::LocalTopic(*image, *topic).step() > one.first.second.step;
  });
  tables_ = std::move(wanted.tables);
  for (const auto& [id, table] : tables_) {
    table->keys_max = window_keys_max_ / std::min(tables_.size(), kWindowPartsMax);
  }
  keep_pullers(wanted);
}

std::vector<PullTarget> LoopLinks::led_of(const links::LocalTopic& topic) const {
  std::vector<PullTarget> led;
  for (const auto& [index, partition] : topic.topic().partitions) {
    const base::TopicIdPartition id{.topic_id = topic.id(), .partition = index};
    if (partition.leader == replicas_->node_id() &&
        broker::loop_of(id, replicas_->node().loops().size()) == loop().index()) {
      led.push_back({.id = id, .epoch = partition.leader_epoch, .source_name = topic.topic().name});
    }
  }
  return led;
}

void LoopLinks::want_mirror(Wanted& wanted, const links::LocalTopic& topic) const {
  const links::TopicState& state = topic.stored();
  const auto* mirror = state.in<links::Mirror>();
  for (PullTarget& target : led_of(topic)) {
    target.source_id = state.source.value_or(base::TopicId());
    target.tombstones_ms = state.mirror.tombstones_ms;
    target.is_archive = std::ranges::count(state.mirror.own_settings, "retention.ms") > 0;
    target.synced = state.mirror.synced.value_or(base::Timestamp(0));
    if (state.link == links::kOwnCluster) {
      if (mirror == nullptr || !state.tail_of) return;
      target.source_name = base::TopicName(state.tail_of->name);
      const links::Tail* tail = links::tail_at(state, index_of(target));
      if (tail == nullptr && !state.history.tails.empty() && mirror->from.empty()) continue;
      target.from = links::offset_at(mirror->from, index_of(target));
      if (tail != nullptr) {
        target.tail = *tail;
        // A table's boundary may have been lowered.
        if (!mirror->from.empty()) target.tail.end = target.from;
        target.from = std::min(tail->first, target.tail.end);
      }
    }
    give_note(target, topic);
    wanted.add(topic.link(), PullKind::kMirror, std::move(target));
  }
}

void LoopLinks::want_merges(Wanted& wanted, const links::LocalTopic& topic) {
  const std::vector<links::Peer> peers = links::peers_of(topic.settings());
  std::map<std::string_view, std::vector<links::Checkpoint>> checkpoints;
  const links::Offsets shared = links::shared_ends_of(topic.stored());
  for (PullTarget& led : led_of(topic)) {
    const broker::Partition* partition = replicas_->partitions().find(led.id);
    if (partition == nullptr || peers.empty()) continue;
    led.own_origin = links::origin_id(cluster_id_, topic.id());
    led.dispute = links::dispute_of(topic.stored(), index_of(led));
    led.shared_end = links::offset_at(shared, index_of(led));
    for (const links::Peer& peer : peers)
      led.peer_origins.push_back(links::origin_id(peer.cluster_id, peer.topic_id));
    const bool compacted = partition->config().cleanup_compact;
    if (config::has_left_merge_kind(topic.settings(), compacted)) continue;
    if (compacted) led.table = wanted.tables[led.id] = table_for(led);
    for (const links::Peer& peer : peers) {
      PullTarget target = led;
      target.source_id = peer.topic_id;
      const auto& forks = topic.stored().merge.fork_epochs;
      if (const auto fork = forks.find(peer.topic_id.to_string()); fork != forks.end()) {
        target.dispute.fork_epoch = fork->second;
      }
      std::vector<links::Checkpoint>& of_peer = checkpoints[peer.link];
      if (of_peer.empty()) of_peer = links::checkpoints_of(topic, peer);
      target.checkpoint = of_peer[index_of(target)];
      give_note(target, topic);
      target.peer_cluster_id = peer.cluster_id;
      wanted.add(peer.link, compacted ? PullKind::kTable : PullKind::kUnion, std::move(target));
    }
  }
}

std::shared_ptr<Table> LoopLinks::table_for(const PullTarget& target) {
  const auto known = tables_.find(target.id);
  if (known != tables_.end() && known->second->epoch == target.epoch) return known->second;
  return std::make_shared<Table>(loop(), target.epoch, rt::random_key(loop()));
}

void LoopLinks::keep_pullers(Wanted& wanted) {
  for (auto at = pullers_.begin(); at != pullers_.end();) {
    if (wanted.by_key.contains(at->first)) {
      ++at;
      continue;
    }
    // From now on it appends nothing, so its successor may begin.
    at->second->follow({}, {});
    scope_.spawn(retire(retiring_.emplace_back(std::move(at->second)).get()));
    at = pullers_.erase(at);
  }
  for (auto& [key, work] : wanted.by_key) {
    std::unique_ptr<Puller>& puller = pullers_[key];
    if (puller == nullptr) {
      puller = std::make_unique<Puller>(*replicas_, *local_cluster_, own_, work.link,
                                        std::get<PullKind>(key), std::get<2>(key));
    }
    puller->limit_fetches(fetch_bytes_max_ / std::ssize(wanted.by_key), large_turns_);
    puller->limit_rate(wanted.rates[work.link.name]);
    puller->follow(std::move(work.link), std::move(work.targets));
  }
}

rt::Task<> LoopLinks::retire(Puller* puller) {
  co_await puller->stop();
  std::erase_if(retiring_, [puller](const auto& one) { return one.get() == puller; });
}

broker::Partition* LoopLinks::ready(const base::TopicIdPartition& id) {
  broker::Partition* partition = replicas_->partitions().find(id);
  if (partition == nullptr || !partition->is_leader()) return nullptr;
  if (partition->log()->prepared()) return partition;
  if (loading_.insert(id).second) scope_.spawn(load(id));
  return nullptr;
}

rt::Task<> LoopLinks::load(base::TopicIdPartition id) {
  broker::Partition* partition = replicas_->partitions().find_awake(id);
  if (partition != nullptr && partition->is_leader()) {
    const broker::Partition::Use use(*partition);
    // After a failure the next look tries again.
    static_cast<void>(co_await partition->log()->prepare());
  }
  loading_.erase(id);
}

void LoopLinks::take_step(const links::LocalTopic& topic) {
  for (const PullTarget& led : led_of(topic)) {
    broker::Partition* partition = ready(led.id);
    if (partition == nullptr || partition->config().link.step != topic.step()) continue;
    // The markers of a promotion need the epoch of its term.
    if (partition->replica()->leader_epoch() < led.epoch) continue;
    if (topic.state() == config::LinkState::kClosing)
      end_transactions(*partition,
                       links::offset_at(topic.stored().history.forked_at, index_of(led)));
    const std::optional<base::Offset> end = links::truncation_of(topic, index_of(led));
    if (end && partition->log()->end_offset() > *end) {
      scope_.spawn(rewind(led.id, topic.step(), *end));
    }
  }
}

// Their coordinator is in the other cluster, so readers of committed records would wait for ever.
void LoopLinks::end_transactions(broker::Partition& partition, base::Offset forked_at) {
  ASSERT(partition.is_leader());
  ASSERT(partition.log()->prepared());
  const logstate::ProducerState& producers = partition.log()->producers();
  const base::Offset promotion = partition.log()->promoted_at();
  if (!needs_promotion_markers(producers, promotion, forked_at)) return;
  const base::Timestamp now = loop().wall_now();
  const base::Offset end = partition.log()->end_offset();
  std::vector<record::StoredBatch> batches = promotion_markers(producers, end, now, forked_at);
  if (producers.has_open_transactions()) loop().mark("transaction aborted by a promotion");
  // After a refusal the producers are still there, and the next look tries again.
  static_cast<void>(broker::Partition::Copies(partition).append(std::move(batches)));
}

rt::Task<> LoopLinks::rewind(base::TopicIdPartition id, std::int64_t step, base::Offset end) {
  broker::Partition* partition = ready(id);
  if (partition == nullptr || partition->log()->end_offset() <= end) co_return;
  const broker::ImagePtr image = replicas_->image();
  const metadata::Topic* topic = image->topic(id.topic_id);
  if (topic == nullptr || links::LocalTopic(*image, *topic).step() != step) co_return;
  loop().mark("divergent tail cut");
  co_await broker::Partition::Copies(*partition).rewind(end);
}

rt::Task<std::vector<links::PartitionReport>> LoopLinks::report(std::vector<base::TopicId> topics,
                                                                base::ProducerId producer,
                                                                bool with_written) {
  std::vector<links::PartitionReport> reports;
  if (scope_.stop_requested()) co_return reports;
  std::ranges::sort(topics);
  const broker::ImagePtr image = replicas_->image();
  for (const links::LocalTopic& topic : links::linked_topics(*image)) {
    const bool traced = producer != base::kNoProducerId &&
                        (topic.step() > 0 || links::has_restored_producers(topic));
    if (topic.state() == config::LinkState::kOpen && !topic.merged() && !traced && !with_written)
      continue;
    if (!topics.empty() && !std::ranges::binary_search(topics, topic.id())) continue;
    for (const PullTarget& led : led_of(topic)) {
      if (with_written && ready(led.id) == nullptr) co_await load(led.id);
      if (scope_.stop_requested()) co_return reports;
      const broker::Partition* partition = ready(led.id);
      if (partition == nullptr) continue;
      const replica::Replica& replica = *partition->replica();
      // Switchovers, failovers and rewinds take this end for that of all committed records.
      if (replica.may_lack_records()) continue;
      const logstate::ProducerState& producers = partition->log()->producers();
      links::PartitionReport& told = reports.emplace_back();
      told.topic_id = led.id.topic_id;
      told.partition = led.id.partition;
      told.leader_epoch = replica.leader_epoch();
      told.step = partition->config().link.step;
      told.log_start = partition->log()->log_start_offset();
      told.end = replica.log_end();
      told.high_watermark = replica.high_watermark();
      told.open_transactions = static_cast<std::int32_t>(producers.open_transactions().size());
      told.has_producers = needs_promotion_markers(
          producers, partition->log()->promoted_at(),
          links::offset_at(topic.stored().history.forked_at, index_of(led)));
      if (producer != base::kNoProducerId) tell_producer(told, *partition->log(), producer);
      const replica::MissingStart missing = partition->recovery().keeper.missing_start();
      told.damaged = partition->log()->is_damaged() || missing.from < missing.upto;
      told.commits_end = producers.commits_end();
      if (topic.state() == config::LinkState::kSealing) tell_tail(topic, *partition, told);
      told.compacted_upto = compacted_upto_of(topic, led, *partition->log());
      told.replicas_agree = !replica.under_min_isr() &&
                            replica.followers_with(told.end).size() + 1 == replica.isr().size();
      for (const auto& [key, puller] : pullers_) {
        if (auto pull = puller->report(*partition)) told.pulls.push_back(std::move(*pull));
      }
    }
  }
  co_return reports;
}

rt::Task<std::vector<links::PartitionReport>> LoopLinks::read_back(
    std::vector<links::PartitionReport> reports, std::set<base::TopicId> topics,
    base::Duration age) {
  const base::Instant since = loop().now() - age;
  for (links::PartitionReport& report : reports) {
    if (topics.contains(report.topic_id) && !scope_.stop_requested())
      read_back_.check(report, since, scope_);
  }
  co_return reports;
}

rt::Task<> LoopLinks::stop() {
  Wanted nothing;
  keep_pullers(nothing);
  scope_.stop();
  co_await own_.close();
  co_await scope_.join();
}

}  // namespace moldau::linker
