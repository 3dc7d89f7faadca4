// All partitions of a loop share one policy. Only a merged table has its own.
#include "linker/append_rules.h"

#include <algorithm>
#include <cstdint>
#include <limits>
#include <string>
#include <utility>

#include "base/assert.h"
#include "base/planted.h"
#include "base/result.h"
#include "config/lineage_settings.h"
#include "config/term_epochs.h"
#include "linker/redirected_consumers.h"
#include "linker/writer_states.h"
#include "links/stored_cut.h"
#include "logstate/refused_batches.h"
#include "record/linked.h"
#include "replication/partition.h"
#include "replication/replica_manager.h"

namespace moldau::linker {
namespace {

base::Timestamp next_millisecond(base::Timestamp time) {
  return time.value() == std::numeric_limits<std::int64_t>::max() ? time : time + 1;
}

// Each cluster's producer ids follow the clock at their own distance. This is 50 days of them.
constexpr std::int64_t kOwnIdsSpan = std::int64_t{1} << 42;

// Its address may have been turned before the promotion.
bool has_run_elsewhere(const metadata::Image& image, const record::BatchHeader& header) {
  if (!header.has_producer_id()) return false;
  if (header.base_sequence > base::Sequence(0)) return true;
  const std::int64_t age = image.producer_ids().next.value() - header.producer_id.value();
  return !record::is_counted(header.producer_id) && (age <= 0 || age > kOwnIdsSpan);
}

class LinkPolicy : public broker::AppendPolicy {
 public:
  explicit LinkPolicy(broker::ReplicaManager& replicas) : replicas_(&replicas) {}

  std::expected<void, Rejection> admit(const broker::Partition& partition,
                                       record::Validated& validated,
                                       base::Timestamp /*arrived*/) override {
    const config::LinkState state = partition.config().link.state;
    const bool ignored =
        state == config::LinkState::kFenced && base::planted(base::PlantedBug::kFenceIgnored);
    const record::BatchHeader& header = validated.batch.header;
    if (state != config::LinkState::kOpen && !ignored) {
      return reject(error_when_closed(partition, header), why_closed(partition));
    }
    if (!refused_.empty() && refused_.overtakes(partition.id(), header, replicas_->loop().now())) {
      return reject(wire::ErrorCode::kNotEnoughReplicas,
                    "An earlier batch of the producer has to come again first.");
    }
    if (record::is_reserved(header.producer_id)) {
      return reject(wire::ErrorCode::kInvalidRecord,
                    "The producer id of the batch is reserved for links between clusters.");
    }
    return {};
  }

  [[nodiscard]] std::string why_closed(const broker::Partition& partition) const override {
    const config::LinkState state = partition.config().link.state;
    if (state == config::LinkState::kOpen) return {};
    const std::string subject = "The topic " + partition.topic().value();
    if (state == config::LinkState::kFenced) {
      return subject +
             " is fenced by a switchover or failover: write to the cluster that has taken it over.";
    }
    return subject + " is a read-only mirror (" + std::string(to_string(state)) +
           "): write to its source, or make it writable with moldau link switchover or failover.";
  }

  [[nodiscard]] bool may_get_foreign_transactions(
      const broker::Partition& partition) const override {
    return partition.config().link.step > 0;
  }

  // A mirror has no transaction of this cluster, and no offset to spare for a marker. A fenced
  // partition without open transactions may have told its last end.
  [[nodiscard]] bool takes_markers(const broker::Partition& partition) const override {
    const config::LinkState state = partition.config().link.state;
    return state == config::LinkState::kOpen ||
           (state == config::LinkState::kFenced &&
            partition.log()->producers().has_open_transactions());
  }

 protected:
  static std::unexpected<Rejection> reject(wire::ErrorCode error, std::string message) {
    return std::unexpected(Rejection{.error = error, .message = std::move(message)});
  }

 private:
  wire::ErrorCode error_when_closed(const broker::Partition& partition,
                                    const record::BatchHeader& header) {
    const broker::ImagePtr image = replicas_->image();
    rt::Loop& loop = replicas_->loop();
    const bool at_rest = partition.config().link.state == config::LinkState::kMirror &&
                         !states_.of(*image, partition.topic()).is_moving(loop.wall_now()) &&
                         !has_run_elsewhere(*image, header);
    if (at_rest || base::planted(base::PlantedBug::kFenceFailsProducers))
      return wire::ErrorCode::kPolicyViolation;
    // The switchover waits for the end of the transaction, so that must not wait for the topic.
    if (header.attributes.transactional()) return txn::kMustAbort;
    refused_.note(partition.id(), header, loop.now());
    return wire::ErrorCode::kNotEnoughReplicas;
  }

  broker::ReplicaManager* replicas_;
  WriterStates states_;
  // By default, producers retry within a second.
  logstate::RefusedBatches refused_{std::chrono::seconds(3)};
};

// It stays with a partition that is no longer a merged table, and then adds no rule.
class MergedTablePolicy final : public LinkPolicy, public broker::PartitionObserver {
 public:
  MergedTablePolicy(broker::ReplicaManager& replicas, broker::Partition& partition)
      : LinkPolicy(replicas), loop_(&replicas.loop()), partition_(&partition) {}

  [[nodiscard]] bool prepared() const override {
    return knows_floor() || !is_merged_table(partition_->config());
  }

  rt::Task<> prepare() override {
    storage::Log* log = partition_->log();
    const base::LeaderEpoch epoch = partition_->replica()->leader_epoch();
    const auto newest = co_await log->offset_for_max_timestamp();
    if (!newest || !partition_->is_leader() || partition_->replica()->leader_epoch() != epoch) {
      co_return;
    }
    base::Timestamp latest = newest->value_or(storage::FoundOffset{}).timestamp;
    // Compaction may have taken the newest import, which was a tombstone then.
    const auto& producers = log->producers().producers();
    for (auto at = producers.lower_bound(record::kResetProducerId);
         at != producers.end() && record::is_reserved(at->first); ++at) {
      latest = std::max(latest, at->second.last_timestamp);
    }
    floor_ = std::max(next_millisecond(latest), base::Timestamp(0));
  }

  std::expected<void, Rejection> admit(const broker::Partition& partition,
                                       record::Validated& validated,
                                       base::Timestamp arrived) override {
    ASSERT(&partition == partition_);
    TRY(LinkPolicy::admit(partition, validated, arrived));
    if (!is_merged_table(partition.config())) return {};
    record::BatchHeader& header = validated.batch.header;
    if (header.attributes.transactional()) {
      return reject(wire::ErrorCode::kPolicyViolation,
                    "The topic " + partition.topic().value() +
                        " is compacted and merged with other regions, so it takes no transactions: "
                        "a write that is aborted here could have defeated one from there.");
    }
    // The topic became a merged one while the batch was validated; the producer sends it again.
    if (!knows_floor()) return reject(wire::ErrorCode::kNotEnoughReplicas, "");
    // The arrival may be stamped by another node's clock that is ahead. Such a version would halt
    // the links and defeat later writes, so the producer's clock decides between that one and ours.
    arrived = std::min(arrived, std::max(loop_->wall_now(), header.base_timestamp));
    floor_ = std::max(floor_, arrived);
    header.attributes.set_timestamp_type(record::TimestampType::kLogAppendTime);
    header.max_timestamp = base::planted(base::PlantedBug::kVersionByClockAlone) ? arrived : floor_;
    header.crc = record::checksum(header, validated.batch.body.span());
    validated.log_append_time = header.max_timestamp;
    return {};
  }

  void copied(base::Timestamp latest) override {
    if (knows_floor()) floor_ = std::max(floor_, next_millisecond(latest));
  }
  void role_changed() override { floor_ = base::kNoTimestamp; }

 private:
  [[nodiscard]] bool knows_floor() const { return floor_ >= base::Timestamp(0); }

  const rt::Loop* loop_;
  broker::Partition* partition_;
  base::Timestamp floor_ = base::kNoTimestamp;  // the lowest version of the next write
};

class AppendRules final : public broker::PartitionFeature {
 public:
  explicit AppendRules(broker::ReplicaManager& replicas)
      : replicas_(&replicas), shared_(replicas), consumers_(replicas) {
    replicas.set_read_policy(consumers_);
  }

  void configure(broker::Partition& partition) override {
    if (partition.attached<MergedTablePolicy>() != nullptr) return;
    if (!is_merged_table(partition.config())) return partition.set_append_policy(shared_);
    auto policy = std::make_unique<MergedTablePolicy>(*replicas_, partition);
    partition.set_append_policy(*policy);
    partition.attach(std::move(policy));
  }

  void adjust_log_options(const broker::Partition& partition,
                          storage::LogOptions& options) const override {
    options.tombstones_kept_from =
        partition.config().link.tombstones_kept_from(partition.id().partition);
    const config::TopicLink& link = partition.config().link;
    if (link.state == config::LinkState::kOpen && link.step == 0) return;
    const broker::ImagePtr image = replicas_->image();
    if (const metadata::Topic* topic = image->topic(partition.id().topic_id)) {
      set_cut(options, *image, links::LocalTopic(*image, *topic), partition.id().partition);
    }
  }

  void add_copy_facts(const broker::Partition& partition, broker::CopyFacts& facts) const override {
    const config::TopicLink& link = partition.config().link;
    const broker::ImagePtr image = replicas_->image();
    const auto& settings = image->configs(metadata::ResourceType::kTopic, partition.topic().view());
    facts.rewinding = link.state == config::LinkState::kRewinding;
    facts.is_copy = facts.rewinding || config::is_copying(link.state);
    // Releases up to 0.21.0 may have noted a rewind only by its epoch.
    facts.may_have_rewound = link.step != 0 && (settings.contains(config::kLineageRewoundKey) ||
                                                settings.contains(config::kRewoundEpochKey));
    if (!facts.rewinding) return;
    // A table is copied afresh, and its side topic has only what lies behind the boundary. Damage
    // may have taken earlier records from the source, and compaction every trace of that.
    const links::TopicState state = links::read_state(settings);
    const auto* phase = state.in<links::Rewinding>();  // The image may be a step ahead.
    facts.copied_from =
        links::offset_at(phase != nullptr ? phase->boundary : state.history.ends,
                         static_cast<std::size_t>(partition.id().partition.value()));
  }

  [[nodiscard]] bool has_copied(const config::Values& topic) const override {
    return !links::link_of(topic).empty();
  }

 private:
  broker::ReplicaManager* replicas_;
  LinkPolicy shared_;
  RedirectedConsumers consumers_;
};

}  // namespace

void set_cut(storage::LogOptions& options, const metadata::Image& image,
             const links::LocalTopic& topic, base::PartitionIndex partition) {
  const links::PartitionCut cut =
      links::cut_of(image, topic, static_cast<std::size_t>(partition.value()))
          .value_or(links::PartitionCut{.end = base::Offset(INT64_MAX)});
  const auto [from, until] = links::retention_pause_of(image, topic);
  options.retention_pause = {.from = from, .until = until};
  if (!config::is_copying(topic.state())) {
    const auto terms = config::term_starts_of(topic.settings(), partition);
    if (!terms.empty()) options.promotion = {terms.back().first_epoch, terms.back().offset};
  }
  options.cut_end = cut.end;
  options.cut_stable =
      base::planted(base::PlantedBug::kStableBeyondCut) ? base::Offset(INT64_MAX) : cut.stable;
}

std::unique_ptr<broker::PartitionFeature> make_append_rules(broker::ReplicaManager& replicas) {
  return std::make_unique<AppendRules>(replicas);
}

}  // namespace moldau::linker
