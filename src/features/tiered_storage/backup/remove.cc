// `moldau tier remove`: deletes the objects in one folder of the store that no cluster uses. It
// never follows a manifest into another folder, whose cluster may still read what was taken over.
#include <algorithm>
#include <chrono>
#include <map>
#include <utility>

#include <fmt/core.h>

#include "backup/backup_file.h"
#include "backup/job.h"
#include "base/result.h"
#include "base/text.h"
#include "config/protection.h"
#include "tier/names.h"
#include "wire/tier_restore_note.h"

namespace moldau::backup {
namespace {

// A cluster that runs writes several backups in this time, even if it is idle.
constexpr base::Milliseconds64 kQuietBeforeRemoval = std::chrono::hours(24);
// A restore that has created no topic by then was abandoned.
constexpr base::Milliseconds64 kRestoreLastsMax = std::chrono::days(7);

// A manifest gets a new hold before a backup does. One that no leader has written has the settings
// of another topic.
base::Milliseconds64 protected_age_of(const tier::Manifest& manifest) {
  const bool has_records =
      manifest.state == tier::State::kLive || manifest.state == tier::State::kTakenOver;
  if (!has_records || manifest.leader_epoch == base::kNoLeaderEpoch) return base::Milliseconds64(0);
  return config::protection_of({manifest.settings.begin(), manifest.settings.end()})
      .protected_age();
}

class Removal {
 public:
  explicit Removal(Job* job)
      : job_(job),
        from_(job->request().from),
        prefix_(tier::cluster_prefix(from_)),
        owner_(tier::is_rescue_folder(from_) ? from_.substr(0, from_.rfind('.')) : from_),
        unmatched_(job->request().topics) {}

  rt::Task<Outcome<void>> run();

 private:
  struct Folder {
    std::string prefix;
    std::string subject = "metadata";
    std::string user = {};             // the cluster for which it stays
    std::string_view protection = {};  // a clause that says why else it stays
    std::size_t objects = 0;
    std::uint64_t bytes = 0;
    bool has_records = false;
    objects::Entry newest = {};
  };

  [[nodiscard]] bool is_own() const {
    return tier::cluster_prefix(owner_) == tier::cluster_prefix(job_->node()->cluster_id());
  }
  [[nodiscard]] bool is_younger(const objects::Entry& entry, base::Milliseconds64 age) const {
    return entry.modified > job_->loop().time_bounds().earliest - age.count();
  }
  rt::Task<Outcome<bool>> has_marker(std::string cluster_id);
  // Counts or deletes the folder's objects, except for this cluster's backups.
  rt::Task<Outcome<void>> walk(Folder* folder, bool deletes);
  rt::Task<> delete_nth(std::size_t index);
  rt::Task<Outcome<void>> find_restores(std::string cluster_id);
  rt::Task<Outcome<void>> find_protection();
  rt::Task<Outcome<void>> add_topic(base::TopicId id, bool is_heir);
  rt::Task<Outcome<void>> plan();
  void refuse_if_young(const Folder& folder);

  Job* job_;
  std::string from_;
  std::string prefix_;
  std::string owner_;                             // the cluster that writes into the folder
  std::vector<base::TopicName> unmatched_;        // of the request
  std::string own_backups_;                       // how their keys begin
  std::map<std::string, std::string> restorers_;  // by the folder of a topic
  std::map<base::TopicId, base::Milliseconds64> protected_ages_;
  bool knows_topics_ = false;  // the last backup of each generation could be read
  std::vector<Folder> folders_;
  bool is_whole_ = true;  // no topic of another cluster stays
  bool refused_ = false;
  std::vector<objects::Entry> batch_;
  Outcome<void> deleted_;
};

rt::Task<Outcome<bool>> Removal::has_marker(std::string cluster_id) {
  auto found = co_await job_->store()->size(tier::marker_key(cluster_id), job_->limit());
  if (found || found.error().kind == objects::Error::Kind::kAbsent) co_return found.has_value();
  co_return std::unexpected(std::move(found.error().message));
}

rt::Task<> Removal::delete_nth(std::size_t index) {
  if (!deleted_) co_return;
  auto removed = co_await job_->store()->remove(batch_[index].key, job_->limit());
  if (!removed) deleted_ = outcome_of(std::move(removed));
  job_->step();
}

rt::Task<Outcome<void>> Removal::walk(Folder* folder, bool deletes) {
  objects::ListRequest request{.prefix = folder->prefix};
  do {
    objects::Page page = CO_TRY(outcome_of(co_await job_->store()->list(request, job_->limit())));
    request.from = std::move(page.next);
    batch_ = std::move(page.entries);
    std::erase_if(batch_, [this](const auto& one) { return one.key.starts_with(own_backups_); });
    for (const objects::Entry& entry : batch_) {
      ++folder->objects;
      folder->bytes += entry.size;
      folder->has_records = folder->has_records || tier::parse_object_key(entry.key).has_value();
      if (entry.modified >= folder->newest.modified) folder->newest = entry;
    }
    if (!deletes) continue;
    // The cluster may have started since the plan was made.
    refuse_if_young(*folder);
    if (refused_)
      co_return std::unexpected("a cluster has just written " + folder->newest.key +
                                ", so the removal has stopped");
    co_await for_each_index(job_, batch_.size(), kStoreCallsAtOnce, this, &Removal::delete_nth);
  } while (!request.from.empty() && deleted_ && !job_->stopped());
  if (job_->stopped()) co_return std::unexpected("the job was stopped");
  co_return deleted_;
}

// A restore writes its note before it touches a topic, and the note outlasts a lost manifest.
rt::Task<Outcome<void>> Removal::find_restores(std::string cluster_id) {
  const std::string folder = tier::cluster_prefix(cluster_id) + "restores/" + prefix_;
  const objects::Page notes = CO_TRY(co_await job_->list(folder));
  for (const objects::Entry& entry : notes.entries) {
    const auto object = CO_TRY(outcome_of(co_await job_->store()->get(entry.key, job_->limit())));
    const auto note = from_object<wire::TierRestoreNote>(object.bytes);
    if (!note || note->attempts.empty() ||
        std::ranges::any_of(note->attempts, &wire::TierRestoreNote::Attempt::take_over) ||
        (!note->attempts.back().creating && is_younger(entry, kRestoreLastsMax))) {
      restorers_[prefix_ + entry.key.substr(folder.size()) + "/"] = cluster_id;
    }
  }
  co_return Outcome<void>();
}

// A cluster that seems to have ended may only be stopped, and its duty to keep records outlasts it.
rt::Task<Outcome<void>> Removal::find_protection() {
  BackupFolder backups = job_->backup_folder(owner_);
  CO_TRY(co_await backups.list());
  knows_topics_ = !backups.lives().empty();
  for (const auto& [life, numbers] : backups.lives()) {
    const NewestBackup newest = CO_TRY(co_await backups.newest(life));
    knows_topics_ = knows_topics_ && newest.backup && newest.damaged.empty();
    if (!newest.backup) continue;
    for (const wire::TierBackup::Topic& topic : newest.backup->topics) {
      protected_ages_[topic.topic_id] =
          config::protection_of(values_of(topic.settings)).protected_age();
    }
  }
  co_return Outcome<void>();
}

// `is_heir`: the folder's cluster has restored topics, whose objects may lie elsewhere.
rt::Task<Outcome<void>> Removal::add_topic(base::TopicId id, bool is_heir) {
  Folder folder{.prefix = tier::topic_prefix(from_, id)};
  folder.user = restorers_[folder.prefix];
  const base::TopicName id_text(id.to_string());
  base::TopicName name = id_text;
  bool is_live = false;
  bool has_manifest = false;
  bool has_damage = false;
  const auto listed = protected_ages_.find(id);
  base::Milliseconds64 age =
      listed == protected_ages_.end() ? base::Milliseconds64(0) : listed->second;
  const objects::Page partitions = CO_TRY(co_await job_->list(folder.prefix));
  for (const std::string& prefix : partitions.folders) {
    const auto stored = co_await job_->archive(prefix).load();
    if (!stored && !stored.error().is_damage) co_return std::unexpected(stored.error().message);
    has_damage = has_damage || !stored;
    if (!stored || !stored->version) continue;
    has_manifest = true;
    const tier::Manifest& manifest = stored->manifest;
    age = std::max(age, protected_age_of(manifest));
    if (!manifest.topic.empty()) name = manifest.topic;
    is_live = is_live || manifest.state == tier::State::kLive;
    if (manifest.state != tier::State::kTakenOver || !folder.user.empty()) continue;
    if (CO_TRY(co_await has_marker(manifest.heir))) folder.user = manifest.heir;
  }
  if (!job_->is_about(name) && !job_->is_about(id_text)) co_return Outcome<void>();
  std::erase_if(unmatched_, [&](const auto& one) { return one == name || one == id_text; });
  CO_TRY(co_await walk(&folder, false));
  // Older disks of this cluster learn from the manifests that a topic is deleted.
  if (folder.objects == 0 || (is_own() && from_ == owner_ && !folder.has_records && !is_live))
    co_return Outcome<void>();
  // Without records it is still needed as a link in a chain of take-overs.
  if (!folder.has_records && !is_heir) folder.user.clear();
  const bool is_known =
      has_manifest || (knows_topics_ && (listed != protected_ages_.end() || !has_damage));
  if (folder.has_records && age.count() > 0 && is_younger(folder.newest, age)) {
    folder.protection = "its cluster has protected it with a hold or a minimum";
  } else if (folder.has_records && !is_known) {
    folder.protection = "neither a manifest nor the last backup tells whether it is protected";
  }
  folder.subject = "topic " + name.value();
  folders_.push_back(std::move(folder));
  co_return Outcome<void>();
}

void Removal::refuse_if_young(const Folder& folder) {
  if (refused_ || folder.objects == 0 || !is_younger(folder.newest, kQuietBeforeRemoval)) return;
  refused_ = true;
  job_->alarm(word::kStore, from_,
              folder.newest.key +
                  " is not known to be older than 24 hours, so a cluster may be using this folder. "
                  "Run the command a day after that cluster's last write");
}

rt::Task<Outcome<void>> Removal::plan() {
  const objects::Page clusters = CO_TRY(co_await job_->list(""));
  for (const std::string& folder : clusters.folders)
    CO_TRY(co_await find_restores(folder_name(folder)));
  CO_TRY(co_await find_protection());
  Folder rescued{.prefix = tier::cluster_prefix(tier::rescue_folder(from_))};
  CO_TRY(co_await walk(&rescued, false));
  if (rescued.has_records) {
    job_->remark(word::kNote, rescued.prefix,
                 "these rescued records stay. `moldau tier remove " + tier::rescue_folder(from_) +
                     "` shows them");
  }
  const objects::Page all = CO_TRY(co_await job_->list(prefix_));
  const bool is_heir = std::ranges::count(all.folders, prefix_ + "restores/") > 0;
  std::vector<Folder> metadata;
  for (const std::string& prefix : all.folders) {
    const std::string name = folder_name(prefix);
    if (const auto id = base::Uuid::parse(name)) {
      if (job_->node()->image()->topic(base::TopicId(*id)) != nullptr) continue;
      CO_TRY(co_await add_topic(base::TopicId(*id), is_heir));
    } else if (!is_own() || name == "backups" || name == "forks" || name == "restores") {
      // The copies of a fork or restore that is under way may have their originals' times.
      Folder folder{.prefix = prefix};
      CO_TRY(co_await walk(&folder, false));
      refuse_if_young(folder);
      if (!is_own() || name == "backups") metadata.push_back(std::move(folder));
    }
  }
  if (from_ != owner_) {
    Folder backups{.prefix = tier::cluster_prefix(owner_) + "backups/"};
    CO_TRY(co_await walk(&backups, false));
    refuse_if_young(backups);
  }
  // An heir with the same id goes with the folder, unless something keeps that.
  is_whole_ =
      job_->request().topics.empty() && std::ranges::all_of(folders_, [this](const Folder& one) {
        return one.protection.empty() && (one.user.empty() || (one.user == from_ && !is_own()));
      });
  if (is_whole_) folders_.insert(folders_.end(), metadata.begin(), metadata.end());
  co_return Outcome<void>();
}

rt::Task<Outcome<void>> Removal::run() {
  job_->begin_phase("looking for clusters that use the objects");
  broker::BrokerServices* node = job_->node();
  CO_TRY(co_await job_->check_may_delete());
  // A rescue folder outlasts the removal of its cluster.
  const bool has_rescued = from_ != owner_ && !CO_TRY(co_await job_->list(prefix_)).folders.empty();
  if (!has_rescued && !CO_TRY(co_await has_marker(owner_))) {
    co_return std::unexpected("the store has no cluster " + owner_ +
                              "; moldau tier restore lists its clusters");
  }
  BackupFolder backup_folder = job_->backup_folder(node->cluster_id());
  CO_TRY(co_await backup_folder.list());
  own_backups_ = backup_folder.keys_of(CO_TRY(co_await own_backup(node, &backup_folder)).life);
  CO_TRY(co_await plan());
  std::erase_if(folders_, [this](const Folder& one) {
    if (is_whole_ || (one.user.empty() && one.protection.empty())) return one.objects == 0;
    job_->alarm(
        word::kNote, one.subject,
        one.prefix + " stays, and the metadata with it: " +
            (one.user.empty()
                 ? std::string(one.protection) +
                       ". If the records may go, delete that folder with the store's own tools"
                 : "cluster " + one.user + " has taken it over, or is restoring it"));
    return true;
  });
  for (const Folder& folder : folders_) refuse_if_young(folder);
  for (const base::TopicName& name : unmatched_) {
    job_->alarm(word::kUnknown, "topic " + name.value(),
                prefix_ +
                    " has no such topic, or it is this cluster's. Leave out --topic and --execute "
                    "to list what can be removed");
  }
  if ((refused_ && job_->request().execute) || !unmatched_.empty()) co_return Outcome<void>();
  std::size_t count = 0;
  for (const Folder& folder : folders_) {
    count += folder.objects;
    if (!refused_) job_->count("bytes", folder.bytes);
    job_->remark(
        word::kRemove, folder.subject,
        fmt::format("{} with {} bytes in {}{}", base::counted(folder.objects, "object"),
                    folder.bytes, folder.prefix,
                    folder.has_records ? ", which may be the last copy of its records" : ""));
  }
  if (refused_) co_return Outcome<void>();
  job_->count("objects", count);
  if (!job_->request().execute) co_return Outcome<void>();
  job_->audit(fmt::format("began to remove {} of {} from the store", base::counted(count, "object"),
                          from_));
  job_->begin_phase("removing objects", count);
  for (Folder& folder : folders_) CO_TRY(co_await walk(&folder, true));
  if (!is_whole_ || is_own()) co_return Outcome<void>();
  // The marker goes last, so that a removal which has failed can be repeated.
  CO_TRY(outcome_of(co_await job_->store()->sweep(prefix_, kQuietBeforeRemoval, job_->limit())));
  co_return outcome_of(co_await job_->store()->remove(tier::marker_key(from_), job_->limit()));
}

}  // namespace

rt::Task<Outcome<void>> remove_objects(Job* job) {
  Removal removal(job);
  co_return co_await removal.run();
}

}  // namespace moldau::backup
