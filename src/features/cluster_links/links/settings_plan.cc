#include "links/settings_plan.h"

#include <algorithm>
#include <array>
#include <map>
#include <utility>

#include "base/number_text.h"
#include "base/planted.h"
#include "config/protection_rules.h"
#include "config/rack_settings.h"
#include "config/table.h"
#include "links/protection_plan.h"
#include "links/residency_plan.h"
#include "metadata/default_copies.h"
#include "metadata/rack_rules.h"
#include "wire/link_commands.h"
#include "wire/link_remarks.h"

namespace moldau::links {
namespace {

using SettingNames = std::vector<std::string>;

// They decide what is kept, so a default of this cluster must not stand in for the source's.
constexpr std::array<std::string_view, 4> kAlwaysMirrored = {
    "cleanup.policy", "retention.ms", "retention.bytes", "delete.retention.ms"};
// Clients notice them, so the mirror overrides a default of its brokers that the source lacks.
constexpr std::array<std::string_view, 7> kSeenByClients = {"max.message.bytes",
                                                            "max.decompressed.message.bytes",
                                                            "message.timestamp.type",
                                                            "message.timestamp.before.max.ms",
                                                            "message.timestamp.after.max.ms",
                                                            "min.compaction.lag.ms",
                                                            "max.compaction.lag.ms"};
// A link learns it only to name it: this cluster may have too few brokers for the source's value.
constexpr std::string_view kMinInSync = "min.insync.replicas";
// They are about a cluster's own brokers and disks.
constexpr std::array<std::string_view, 7> kNeverMirrored = {
    kMinInSync,
    "unclean.leader.election.enable",
    "leader.replication.throttled.replicas",
    "follower.replication.throttled.replicas",
    "preallocate",
    "flush.messages",
    "flush.ms"};
// A higher value keeps more, and a negative one keeps all.
constexpr std::array<std::string_view, 4> kRetentionLimits = {
    "retention.ms", "retention.bytes", "delete.retention.ms", "min.compaction.lag.ms"};
// Under another policy the same limit deletes other records, so these change together.
constexpr std::array<std::string_view, 5> kCleanupSettings = {
    "cleanup.policy", "retention.ms", "retention.bytes", "min.compaction.lag.ms",
    "max.compaction.lag.ms"};

bool lists_setting(const auto& names, std::string_view key) {
  return std::ranges::count(names, key) > 0;
}

bool is_mirrored_key(std::string_view key) {
  const config::Key* known = config::find_key(config::Scope::kTopic, key);
  return known != nullptr && known->honoured() && !lists_setting(kNeverMirrored, key) &&
         !config::is_link_key(key) && !key.starts_with("moldau.fork.") &&
         // A mirror follows these only upwards.
         !config::is_protection_key(key) &&
         // Each cluster has its own racks.
         !config::is_rack_key(key) &&
         // Each cluster has its own store, or none.
         !key.starts_with("remote.") && !key.starts_with("local.retention.") &&
         // They ask the cluster's own registry. One without the schemas would refuse every record
         // after a failover.
         !key.starts_with("moldau.schema.") && key != config::kResidencyKey;
}

// The controller would refuse the whole step, even a failover, that takes such a setting away.
bool is_needed_by_lock(const config::Values& settings, std::string_view key) {
  return (key == config::kTimestampTypeKey || key == config::kBackdatingKey) &&
         config::protection_of(settings).lock_end.has_value();
}

// The source's limits delete protected records unless its holds and its minimum come with them.
bool decides_cleanup(std::string_view key) {
  return lists_setting(kCleanupSettings, key) || concerns_protection(key);
}

SettingNames own_settings_of(const LinkSpec& link) {
  return config::split_list(link.get(wire::link_setting::kOwnSettings));
}

std::string setting_in(const config::Values& values, std::string_view key) {
  if (const auto found = values.find(key); found != values.end()) return found->second;
  const config::Key* known = config::find_key(config::Scope::kTopic, key);
  return std::string(known == nullptr ? "" : known->default_value.text);
}

std::string setting_here(const Situation& situation, const LocalTopic& topic,
                         std::string_view key) {
  return setting_in(topic.settings().contains(key) ? topic.settings() : situation.defaults, key);
}

// An entry of MirrorState::defaults, up to its cluster id.
std::string default_entry(std::string_view key, std::string value) {
  std::ranges::replace(value, ',', '+');
  return std::string(key) + "=" + value + "@";
}

// The id of the cluster from whose defaults a topic in that state has the value.
std::optional<std::string> origin_of_default(const TopicState& state, std::string_view key,
                                             const std::string& value) {
  const std::string stem = default_entry(key, value);
  for (const std::string& entry : state.mirror.defaults) {
    if (entry.starts_with(stem)) return entry.substr(stem.size());
  }
  return std::nullopt;
}

// `after` has the settings that the mirror is about to have, and `taken` those from the source.
void note_defaults(TopicState& next, const config::Values& after, const config::Values& taken,
                   const SourceTopic& source) {
  std::vector<std::string> entries;
  for (const auto& [key, value] : after) {
    if (config::is_link_key(key)) continue;
    std::optional<std::string> origin = source.cluster_id;
    if (!taken.contains(key)) {
      origin = origin_of_default(next, key, value);
    } else if (source.settings.contains(key) && !source.defaulted.contains(key)) {
      origin = origin_of_default(source.state, key, value);
    } else if (auto first = origin_of_default(source.state, "-" + key, value)) {
      origin = std::move(first);
    }
    if (origin) entries.push_back(default_entry(key, value) + *origin);
  }
  next.mirror.defaults = std::move(entries);
}

bool keeps_less(std::string_view key, std::string_view value, std::string_view than) {
  const auto limit = [key](std::string_view text) {
    const auto parsed = config::parse_value(*config::find_key(config::Scope::kTopic, key), text);
    const std::int64_t* number = parsed ? std::get_if<std::int64_t>(&*parsed) : nullptr;
    return number == nullptr || *number < 0 ? INT64_MAX : *number;
  };
  return lists_setting(kRetentionLimits, key) && limit(value) < limit(than);
}

// A default of its brokers is the cluster's only until somebody sets another value for the topic.
bool is_of_source_cluster(const SourceTopic& source, std::string_view key) {
  const SettingNames& own = source.state.mirror.own_settings;
  return lists_setting(own, key) ||
         lists_setting(own, std::string(key) + "=" + setting_in(source.settings, key));
}

bool has_to_keep(const Situation& situation, const LocalTopic& topic, const SourceTopic& source,
                 std::string_view key) {
  // The controller refuses a maximum below the minimum.
  const std::string_view limit = key == "max.compaction.lag.ms" ? "min.compaction.lag.ms" : key;
  return is_of_source_cluster(source, key) ||
         keeps_less(limit, setting_in(source.settings, key), setting_here(situation, topic, limit));
}

// Whether the source's policy brings "delete", or "compact", to a topic that lacks it.
bool gains_policy(const Situation& situation, const LinkSpec& link, const LocalTopic& topic,
                  const SourceTopic& source, std::string_view word) {
  constexpr std::string_view kKey = "cleanup.policy";
  return !lists_setting(own_settings_of(link), kKey) && !is_of_source_cluster(source, kKey) &&
         setting_in(source.settings, kKey).contains(word) &&
         !setting_here(situation, topic, kKey).contains(word);
}

void note_tombstones(TopicState& next, const SourceTopic& source, bool differs) {
  next.mirror.tombstones_ms.reset();
  if (!differs || !source.compacted()) return;
  const auto told = base::parse_integer(setting_in(source.settings, "delete.retention.ms"));
  // The codec reads no higher number.
  if (told) next.mirror.tombstones_ms = std::clamp<std::int64_t>(*told, 0, INT64_MAX / 4);
}

// They are ordinary settings, so they outlast a failover, and take_settings() replaces them as soon
// as it can. What the link leaves to this cluster stays.
Change keep_all_records(const LinkSpec& link, const LocalTopic& mirror) {
  Change change = mirror.change();
  const SettingNames own = own_settings_of(link);
  const auto follows = [&](std::string_view key) {
    return !lists_setting(own, key) && !lists_setting(mirror.stored().mirror.kept_settings, key);
  };
  const auto hold = [&](std::string_view key, std::string_view value) {
    if (follows(key) && config::text_at(mirror.settings(), key) != value) set(change, key, value);
  };
  const bool compacted = config::text_at(mirror.settings(), "cleanup.policy").contains("compact");
  hold("retention.ms", "-1");
  hold("retention.bytes", "-1");
  if (!follows("retention.ms") || !follows("retention.bytes")) {
    hold("cleanup.policy", compacted ? "compact" : "");
  }
  if (!compacted) return change;
  hold("min.compaction.lag.ms", std::to_string(INT64_MAX));
  hold("max.compaction.lag.ms", std::to_string(INT64_MAX));
  return change;
}

// The cleanup settings, each other setting, and the link's own state with the residency rule.
std::vector<Change> independent_parts(const Change& whole) {
  std::map<std::string_view, Change> named;
  for (const auto& setting : whole.settings) {
    std::string_view name = setting.name;
    if (decides_cleanup(name)) name = kCleanupSettings.front();
    const auto [part, is_new] = named.try_emplace(is_mirrored_key(name) ? name : "~last", whole);
    if (is_new) part->second.settings.clear();
    part->second.settings.push_back(setting);
  }
  std::vector<Change> parts;
  for (auto& [name, part] : named) parts.push_back(std::move(part));
  return parts;
}

}  // namespace

bool is_mirrored_setting(std::string_view key, std::string_view value, bool is_default) {
  const bool protects = key == config::kHoldsKey || key == config::kMinRetentionKey;
  if (!is_mirrored_key(key) && key != kMinInSync && !protects) return false;
  if (is_default && !lists_setting(kAlwaysMirrored, key)) return false;
  // An older Kafka takes values that this version refuses.
  return config::parse_value(*config::find_key(config::Scope::kTopic, key), value).has_value();
}

void take_settings(Change& change, TopicState& next, const Situation& situation,
                   const LinkSpec& link, const LocalTopic* mirror, const SourceTopic& source) {
  const config::Values none;
  const config::Values& stored = mirror == nullptr ? none : mirror->settings();
  const SettingNames own = own_settings_of(link);
  SettingNames& kept = next.mirror.kept_settings;
  std::erase_if(kept, [&](const std::string& key) {
    return mirror == nullptr || !has_to_keep(situation, *mirror, source, key);
  });
  // A lock would make the source's minimum final, also a mistyped one.
  const bool locked = config::protection_of(stored).is_locked(situation.now) &&
                      !base::planted(base::PlantedBug::kLinkRaisesLock);
  const auto follows = [&](std::string_view key) {
    if (is_needed_by_lock(stored, key) || (locked && key == config::kMinRetentionKey)) return false;
    return key != kMinInSync && !lists_setting(own, key) && !lists_setting(kept, key);
  };

  note_tombstones(next, source, follows("cleanup.policy") && !follows("delete.retention.ms"));

  config::Values wanted = source.settings;
  next.mirror.own_settings = own;
  for (const auto& [key, value] : situation.defaults) {
    if (key == kMinInSync || wanted.contains(key) || value == setting_in({}, key)) continue;
    if (lists_setting(kSeenByClients, key)) {
      wanted[key] = setting_in({}, key);
    } else if (!lists_setting(kAlwaysMirrored, key)) {
      next.mirror.own_settings.push_back(key + "=" + value);
    }
  }

  std::erase_if(wanted, [&](const auto& one) { return !follows(one.first); });
  raise_protection(change, stored, wanted);
  note_source_protection(change, stored, wanted);
  std::erase_if(wanted, [](const auto& one) { return config::is_protection_key(one.first); });
  for (const auto& [key, value] : wanted) {
    const auto now = stored.find(key);
    if (now != stored.end() && now->second == value) continue;
    set(change, key, value);
    // A shorter retention deletes like a trim, so it explains no gap until the mirror has caught up
    // again. A table needs that time to tell whether it has missed tombstones.
    if (mirror != nullptr && key.starts_with("retention.") && !source.compacted() &&
        keeps_less(key, value, setting_here(situation, *mirror, key)))
      next.mirror.synced.reset();
  }
  for (const auto& [key, value] : stored) {
    if (!follows(key) || !is_mirrored_key(key) || wanted.contains(key)) continue;
    // An operator may turn a feature on for the mirror alone, and no link takes that back.
    if (key.starts_with("moldau.")) {
      next.mirror.own_settings.push_back(key + "=" + value);
    } else {
      set(change, key, std::nullopt);
    }
  }
  note_defaults(next, settings_after(stored, change), wanted, source);
  take_rule(change, next, link, source, stored);
}

void drop_copied_defaults(Change& change, TopicState& next, const Situation& situation,
                          const LocalTopic& mirror) {
  if (situation.defaults.empty()) return;
  std::vector<std::string> entries;
  for (const auto& [key, value] : mirror.settings()) {
    const auto origin = origin_of_default(next, key, value);
    if (!origin || is_needed_by_lock(mirror.settings(), key)) continue;
    const std::string own = setting_in(situation.defaults, key);
    // A cluster that was set up again under its old id has not written this topic.
    const bool returns = origin == situation.cluster_id && next.mirror.since;
    if (value == own || (returns && key != "cleanup.policy" && !keeps_less(key, own, value))) {
      set(change, key, std::nullopt);
      // The way back must still know whose default it was.
      if (origin != situation.cluster_id)
        entries.push_back("-" + default_entry(key, value) + *origin);
    } else {
      entries.push_back(default_entry(key, value) + *origin);
    }
  }
  next.mirror.defaults = std::move(entries);
}

void keep_settings(Change& change, TopicState& next, const Situation& situation,
                   const LinkSpec& link, const LocalTopic& topic, const SourceTopic& source) {
  const SettingNames own = own_settings_of(link);
  const bool begins_to_delete = gains_policy(situation, link, topic, source, "delete");
  const bool begins_to_compact = gains_policy(situation, link, topic, source, "compact");
  // The leaders fetch before the topic has taken the source's settings.
  note_tombstones(
      next, source,
      begins_to_compact || setting_here(situation, topic, "cleanup.policy").contains("compact"));
  // A maximum of its own would make the controller refuse the whole step.
  const std::string longest_lag = lists_setting(own, "max.compaction.lag.ms")
                                      ? setting_here(situation, topic, "max.compaction.lag.ms")
                                      : std::to_string(INT64_MAX);
  SettingNames kept;
  for (const config::Key& known : config::keys(config::Scope::kTopic)) {
    const std::string_view key = known.name;
    if (!is_mirrored_key(key) || lists_setting(own, key)) continue;
    const bool was_unlimited = begins_to_delete && key.starts_with("retention.");
    if (was_unlimited) set(change, key, "-1");
    const bool was_never = begins_to_compact && key.ends_with(".compaction.lag.ms");
    if (was_never) set(change, key, longest_lag);
    if (was_unlimited || was_never || has_to_keep(situation, topic, source, key))
      kept.emplace_back(key);
  }
  next.mirror.kept_settings = std::move(kept);
}

std::vector<std::string> setting_remarks(const Situation& situation, const LinkSpec& link,
                                         const LocalTopic& mirror, const SourceTopic& source) {
  const SettingNames own = own_settings_of(link);
  std::vector<std::string> remarks;
  for (const std::string_view key : kRetentionLimits) {
    const bool is_kept = lists_setting(mirror.stored().mirror.kept_settings, key);
    if (!is_kept && !lists_setting(own, key)) continue;
    const std::string here = setting_here(situation, mirror, key);
    const std::string there = setting_in(source.settings, key);
    const std::string values =
        std::string(key) + " is " + here + " here and " + there + " at the source";
    if (keeps_less(key, here, there)) {
      remarks.push_back(values +
                        ", so this cluster may have deleted records that the source keeps. To keep "
                        "as much, run here: moldau config set topic " +
                        mirror.name() + " " + std::string(key) + "=" + there);
    } else if (is_kept && keeps_less(key, there, here) && !is_of_source_cluster(source, key)) {
      remarks.push_back(values + ". " + std::string(wire::link_remark::kNotShortened) +
                        " To follow it, run here: "
                        "moldau config set topic " +
                        mirror.name() + " " + std::string(key) + "=" + there);
    }
  }
  std::string here = setting_here(situation, mirror, kMinInSync);
  if (!mirror.settings().contains(kMinInSync) &&
      metadata::has_min_isr_by_replicas(*situation.image)) {
    const auto unset = metadata::minimum_with(*situation.image, {}, std::nullopt);
    here = std::to_string(metadata::shown_min_isr(unset, mirror.topic()));
  }
  const std::string there = setting_in(source.settings, kMinInSync);
  if (base::parse_integer(here) < base::parse_integer(there) && !lists_setting(own, kMinInSync)) {
    const std::string_view where = source.defaulted.contains(kMinInSync)
                                       ? wire::link_remark::kDefaultOfSource
                                       : " at the source.";
    remarks.push_back("min.insync.replicas is " + here + " here and " + there + std::string(where) +
                      " To keep it, run here: moldau config set topic " + mirror.name() +
                      " min.insync.replicas=" + there);
  }
  return remarks;
}

bool leaves_old_policy(const LocalTopic& mirror, const Change& refused) {
  return config::is_copying(mirror.state()) && refused.topic_id == mirror.id() &&
         !refused.settings.empty() &&
         std::ranges::all_of(refused.settings,
                             [](const auto& setting) { return decides_cleanup(setting.name); });
}

std::vector<Change> plan_fallback(const Situation& situation, const LinkSpec& link,
                                  const LocalTopic& mirror, const SourceTopic& source,
                                  const Change& refused) {
  // A step is whole or not at all, and the settings of another source come only after its step.
  if (!config::is_copying(mirror.state()) || refused.topic_id != mirror.id() ||
      !mirror.has_source(source.id) ||
      state_after(mirror.settings(), refused).step != mirror.step()) {
    return {};
  }
  Change change = mirror.change();
  if (refused.partitions > 0) {
    TopicState next = mirror.stored();
    take_settings(change, next, situation, link, &mirror, source);
    mirror.write(change, next);
  } else if (leaves_old_policy(mirror, refused)) {
    change = keep_all_records(link, mirror);
  } else if (std::vector<Change> parts = independent_parts(refused); parts.size() > 1) {
    return parts;
  }
  if (change.settings.empty() || change.settings == refused.settings) return {};
  return {std::move(change)};
}

}  // namespace moldau::links
