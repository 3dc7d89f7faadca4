#include "controller/internal/stored_bytes.h"

#include <algorithm>
#include <array>
#include <concepts>
#include <string_view>
#include <variant>

#include "config/rack_settings.h"
#include "config/replication_floor.h"

namespace moldau::controller {
namespace {

constexpr std::int64_t kStoredTopicBytes = 1'024;
constexpr std::int64_t kStoredPartitionBytes = 1'024;
constexpr std::int64_t kStoredReplicaBytes = 3'072;
constexpr std::int64_t kStoredSettingBytes = 512;
constexpr std::int64_t kStoredQuotaBytes = 1'024;
constexpr std::int64_t kStoredAclBytes = 1'280;
// With any salt, so that a password can be changed in a full cluster.
constexpr std::int64_t kStoredCredentialBytes = 2'560;
constexpr std::int64_t kStoredTokenBytes = 1'024;
constexpr std::int64_t kStoredRenewerBytes = 160;
// Two images, a response, and its frame.
constexpr std::int64_t kCopiesOfText = 4;
// An image has the texts of an ACL and the name of a topic twice.
constexpr std::int64_t kCopiesOfIndexedText = 6;
// Lies within its string. So a number in a setting can be changed in a full cluster.
constexpr std::size_t kShortTextBytes = 15;
// What a move sets on topics and brokers is free while it is short, so that a full cluster can move
// replicas. If it counted and were merely let in, a topic's owner could take other users' room.
constexpr std::size_t kFreeMoveSettingBytesMax = 64;
// That of a topic. A broker's id may be written with any number of leading zeros.
constexpr std::size_t kMovedNameBytesMax = 249;
constexpr std::array<std::string_view, 9> kMoveSettingKeys = {
    "leader.replication.throttled.replicas",
    "follower.replication.throttled.replicas",
    "leader.replication.throttled.rate",
    "follower.replication.throttled.rate",
    "replica.alter.log.dirs.io.max.bytes.per.second",
    "min.insync.replicas",
    config::kMinRacksKey,
    config::kMinRegionsKey,
    config::kReplicationFloorKey};

std::int64_t text_cost(std::string_view text, std::int64_t copies = kCopiesOfText) {
  return text.size() <= kShortTextBytes ? 0 : copies * std::ssize(text);
}

std::int64_t topic_cost(const base::TopicName& name) {
  return kStoredTopicBytes + text_cost(name.view(), kCopiesOfIndexedText);
}

std::int64_t setting_cost(std::string_view resource, std::string_view key, std::string_view value) {
  const bool of_move =
      std::ranges::count(kMoveSettingKeys, key) > 0 && resource.size() <= kMovedNameBytesMax;
  if (of_move && value.size() <= kFreeMoveSettingBytesMax) return 0;
  return kStoredSettingBytes + text_cost(resource) + text_cost(key) + text_cost(value);
}

std::int64_t settings_cost(std::string_view resource, const metadata::ConfigValues& values) {
  std::int64_t bytes = 0;
  for (const auto& [key, value] : values) bytes += setting_cost(resource, key, value);
  return bytes;
}

// Of each of the entity's quotas.
std::int64_t quota_cost(const metadata::QuotaEntity& entity) {
  std::int64_t bytes = kStoredQuotaBytes;
  for (const auto& [type, name] : entity) bytes += name ? text_cost(*name) : 0;
  return bytes;
}

std::int64_t acl_cost(const wire::AccessControlEntryRecord* acl) {
  if (acl == nullptr) return 0;
  return kStoredAclBytes + text_cost(acl->resource_name, kCopiesOfIndexedText) +
         text_cost(acl->principal, kCopiesOfIndexedText) +
         text_cost(acl->host, kCopiesOfIndexedText);
}

std::int64_t credential_cost(std::string_view user) {
  return kStoredCredentialBytes + text_cost(user, kCopiesOfIndexedText);
}

template <class Record, class... Kinds>
concept RecordAmong = (std::same_as<Record, Kinds> || ...);

// It names every type of record, so that a new one does not compile until it has a cost.
struct RecordGrowth {
  const metadata::Image& image;

  std::int64_t operator()(const wire::TopicRecord& record) const { return topic_cost(record.name); }
  std::int64_t operator()(const wire::PartitionRecord& record) const {
    const base::TopicIdPartition id{.topic_id = record.topic_id, .partition = record.partition_id};
    return image.partition(id) == nullptr ? kStoredPartitionBytes : 0;
  }
  std::int64_t operator()(const wire::RemoveTopicRecord& record) const {
    const metadata::Topic* topic = image.topic(record.topic_id);
    if (topic == nullptr) return 0;
    const std::string_view name = topic->name.view();
    return -(topic_cost(topic->name) +
             static_cast<std::int64_t>(topic->partitions.size()) * kStoredPartitionBytes +
             settings_cost(name, image.configs(metadata::ResourceType::kTopic, name)));
  }
  std::int64_t operator()(const wire::ConfigRecord& record) const {
    const std::string& resource = record.resource_name;
    const auto& values =
        image.configs(static_cast<metadata::ResourceType>(record.resource_type), resource);
    const auto old = values.find(record.name);
    return (record.value ? setting_cost(resource, record.name, *record.value) : 0) -
           (old == values.end() ? 0 : setting_cost(resource, record.name, old->second));
  }
  std::int64_t operator()(const wire::ClientQuotaRecord& record) const {
    metadata::QuotaEntity entity;
    for (const auto& part : record.entity) entity[part.entity_type] = part.entity_name;
    const metadata::Quotas* quotas = image.quotas().find(entity);
    const bool is_set = quotas != nullptr && quotas->contains(record.key);
    return ((record.remove ? 0 : 1) - (is_set ? 1 : 0)) * quota_cost(entity);
  }
  std::int64_t operator()(const wire::AccessControlEntryRecord& record) const {
    return acl_cost(&record) - acl_cost(image.acls().find(record.id));
  }
  std::int64_t operator()(const wire::RemoveAccessControlEntryRecord& record) const {
    return -acl_cost(image.acls().find(record.id));
  }
  std::int64_t operator()(const wire::UserScramCredentialRecord& record) const {
    return has_credential(record) ? 0 : credential_cost(record.name);
  }
  std::int64_t operator()(const wire::RemoveUserScramCredentialRecord& record) const {
    return has_credential(record) ? -credential_cost(record.name) : 0;
  }
  std::int64_t operator()(const wire::DelegationTokenRecord& record) const {
    return stored_bytes(record) - token_cost(record.token_id);
  }
  std::int64_t operator()(const wire::RemoveDelegationTokenRecord& record) const {
    return -token_cost(record.token_id);
  }
  // Only nodes cause these, or they replace what is there.
  template <RecordAmong<
      wire::RegisterBrokerRecord, wire::UnregisterBrokerRecord, wire::FenceBrokerRecord,
      wire::UnfenceBrokerRecord, wire::BrokerRegistrationChangeRecord,
      wire::RegisterControllerRecord, wire::UnregisterControllerRecord, wire::PartitionChangeRecord,
      wire::ClearElrRecord, wire::FeatureLevelRecord, wire::ProducerIdsRecord, wire::NoOpRecord,
      wire::ZkMigrationStateRecord, wire::BeginTransactionRecord, wire::EndTransactionRecord,
      wire::AbortTransactionRecord>
                Record>
  std::int64_t operator()(const Record&) const {
    return 0;
  }

  template <class Record>
  [[nodiscard]] bool has_credential(const Record& record) const {
    return image.scram().contains(
        metadata::ScramKey{.mechanism = record.mechanism, .user = record.name});
  }
  [[nodiscard]] std::int64_t token_cost(const std::string& id) const {
    const wire::DelegationTokenRecord* token = image.tokens().find(id);
    return token == nullptr ? 0 : stored_bytes(*token);
  }
};

}  // namespace

std::int64_t growth_by(const metadata::Image& image, const metadata::Record& record) {
  return std::visit(RecordGrowth{image}, record.record);
}

std::int64_t stored_bytes(const wire::DelegationTokenRecord& token) {
  std::int64_t bytes = kStoredTokenBytes + text_cost(token.owner) + text_cost(token.requester);
  for (const std::string& renewer : token.renewers) {
    bytes += kStoredRenewerBytes + text_cost(renewer);
  }
  return bytes;
}

std::int64_t replica_bytes(const metadata::Image& image, std::int64_t replicas) {
  const auto brokers = static_cast<std::int64_t>(std::max<std::size_t>(image.brokers().size(), 1));
  return replicas * kStoredReplicaBytes / brokers;
}

std::int64_t stored_bytes(const metadata::Image& image) {
  std::int64_t bytes = static_cast<std::int64_t>(image.partition_count()) * kStoredPartitionBytes;
  for (const auto& [id, topic] : image.topics()) bytes += topic_cost(topic->name);
  for (const auto& [resource, values] : image.configs()) {
    bytes += settings_cost(resource.name, *values);
  }
  for (const auto& [entity, quotas] : image.quotas()) {
    bytes += std::ssize(quotas) * quota_cost(entity);
  }
  for (const auto& [id, acl] : image.acls()) bytes += acl_cost(&acl);
  for (const auto& [key, credential] : image.scram()) bytes += credential_cost(key.user);
  for (const auto& [id, token] : image.tokens()) bytes += stored_bytes(token);
  return bytes;
}

}  // namespace moldau::controller
