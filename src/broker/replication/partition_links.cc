// A leader's part in links between clusters: it takes copied batches, keeps clients off a topic
// that another cluster writes, gives the writes of a merged table their version, and steps back to
// where a failover has left it.
#include <algorithm>
#include <cstdint>
#include <limits>
#include <string>
#include <utility>
#include <vector>

#include "base/planted.h"
#include "record/linked.h"
#include "replication/partition.h"
#include "replication/replica_manager.h"

namespace moldau::broker {
namespace {

base::Timestamp next_millisecond(base::Timestamp time) {
  return time.value() == std::numeric_limits<std::int64_t>::max() ? time : time + 1;
}

std::string closed_text(const base::TopicName& topic, config::LinkState state) {
  const std::string subject = "The topic " + topic.value();
  if (state == config::LinkState::kFenced) {
    return subject + " is fenced by a switchover: write to the cluster that has taken it over.";
  }
  return subject + " is a read-only mirror (" + std::string(to_string(state)) +
         "): write to its source, or make it writable with moldau link switchover or failover.";
}

}  // namespace

storage::LogOptions Partition::log_options() const {
  storage::LogOptions options = replicas_->log_options(*config_);
  options.tombstones_kept_from = config_->link.tombstones_kept_from(id_.partition);
  return options;
}

bool Partition::admits_client(record::Validated& validated, const ProduceTerms& terms,
                              ProduceOutcome& outcome) {
  record::BatchHeader& header = validated.batch.header;
  const auto refuse = [&](wire::ErrorCode error, std::string message) {
    outcome.error = error;
    outcome.message = std::move(message);
    return false;
  };
  const config::LinkState state = config_->link.state;
  const bool ignored =
      state == config::LinkState::kFenced && base::planted(base::PlantedBug::kFenceIgnored);
  if (state != config::LinkState::kOpen && !ignored) {
    return refuse(wire::ErrorCode::kPolicyViolation, closed_text(topic_, state));
  }
  if (record::is_reserved(header.producer_id)) {
    return refuse(wire::ErrorCode::kInvalidRecord,
                  "The producer id of the batch is reserved for links between clusters.");
  }
  if (!gives_versions()) return true;
  if (header.attributes.transactional()) {
    return refuse(wire::ErrorCode::kPolicyViolation,
                  "The topic " + topic_.value() +
                      " is compacted and merged with other regions, so it takes no transactions: "
                      "a write that is aborted here could have defeated one from there.");
  }
  // The topic became a merged one while the batch was validated; the producer sends it again.
  if (version_floor_ < base::Timestamp(0)) return refuse(wire::ErrorCode::kNotEnoughReplicas, "");
  version_floor_ = std::max(version_floor_, terms.arrived);
  header.attributes.set_timestamp_type(record::TimestampType::kLogAppendTime);
  header.max_timestamp =
      base::planted(base::PlantedBug::kVersionByClockAlone) ? terms.arrived : version_floor_;
  header.crc = record::checksum(header, validated.batch.body.span());
  validated.log_append_time = header.max_timestamp;
  return true;
}

rt::Task<> Partition::load_version_floor() {
  const base::LeaderEpoch epoch = core().leader_epoch();
  const auto newest = co_await log_->offset_for_max_timestamp();
  if (!newest || !is_leader() || core().leader_epoch() != epoch) co_return;
  base::Timestamp latest = newest->value_or(storage::FoundOffset{}).timestamp;
  // Compaction may have taken the newest import, which was a tombstone then.
  const auto& producers = log_->producers().producers();
  for (auto at = producers.lower_bound(record::kResetProducerId);
       at != producers.end() && record::is_reserved(at->first); ++at) {
    latest = std::max(latest, at->second.last_timestamp);
  }
  version_floor_ = std::max(next_millisecond(latest), base::Timestamp(0));
}

rt::Task<> Partition::wait_for_turn(std::uint64_t ticket) {
  while (serving_ticket_ != ticket) co_await turn_.wait();
}

ProduceOutcome Partition::append_copied(std::vector<record::StoredBatch> batches) {
  ProduceOutcome outcome;
  if (!may_append({}, outcome)) return outcome;
  base::Timestamp latest(-1);
  for (record::StoredBatch& batch : batches) {
    batch.header.partition_leader_epoch = core().leader_epoch();
    latest = std::max(latest, batch.header.max_timestamp);
  }
  const auto info = log_->append_as_follower(std::move(batches));
  if (!info) {
    outcome.error = static_cast<wire::ErrorCode>(info.error().code);
    outcome.message = info.error().message;
    append_failed(info.error());
    return outcome;
  }
  if (version_floor_ >= base::Timestamp(0)) {
    version_floor_ = std::max(version_floor_, next_millisecond(latest));
  }
  apply(core().step(replica::Appended{log_->end_offset()}, now()));
  notify_followers(true);
  return outcome;
}

// It leads again in the same epoch. Its followers find that their logs are longer, and follow.
rt::Task<> Partition::rewind(base::Offset end) {
  const Use use(*this);
  apply(core().stop(wire::ErrorCode::kNotLeaderOrFollower));
  state_.step(Event::kTruncate);
  // After a failure the log is as long as before, and the link tries again.
  static_cast<void>(co_await truncate_log({.end = end}));
  state_.step(Event::kTruncated);
  deferred_.reset();
  apply(core().step(replica::LogChanged{log_offsets()}, now()));
  const ImagePtr image = replicas_->image();
  if (const metadata::Partition* registration = image->partition(id_)) {
    set_registration(*registration);
  }
}

}  // namespace moldau::broker
