#include "backup/way_back.h"

#include <algorithm>
#include <utility>
#include <vector>

#include <fmt/core.h>

#include "backup/backup_file.h"
#include "backup/cut_plan.h"
#include "backup/cut_tail.h"
#include "backup/restore.h"
#include "backup/restore_cut.h"
#include "base/result.h"
#include "tier/names.h"

namespace moldau::backup {
namespace {

base::Offset listed_end(const WayBack& way, const base::TopicIdPartition& id) {
  const auto topic = way.in_cut.find(id.topic_id);
  const auto index = static_cast<std::size_t>(id.partition.value());
  const bool listed = topic != way.in_cut.end() && index < topic->second.ends.size();
  return listed ? topic->second.ends[index] : base::Offset(0);
}

// How much of the original's history each partition has after the take-over.
struct Arrival {
  rt::Task<> check_nth(std::size_t index);

  Job* job = nullptr;
  const WayBack* way = nullptr;
  Ends needs;
  std::vector<base::TopicIdPartition> partitions;
  PartitionReports reports;
  RestoredTopics topics;
  bool lacks_records = false;  // below the cut
  bool lacks_commits = false;
  Outcome<void> outcome;
};

rt::Task<> Arrival::check_nth(std::size_t index) {
  const base::TopicIdPartition id = partitions[index];
  if (!outcome) co_return;
  const auto stored = co_await job->load(job->node()->cluster_id(), id);
  const tier::Manifest manifest = stored ? stored->manifest : tier::Manifest();
  const auto at_cut = co_await way->end_for(job, {id, manifest});
  job->step();
  if (!stored || !at_cut) {
    const objects::Error& error = stored ? at_cut.error() : stored.error();
    // A damaged manifest must not bar the take-over of all other partitions.
    if (error.kind != objects::Error::Kind::kRefused) outcome = std::unexpected(error.message);
    co_return;
  }
  const PartitionReport& leader = reports[id];
  RestoredTopic& topic = topics.at(id.topic_id);
  const auto place = static_cast<std::size_t>(id.partition.value());
  if (manifest.state != tier::State::kLive) {
    // The original has deleted the objects, so the log will start at its first local record.
    const bool deleted = manifest.state != tier::State::kTakenOver;
    topic.partitions.at(place).start_offset =
        deleted ? leader.local_start_offset : leader.start_offset;
    co_return;
  }
  // A log that has taken no batch of its own goes on to the cut when the new era begins.
  const bool parted =
      leader.local_start_offset >= base::Offset(0) && leader.copied_offset < leader.end_offset;
  const base::Offset end = std::max(leader.copied_offset, parted ? base::Offset(0) : *at_cut);
  // A log that has no batch in common with the store keeps what its disk has.
  const bool keeps_own = parted && leader.copied_offset <= manifest.start;
  const base::Offset start =
      std::max(leader.start_offset,
               keeps_own ? std::min(manifest.start, leader.local_start_offset) : manifest.start);
  topic.partitions.at(place) = {.start_offset = start,
                                .end_offset = end,
                                .uncut_end = end < manifest.end ? manifest.end : base::kNoOffset};
  lacks_records = lacks_records || end < std::min(listed_end(*way, id), manifest.end);
  // A log that has yet to go on, as that of an added partition, may find a transaction open at the
  // cut whose records compaction has passed. It then takes all that the store has.
  const bool may_pass_cut = end > *at_cut || leader.copied_offset < end;
  if (end < needs[id]) {
    lacks_commits = true;
    job->remark(
        word::kTransaction, partition_text(topic.name, place),
        fmt::format(
            "it is known to have the original's records only below offset {}, and the cut needs "
            "{}. So transactions can be torn, and all groups keep the offsets of the disks",
            end.value(), needs[id].value()));
  } else if (*at_cut < manifest.end &&
             manifest.compacted_upto > (may_pass_cut ? manifest.start : end)) {
    job->remark(
        word::kTransaction, partition_text(topic.name, place),
        "it is compacted and does not end at the cut, so its last transactions can be torn");
  }
}

void tell_later_topics(Job& job, const WayBack& way, const Rules& inherited) {
  const broker::ImagePtr image = job.node()->image();
  for (const auto& topic : way.old.backup.topics) {
    if (!topic.tiered || image->topic(topic.topic_id) != nullptr ||
        inherited.topics.contains(topic.topic_id)) {
      continue;
    }
    job.remark(word::kNotRestored, "topic " + topic.name.value(),
               fmt::format("it is newer than these disks. `moldau tier restore --from {} --life "
                           "{} --topic {}` brings it back",
                           job.node()->cluster_id(), way.life, topic.name.view()));
  }
}

}  // namespace

rt::Task<objects::Result<base::Offset>> WayBack::end_for(Job* job,
                                                         tiering::Original::Resumption log) const {
  const tier::Manifest& manifest = log.manifest;
  const config::Values settings(manifest.settings.begin(), manifest.settings.end());
  // The readers of a mirror stop at the cut of its link.
  if (!old.cut || config::is_copying(config::topic_link_of(settings).state)) co_return manifest.end;
  StoredTopic topic{.topic = {.name = manifest.topic, .settings = settings, .in_force = settings}};
  if (const auto at = in_cut.find(log.id.topic_id); at != in_cut.end()) topic.in_cut = at->second;
  const TailTerms terms{&old, &topic, static_cast<std::size_t>(log.id.partition.value()),
                        tier::partition_prefix(job->node()->cluster_id(), log.id)};
  const base::Offset end = CO_TRY(co_await find_end_at_cut(job, terms, manifest, log.from));
  // Disks that are newer than the cut may have that transaction committed elsewhere. A log that
  // goes on would abort it, so it is left to its coordinator.
  const bool stays = log.in_transaction && end < manifest.end &&
                     log.from >= std::max(listed_end(*this, log.id), manifest.start);
  co_return stays ? log.from : end;
}

rt::Task<Outcome<WayBack>> find_way_back(Job* job, NewestBackup last) {
  if (!last.backup) co_return WayBack();
  WayBack way{.old = {.has_backup = true, .backup = std::move(*last.backup)}, .life = last.life};
  ChosenCut chosen = CO_TRY(co_await choose_cut(job, &way.old.backup));
  if (chosen.matters) way.held_back = std::move(chosen.held_back);
  if (!chosen.cut) co_return way;
  for (const wire::Cut::Topic& topic : chosen.cut->topics) way.in_cut[topic.topic_id] = topic;
  way.old.cut = std::move(chosen.cut);
  co_return way;
}

rt::Task<Outcome<bool>> end_way_back(Job* job, const WayBack* way, const Rules* inherited,
                                     PartitionReports reports) {
  const OldCluster& old = way->old;
  if (!old.cut && (!old.has_backup || !way->held_back.empty())) {
    job->remark(word::kTransaction, job->store()->url(),
                "it has no cut of the original, so transactions can be torn: " +
                    (old.has_backup ? way->held_back : "it has no backup"));
  }
  tell_later_topics(*job, *way, *inherited);
  Arrival arrival{
      .job = job, .way = way, .needs = old.cut ? needs_of(*old.cut, old.backup) : Ends()};
  const broker::ImagePtr image = job->node()->image();
  for (const auto& [id, report] : reports) {
    const metadata::Topic* topic = image->topic(id.topic_id);
    if (topic == nullptr) continue;
    RestoredTopic& restored = arrival.topics
                                  .try_emplace(topic->id, topic->id, topic->name,
                                               static_cast<std::int32_t>(topic->partitions.size()))
                                  .first->second;
    restored.partitions.resize(topic->partitions.size());
    arrival.partitions.push_back(id);
  }
  arrival.reports = std::move(reports);
  job->begin_phase("comparing the partitions with the original's cut", arrival.partitions.size());
  co_await for_each_index(job, arrival.partitions.size(), kStoreCallsAtOnce, &arrival,
                          &Arrival::check_nth);
  if (job->stopped()) co_return std::unexpected("the job was stopped");
  CO_TRY(std::move(arrival.outcome));
  // A broker that has started late has found the era as a copy, which counts as a step.
  const config::Era disks = inherited->era;
  const config::Era original = era_in(old.backup).value_or(disks);
  const bool same_era = disks.is_copy || disks.id.is_zero() || disks.id == original.id;
  const bool backup_is_older = same_era && original.step < disks.step - (disks.is_copy ? 1 : 0);
  // The consumers of another owner may have been those of a staging cluster.
  const bool all = same_era && !was_held(old.backup) && !arrival.lacks_records;
  Raised raised = all ? Raised::kAllGroups : Raised::kTransactionalGroups;
  if (backup_is_older || arrival.lacks_commits) raised = Raised::kNoGroup;
  co_return co_await raise_offsets(job, &old, &arrival.topics, raised);
}

}  // namespace moldau::backup
