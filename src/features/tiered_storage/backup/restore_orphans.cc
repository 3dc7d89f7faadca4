#include "backup/restore_orphans.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "backup/backup_file.h"
#include "backup/reports.h"
#include "backup/tiered.h"
#include "base/number_text.h"
#include "base/result.h"
#include "config/link_settings.h"
#include "metadata/deletion_debts.h"
#include "metadata/kafka_tier.h"
#include "tier/names.h"
#include "tiering/debts.h"
#include "tiering/orphans.h"
#include "tiering/rescue.h"

namespace moldau::backup {
namespace {

// Each holds a segment.
constexpr std::size_t kGatheredAtOnce = 2;

class OrphanGathering {
 public:
  OrphanGathering(Job* job, std::string cluster) : job_(job), cluster_(std::move(cluster)) {}
  rt::Task<Outcome<void>> run();
  rt::Task<> learn_from_cluster();
  rt::Task<objects::Result<void>> gather(base::TopicIdPartition id);

 private:
  // A topic as the metadata had it at some time.
  struct Known {
    base::TopicName name;
    config::Values settings;
    bool tiered = false;
    base::Timestamp time{0};
    std::int64_t switches = 0;
  };

  rt::Task<Outcome<void>> learn_from_store();
  rt::Task<Outcome<void>> find_partitions();
  [[nodiscard]] std::optional<tier::Manifest> manifest_in_use(base::TopicId topic,
                                                              tiering::Stored stored) const;
  rt::Task<> gather_nth(std::size_t index);

  Job* job_;
  std::string cluster_;
  std::map<base::TopicId, Known> known_;
  std::set<base::TopicId> deleted_;
  PartitionReports leaders_;
  std::vector<base::TopicIdPartition> partitions_;
};

rt::Task<Outcome<void>> OrphanGathering::learn_from_store() {
  BackupFolder backup_folder = job_->backup_folder(cluster_);
  CO_TRY(co_await backup_folder.list());
  for (const auto& [life, numbers] : backup_folder.lives()) {
    const NewestBackup found = CO_TRY(co_await backup_folder.newest(life));
    if (!found.backup) continue;
    for (const auto& topic : found.backup->topics) {
      deleted_.erase(topic.topic_id);
      known_[topic.topic_id] = {.name = topic.name,
                                .settings = values_of(topic.settings),
                                .tiered = topic.tiered,
                                .time = found.backup->time};
    }
    for (const auto& [id, switches] : tier_switches_in(*found.backup)) {
      if (known_.contains(id)) known_[id].switches = switches;
    }
    deleted_.insert(found.backup->deleted_topics.begin(), found.backup->deleted_topics.end());
  }
  deleted_.merge(CO_TRY(co_await job_->deleted_topics(cluster_)));
  co_return Outcome<void>();
}

rt::Task<> OrphanGathering::learn_from_cluster() {
  const broker::ImagePtr image = job_->node()->image();
  for (const auto& note : metadata::deleted_topic_notes(*image)) deleted_.insert(note.id);
  std::vector<base::TopicId> asked;
  for (const auto& [name, id] : image->topic_names()) {
    const config::Values& settings = image->configs(metadata::ResourceType::kTopic, name);
    const bool tiered = is_tiered(job_->node()->publisher().layers(), name, settings);
    deleted_.erase(id);
    known_[id] = {.name = image->topic(id)->name,
                  .settings = settings,
                  .tiered = tiered,
                  .time = job_->loop().wall_now(),
                  .switches = metadata::tier_switches(*image, id).value_or(0)};
    if (tiered) asked.push_back(id);
  }
  leaders_ = co_await ask_leaders(job_->node(), std::move(asked), false);
}

rt::Task<Outcome<void>> OrphanGathering::find_partitions() {
  const objects::Page topics = CO_TRY(co_await job_->list(tier::cluster_prefix(cluster_)));
  for (const std::string& folder : topics.folders) {
    const base::TopicId id(base::Uuid::parse(folder_name(folder)).value_or(base::Uuid()));
    if (id.is_zero() || deleted_.contains(id)) continue;
    const objects::Page all = CO_TRY(co_await job_->list(folder));
    for (const std::string& one : all.folders) {
      const std::int64_t index = base::parse_integer(folder_name(one)).value_or(-1);
      if (index < 0 || index > INT32_MAX) continue;
      partitions_.push_back({id, base::PartitionIndex(static_cast<std::int32_t>(index))});
    }
  }
  co_return Outcome<void>();
}

// Nothing where the records are deleted, or are the copies of a fork or restore that has not ended.
std::optional<tier::Manifest> OrphanGathering::manifest_in_use(base::TopicId topic,
                                                               tiering::Stored stored) const {
  tier::Manifest& manifest = stored.manifest;
  if (manifest.state == tier::State::kOff || manifest.state == tier::State::kDeleted) return {};
  const bool was_led = manifest.leader_epoch != base::kNoLeaderEpoch;
  const auto found = known_.find(topic);
  if (found == known_.end()) return was_led ? std::optional(std::move(manifest)) : std::nullopt;
  const Known& known = found->second;
  if (!is_lost(manifest) && tiering::is_of_removed_tier(manifest, known.switches)) return {};
  if (was_led && manifest.synced > known.time) return std::move(manifest);
  if (!known.tiered) {
    // The tier was turned on later, or in another life. Without a count only the setting tells.
    const bool turned_off =
        known.switches == 0 &&
        metadata::enables_tier(config::text_at(known.settings, "remote.log.delete.on.disable"));
    return was_led && !turned_off ? std::optional(std::move(manifest)) : std::nullopt;
  }
  // A residency rule that either of them has goes with the records.
  config::Values settings = known.settings;
  if (was_led) settings.insert(manifest.settings.begin(), manifest.settings.end());
  manifest.topic = known.name;
  manifest.settings.assign(settings.begin(), settings.end());
  return std::move(manifest);
}

rt::Task<objects::Result<void>> OrphanGathering::gather(base::TopicIdPartition id) {
  const tiering::Archive archive = job_->archive(tier::partition_prefix(cluster_, id));
  tiering::Stored stored = CO_TRY(co_await load_unless_damaged(job_, &archive));
  const auto unnamed = CO_TRY(co_await unnamed_segments(&archive, stored.manifest));
  if (unnamed.empty()) co_return objects::Result<void>();
  // A leader may have named some of them meanwhile.
  stored = CO_TRY(co_await load_unless_damaged(job_, &archive));
  const std::optional<tier::Manifest> manifest = manifest_in_use(id.topic_id, std::move(stored));
  if (!manifest) co_return objects::Result<void>();
  const PartitionReport& leader = leaders_[id];
  const base::Offset start = std::max(manifest->start, leader.start_offset);
  tiering::OrphanRescue rescue({.loop = &job_->loop(),
                                .store = job_->store(),
                                .limit = job_->limit(),
                                .cluster_id = cluster_,
                                .partition = id.partition,
                                .source = &*manifest});
  for (const tier::ObjectId& object : unnamed) {
    const bool under_way = leader.known && object.writer == leader.leader_epoch &&
                           object.base >= std::max(leader.copied_offset, manifest->end);
    if (under_way) continue;
    const tiering::Orphan orphan = CO_TRY(co_await tiering::read_orphan(&archive, object));
    if (orphan.is_damaged) {
      job_->add({.kind = std::string(word::kDamaged),
                 .subject = tier::object_key(archive.prefix(), object, tier::kBatchesSuffix),
                 .text = "no manifest names it, and only its intact batches can be restored",
                 .unsafe = !job_->request().execute});  // A give-up accepts the loss.
    }
    const auto from = CO_TRY(co_await tiering::first_lacking(&archive, &*manifest, &orphan, start));
    if (from) CO_TRY(co_await rescue.add(&orphan, *from));
  }
  co_return objects::Result<void>();
}

rt::Task<> OrphanGathering::gather_nth(std::size_t index) {
  const auto gathered = co_await gather(partitions_[index]);
  job_->step();
  if (gathered) co_return;
  const objects::Error& error = gathered.error();
  job_->alarm(word::kNotRestored,
              "orphans in " + tier::partition_prefix(cluster_, partitions_[index]),
              error.message + (error.is_damage ? "; put an intact copy back, and" : ";") +
                  " run the restore again");
}

rt::Task<Outcome<void>> OrphanGathering::run() {
  job_->begin_phase("listing partitions");
  CO_TRY(co_await learn_from_store());
  if (tier::rescue_folder(job_->node()->cluster_id()) == tier::rescue_folder(cluster_)) {
    co_await learn_from_cluster();
  }
  CO_TRY(co_await find_partitions());
  job_->begin_phase("looking for orphans", partitions_.size());
  co_await for_each_index(job_, partitions_.size(), kGatheredAtOnce, this,
                          &OrphanGathering::gather_nth);
  co_return Outcome<void>();
}

}  // namespace

rt::Task<objects::Result<tiering::Stored>> load_unless_damaged(Job* job,
                                                               const tiering::Archive* archive) {
  auto stored = co_await archive->load();
  if (stored || !stored.error().is_damage) co_return stored;
  // A download may be what is damaged.
  const std::string key = tier::manifest_key(archive->prefix());
  const objects::Object first = CO_TRY(co_await job->store()->get(key, job->limit()));
  const objects::Object again = CO_TRY(co_await job->store()->get(key, job->limit()));
  const auto decoded = tier::decode<tier::Manifest>(again.bytes.span());
  if (!decoded && (first.bytes != again.bytes || tier::is_intact_manifest(again.bytes.span())))
    co_return stored;
  co_return tiering::Stored{.manifest = decoded.value_or(tier::Manifest()),
                            .version = again.version};
}

rt::Task<objects::Result<std::vector<tier::ObjectId>>> unnamed_segments(
    const tiering::Archive* archive, tier::Manifest manifest) {
  const auto is_given_up = [](const tier::Segment& one) { return one.merges == tier::kGivenUp; };
  bool has_loss = is_lost(manifest) || std::ranges::any_of(manifest.segments, is_given_up);
  for (const tier::PageRef& page : std::exchange(manifest.pages, {})) {
    const auto read = co_await archive->read_page(page);
    if (!read && !tiering::is_loss(read.error())) co_return std::unexpected(read.error());
    if (read) manifest.pages.push_back(page);
    has_loss = has_loss || !read || std::ranges::any_of(read->segments, is_given_up);
  }
  // After a take-over, a loss leaves orphans in the folders of former clusters too.
  std::set<std::string> inherited;
  if (has_loss) inherited = CO_TRY(co_await archive->inherited_prefixes(&manifest));
  const auto keys = CO_TRY(co_await archive->list_orphans(std::move(manifest), inherited));
  std::vector<tier::ObjectId> ids = tiering::segments_among(keys);
  if (!inherited.empty()) std::ranges::sort(ids, {}, &tier::ObjectId::base);
  co_return ids;
}

rt::Task<Outcome<void>> gather_orphans(Job* job) {
  const std::string& from = job->request().from;
  if (!tier::is_rescue_folder(from) || !job->request().topics.empty()) co_return Outcome<void>();
  OrphanGathering gathering(job, from.substr(0, from.rfind('.')));
  co_return co_await gathering.run();
}

rt::Task<Outcome<void>> gather_own_orphans(Job* job, base::TopicIdPartition id) {
  OrphanGathering gathering(job, job->node()->cluster_id());
  co_await gathering.learn_from_cluster();
  co_return outcome_of(co_await gathering.gather(id));
}

std::string how_to_restore_orphans(std::string_view cluster_id) {
  return "`moldau tier restore --from " + tier::rescue_folder(cluster_id) +
         "` brings back the records that only orphans have";
}

}  // namespace moldau::backup
