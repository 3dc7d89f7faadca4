// `moldau tier status` and `tier sync`, and the list of the clusters in the store.
#include <algorithm>
#include <chrono>
#include <utility>

#include <fmt/core.h>

#include "apis/forward.h"
#include "backup/backup_file.h"
#include "backup/close_topics.h"
#include "backup/copies.h"
#include "backup/coverage.h"
#include "backup/job.h"
#include "backup/restore_cut.h"
#include "backup/take_over.h"
#include "backup/tiered.h"
#include "base/planted.h"
#include "base/result.h"
#include "metadata/reserved_topics.h"
#include "metadata/schemas_topic.h"
#include "replication/topic_lookup.h"
#include "tier/names.h"
#include "tiering/tier.h"

namespace moldau::backup {
namespace {

// A status shall come soon, also when the store is away.
constexpr base::Duration kStatusPatience = std::chrono::seconds(5);

void tell_partitions(Job& job, const Goals& goals) {
  const broker::ImagePtr image = job.node()->image();
  for (const auto& [id, goal] : goals) {
    const metadata::Topic* topic = image->topic(id.topic_id);
    if (topic == nullptr) continue;
    const bool known = goal.last.known;
    job.result().partitions.push_back(
        {.topic = topic->name,
         .partition_index = id.partition,
         .start_offset = known ? goal.last.start_offset : base::kNoOffset,
         .copied_offset = known ? goal.last.copied_offset : base::kNoOffset,
         .end_offset = known ? goal.last.end_offset : base::kNoOffset,
         .stored_bytes = goal.last.stored_bytes,
         .bytes_behind = goal.last.bytes_behind,
         .ms_behind = goal.last.ms_behind});
  }
}

void tell_untiered(Job& job) {
  const broker::ImagePtr image = job.node()->image();
  for (const auto& [name, id] : image->topic_names()) {
    if (metadata::is_internal_topic(name) || !job.is_about(image->topic(id)->name) ||
        is_tiered(job.node()->publisher().layers(), name,
                  image->configs(metadata::ResourceType::kTopic, name))) {
      continue;
    }
    job.remark(word::kNotTiered, name, "a restore brings it back without its records");
  }
}

rt::Task<Outcome<void>> tell_backup(Job* job) {
  objects::Limit limit = job->limit();
  limit.timeout = std::min(limit.timeout, kStatusPatience);
  broker::BrokerServices* node = job->node();
  BackupFolder backup_folder(job->loop(), *job->store(), node->cluster_id(), limit);
  CO_TRY(co_await backup_folder.list());
  const NewestBackup found = CO_TRY(co_await own_backup(node, &backup_folder));
  for (const std::string& damage : found.damaged) job->alarm(word::kDamaged, "backup", damage);
  const bool expected = has_tiered_topic(*node->image(), node->publisher().layers());
  if (!found.backup) {
    job->alarm(word::kBackup, "metadata",
               expected ? "the store has no backup of this cluster yet; run moldau tier sync"
                        : "no topic is tiered, and the store has no backup of this cluster");
    co_return Outcome<void>();
  }
  auto& told = job->result().backups.emplace_back(
      summary_of(*found.backup, found.life, job->loop().wall_now()));
  told.own = true;
  // A sync has yet to copy the records of its cut.
  if (job->request().command == std::to_underlying(wire::TierCommand::kStatus)) {
    co_await look_at_cut(job, &*found.backup);
  }
  // The writer leaves a backup in place while nothing changes.
  if (told.age_ms > sync_time(*node)) {
    const auto responses = co_await ask_brokers(node, {});
    for (const wire::ReportTierResponse& one : responses) {
      if (one.backed_up <= told.time) continue;
      told.time = told.offsets_time = one.backed_up;
      const base::Milliseconds64 age(std::max(job->loop().wall_now(), told.time) - told.time);
      if (told.cut_age_ms >= age && told.cut_age_ms <= told.age_ms + kStatusPatience)
        told.cut_age_ms = age;
      told.age_ms = age;
    }
  }
  const base::Milliseconds64 offsets_age(job->loop().wall_now().value() -
                                         told.offsets_time.value());
  if (told.age_ms > overdue_after(*node)) {
    job->alarm(word::kBackup, "metadata",
               expected ? "its backup is older than moldau.tier.sync.ms; moldau check says why"
                        : "its backup is old: brokers write none while no topic is tiered");
  } else if (offsets_age > overdue_after(*node)) {
    job->alarm(word::kBackup, "offsets",
               "some are older than moldau.tier.sync.ms: a group coordinator does not respond");
  }
  co_return Outcome<void>();
}

rt::Task<> tell_rescued(Job* job) {
  objects::Limit limit = job->limit();
  limit.timeout = std::min(limit.timeout, kStatusPatience);
  const std::string folder = tier::rescue_folder(job->node()->cluster_id());
  const auto found = co_await job->store()->list({.prefix = folder + "/"}, limit);
  if (!found || found->entries.empty()) co_return;
  job->remark(word::kNote, folder,
              "leaders or a restore have set records aside in this folder of the store. Bring them "
              "back with "
              "moldau tier restore --from " +
                  folder +
                  (metadata::registry_is_on(*job->node()->image())
                       ? ". Those of _schemas then need moldau schema import"
                       : ""));
}

// The offsets of a transaction count when its marker has come, which is after EndTxn's response.
rt::Task<> await_offsets_in_transactions(Job* job) {
  const broker::ImagePtr image = job->node()->image();
  const metadata::Topic* topic = image->topic(broker::kOffsetsTopic);
  if (topic == nullptr) co_return;
  Goals goals;
  for (const auto& [index, partition] : topic->partitions) {
    goals[{.topic_id = topic->id, .partition = index}].name =
        partition_text(topic->name, static_cast<std::size_t>(index.value()));
  }
  job->begin_phase("waiting for transactions that commit offsets", goals.size());
  for (const base::TopicIdPartition& id : co_await await_goals(job, &goals, Reach::kStable)) {
    const Goal& goal = goals.at(id);
    job->alarm(word::kBehind, goal.name,
               goal.last.known
                   ? "a transaction with offsets of its groups has no marker yet, so the backup "
                     "may lack them; moldau txn list shows it"
                   : "it has no leader that is ready, so the backup may lack offsets that "
                     "transactions have committed");
  }
}

rt::Task<> sync_backup(Job* job, BackupWriter* writer) {
  job->begin_phase("backing up the metadata and the groups' offsets");
  const base::Instant deadline = job->loop().now() + job->patience();
  const broker::ImagePtr before = job->node()->image();
  Outcome<std::vector<std::int32_t>> silent;
  do {
    silent = co_await writer->write(job->limit());
  } while ((!silent || !silent->empty()) && co_await job->pause(deadline, std::chrono::seconds(2)));
  if (!silent) {
    job->alarm(word::kBackup, "metadata", silent.error());
    co_return;
  }
  for (const std::int32_t index : *silent) {
    job->alarm(word::kBehind, fmt::format("__consumer_offsets-{}", index),
               "its coordinator does not respond, so the backup has its groups' older offsets");
  }
  if (auto told = co_await tell_backup(job); !told)
    job->alarm(word::kStore, "backup", told.error());
  // Older disks learn of a deletion from the manifests, not from the backup.
  if (!tier_of(*job->node()).ownership().is_held) co_await close_deleted_topics(job, before);
}

// The transactions that the sync has waited for lie behind the cut of its first backup.
rt::Task<> sync_cut(Job* job, BackupWriter* writer) {
  if (!writer->last_cuts().matters && writer->last_cuts().problem.empty()) co_return;
  job->begin_phase("backing up a cut");
  const base::Instant deadline = job->loop().now() + job->patience();
  std::string problem;
  do {
    const auto written = co_await writer->write(job->limit());
    problem = written ? writer->last_cuts().problem : written.error();
  } while (!problem.empty() && co_await job->pause(deadline, std::chrono::seconds(2)));
  if (problem.empty()) co_return;
  job->alarm(word::kBehind, "transactions", "the backup has no new cut of them: " + problem);
}

// A leader with nothing to copy goes by the manifest that it remembers.
struct ManifestProof {
  rt::Task<> read_nth(std::size_t index);

  Job* job = nullptr;
  std::vector<std::pair<base::TopicIdPartition, Goal>> copied;
  bool store_failed = false;  // it would take its time for each partition
};

rt::Task<> ManifestProof::read_nth(std::size_t index) {
  if (store_failed) co_return;
  const base::TopicIdPartition id = copied[index].first;
  const Goal& goal = copied[index].second;
  const auto stored = co_await job->load(job->node()->cluster_id(), id);
  job->step();
  if (job->node()->image()->topic(id.topic_id) == nullptr) co_return;
  if (!stored) {
    store_failed = store_failed || stored.error().kind != objects::Error::Kind::kRefused;
    job->alarm(word::kStore, goal.name, stored.error().message);
  } else if (auto shortfall = shortfall_of(*job, goal, *stored)) {
    // Both commands vouch that no restore brings deleted records.
    if (!std::exchange(shortfall->unsafe, true)) shortfall->kind = word::kBehind;
    job->add(std::move(*shortfall));
  }
}

}  // namespace

rt::Task<Outcome<void>> report_status(Job* job) {
  job->begin_phase("asking the leaders");
  if (report_store_ownership(*job)) co_return Outcome<void>();
  ManifestProof proof{.job = job};
  if (auto told = co_await tell_backup(job); !told) {
    job->alarm(word::kStore, "backup", told.error());
    proof.store_failed = true;
  } else {
    co_await tell_rescued(job);
  }
  Goals goals = tiered_partitions(*job);
  std::vector<base::TopicId> topics;
  for (const auto& [id, goal] : goals) {
    if (id.partition == base::PartitionIndex(0)) topics.push_back(id.topic_id);
  }
  PartitionReports reports = co_await ask_leaders(job->node(), std::move(topics), false);
  for (auto& [id, goal] : goals) {
    goal.last = std::move(reports[id]);
    goal.offset = goal.last.end_offset;
    if (goal.last.known && goal.last.problem.empty()) proof.copied.emplace_back(id, goal);
    if (!goal.last.known) {
      job->alarm(word::kUnknown, goal.name, why_behind(goal));
    } else if (!goal.last.problem.empty()) {
      job->alarm(word::kBehind, goal.name, why_behind(goal));
    } else if (goal.last.stable_offset < goal.offset) {
      job->remark(word::kTransaction, goal.name,
                  fmt::format("nothing from offset {} on is copied until a transaction has ended",
                              goal.last.stable_offset.value()));
    }
  }
  co_await for_each_index(job, proof.copied.size(), kStoreCallsAtOnce, &proof,
                          &ManifestProof::read_nth);
  tell_partitions(*job, goals);
  tell_untiered(*job);
  co_return Outcome<void>();
}

// A transaction that was committed before the sync may get its markers after it has begun. So the
// goals are taken a second time, when those are written. The offsets are read before both: none of
// them is then beyond the records and their markers, not even in a topic that its group writes.
rt::Task<Outcome<void>> sync_cluster(Job* job, BackupWriter* writer) {
  if (!co_await broker::catch_up(job->node())) {
    job->alarm(word::kUnknown, "metadata", "this broker may not know the newest topics");
  }
  co_await await_store_ownership(job);
  if (job->request().take_over && !CO_TRY(co_await take_over_store(job))) co_return Outcome<void>();
  if (report_store_ownership(*job)) co_return Outcome<void>();
  co_await await_offsets_in_transactions(job);
  co_await sync_backup(job, writer);
  Goals first = tiered_partitions(*job);
  job->begin_phase("waiting for leaders and open transactions", first.size());
  const auto held = co_await await_goals(job, &first, Reach::kStable);
  if (held.empty()) co_await sync_cut(job, writer);
  Goals goals = first;
  for (auto& [id, goal] : goals) goal.offset = base::kNoOffset;
  // There is no use in waiting for these again.
  Goals late;
  for (const base::TopicIdPartition& id : held) {
    late.insert(goals.extract(id)).position->second.offset = first.at(id).offset;
  }
  job->begin_phase("copying partitions", goals.size());
  std::vector<base::TopicIdPartition> behind = co_await await_goals(job, &goals, Reach::kCopied);
  for (const auto& [id, goal] : late) job->alarm(word::kBehind, goal.name, why_behind(goal));
  for (const base::TopicIdPartition& id : behind) {
    if (base::planted(base::PlantedBug::kSyncIgnoresLag)) continue;
    job->alarm(word::kBehind, goals.at(id).name, why_behind(goals.at(id)));
  }
  ManifestProof proof{.job = job};
  for (const auto& [id, goal] : goals) {
    if (!std::ranges::binary_search(behind, id)) proof.copied.emplace_back(id, goal);
  }
  job->begin_phase("reading the manifests", proof.copied.size());
  co_await for_each_index(job, proof.copied.size(), kStoreCallsAtOnce, &proof,
                          &ManifestProof::read_nth);
  goals.merge(late);
  if (job->request().take_over) co_await tell_rescued(job);
  tell_partitions(*job, goals);
  tell_untiered(*job);
  co_return Outcome<void>();
}

rt::Task<Outcome<void>> list_clusters(Job* job) {
  job->begin_phase("listing the clusters in the store");
  broker::BrokerServices* node = job->node();
  const objects::Page all = CO_TRY(co_await job->list(""));
  for (const std::string& folder : all.folders) {
    const std::string id = folder_name(folder);
    // The store may hold what is not ours.
    if (!objects::is_key(id)) continue;
    BackupFolder backup_folder = job->backup_folder(id);
    CO_TRY(co_await backup_folder.list());
    if (backup_folder.lives().empty() && id != node->cluster_id()) {
      job->remark(word::kNote, id,
                  tier::is_rescue_folder(id) ? "this folder has records that were set aside"
                                             : "this folder has no backup of metadata");
    }
    for (const auto& [life, numbers] : backup_folder.lives()) {
      const NewestBackup found = CO_TRY(co_await backup_folder.newest(life));
      for (const std::string& damage : found.damaged) job->remark(word::kDamaged, id, damage);
      if (!found.backup) continue;
      auto& told = job->result().backups.emplace_back(
          summary_of(*found.backup, life, job->loop().wall_now()));
      told.own = told.cluster_id == node->cluster_id() &&
                 continues(*found.backup, *node->image(), node->image_offset());
      co_await look_at_cut(job, &*found.backup);
    }
  }
  co_return Outcome<void>();
}

}  // namespace moldau::backup
