#include "linker/pull.h"

#include <algorithm>
#include <utility>

#include "replication/partition_copies.h"
#include "wire/link_commands.h"

namespace moldau::linker {

broker::Partition* Pull::writable() const {
  broker::Partition* partition = context->replicas->partitions().find_awake(target.id);
  if (dropped || partition == nullptr || !partition->is_leader() ||
      partition->replica()->leader_epoch() != target.epoch || !partition->log()->prepared() ||
      partition->tails_lost() != tails_lost) {
    return nullptr;
  }
  return sink->fits(*partition) ? partition : nullptr;
}

Pulled<> Pull::append(broker::Partition& partition, std::vector<record::StoredBatch> batches) {
  ASSERT(!dropped);
  ASSERT(partition.id() == target.id);
  ASSERT(partition.is_leader());
  ASSERT(partition.replica()->leader_epoch() == target.epoch);
  if (batches.empty()) return {};
  for (const record::StoredBatch& batch : batches) bytes_since_mark += batch.size();
  const broker::ProduceOutcome outcome =
      broker::Partition::Copies(partition).append(std::move(batches));
  if (outcome.error == wire::ErrorCode::kNone) return {};
  return try_again("It cannot be appended to here: " +
                   (outcome.message.empty() ? wire::to_string(outcome.error) : outcome.message));
}

void Pull::advance(const links::BatchFingerprint& to) {
  last = to;
  cursor = to.end;
}

void Pull::begin_proof() {
  const base::Offset owed_from = target.stored.note.owed_from;
  if (owed_from > last.end) last = {.end = owed_from};
  proving = true;
  past.reset();
  source_start = empty_start = base::kNoOffset;
  cursor = last.identifies() ? last.end - 1 : last.end;
  fetched_epoch = base::kNoLeaderEpoch;
}

links::ImportParameters Pull::import_parameters(const broker::Partition& partition) const {
  // Far from an overflow, whatever delete.retention.ms says.
  const std::int64_t kept = std::min(partition.config().delete_retention.count(), INT64_MAX / 2);
  return {.peer_origin = target.peer_origin(),
          .from = cursor,
          .offset = partition.log()->end_offset(),
          .delete_horizon = context->loop->time_bounds().stamp + kept,
          .keeps_losers = context->link.is_on(wire::link_setting::kConflicts),
          .peer_cluster_id = target.peer_cluster_id};
}

links::SourcePast Pull::past_verdict() const {
  // An older release may have copied later epochs, and have left the witness as it was.
  const bool covers = past && !past->asked.mark.empty() && last.epoch <= past->asked.epoch;
  return covers ? past->verdict : links::SourcePast::kKept;
}

bool Pull::lacks_rule() const {
  if (!past || !past->rule.restricts()) return false;
  const broker::ImagePtr image = context->replicas->image();
  return !past->rule.covers(config::Residency::of_topic(
      image->configs(metadata::ResourceType::kTopic, target.source_name.view())));
}

Pulled<> Pull::go_on(links::Continuity found) {
  const std::optional<links::Stop> stop = target.stored.note.stop;
  if (stop && !links::ends_by_itself(*stop, found)) return std::unexpected(*stop);
  links::CopyNote note = intended();
  // A stop that is on its way may arrive at any time, and then has to hold.
  if (note.stop && !stop) return try_again();
  note.stop.reset();
  if (note.owed_from < base::Offset(0)) {
    note.owed_from = base::Offset(0);
    note.partitions = target.partitions;
  }
  want(std::move(note));
  if (stop) return try_again();
  proving = false;
  cursor = last.end;
  return {};
}

void Pull::want(links::CopyNote note) {
  if (context->is_local()) return;
  if (note == target.stored.note) return wanted.reset();
  wanted = std::move(note);
  context->store_notes();
}

void Pull::take_note(const links::StoredNote& stored) {
  // A rejoin can take the start from a partition whose text stays the same. Only a proof stores a
  // start, and a pull proves on each channel that is new to it.
  if (stored.note.owed_from < base::Offset(0) && !proving && !wanted) channel.reset();
  if (stored.text == target.stored.text) return;
  // What was wanted before a command is out of date.
  if (stored.note != sent || stored.note == wanted) wanted.reset();
  if (target.stored.note.stop && !stored.note.stop) {
    stopped = false;
    problem.clear();
  }
  retry_at = context->loop->now();
}

void Pull::note_epochs(const links::Batches& batches) {
  links::CopyNote note = intended();
  for (const record::BatchView& batch : batches) note.learn_epoch(batch.header());
  want(std::move(note));
}

void Pull::note_witness(const links::Batches& batches) {
  if (!past || past->now.mark.empty() || (batches.empty() && !last.identifies())) return;
  const base::LeaderEpoch copied =
      batches.empty() ? last.epoch : batches.back().header().partition_leader_epoch;
  const links::EpochWitness& known = intended().witness;
  // The source has shown the last batch in spite of a restore, which thus must not count again.
  const bool outlived = past->verdict != links::SourcePast::kKept && known == past->asked;
  if (!outlived && !known.mark.empty() && known.epoch >= std::min(copied, past->now.epoch)) return;
  links::CopyNote note = intended();
  note.witness = past->now;
  want(std::move(note));
}

// The next leader could prove the source only by its leader epoch, which a restore may repeat.
void Pull::note_last_batch() {
  const links::CopyNote& stored = target.stored.note;
  if (last.span == 0 || stored.last.end == last.end || stored.stop || wanted) return;
  const broker::Partition* partition = context->replicas->partitions().find_awake(target.id);
  if (partition == nullptr || !partition->is_leader() ||
      partition->log()->log_start_offset() != last.end) {
    return;
  }
  links::CopyNote note = stored;
  note.last = last;
  want(std::move(note));
}

rt::Task<Pulled<links::Batches>> source_batches(client::Cluster* source, PullRef pull,
                                                base::Offset from, std::int32_t bytes_max) {
  // With a minimum, the source waits a little for a download from its tier.
  WantedBatches wanted{.topic = pull->target.source_name,
                       .topic_id = pull->target.source_id,
                       .partition = pull->target.id.partition,
                       .from = from,
                       .bytes_min = 1,
                       .bytes_max = bytes_max};
  auto batches = co_await fetch_batches(source, std::move(wanted));
  if (batches && !batches->empty()) co_return std::move(*batches);
  co_return try_again("The source has yet to show its batch at offset " +
                      std::to_string(from.value()) + (batches ? "." : ". " + batches.error()));
}

}  // namespace moldau::linker
