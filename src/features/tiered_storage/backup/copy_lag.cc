#include "backup/copy_lag.h"

#include <algorithm>
#include <chrono>
#include <ranges>
#include <utility>

#include <fmt/core.h>

#include "backup/backup_file.h"
#include "backup/reports.h"
#include "backup/tiered.h"
#include "base/number_text.h"
#include "base/result.h"
#include "config/protection_rules.h"
#include "config/residency.h"
#include "metadata/access_item.h"
#include "metadata/deletion_debts.h"
#include "metadata/era_of.h"
#include "tier/names.h"
#include "tiering/debts.h"

namespace moldau::backup {
namespace {

bool has_policy(const config::Values& settings, std::string_view policy) {
  return config::text_at(settings, "cleanup.policy").contains(policy);
}

// Negative: it keeps all.
std::int64_t kept_by(const config::Values& settings, std::string_view policy,
                     std::string_view key) {
  if (!has_policy(settings, policy)) return -1;
  return base::parse_integer(config::text_at(settings, key)).value_or(-1);
}

// The settings of `there` that guard a topic's records better than those of `here`.
config::Values stricter_settings(const broker::BrokerServices& node, const config::Values& here,
                                 const config::Values& there) {
  const config::Layers& layers = node.publisher().layers();
  config::Values stricter =
      settings_that_keep(settings_in_force(layers, here), settings_in_force(layers, there));
  stricter.merge(config::missing_protection(here, there));
  const auto add = [&](std::string_view key) {
    stricter[std::string(key)] = config::text_at(there, key);
  };
  const config::Protection protection = config::protection_of(there);
  if (protection.is_locked(node.loop0().wall_now()) &&
      protection.lock_end > config::protection_of(here).lock_end) {
    add(config::kRetentionLockKey);
  }
  const auto rule = config::Residency::of_topic(there);
  if (rule.restricts() && !rule.covers(config::Residency::of_topic(here))) {
    add(config::kResidencyKey);
  }
  return stricter;
}

// An empty backup if the store has none. A cluster that was formatted with the same id has neither
// the chain nor a topic in common with this one.
rt::Task<Outcome<wire::TierBackup>> last_backup_of_owner(Job* job, broker::ImagePtr image) {
  BackupFolder backup_folder = job->backup_folder(job->node()->cluster_id());
  CO_TRY(co_await backup_folder.list());
  const base::Uuid chain = metadata::era_of(*image).value_or(config::Era()).chain;
  const auto is_here = [&](const auto& topic) { return image->topic(topic.topic_id) != nullptr; };
  for (const auto& [life, numbers] : backup_folder.lives() | std::views::reverse) {
    NewestBackup last = CO_TRY(co_await backup_folder.newest(life));
    if (last.backup && era_in(*last.backup).value_or(config::Era()).chain != chain &&
        std::ranges::none_of(last.backup->topics, is_here)) {
      continue;
    }
    if (!last.damaged.empty()) {
      co_return std::unexpected(last.damaged.front() +
                                ". Put it back, or move it out of its folder");
    }
    if (last.backup) co_return std::move(*last.backup);
  }
  co_return wire::TierBackup();
}

struct StoreComparison {
  rt::Task<Outcome<void>> run();
  rt::Task<> compare_nth(std::size_t index);
  rt::Task<Outcome<void>> compare_folder(base::TopicId id);
  [[nodiscard]] Outcome<void> compare(const base::TopicIdPartition& id,
                                      const tier::Manifest& manifest);
  void compare_settings(const metadata::Topic& topic, const tier::Manifest& manifest);
  void compare_access();

  Job* job = nullptr;
  broker::ImagePtr image;
  wire::TierBackup backup = {};
  // The settings of the backup's topics, with the defaults of its cluster.
  std::map<base::TopicId, config::Values> backed_up = {};
  std::set<base::TopicId> deleted = {};  // as the store has noted
  std::vector<base::TopicId> folders = {};
  PartitionReports reports = {};
  // What this cluster lacks: a subject, and a clause about it.
  std::set<std::pair<std::string, std::string>> lacks = {};
  Outcome<void> outcome = {};
};

rt::Task<Outcome<void>> StoreComparison::run() {
  const std::string& cluster_id = job->node()->cluster_id();
  std::vector<base::TopicId> own;
  for (const auto& [name, id] : image->topic_names()) {
    if (is_tiered(job->node()->publisher().layers(), name,
                  image->configs(metadata::ResourceType::kTopic, name))) {
      own.push_back(id);
    }
  }
  reports = co_await ask_leaders(job->node(), std::move(own), true);
  backup = CO_TRY(co_await last_backup_of_owner(job, image));
  for (const auto& topic : backup.topics) {
    backed_up[topic.topic_id] = values_of(topic.in_force);
    backed_up[topic.topic_id].merge(values_of(topic.settings));
  }
  if (!backup.cluster_id.empty()) compare_access();
  deleted = CO_TRY(co_await job->deleted_topics(cluster_id));
  const objects::Page all = CO_TRY(co_await job->list(tier::cluster_prefix(cluster_id)));
  for (const std::string& folder : all.folders) {
    if (const auto id = base::Uuid::parse(folder_name(folder))) folders.emplace_back(*id);
  }
  job->begin_phase("comparing the topics with the store", folders.size());
  co_await for_each_index(job, folders.size(), kStoreCallsAtOnce, this,
                          &StoreComparison::compare_nth);
  if (job->stopped()) co_return std::unexpected("the job was stopped");
  co_return outcome;
}

rt::Task<> StoreComparison::compare_nth(std::size_t index) {
  if (auto done = co_await compare_folder(folders[index]); !done) outcome = std::move(done);
  job->step();
}

rt::Task<Outcome<void>> StoreComparison::compare_folder(base::TopicId id) {
  const std::string& cluster_id = job->node()->cluster_id();
  const objects::Page all = CO_TRY(co_await job->list(tier::topic_prefix(cluster_id, id)));
  Outcome<void> compared;
  for (const std::string& folder : all.folders) {
    const std::int64_t index = base::parse_integer(folder_name(folder)).value_or(-1);
    if (index < 0 || index > INT32_MAX) continue;
    const base::TopicIdPartition place{id, base::PartitionIndex(static_cast<std::int32_t>(index))};
    const auto stored = co_await job->load(cluster_id, place);
    // Only the store's owner can give up a damaged manifest, and no leader replaces one.
    if (!stored && stored.error().kind != objects::Error::Kind::kRefused) {
      co_return std::unexpected(stored.error().message);
    }
    if (!stored || !stored->version) continue;
    if (auto done = compare(place, stored->manifest); !done) compared = std::move(done);
  }
  co_return compared;
}

Outcome<void> StoreComparison::compare(const base::TopicIdPartition& id,
                                       const tier::Manifest& manifest) {
  using enum tier::State;
  const bool is_deleted = manifest.state == kDeleted || deleted.contains(id.topic_id);
  const metadata::Topic* topic = image->topic(id.topic_id);
  if (topic == nullptr) {
    // Any other folder is left from an earlier cluster with this id, or from a failed fork.
    const bool is_of_owner =
        backed_up.contains(id.topic_id) ||
        (manifest.synced > backup.time && manifest.leader_epoch != base::kNoLeaderEpoch);
    if (is_of_owner && manifest.state == kLive && !is_deleted) {
      lacks.emplace("topic " + manifest.topic.value(), "the store has it, and this cluster not");
    }
    return {};
  }
  const std::string subject = "topic " + topic->name.value();
  if (manifest.state == kTakenOver) {
    lacks.emplace(subject, "cluster " + manifest.heir + " has taken over its objects");
    return {};
  }
  const std::int64_t switches = metadata::tier_switches(*image, id.topic_id).value_or(0);
  if (is_deleted || tiering::switches_of(manifest) > switches) {
    lacks.emplace(subject, is_deleted ? "the store's owner has deleted it"
                                      : "the store's owner has turned its tier off");
    return {};
  }
  if (manifest.state == kOff) return {};
  const std::string name =
      partition_text(topic->name, static_cast<std::size_t>(id.partition.value()));
  if (image->partition(id) == nullptr) {
    lacks.emplace(name, "the store has this partition, and this cluster not");
    return {};
  }
  if (tiering::is_of_removed_tier(manifest, switches) ||
      !is_tiered(job->node()->publisher().layers(), topic->name.view(),
                 image->configs(metadata::ResourceType::kTopic, topic->name.view()))) {
    lacks.emplace(subject, "the store has its records, and its tier is or was off in this cluster");
    return {};
  }
  compare_settings(*topic, manifest);
  const PartitionReport& leader = reports[id];
  if (leader.local_start_offset < base::Offset(0) || leader.copied_offset < base::Offset(0)) {
    return std::unexpected(name +
                           " has no leader that has compared it with the store. See `moldau "
                           "check`, and run the command again");
  }
  const base::Offset shared =
      manifest.start < manifest.end ? leader.copied_offset : leader.end_offset;
  if (shared < manifest.end) {
    lacks.emplace(name, fmt::format("this cluster lacks the store's offsets {} to {}",
                                    shared.value(), manifest.end.value() - 1));
  }
  return {};
}

// Either of the manifest and the backup may be the newer.
void StoreComparison::compare_settings(const metadata::Topic& topic,
                                       const tier::Manifest& manifest) {
  const config::Values& here = image->configs(metadata::ResourceType::kTopic, topic.name.view());
  config::Values written(manifest.settings.begin(), manifest.settings.end());
  config::Values stricter;
  if (const auto there = backed_up.find(topic.id); there != backed_up.end()) {
    stricter = stricter_settings(*job->node(), here, there->second);
    written.insert(there->second.begin(), there->second.end());
  }
  stricter.merge(stricter_settings(*job->node(), here, written));
  for (const auto& [key, value] : stricter) {
    lacks.emplace("topic " + topic.name.value(),
                  fmt::format("the store has {}={}, and this cluster a laxer setting", key, value));
  }
}

void StoreComparison::compare_access() {
  std::set<std::string> there;
  for (const base::SharedBytes& bytes : backup.access) {
    const auto item = metadata::decode_item(bytes.text());
    if (item && !std::holds_alternative<metadata::QuotaItem>(*item)) {
      there.insert(metadata::item_text(*item));
    }
  }
  for (const auto kind : {metadata::AccessKind::kUsers, metadata::AccessKind::kAcls}) {
    for (const metadata::AccessItem& item : metadata::items_in(*image, kind)) {
      const std::string text = metadata::item_text(item);
      if (there.erase(text) == 0) lacks.emplace(text, "this cluster has it, and the backup not");
    }
  }
  for (const std::string& text : there)
    lacks.emplace(text, "the backup has it, and this cluster not");
}

}  // namespace

config::Values settings_that_keep(const config::Values& here, const config::Values& there) {
  config::Values needed;
  const auto compare = [&](std::string_view policy, std::string_view key) {
    const std::int64_t own = kept_by(here, policy, key);
    const std::int64_t other = kept_by(there, policy, key);
    if (own >= 0 && (other < 0 || other > own)) needed[std::string(key)] = std::to_string(other);
  };
  if (has_policy(here, "compact") && !has_policy(there, "compact")) {
    // The new policy must not put an older retention in force.
    for (const char* key : {"cleanup.policy", "retention.ms", "retention.bytes"}) {
      const std::string_view value = config::text_at(there, key);
      if (value != config::text_at(here, key)) needed[key] = value;
    }
    return needed;
  }
  compare("compact", "delete.retention.ms");
  compare("compact", "min.compaction.lag.ms");
  compare("delete", "retention.ms");
  compare("delete", "retention.bytes");
  return needed;
}

rt::Task<Outcome<bool>> is_behind_store(Job* job) {
  const base::Instant deadline = job->loop().now() + job->patience();
  StoreComparison comparison;
  Outcome<void> compared;
  // The era as a copy may just have begun, and with it an election of each partition.
  do {
    comparison = {.job = job, .image = job->node()->image()};
    compared = co_await comparison.run();
  } while (!compared && co_await job->pause(deadline, std::chrono::seconds(1)));
  if (comparison.lacks.empty() && !compared) {
    co_return std::unexpected("the store was not taken over: " + compared.error());
  }
  for (const auto& [subject, text] : comparison.lacks) job->alarm(word::kBehind, subject, text);
  co_return !comparison.lacks.empty();
}

}  // namespace moldau::backup
