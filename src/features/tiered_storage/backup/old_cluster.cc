#include "backup/old_cluster.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include <fmt/core.h>

#include "apis/forward.h"
#include "backup/backup_file.h"
#include "backup/cut_plan.h"
#include "backup/restore_cut.h"
#include "backup/tiered.h"
#include "base/number_text.h"
#include "base/result.h"
#include "config/link_settings.h"
#include "config/protection_rules.h"
#include "metadata/reserved_topics.h"
#include "metadata/schemas_topic.h"
#include "tier/names.h"
#include "tiering/debts.h"

namespace moldau::backup {
namespace {

// Where the topic has given up a setting since the backup, the old default is not known.
void take_newer_settings(OldTopic& topic, config::Values settings) {
  for (const auto& [key, value] : std::exchange(topic.settings, std::move(settings))) {
    if (!topic.in_force || topic.settings.contains(key)) continue;
    topic.in_force->erase(key);
    if (key.starts_with("retention.")) topic.in_force->emplace(key, "-1");
  }
}

rt::Task<Outcome<void>> add_chosen_cut(Job* job, OldCluster* old) {
  job->begin_phase("choosing the cut");
  ChosenCut chosen{.matters = true, .held_back = "--latest was given"};
  if (!job->request().latest) chosen = CO_TRY(co_await choose_cut(job, &old->backup));
  report_cut(*job, chosen);
  if (!chosen.cut) co_return Outcome<void>();
  const wire::Cut& cut = old->cut.emplace(std::move(*chosen.cut));
  report_omitted_txn_topics(*job, cut, old->backup);
  std::map<base::TopicId, const wire::Cut::Topic*> listed;
  for (const wire::Cut::Topic& topic : cut.topics) listed[topic.topic_id] = &topic;
  for (StoredTopic& stored : old->topics) {
    if (const wire::Cut::Topic* topic = listed[stored.topic.id]) stored.in_cut = *topic;
  }
  co_return Outcome<void>();
}

class OldClusterReader {
 public:
  explicit OldClusterReader(Job* job)
      : job_(job),
        from_(job->request().from),
        prefix_(tier::cluster_prefix(from_)),
        backups_(job->backup_folder(from_)) {}

  rt::Task<Outcome<std::optional<OldCluster>>> run();

 private:
  struct Candidate {
    StoredTopic stored;
    bool in_store = false;  // it has a folder
    bool deleted = false;
    bool was_led = false;
    std::string problem = {};
  };

  rt::Task<bool> has_records(const NewestBackup* found);
  // False when there are several, and the request names none of them.
  rt::Task<Outcome<bool>> choose_backup();
  rt::Task<Outcome<void>> find_candidates();
  rt::Task<> read_nth(std::size_t index);
  rt::Task<Outcome<void>> read_manifests(Candidate* candidate);
  void take_manifest(Candidate& candidate, const tier::Manifest& manifest) const;
  // Of a topic that the backup lacks. If not, a finding says so.
  [[nodiscard]] bool is_of_this_life(const StoredTopic& stored);
  [[nodiscard]] std::vector<StoredTopic> settle();

  Job* job_;
  std::string from_;
  std::string prefix_;
  BackupFolder backups_;
  NewestBackup chosen_;  // of life 0 when the store has no backup
  LifeTimes lives_;
  wire::TierBackup backup_;
  std::set<base::TopicId> strangers_;  // of other lives, or deleted before the backup
  std::vector<Candidate> candidates_;
};

// A cluster that has deleted all its topics begins a new life, too.
rt::Task<bool> OldClusterReader::has_records(const NewestBackup* found) {
  if (!found->backup) co_return true;
  for (const auto& topic : found->backup->topics) {
    if (!topic.tiered) continue;
    const auto stored = co_await job_->load(from_, {topic.topic_id, base::PartitionIndex(0)});
    if (!stored || stored->manifest.state != tier::State::kDeleted) co_return true;
  }
  co_return false;
}

rt::Task<Outcome<bool>> OldClusterReader::choose_backup() {
  broker::BrokerServices* node = job_->node();
  CO_TRY(co_await backups_.list());
  if (!co_await broker::catch_up(node)) {
    co_return std::unexpected("this broker cannot learn the newest metadata from a controller");
  }
  const std::int32_t wanted = job_->request().life;
  std::vector<NewestBackup> lives;
  std::vector<NewestBackup> without_records;
  for (const auto& [life, numbers] : backups_.lives()) {
    NewestBackup found = CO_TRY(co_await backups_.newest(life));
    bool own = false;
    lives_[life] = base::Timestamp(0);
    if (found.backup) {
      lives_[life] = std::max(found.backup->time, base::Timestamp(0));
      own = from_ == node->cluster_id() &&
            continues(*found.backup, *node->image(), node->image_offset());
      for (const auto& topic : found.backup->topics) strangers_.insert(topic.topic_id);
      strangers_.insert(found.backup->deleted_topics.begin(), found.backup->deleted_topics.end());
    }
    if (own || (wanted >= 0 && wanted != life)) continue;
    const bool worth = co_await has_records(&found);
    (worth ? lives : without_records).push_back(std::move(found));
  }
  if (lives.empty()) lives = std::move(without_records);
  if (lives.size() == 1) chosen_ = std::move(lives.front());
  co_return lives.size() == 1 || (lives.empty() && wanted < 0);
}

rt::Task<Outcome<void>> OldClusterReader::find_candidates() {
  std::map<base::TopicId, Candidate> found;
  for (const auto& topic : backup_.topics) {
    if (metadata::is_internal_topic(topic.name.view()) || !job_->is_about(topic.name)) continue;
    found[topic.topic_id].stored.topic = {
        .id = topic.topic_id,
        .name = topic.name,
        .partitions = std::clamp(topic.partitions, 1, kOldPartitionsMax),
        .replicas = topic.replicas,
        .settings = values_of(topic.settings),
        .in_force = values_of(topic.in_force),
        .tiered = topic.tiered};
  }
  const objects::Page all = CO_TRY(co_await job_->list(prefix_));
  for (const std::string& folder : all.folders) {
    const base::TopicId id(base::Uuid::parse(folder_name(folder)).value_or(base::Uuid()));
    const bool known =
        id.is_zero() || strangers_.contains(id) || job_->node()->image()->topic(id) != nullptr;
    if (known && !found.contains(id)) continue;
    found[id].stored.topic.id = id;
    found[id].in_store = true;
  }
  const std::set<base::TopicId> deleted = CO_TRY(co_await job_->deleted_topics(from_));
  for (auto& [id, candidate] : found) candidate.deleted = deleted.contains(id);
  for (const auto& [id, switches] : tier_switches_in(backup_)) {
    if (found.contains(id)) found[id].stored.switches = switches;
  }
  for (auto& [id, candidate] : found) candidates_.push_back(std::move(candidate));
  co_return Outcome<void>();
}

void OldClusterReader::take_manifest(Candidate& candidate, const tier::Manifest& manifest) const {
  StoredTopic& stored = candidate.stored;
  OldTopic& topic = stored.topic;
  const bool first = topic.name.empty();
  if (first) topic.name = manifest.topic;
  // One that no leader has written has the settings of another topic.
  const bool led = manifest.leader_epoch != base::kNoLeaderEpoch;
  const config::Values settings(manifest.settings.begin(), manifest.settings.end());
  // A change of settings alone leaves `synced` as it is.
  const bool newer =
      manifest.synced > std::max(stored.synced, backup_.time) ||
      (config::protection_of(settings).lock_end && !config::protection_of(topic.settings).lock_end);
  if (led && (newer || (!topic.in_force && !candidate.was_led))) {
    take_newer_settings(topic, settings);
  } else if (led) {
    for (const auto& [key, value] : config::missing_protection(topic.settings, settings)) {
      topic.settings[key] = value;
    }
  }
  candidate.was_led = candidate.was_led || led;
  topic.tiered = true;
  topic.partitions = std::max(topic.partitions, std::min(manifest.partitions, kOldPartitionsMax));
  topic.was_compacted = topic.was_compacted || manifest.compacted_upto > base::Offset(0);
  topic.highest_epoch = std::max(topic.highest_epoch, manifest.highest_epoch());
  stored.bytes += manifest.bytes();
  stored.synced = std::max(stored.synced, manifest.synced);
  stored.written = std::max(stored.written, manifest.synced);
  if (!manifest.segments.empty()) {
    stored.written = std::max(stored.written, manifest.segments.back().last_copied);
  }
  stored.highest_producer_id = std::max(stored.highest_producer_id, manifest.highest_producer_id);
  if (manifest.state == tier::State::kTakenOver) stored.heir = manifest.heir;
}

rt::Task<Outcome<void>> OldClusterReader::read_manifests(Candidate* candidate) {
  OldTopic& topic = candidate->stored.topic;
  if (candidate->in_store) {
    const std::string folder = tier::topic_prefix(from_, topic.id);
    for (const std::string& one : CO_TRY(co_await job_->list(folder)).folders) {
      const std::int64_t index = base::parse_integer(folder_name(one)).value_or(-1);
      if (index < 0 || index >= kOldPartitionsMax) continue;
      topic.partitions = std::max(topic.partitions, static_cast<std::int32_t>(index) + 1);
    }
  }
  const bool tiered_in_backup = topic.tiered;
  bool has_off = false;
  bool off_since_backup = false;  // for all that is known
  for (std::int32_t index = 0; candidate->in_store && index < topic.partitions; ++index) {
    const tiering::Stored stored =
        CO_TRY(outcome_of(co_await job_->load(from_, {topic.id, base::PartitionIndex(index)})));
    if (!stored.version) continue;
    if (stored.manifest.state == tier::State::kDeleted) {
      candidate->deleted = true;
      break;
    }
    if (stored.manifest.state == tier::State::kOff ||
        tiering::is_of_removed_tier(stored.manifest, candidate->stored.switches)) {
      has_off = true;
      const std::int64_t counted = candidate->stored.switches;
      off_since_backup =
          off_since_backup || counted == 0 || tiering::switches_of(stored.manifest) > counted;
      continue;
    }
    take_manifest(*candidate, stored.manifest);
    candidate->stored.ends[static_cast<std::size_t>(index)] = stored.manifest.end;
  }
  // The tier was turned off, and the store has not been emptied yet. That of _schemas is never off.
  const bool left_over = topic.tiered && topic.in_force && !tiered_in_backup &&
                         candidate->stored.written <= backup_.time &&
                         topic.name.view() != metadata::kSchemasTopic;
  if (left_over && candidate->stored.bytes > 0) {
    job_->remark(
        word::kNote, "topic " + topic.name.value(),
        "its objects in " + prefix_ + topic.id.to_string() +
            "/ are older than the backup, in which it is not tiered, so they count as deleted");
  }
  // A topic that was tiered again may have a partition whose leader has not said so yet.
  if (left_over || (has_off && !tiered_in_backup) ||
      (off_since_backup && candidate->stored.ends.empty())) {
    topic.tiered = false;
    candidate->stored.ends.clear();
  }
  co_return Outcome<void>();
}

rt::Task<> OldClusterReader::read_nth(std::size_t index) {
  Candidate& candidate = candidates_[index];
  if (!candidate.deleted) {
    if (auto read = co_await read_manifests(&candidate); !read) candidate.problem = read.error();
  }
  job_->step();
}

bool OldClusterReader::is_of_this_life(const StoredTopic& stored) {
  const std::int32_t life = life_of_topic(stored.written, lives_, chosen_.life);
  if (life == chosen_.life || (life == 0 && !job_->request().topics.empty())) return true;
  const std::string& name = stored.topic.name.value();
  job_->remark(word::kNote, "topic " + name,
               life == 0 ? fmt::format("the one with the id {} is older than the backup, which "
                                       "lacks it, so it counts as deleted; --topic {} restores it",
                                       stored.topic.id.to_string(), name)
                         : fmt::format("the one with the id {} is in no backup, and was written in "
                                       "the time of life {}; --life {} --topic {} restores it",
                                       stored.topic.id.to_string(), life, life, name));
  return false;
}

std::vector<StoredTopic> OldClusterReader::settle() {
  std::map<base::TopicName, StoredTopic> by_name;
  for (Candidate& candidate : candidates_) {
    const OldTopic& topic = candidate.stored.topic;
    const bool in_backup = topic.in_force.has_value();
    if (!topic.name.empty() && !job_->is_about(topic.name)) continue;
    const std::string name = topic.name.empty() ? topic.id.to_string() : topic.name.value();
    if (!candidate.problem.empty()) {
      job_->alarm(word::kNotRestored, "topic " + name, candidate.problem);
    } else if (candidate.deleted && in_backup) {
      job_->remark(word::kNote, "topic " + name, "it was deleted after the backup");
    }
    // Manifests that no leader has written are of a fork or a restore that did not end.
    if (!candidate.problem.empty() || candidate.deleted ||
        (!in_backup && !(candidate.was_led && topic.tiered && is_of_this_life(candidate.stored)))) {
      continue;
    }
    const auto [at, added] = by_name.try_emplace(topic.name, candidate.stored);
    if (added) continue;
    // One that the backup lacks need not be newer: it may have been deleted just before.
    const auto age = [this](const StoredTopic& one) {
      const bool listed = one.topic.in_force.has_value();
      return std::pair(listed ? std::max(one.written, backup_.time) : one.written, listed);
    };
    if (age(candidate.stored) > age(at->second)) std::swap(candidate.stored, at->second);
    job_->remark(
        word::kNote, "topic " + name,
        "another topic of this name, with the id " + topic.id.to_string() + ", counts as deleted");
  }
  std::vector<StoredTopic> topics;
  for (auto& [name, stored] : by_name) topics.push_back(std::move(stored));
  return topics;
}

rt::Task<Outcome<std::optional<OldCluster>>> OldClusterReader::run() {
  job_->begin_phase("reading the backup");
  if (!CO_TRY(co_await choose_backup())) {
    job_->alarm(word::kBackup, "cluster " + from_,
                job_->request().life < 0
                    ? "several clusters have had this id; choose one with --life"
                    : "no other cluster in the store has this id and this life");
    co_return std::nullopt;
  }
  const bool has_backup = chosen_.backup.has_value();
  backup_ = std::exchange(chosen_.backup, std::nullopt).value_or(wire::TierBackup());
  CO_TRY(co_await find_candidates());
  if (chosen_.life == 0 && candidates_.empty()) {
    job_->alarm(word::kBackup, "cluster " + from_,
                from_ == job_->node()->cluster_id()
                    ? "that is this cluster, and the store has no earlier one with its id"
                    : "the store has nothing of it");
    co_return std::nullopt;
  }
  for (const std::string& damage : chosen_.damaged) job_->alarm(word::kDamaged, "backup", damage);
  if (has_backup) {
    job_->result().backups.push_back(summary_of(backup_, chosen_.life, job_->loop().wall_now()));
  } else if (!tier::is_rescue_folder(from_)) {
    job_->alarm(word::kNotRestored, "users, ACLs, quotas and offsets",
                "the store has no backup of the metadata that can be used");
  }
  job_->begin_phase("reading the manifests of topics", candidates_.size());
  co_await for_each_index(job_, candidates_.size(), kStoreCallsAtOnce, this,
                          &OldClusterReader::read_nth);
  std::vector<StoredTopic> topics = settle();
  OldCluster old{
      .has_backup = has_backup, .backup = std::move(backup_), .topics = std::move(topics)};
  if (has_backup) {
    CO_TRY(co_await add_chosen_cut(job_, &old));
    CO_TRY(co_await choose_offsets(job_, &old, &backups_, chosen_));
  }
  if (from_ == job_->node()->cluster_id()) {
    job_->remark(word::kNote, "cluster " + from_,
                 "this cluster has the same id, so both share " + prefix_ +
                     " in the store. Never delete anything there by hand, and give the spare of a "
                     "drill an id of its own");
  }
  co_return old;
}

}  // namespace

rt::Task<Outcome<std::optional<OldCluster>>> read_old_cluster(Job* job) {
  OldClusterReader reader(job);
  co_return co_await reader.run();
}

}  // namespace moldau::backup
