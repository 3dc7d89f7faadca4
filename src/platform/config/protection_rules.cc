#include "config/protection_rules.h"

#include <algorithm>
#include <array>
#include <set>

#include "base/iso_text.h"
#include "base/number_text.h"
#include "base/planted.h"
#include "config/layers.h"
#include "config/link_settings.h"
#include "config/tier_settings.h"

namespace moldau::config {
namespace {

using ProtectionRefusal = std::optional<std::string>;

// --- The clamp

// The local limits follow the whole log's by default, and would keep tiered segments on the disks.
void pin_local_limits(TopicConfig& topic) {
  if (!topic.remote_storage || topic.remote_copy_disabled || topic.cleanup_compact) return;
  topic.local_retention_time = local_time_of(topic);
  topic.local_retention_bytes = local_bytes_of(topic);
}

void lift_size_limit(TopicConfig& topic) {
  topic.retention_bytes = topic.protection.retention_bytes(topic.retention_bytes);
}

void raise_retention(TopicConfig& topic) {
  if (base::planted(base::PlantedBug::kHeldRecordsExpire)) return;
  topic.retention_time =
      base::Milliseconds64(topic.protection.retention_ms(topic.retention_time.count()));
}

// A lower maximum would roll segments that compaction may not touch yet.
void raise_compaction_lags(TopicConfig& topic) {
  const base::Milliseconds64 age = topic.protection.protected_age();
  topic.min_compaction_lag = std::max(topic.min_compaction_lag, age);
  topic.max_compaction_lag = std::max(topic.max_compaction_lag, age);
}

// --- The rules

std::string minimum_text(const Protection& protection) {
  return std::string(kMinRetentionKey) + "=" + std::to_string(protection.minimum.count());
}

// `deed` completes "Topic T cannot ...".
ProtectionRefusal refuse_if_protected(std::string_view topic, const Values& settings,
                                      std::string_view deed) {
  const Protection protection = protection_of(settings);
  if (!protection.is_protected()) return std::nullopt;
  const std::string name(topic);
  return "Topic " + name + " cannot " + std::string(deed) + ", because " +
         (protection.is_held() ? std::string(kHoldsKey) + "=" + join_list(protection.holds)
                               : minimum_text(protection)) +
         " protects its records. `moldau topic describe " + name + "` shows until when.";
}

ProtectionRefusal keeps_topic(const ProtectedRequest& request) {
  if (request.kind != ProtectedRequest::Kind::kDelete) return std::nullopt;
  if (base::planted(base::PlantedBug::kProtectedTopicDeleted)) return std::nullopt;
  return refuse_if_protected(request.topic, request.before, "be deleted");
}

ProtectionRefusal keeps_log_start(const ProtectedRequest& request) {
  if (request.kind != ProtectedRequest::Kind::kTrim) return std::nullopt;
  if (base::planted(base::PlantedBug::kProtectedTopicTrimmed)) return std::nullopt;
  return refuse_if_protected(request.topic, request.before, "be trimmed");
}

ProtectionRefusal keeps_tier(const ProtectedRequest& request) {
  if (base::planted(base::PlantedBug::kProtectedTierEnded)) return std::nullopt;
  const auto has_tier = [](const Values& values) {
    return values.contains("remote.storage.enable") &&
           is_tiered({}, resolve_topic({}, values), false);
  };
  if (request.before == request.after || !has_tier(request.before) || has_tier(request.after)) {
    return std::nullopt;
  }
  constexpr std::string_view kDeed = "turn its tier off and lose the records in the store";
  ProtectionRefusal refusal = refuse_if_protected(request.topic, request.before, kDeed);
  return refusal ? refusal : refuse_if_protected(request.topic, request.after, kDeed);
}

// Tools that keep topics as they are declared delete or replace the settings that they do not know.
ProtectionRefusal keeps_holds(const ProtectedRequest& request) {
  if (request.releases || base::planted(base::PlantedBug::kHoldDroppedUnasked)) return std::nullopt;
  const Protection after = protection_of(request.after);
  for (const std::string& hold : protection_of(request.before).holds) {
    if (std::ranges::count(after.holds, hold) > 0) continue;
    return "The change would drop the hold " + hold + " from " + std::string(kHoldsKey) +
           ". Only SUBTRACT releases a hold: run `moldau topic hold " + std::string(request.topic) +
           " " + hold + " --release`.";
  }
  return std::nullopt;
}

// `deed` completes "..., so ...".
std::string locked_text(const ProtectedRequest& request, const std::string& deed) {
  const base::Timestamp end = protection_of(request.before).lock_end.value_or(kEndlessLock);
  const std::string name(request.topic);
  const std::string locked = "Topic " + name + " has " + std::string(kRetentionLockKey);
  if (end != kEndlessLock) return locked + " until " + base::iso_text(end) + ", so " + deed + ".";
  return locked + "=true, so " + deed + ". `moldau topic lock " + name +
         " --end` gives notice, and the lock ends one minimum later.";
}

ProtectionRefusal keeps_locked_minimum(const ProtectedRequest& request) {
  if (base::planted(base::PlantedBug::kLockedMinimumLowered)) return std::nullopt;
  const Protection before = protection_of(request.before);
  if (!before.is_locked(request.earliest) || protection_of(request.after).minimum >= before.minimum)
    return std::nullopt;
  return locked_text(request, minimum_text(before) + " can only rise");
}

ProtectionRefusal keeps_lock(const ProtectedRequest& request) {
  if (base::planted(base::PlantedBug::kLockRemoved)) return std::nullopt;
  if (!protection_of(request.before).is_locked(request.earliest) ||
      protection_of(request.after).lock_end) {
    return std::nullopt;
  }
  return locked_text(request, "the lock cannot be removed");
}

ProtectionRefusal lock_has_minimum(const ProtectedRequest& request) {
  if (request.kind != ProtectedRequest::Kind::kConfigure) return std::nullopt;
  const Protection after = protection_of(request.after);
  if (!after.is_locked(request.earliest) || after.minimum.count() >= 0) return std::nullopt;
  return std::string(kRetentionLockKey) + " locks " + std::string(kMinRetentionKey) +
         ", which is not set. Run `moldau topic lock " + std::string(request.topic) +
         " --for DURATION`, which sets both.";
}

// So every record from before the notice gets its full time.
ProtectionRefusal lock_ends_with_notice(const ProtectedRequest& request) {
  if (request.inherits || base::planted(base::PlantedBug::kLockEndsWithoutNotice))
    return std::nullopt;
  const Protection after = protection_of(request.after);
  const base::Timestamp end = after.lock_end.value_or(kEndlessLock);
  if (end == kEndlessLock || end == protection_of(request.before).lock_end) return std::nullopt;
  if (request.earliest <= base::Timestamp(0)) {
    return std::string(kRetentionLockKey) +
           " cannot get an end while the cluster's time is unknown. `moldau check` says why.";
  }
  if (end >= request.latest && end - request.latest >= after.minimum.count()) return std::nullopt;
  return std::string(kRetentionLockKey) + " cannot end at " + base::iso_text(end) +
         ": the end must be at least " + minimum_text(after) + " after the cluster's time, " +
         base::iso_text(request.latest) + ". `moldau topic lock " + std::string(request.topic) +
         " --end` sets such an end.";
}

// Only the topic's own values count, because a change of the brokers' defaults passes no rule.
ProtectionRefusal lock_has_true_times(const ProtectedRequest& request) {
  if (request.kind != ProtectedRequest::Kind::kConfigure ||
      !protection_of(request.after).is_locked(request.earliest) ||
      base::planted(base::PlantedBug::kLockTrustsProducers)) {
    return std::nullopt;
  }
  const TopicConfig own = resolve_topic({}, request.after);
  if (own.timestamp_type == TimestampType::kLogAppendTime ||
      own.timestamp_before_max <= kLockedBackdatingMax) {
    return std::nullopt;
  }
  const std::string of_mirror =
      " This topic is a mirror, whose records keep their timestamps. So set that at the source; "
      "the link copies it.";
  return "A topic with " + std::string(kRetentionLockKey) + " needs its own " +
         std::string(kTimestampTypeKey) + "=LogAppendTime, or its own " +
         std::string(kBackdatingKey) + " of at most " +
         std::to_string(kLockedBackdatingMax.count()) +
         " (a day). Otherwise a producer's wrong clock would make records expire early." +
         (is_copying(topic_link_of(request.after).state) ? of_mirror : "");
}

constexpr auto kProtectionClamps = std::to_array<ProtectionClamp>(
    {&pin_local_limits, &lift_size_limit, &raise_retention, &raise_compaction_lags});
constexpr auto kProtectionRules = std::to_array<ProtectionRule>(
    {&keeps_topic, &keeps_log_start, &keeps_tier, &keeps_holds, &keeps_locked_minimum, &keeps_lock,
     &lock_has_minimum, &lock_ends_with_notice, &lock_has_true_times});

}  // namespace

std::span<const ProtectionClamp> protection_clamps() { return kProtectionClamps; }
std::span<const ProtectionRule> protection_rules() { return kProtectionRules; }

ProtectedConfig protect(TopicConfig topic, std::span<const ProtectionClamp> clamps) {
  if (topic.protection.protected_age().count() > 0) {
    for (const ProtectionClamp clamp : clamps) clamp(topic);
  }
  return ProtectedConfig(std::move(topic));
}

std::optional<std::string> check_protection(const ProtectedRequest& request,
                                            std::span<const ProtectionRule> rules) {
  const auto has_protection = [](const Values& values) {
    return std::ranges::any_of(values,
                               [](const auto& one) { return is_protection_key(one.first); });
  };
  if (!has_protection(request.before) && !has_protection(request.after)) return std::nullopt;
  for (const ProtectionRule rule : rules) {
    if (ProtectionRefusal refusal = rule(request)) return refusal;
  }
  return std::nullopt;
}

std::expected<void, std::string> check_hold_name(std::string_view name) {
  const auto is_allowed = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' ||
           c == '_' || c == '-';
  };
  if (!name.empty() && name.size() <= kHoldNameBytesMax && std::ranges::all_of(name, is_allowed))
    return {};
  return std::unexpected("The name of a hold has 1 to " + std::to_string(kHoldNameBytesMax) +
                         " ASCII letters, digits, dots, underscores and hyphens, and no blanks.");
}

std::expected<void, std::string> check_protection_values(const Values& topic) {
  const auto invalid = [](std::string_view key, const std::string& why) {
    return std::unexpected("Invalid value for configuration " + std::string(key) + ": " + why);
  };
  // SUBTRACT compares the words with their blanks, and takes one of each away.
  const std::string_view holds = text_at(topic, kHoldsKey);
  std::set<std::string> names;
  for (const std::string& name : split_list(holds)) {
    if (const auto valid = check_hold_name(name); !valid) return invalid(kHoldsKey, valid.error());
    if (!names.insert(name).second) return invalid(kHoldsKey, name + " is named twice.");
  }
  if (holds != join_list(split_list(holds))) return invalid(kHoldsKey, "Leave out the blanks.");
  if (names.size() > kHoldsMax) {
    return invalid(kHoldsKey, "A topic has at most " + std::to_string(kHoldsMax) +
                                  " holds. Release one, or let one hold stand for several.");
  }
  const auto lock = topic.find(kRetentionLockKey);
  if (lock == topic.end() || lock->second == "true" || lock->second == "false" ||
      base::parse_integer(lock->second).value_or(-1) >= 0) {
    return {};
  }
  return invalid(kRetentionLockKey,
                 "It must be true, false, or the lock's end in milliseconds since 1970.");
}

Values missing_protection(const Values& own, const Values& other) {
  Protection mine = protection_of(own);
  const Protection theirs = protection_of(other);
  Values missing;
  for (const std::string& hold : theirs.holds) {
    // A topic at the limit is held in any case.
    if (std::ranges::count(mine.holds, hold) > 0 || mine.holds.size() >= kHoldsMax) continue;
    mine.holds.push_back(hold);
    missing[std::string(kHoldsKey)] = join_list(mine.holds);
  }
  if (theirs.minimum > mine.minimum) {
    missing[std::string(kMinRetentionKey)] = std::to_string(theirs.minimum.count());
  }
  return missing;
}

}  // namespace moldau::config
