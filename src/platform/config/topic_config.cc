#include "config/topic_config.h"

#include <algorithm>
#include <limits>
#include <optional>
#include <utility>

#include "base/assert.h"
#include "base/number_text.h"
#include "config/internal/known_values.h"
#include "config/layers.h"
#include "config/link_history.h"
#include "config/protection_rules.h"
#include "config/replication_floor.h"
#include "config/residency.h"
#include "config/table.h"
#include "config/tier_settings.h"

namespace moldau::config {
namespace {

using internal::known_value;

// Long.MAX_VALUE hours are still Long.MAX_VALUE milliseconds.
std::int64_t scaled(std::int64_t value, std::int64_t factor) {
  constexpr std::int64_t kMax = std::numeric_limits<std::int64_t>::max();
  if (value > kMax / factor) return kMax;
  if (value < -(kMax / factor)) return -kMax;
  return value * factor;
}

// What a topic without an override has: the first broker key with a value, else the key's default.
std::optional<Value> fallback(const Layers& broker, const Key& key) {
  for (const auto& synonym : broker_synonyms(key.name)) {
    const auto text = broker.get(synonym.broker_key);
    if (!text) continue;
    auto value = known_value(Scope::kBroker, synonym.broker_key, *text);
    if (!value) continue;
    if (auto* number = std::get_if<std::int64_t>(&*value)) {
      *number = scaled(*number, synonym.factor);
      if (key.name == "retention.ms" && *number < 0) *number = -1;
    }
    return value;
  }
  if (const auto text = key.default_text()) return known_value(Scope::kTopic, key.name, *text);
  return std::nullopt;
}

class TopicReader {
 public:
  TopicReader(const Layers& broker, const Values& overrides)
      : broker_(broker), overrides_(overrides) {}

  [[nodiscard]] std::optional<Value> value(std::string_view name) const {
    const Key* key = find_key(Scope::kTopic, name);
    ASSERT(key != nullptr);
    const auto at = overrides_.find(name);
    if (at != overrides_.end()) {
      if (auto own = known_value(Scope::kTopic, name, at->second)) return own;
    }
    return fallback(broker_, *key);
  }

  void read(std::string_view name, std::int32_t& into) const {
    if (const auto number = integer(name)) into = static_cast<std::int32_t>(*number);
  }
  void read(std::string_view name, std::int64_t& into) const {
    if (const auto number = integer(name)) into = *number;
  }
  void read(std::string_view name, base::Milliseconds64& into) const {
    if (const auto number = integer(name)) into = base::Milliseconds64(*number);
  }
  void read(std::string_view name, bool& into) const { read_as(name, into); }
  void read(std::string_view name, double& into) const { read_as(name, into); }
  void read(std::string_view name, std::string& into) const { read_as(name, into); }
  void read(std::string_view name, std::vector<std::string>& into) const { read_as(name, into); }
  // A key of the broker that no topic has.
  void read_of_broker(std::string_view name, base::Milliseconds64& into) const {
    const auto text = broker_.get(name);
    const auto value = text ? known_value(Scope::kBroker, name, *text) : std::nullopt;
    if (const auto* number = value ? std::get_if<std::int64_t>(&*value) : nullptr) {
      into = base::Milliseconds64(*number);
    }
  }

 private:
  [[nodiscard]] std::optional<std::int64_t> integer(std::string_view name) const {
    const auto found = value(name);
    if (!found) return std::nullopt;
    const auto* number = std::get_if<std::int64_t>(&*found);
    return number == nullptr ? std::nullopt : std::optional(*number);
  }
  template <class T>
  void read_as(std::string_view name, T& into) const {
    const auto found = value(name);
    if (!found) return;
    if (const auto* typed = std::get_if<T>(&*found)) into = *typed;
  }

  const Layers& broker_;
  const Values& overrides_;
};

CompressionType compression_of(std::string_view name) {
  if (name == "uncompressed") return CompressionType::kUncompressed;
  if (name == "gzip") return CompressionType::kGzip;
  if (name == "snappy") return CompressionType::kSnappy;
  if (name == "lz4") return CompressionType::kLz4;
  if (name == "zstd") return CompressionType::kZstd;
  return CompressionType::kProducer;
}

void read_segments(const TopicReader& values, TopicConfig& topic) {
  values.read("segment.bytes", topic.segment_bytes);
  values.read("internal.segment.bytes", topic.segment_bytes);
  values.read("segment.ms", topic.segment_time);
  values.read("segment.jitter.ms", topic.segment_jitter);
  values.read("segment.index.bytes", topic.segment_index_bytes);
  values.read("flush.messages", topic.flush_messages);
  values.read("flush.ms", topic.flush_interval);
  values.read("index.interval.bytes", topic.index_interval_bytes);
  values.read("file.delete.delay.ms", topic.file_delete_delay);
  values.read("preallocate", topic.preallocate);
  values.read("retention.bytes", topic.retention_bytes);
  values.read("retention.ms", topic.retention_time);
  values.read("delete.retention.ms", topic.delete_retention);
  values.read("min.compaction.lag.ms", topic.min_compaction_lag);
  values.read("max.compaction.lag.ms", topic.max_compaction_lag);
  values.read("min.cleanable.dirty.ratio", topic.min_cleanable_dirty_ratio);
  std::vector<std::string> policy;
  values.read("cleanup.policy", policy);
  topic.cleanup_compact = std::ranges::find(policy, "compact") != policy.end();
  topic.cleanup_delete = std::ranges::find(policy, "delete") != policy.end();
}

void read_records(const TopicReader& values, TopicConfig& topic) {
  values.read("max.message.bytes", topic.message_bytes_max);
  values.read("max.decompressed.message.bytes", topic.decompressed_message_bytes_max);
  std::string text;
  values.read("compression.type", text);
  topic.compression_type = compression_of(text);
  values.read("compression.gzip.level", topic.gzip_level);
  values.read("compression.lz4.level", topic.lz4_level);
  values.read("compression.zstd.level", topic.zstd_level);
  values.read("message.timestamp.type", text);
  topic.timestamp_type =
      text == "LogAppendTime" ? TimestampType::kLogAppendTime : TimestampType::kCreateTime;
  values.read("message.timestamp.before.max.ms", topic.timestamp_before_max);
  values.read("message.timestamp.after.max.ms", topic.timestamp_after_max);
}

void read_replicas(const TopicReader& values, TopicConfig& topic) {
  values.read("unclean.leader.election.enable", topic.unclean_leader_election);
  values.read("min.insync.replicas", topic.min_insync_replicas);
  values.read("leader.replication.throttled.replicas", topic.leader_throttled_replicas);
  values.read("follower.replication.throttled.replicas", topic.follower_throttled_replicas);
  values.read("remote.storage.enable", topic.remote_storage);
  values.read("remote.log.copy.disable", topic.remote_copy_disabled);
  values.read("remote.log.delete.on.disable", topic.remote_delete_on_disable);
  values.read("local.retention.ms", topic.local_retention_time);
  values.read("local.retention.bytes", topic.local_retention_bytes);
  values.read("remote.copy.lag.ms", topic.remote_copy_lag_time);
  values.read("remote.copy.lag.bytes", topic.remote_copy_lag_bytes);
  values.read_of_broker("producer.id.expiration.ms", topic.producer_id_expiration);
}

std::string find_unreadable(const Layers& broker, const Values& overrides) {
  for (const Key& key : keys(Scope::kTopic)) {
    if (const auto own = overrides.find(key.name); own != overrides.end()) {
      if (!parse_value(key, own->second)) return own->first;
      continue;
    }
    for (const BrokerSynonym& synonym : broker_synonyms(key.name)) {
      if (broker.is_unreadable(synonym.broker_key)) return std::string(synonym.broker_key);
      if (broker.get(synonym.broker_key)) break;
    }
  }
  return {};
}

SchemaDemand demand_of(std::string_view text) {
  if (text == "id") return SchemaDemand::kId;
  return text == "full" ? SchemaDemand::kFull : SchemaDemand::kNone;
}

void read_schemas(const TopicReader& values, TopicConfig& topic) {
  std::string value;
  values.read("moldau.schema.value", value);
  topic.value_schema = demand_of(value);
  std::string key;
  values.read("moldau.schema.key", key);
  topic.key_schema = demand_of(key);
  std::string naming;
  values.read("moldau.schema.subject", naming);
  if (naming == "record") topic.subject_naming = SubjectNaming::kRecord;
  if (naming == "topic-record") topic.subject_naming = SubjectNaming::kTopicRecord;
}

}  // namespace

base::Milliseconds64 TopicConfig::segment_time_max() const {
  if (cleanup_compact && max_compaction_lag.count() > 0) {
    return std::min(max_compaction_lag, segment_time);
  }
  return segment_time;
}

TopicConfig resolve_topic(const Layers& broker, const Values& overrides) {
  const TopicReader values(broker, overrides);
  TopicConfig topic;
  read_segments(values, topic);
  read_records(values, topic);
  read_replicas(values, topic);
  topic.min_insync_replicas_set = overrides.contains(kMinIsrKey) || broker.is_set(kMinIsrKey);
  read_schemas(values, topic);
  values.read("moldau.lookup", topic.lookup);
  values.read("moldau.fork.epoch", topic.fork_epoch);
  topic.inherited_epoch = static_cast<std::int32_t>(std::clamp<std::int64_t>(
      base::parse_integer(text_at(overrides, kRestoredProducersKey)).value_or(-1), -1, INT32_MAX));
  topic.link = topic_link_of(overrides);
  topic.protection = protection_of(overrides);
  topic.unreadable_key = find_unreadable(broker, overrides);
  if (topic.unreadable_key.ends_with("cleanup.policy")) {
    // The default's rules, such as "records need a key", may not be this topic's.
    topic.cleanup_compact = false;
    topic.cleanup_delete = false;
  }
  return topic;
}

std::expected<void, std::string> check_topic(const Layers& broker, const Values& overrides,
                                             const Values& before) {
  // The controller sees to it that only links set these.
  Values of_users = overrides;
  std::erase_if(of_users, [](const auto& setting) { return is_link_key(setting.first); });
  if (auto valid = internal::check_values(Scope::kTopic, "topic", of_users); !valid) return valid;
  if (auto valid = Residency::of_topic(overrides).check(); !valid) return valid;
  if (auto valid = check_protection_values(overrides); !valid) return valid;
  const TopicConfig topic = resolve_topic(broker, overrides);
  if (topic.min_compaction_lag > topic.max_compaction_lag) {
    return std::unexpected("conflict topic config setting min.compaction.lag.ms (" +
                           std::to_string(topic.min_compaction_lag.count()) +
                           ") > max.compaction.lag.ms (" +
                           std::to_string(topic.max_compaction_lag.count()) + ")");
  }
  return check_tiering(broker, overrides, before);
}

}  // namespace moldau::config
