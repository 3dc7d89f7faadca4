#include "backup/backup_file.h"

#include <algorithm>
#include <array>
#include <set>
#include <utility>

#include "backup/tiered.h"
#include "base/crc32c.h"
#include "base/endian.h"
#include "base/number_text.h"
#include "config/balance_settings.h"
#include "config/link_settings.h"
#include "config/table.h"
#include "config/topic_config.h"
#include "metadata/access_item.h"
#include "metadata/deletion_debts.h"
#include "metadata/era_of.h"
#include "wire/link_commands.h"

namespace moldau::backup {
namespace {

// Frozen.
constexpr std::string_view kBackupMagic = "MLDB";
constexpr std::int16_t kBackupVersion = 1;
constexpr std::int16_t kLargeBackupVersion = 2;
constexpr std::size_t kLargeBackupBytes = 2 * sizeof(std::uint64_t);
constexpr std::size_t kVersionAt = 4;
constexpr std::size_t kChecksumAt = 6;
constexpr std::size_t kFrameBytes = 10;

Settings settings_of(const config::Values& values) {
  Settings settings;
  for (const auto& [name, value] : values) settings.push_back({.name = name, .value = value});
  return settings;
}

// What is not known may be a secret.
bool may_be_secret(std::int8_t type, std::string_view name) {
  if (type == config::kLinkResourceType) return wire::link_setting::is_credential(name);
  if (type != std::to_underlying(metadata::ResourceType::kBroker)) return false;
  const config::Key* key = config::find_broker_key(name);
  return key == nullptr || key->sensitive();
}

void add_resources(const metadata::Image& image, wire::TierBackup& backup) {
  for (const auto& [resource, values] : image.configs()) {
    if (resource.type == metadata::ResourceType::kTopic || values->empty()) continue;
    auto& kept = backup.resources.emplace_back();
    kept.type = std::to_underlying(resource.type);
    kept.name = resource.name;
    for (const auto& [name, value] : *values) {
      if (kept.type == config::kLinkResourceType &&
          (name.starts_with(wire::link_setting::kLedgerPrefix) ||
           name == wire::link_setting::kEncrypted)) {
        continue;
      }
      // A restore must not begin to move replicas while it creates them.
      if (name == config::kBalanceEnableKey) continue;
      if (may_be_secret(kept.type, name)) {
        kept.left_out.push_back(name);
      } else {
        kept.settings.push_back({.name = name, .value = value});
      }
    }
  }
}

// During a reassignment a partition has more.
std::int16_t replicas_of(const metadata::Topic& topic) {
  std::size_t fewest = INT16_MAX;
  for (const auto& [index, partition] : topic.partitions) {
    fewest = std::min(fewest, partition.replicas.size() - partition.adding_replicas.size());
  }
  return static_cast<std::int16_t>(std::max<std::size_t>(fewest, 1));
}

void keep_deleted_topics(const metadata::Image& image, const wire::TierBackup& previous,
                         std::vector<base::TopicId>& deleted) {
  for (const auto& topic : previous.topics) {
    if (topic.tiered && image.topic(topic.topic_id) == nullptr) deleted.push_back(topic.topic_id);
  }
  deleted.insert(deleted.end(), previous.deleted_topics.begin(), previous.deleted_topics.end());
  deleted.resize(std::min(deleted.size(), kDeletedTopicsMax));
}

base::SharedBytes framed_as(std::int16_t version, const base::ByteChain& body) {
  base::ByteBuffer object(kFrameBytes + body.size());
  object.append(base::as_bytes(kBackupMagic));
  std::byte* rest = object.extend(kFrameBytes - kVersionAt).data();
  std::uint32_t checksum = 0;
  for (const base::SharedBytes& part : body.parts()) checksum = base::crc32c(part.span(), checksum);
  base::store_be(rest, version);
  base::store_be(rest + (kChecksumAt - kVersionAt), checksum);
  for (const base::SharedBytes& part : body.parts()) object.append(part.span());
  return object.freeze();
}

std::expected<base::SharedBytes, std::string> unframed_as(std::int16_t wanted,
                                                          const base::SharedBytes& object) {
  if (object.size() < kFrameBytes || !object.text().starts_with(kBackupMagic)) {
    return std::unexpected("it does not begin as Moldau writes it");
  }
  const auto version = base::load_be<std::int16_t>(object.data() + kVersionAt);
  if (version != wanted) {
    return std::unexpected("it has version " + std::to_string(version) +
                           ", which this release cannot read");
  }
  base::SharedBytes body = object.slice(kFrameBytes);
  if (base::crc32c(body.span()) != base::load_be<std::uint32_t>(object.data() + kChecksumAt)) {
    return std::unexpected("its checksum is wrong");
  }
  return body;
}

}  // namespace

std::map<base::TopicId, std::int64_t> tier_switches_in(const wire::TierBackup& backup) {
  std::map<base::TopicId, std::int64_t> switches;
  for (const auto& note : backup.resources) {
    if (note.type != metadata::kTierSwitchesResourceType) continue;
    const config::Values values = values_of(note.settings);
    switches[base::TopicId(base::Uuid::parse(note.name).value_or(base::Uuid()))] =
        base::parse_integer(config::text_at(values, metadata::kTierSwitchesKey)).value_or(0);
  }
  return switches;
}

std::optional<config::Era> era_in(const wire::TierBackup& backup) {
  for (const auto& resource : backup.resources) {
    if (resource.type != config::kEraResourceType) continue;
    return config::Era::parse(config::text_at(values_of(resource.settings), config::kEraKey));
  }
  return std::nullopt;
}

bool was_held(const wire::TierBackup& backup) {
  return std::ranges::any_of(backup.resources, [](const auto& resource) {
    return resource.type == config::kEraResourceType &&
           config::text_at(values_of(resource.settings), metadata::kDoubtKey) ==
               metadata::kHeldDoubt;
  });
}

config::Values values_of(const Settings& settings) {
  config::Values values;
  for (const auto& setting : settings) values[setting.name] = setting.value;
  return values;
}

config::Values settings_in_force(const config::Layers& layers, const config::Values& topic) {
  const config::TopicConfig resolved = config::resolve_topic(layers, topic);
  std::string policy = resolved.cleanup_compact ? "compact" : "";
  if (resolved.cleanup_delete) policy += policy.empty() ? "delete" : ",delete";
  const bool stamps = resolved.timestamp_type == config::TimestampType::kLogAppendTime;
  return {
      {"cleanup.policy", policy},
      {"delete.retention.ms", std::to_string(resolved.delete_retention.count())},
      {"max.compaction.lag.ms", std::to_string(resolved.max_compaction_lag.count())},
      {"max.message.bytes", std::to_string(resolved.message_bytes_max)},
      {"message.timestamp.after.max.ms", std::to_string(resolved.timestamp_after_max.count())},
      {"message.timestamp.before.max.ms", std::to_string(resolved.timestamp_before_max.count())},
      {"message.timestamp.type", stamps ? "LogAppendTime" : "CreateTime"},
      {"min.compaction.lag.ms", std::to_string(resolved.min_compaction_lag.count())},
      {"retention.bytes", std::to_string(resolved.retention_bytes)},
      {"retention.ms", std::to_string(resolved.retention_time.count())}};
}

wire::TierBackup backup_of(const metadata::Image& image, const config::Layers& layers,
                           const wire::TierBackup* previous) {
  wire::TierBackup backup;
  for (const auto& [id, broker] : image.brokers()) {
    backup.directories.insert(backup.directories.end(), broker.log_dirs.begin(),
                              broker.log_dirs.end());
  }
  backup.next_producer_id = image.producer_ids().next;
  for (const auto& [name, id] : image.topic_names()) {
    const metadata::Topic& topic = *image.topic(id);
    const config::Values& own = image.configs(metadata::ResourceType::kTopic, name);
    backup.topics.push_back({.name = topic.name,
                             .topic_id = id,
                             .partitions = static_cast<std::int32_t>(topic.partitions.size()),
                             .replicas = replicas_of(topic),
                             .tiered = is_tiered(layers, name, own),
                             .in_force = settings_of(settings_in_force(layers, own)),
                             .settings = settings_of(own)});
  }
  if (previous != nullptr) keep_deleted_topics(image, *previous, backup.deleted_topics);
  // No backup may have listed these, and the store may go back to before their erasure.
  std::vector<base::TopicId> noted;
  for (const auto& note : metadata::deleted_topic_notes(image)) {
    if (image.topic(note.id) == nullptr) noted.push_back(note.id);
  }
  add_deleted_topics(backup, {noted.rbegin(), noted.rend()});
  add_resources(image, backup);
  using enum metadata::AccessKind;
  for (const metadata::AccessKind kind : {kUsers, kQuotas, kAcls}) {
    for (const metadata::AccessItem& item : metadata::items_in(image, kind)) {
      backup.access.push_back(base::SharedBytes::copy_of(metadata::encode_item(item)));
    }
  }
  backup.tokens = static_cast<std::int32_t>(image.tokens().size());
  return backup;
}

void add_deleted_topics(wire::TierBackup& backup, std::vector<base::TopicId> deleted) {
  std::vector<base::TopicId>& all = backup.deleted_topics;
  const std::set<base::TopicId> known(all.begin(), all.end());
  std::erase_if(deleted, [&known](const base::TopicId& id) { return known.contains(id); });
  all.insert(all.begin(), deleted.begin(), deleted.end());
  all.resize(std::min(all.size(), kDeletedTopicsMax));
}

bool continues(const wire::TierBackup& backup, const metadata::Image& image, base::Offset offset) {
  if (offset < backup.metadata_offset) return false;
  const config::Era own = metadata::era_of(image).value_or(config::Era());
  if (const std::optional<config::Era> era = era_in(backup)) return era->id == own.id;
  if (own.first_epoch > base::LeaderEpoch(0)) return false;
  // The backup has no era, as none has that a release before 0.8.0 has written.
  for (const auto& topic : backup.topics) {
    if (image.topic(topic.topic_id) != nullptr) return true;
  }
  // A wiped disk may keep its id, so that is too little proof where records are at stake.
  if (std::ranges::any_of(backup.topics, &wire::TierBackup::Topic::tiered)) return false;
  for (const auto& [id, broker] : image.brokers()) {
    if (std::ranges::find_first_of(broker.log_dirs, backup.directories) != broker.log_dirs.end()) {
      return true;
    }
  }
  return false;
}

base::SharedBytes framed(const base::ByteChain& body) { return framed_as(kBackupVersion, body); }

std::expected<base::SharedBytes, std::string> unframed(const base::SharedBytes& object) {
  return unframed_as(kBackupVersion, object);
}

base::SharedBytes framed(const LargeBackup& large) {
  std::array<std::byte, kLargeBackupBytes> fields{};
  base::store_be(fields.data(), large.nonce);
  base::store_be(fields.data() + sizeof(large.nonce), large.bytes);
  base::ByteChain body;
  body.append(base::SharedBytes::copy_of(fields));
  return framed_as(kLargeBackupVersion, body);
}

bool stands_for_large_backup(const base::SharedBytes& object) {
  return object.size() >= kFrameBytes &&
         base::load_be<std::int16_t>(object.data() + kVersionAt) == kLargeBackupVersion;
}

std::expected<LargeBackup, std::string> large_backup_in(const base::SharedBytes& object) {
  const base::SharedBytes body = TRY(unframed_as(kLargeBackupVersion, object));
  if (body.size() != kLargeBackupBytes) return std::unexpected("its content is malformed");
  const LargeBackup large{
      .nonce = base::load_be<std::uint64_t>(body.data()),
      .bytes = base::load_be<std::uint64_t>(body.data() + sizeof(std::uint64_t))};
  if (large.bytes <= kBackupBytesMax) return large;
  return std::unexpected("it has " + std::to_string(large.bytes) +
                         " bytes, which is more than this release reads");
}

}  // namespace moldau::backup
