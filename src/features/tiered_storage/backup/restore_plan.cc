#include "backup/restore_plan.h"

#include <algorithm>
#include <utility>

#include <fmt/core.h>

#include "backup/backup_file.h"
#include "base/number_text.h"
#include "base/planted.h"
#include "base/result.h"
#include "config/link_history.h"
#include "config/link_settings.h"
#include "config/protection.h"
#include "config/rack_settings.h"
#include "config/residency.h"
#include "config/restored_merge.h"
#include "config/term_epochs.h"
#include "link_state/linked_topic.h"
#include "metadata/kafka_tier.h"
#include "metadata/rack_rules.h"
#include "metadata/schemas_topic.h"

namespace moldau::backup {
namespace {

constexpr std::string_view kMinIsrKey = "min.insync.replicas";
// Between the clocks of two brokers. S3 refuses requests from beyond it.
constexpr std::int64_t kClocksApartMaxMs = 900'000;
// In each list of config/restored_merge.h.
constexpr std::size_t kRestoredIdsMax = 100;

metadata::Spread serving_brokers_in(const metadata::Image& image, const config::Residency& rule) {
  std::vector<base::BrokerId> ids;
  for (const auto& [id, broker] : image.brokers()) {
    if (broker.active() && broker.has_uncordoned_dirs() && ids.size() < INT16_MAX &&
        rule.allows(config::region_of_rack(broker.rack))) {
      ids.push_back(id);
    }
  }
  return metadata::spread_of(ids, metadata::racks_in(image));
}

std::int16_t brokers_in(const metadata::Image& image, const config::Residency& rule) {
  return static_cast<std::int16_t>(serving_brokers_in(image, rule).replicas);
}

// The highest value of that minimum of racks or regions with which the brokers can commit.
std::int32_t highest_rack_minimum(std::string_view key, const metadata::Image& image,
                                  const config::Residency& rule) {
  if (!image.elr_enabled()) return 1;
  const metadata::Spread serving = serving_brokers_in(image, rule);
  return std::max(key == config::kMinRacksKey ? serving.racks : serving.regions, 1);
}

void drop_link_keys(config::Values& settings) {
  std::erase_if(settings, [](const auto& setting) { return config::is_link_key(setting.first); });
}

void note_ids(TopicPlan& plan, const OldTopic& old, std::string_view key,
              std::vector<std::string> ids) {
  for (std::string& id : config::split_list(config::text_at(old.settings, key))) {
    ids.push_back(std::move(id));
  }
  ids.resize(std::min(ids.size(), kRestoredIdsMax));
  const std::string list = config::join_list(ids);
  if (!list.empty()) plan.settings[std::string(key)] = list;
}

bool was_merged(const OldTopic& old) {
  return config::topic_link_of(old.settings).merged ||
         old.settings.contains(config::kRestoredIdsKey) ||
         std::ranges::any_of(config::link_readers_of(old.settings), &config::LinkReader::merges);
}

void note_former_merge(TopicPlan& plan, const OldTopic& old) {
  if (!old.tiered || !was_merged(old)) return;
  std::vector<std::string> peers;
  for (const auto& [key, value] : old.settings) {
    if (!key.starts_with(config::kLinkPeerPrefix)) continue;
    // "CLUSTER-ID;TOPIC-ID;CHECKPOINT"
    const std::vector<std::string_view> fields = config::fields_of(value, ';');
    if (fields.size() > 1) peers.emplace_back(fields[1]);
  }
  note_ids(plan, old, config::kRestoredIdsKey, {old.id.to_string()});
  note_ids(plan, old, config::kRestoredPeersKey, std::move(peers));
  plan.changes.emplace_back(
      "links refuse to merge it with its former regions, since records would arrive twice");
}

// A topic that clients could not write stays so. plan_term() gives each its history back.
void plan_links(TopicPlan& plan, const OldTopic& old) {
  const config::TopicLink link = config::topic_link_of(plan.settings);
  if (config::is_copying(link.state) || link.state == config::LinkState::kFenced) return;
  if (link.merged) {
    plan.changes.emplace_back("it was merged with other regions, and is now an ordinary topic");
  } else if (link.state != config::LinkState::kOpen) {
    plan.changes.emplace_back("a link was promoting it; it is now an ordinary topic");
  } else if (!config::link_readers_of(plan.settings).empty()) {
    plan.changes.emplace_back(
        "it gives way to a mirror that was promoted, once a link connects them; a mirror that has "
        "more records stops");
  }
  drop_link_keys(plan.settings);
  note_former_merge(plan, old);
}

// The old cluster may have had more elections than the store tells. A mirror that was promoted
// meanwhile wins, so the restore stays below that one's epochs.
void plan_term_epochs(TopicPlan& plan, const OldTopic& old, const links::Offsets& starts) {
  std::string& epoch = plan.settings[std::string(links::kForkEpochKey)];
  const base::LeaderEpoch lowest =
      std::max(config::term_epoch_of(old.settings),
               base::LeaderEpoch(static_cast<std::int32_t>(
                   std::min<std::int64_t>(base::parse_integer(epoch).value_or(0), INT32_MAX))));
  const std::optional<base::LeaderEpoch> of_promotion = config::first_epoch_after(lowest);
  if (!of_promotion) return;
  const base::LeaderEpoch first(lowest.value() +
                                ((of_promotion->value() - lowest.value()) / 4 * 3));
  epoch = std::to_string(first.value());
  plan.settings[std::string(config::kTermEpochsKey)] =
      config::with_term(config::text_at(old.settings, config::kTermEpochsKey), first, starts);
  plan.settings.erase(std::string(config::kRewoundEpochKey));
}

// A fork has forgotten the producers before it, and so has a restore before release 0.10.0.
void plan_producers(TopicPlan& plan, const OldTopic& old) {
  std::string_view from = config::text_at(old.settings, config::kRestoredProducersKey);
  if (from.empty()) from = config::text_at(old.settings, links::kForkEpochKey);
  plan.settings[std::string(config::kRestoredProducersKey)] = from.empty() ? "0" : from;
}

// Otherwise nobody could delete the topics of a drill.
void drop_lock(TopicPlan& plan, const OldTopic& old) {
  plan.settings.erase(std::string(config::kRetentionLockKey));
  const config::Protection had = config::protection_of(old.settings);
  if (!had.lock_end) return;
  plan.changes.push_back(
      fmt::format("it keeps {}, but not its lock: run `moldau topic lock {} --for {}ms` to lock it",
                  config::kMinRetentionKey, old.name.view(), had.minimum.count()));
}

// The new cluster's defaults must not delete or refuse what the old one's have kept.
void plan_defaults(TopicPlan& plan, const OldTopic& old, const NewCluster& cluster) {
  const config::Values wanted = old.in_force.value_or(
      config::Values{{"cleanup.policy", old.was_compacted ? "compact" : "delete"},
                     {"retention.bytes", "-1"},
                     {"retention.ms", "-1"}});
  const config::Values here = settings_in_force(*cluster.layers, plan.settings);
  for (const auto& [key, value] : wanted) {
    if (config::text_at(here, key) == value || !plan.settings.try_emplace(key, value).second) {
      continue;
    }
    plan.changes.push_back(fmt::format("it has {}={} as its own setting, because {}", key, value,
                                       old.in_force ? "this cluster's default differs"
                                                    : "the old cluster's default is not known"));
  }
}

std::expected<void, std::string> plan_replicas(TopicPlan& plan, const OldTopic& old,
                                               const NewCluster& cluster) {
  const config::Residency rule = config::Residency::of_topic(plan.settings);
  const std::int16_t brokers = brokers_in(*cluster.image, rule);
  if (brokers == 0) {
    return std::unexpected(rule.restricts()
                               ? "no serving broker is in a region that the rule " +
                                     rule.rule_of(old.name.view()) + " allows (broker.rack)"
                               : "no serving broker takes new replicas");
  }
  plan.replicas = std::min(old.replicas, brokers);
  if (plan.replicas < old.replicas) {
    plan.changes.push_back(
        fmt::format("it has {} of its {} replicas, for lack of brokers", brokers, old.replicas));
  }
  if (base::parse_integer(config::text_at(plan.settings, kMinIsrKey)).value_or(0) > brokers) {
    plan.settings[std::string(kMinIsrKey)] = std::to_string(brokers);
    plan.changes.push_back(fmt::format("it has {}={}, for lack of brokers", kMinIsrKey, brokers));
  }
  const metadata::Minimum wanted = metadata::minimum_with(*cluster.image, plan.settings, 1);
  for (const auto& [key, value] : {std::pair(config::kMinRacksKey, wanted.racks),
                                   std::pair(config::kMinRegionsKey, wanted.regions)}) {
    const std::int32_t possible =
        std::min<std::int32_t>(highest_rack_minimum(key, *cluster.image, rule), plan.replicas);
    if (value <= std::max(possible, 1)) continue;
    plan.settings[std::string(key)] = std::to_string(possible);
    plan.changes.push_back(
        fmt::format("it has {}={} instead of {}, which is the most that it can have here", key,
                    possible, value));
  }
  return {};
}

}  // namespace

// A topic that is newer than the last backup of its life was written after that backup, and before
// the next life has written one.
std::int32_t life_of_topic(base::Timestamp written, const LifeTimes& lives, std::int32_t restored) {
  const auto own = lives.find(restored);
  if (own == lives.end() || own->second <= base::Timestamp(0) || written <= base::Timestamp(0)) {
    return restored;
  }
  std::pair<base::Timestamp, std::int32_t> before(base::Timestamp(0), 0);
  for (const auto& [life, time] : lives) {
    if (time <= written) before = std::max(before, std::pair(time, life));
  }
  const bool by_slow_clock = written < own->second &&
                             own->second.value() - written.value() <= kClocksApartMaxMs &&
                             written.value() - before.first.value() > kClocksApartMaxMs;
  return by_slow_clock ? restored : before.second;
}

std::expected<void, std::string> check_store_region(const base::TopicName& topic,
                                                    const config::Values& settings,
                                                    const std::string& region) {
  const config::Residency rule = config::Residency::of_topic(settings);
  if (rule.allows(region)) return {};
  return std::unexpected("the store is in " + config::region_text(region) +
                         " (moldau.tier.region), which the rule " + rule.rule_of(topic.view()) +
                         " does not allow");
}

std::expected<TopicPlan, std::string> plan_topic(const OldTopic& old, const NewCluster& cluster) {
  TopicPlan plan{.settings = old.settings};
  std::erase_if(plan.settings, [&](const auto& setting) {
    const std::string& key = setting.first;
    return key.starts_with("moldau.fork.") || key.ends_with(".throttled.replicas") ||
           (!old.tiered && (key.starts_with("remote.") || key.starts_with("local.retention.")));
  });
  if (old.tiered) {
    TRY(check_store_region(old.name, old.settings, cluster.store_region));
    // A registry has its topic compacted, and so tiered, whatever the default is.
    if (old.name.view() == metadata::kSchemasTopic &&
        !old.settings.contains(metadata::kRemoteStorageKey)) {
      plan.settings.try_emplace("cleanup.policy", "compact");
    }
    plan.settings[std::string(metadata::kRemoteStorageKey)] = "true";
    plan.settings[std::string(links::kForkEpochKey)] =
        std::to_string(std::int64_t{old.highest_epoch.value()} + 1);
  }
  if (!cluster.takes_over || base::planted(base::PlantedBug::kRestoreDropsLock)) {
    drop_lock(plan, old);
  }
  plan_links(plan, old);
  plan_defaults(plan, old, cluster);
  TRY(plan_replicas(plan, old, cluster));
  return plan;
}

void end_mirroring(TopicPlan& plan) {
  if (!config::is_copying(config::topic_link_of(plan.settings).state)) return;
  drop_link_keys(plan.settings);
  plan.changes.emplace_back(
      "it is a mirror no more: its source lacks the markers that abort its open transactions");
}

void plan_term(TopicPlan& plan, const OldTopic& old, links::Restore restore) {
  // Without records it is as good as a new topic to a merge.
  if (!old.tiered && (!links::has_state(old.settings) || was_merged(old))) return;
  restore.ends.resize(static_cast<std::size_t>(old.partitions), base::Offset(0));
  restore.takes_over = restore.takes_over && old.tiered;
  links::note_restore(plan.settings, old.settings, restore);
  if (old.tiered) plan_producers(plan, old);
  if (old.tiered && !config::is_copying(config::topic_link_of(plan.settings).state)) {
    plan_term_epochs(plan, old, restore.ends);
  }
}

std::string value_for_all_brokers(const std::string& key, const std::string& value,
                                  const metadata::Image& image) {
  if (!config::is_rack_minimum_key(key)) return value;
  const metadata::Minimum wanted = metadata::stored_minimum({{key, value}}, {});
  const std::int32_t possible = highest_rack_minimum(key, image, {});
  return std::max(wanted.racks, wanted.regions) > possible ? std::to_string(possible) : value;
}

std::string why_not_for_all_brokers(std::string_view key, std::string_view value,
                                    const metadata::Image& image, bool has_topics) {
  if (key.starts_with("moldau.tier.")) return "it is about the old cluster's store";
  const bool counts_brokers = key == kMinIsrKey || key.contains("replication.factor");
  if (counts_brokers && base::parse_integer(value).value_or(0) > brokers_in(image, {})) {
    return "this cluster has too few brokers";
  }
  if (has_topics && key.starts_with("log.")) {
    return "it would change the topics that this cluster already had";
  }
  return "";
}

}  // namespace moldau::backup
