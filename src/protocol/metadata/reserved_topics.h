// The topics that the cluster keeps for itself, and what clients may not do with them. Handlers ask
// this table, and name no such topic. Pure; any loop.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <string_view>

#include "config/own_topics.h"
#include "metadata/image.h"
#include "metadata/schemas_topic.h"
#include "metadata/topic_rule.h"

namespace moldau::metadata {

struct ReservedTopic {
  enum class When : std::uint8_t { kNever, kAlways, kUnlessAdminClient, kWhileAuditing };
  struct Ban {
    When when = When::kNever;
    std::string_view message = {};  // empty: that the topic is internal
  };

  std::string_view name;
  // Null: the name is always reserved.
  bool (*reserved_while)(const Image&) = nullptr;
  // The bounds on its settings. A topic without bounds only inherits no policy that deletes.
  std::optional<config::OwnRecords> records = std::nullopt;
  std::string_view content = {};  // for messages about the bounds
  // Its coordinators find their state by the number of its partitions.
  bool has_coordinators = false;
  // A cluster with a store tiers it without remote.storage.enable.
  bool tiered_unasked = false;
  Ban write = {When::kAlways};
  Ban trim = {When::kAlways};
  Ban deletion = {};
  Ban end_of_tiering = {};
};

inline constexpr auto kReservedTopics = [] {
  using enum ReservedTopic::When;
  return std::to_array<ReservedTopic>({
      {.name = "__consumer_offsets",
       .records = config::OwnRecords::kCompacted,
       .content = "groups and committed offsets",
       .has_coordinators = true,
       .write = {kUnlessAdminClient}},
      {.name = "__transaction_state",
       .records = config::OwnRecords::kCompacted,
       .content = "the state of transactions",
       .has_coordinators = true,
       .write = {kUnlessAdminClient}},
      {.name = "__share_group_state",
       .records = config::OwnRecords::kPruned,
       .content = "the state of share groups",
       .has_coordinators = true,
       .write = {kUnlessAdminClient}},
      {.name = config::kAuditTopic,
       .records = config::OwnRecords::kAuditTrail,
       .deletion = {kWhileAuditing,
                    "The audit trail cannot be deleted while it is on. Restart all nodes with "
                    "moldau.audit.enable=false first."},
       // After a move or a restore, only the store has even the newest entries.
       .end_of_tiering = {kWhileAuditing,
                          "Turning its tier off could erase the audit trail. Set "
                          "remote.log.copy.disable=true to copy no more, or restart all nodes with "
                          "moldau.audit.enable=false first."}},
      {.name = kSchemasTopic,
       .reserved_while = &registry_is_on,
       .tiered_unasked = true,
       .write = {kAlways, "Only the cluster's schema registry writes _schemas: use its REST API."},
       .deletion = {kAlways,
                    "_schemas cannot be deleted while the schema registry is on. Restart all "
                    "brokers without moldau.registry.listener first."}},
  });
}();

// The row of a name, also while that name is not reserved. Null for other names.
[[nodiscard]] constexpr const ReservedTopic* reserved_row(std::string_view name) {
  const auto* row = std::ranges::find(kReservedTopics, name, &ReservedTopic::name);
  return row == kReservedTopics.end() ? nullptr : row;
}

// Null unless the name is reserved now.
[[nodiscard]] inline const ReservedTopic* find_reserved(const Image& image, std::string_view name) {
  const ReservedTopic* row = reserved_row(name);
  if (row == nullptr || row->reserved_while == nullptr) return row;
  return row->reserved_while(image) ? row : nullptr;
}

// Whether the name is always reserved. Clients see such a topic as internal, and neither a fork nor
// a Streams topology may create it.
[[nodiscard]] constexpr bool is_clusters_own(std::string_view name) {
  const ReservedTopic* row = reserved_row(name);
  return row != nullptr && row->reserved_while == nullptr;
}

// Kafka's internal topics, which are those of coordinators.
[[nodiscard]] constexpr bool is_internal_topic(std::string_view name) {
  const ReservedTopic* row = reserved_row(name);
  return row != nullptr && row->has_coordinators;
}

[[nodiscard]] constexpr bool is_tiered_unasked(std::string_view name) {
  const ReservedTopic* row = reserved_row(name);
  return row != nullptr && row->tiered_unasked;
}

struct TopicUse {
  enum class Kind : std::uint8_t { kWrite, kTrim, kDelete, kEndTiering };

  Kind kind;
  std::string_view client_id = {};  // for kWrite
  bool auditing = false;            // moldau.audit.enable, for kDelete and kEndTiering
};

[[nodiscard]] std::optional<TopicError> check_use(const ReservedTopic& topic, const TopicUse& use);

// Inline, because Produce asks for every topic.
[[nodiscard]] inline std::optional<TopicError> check_reserved(const Image& image,
                                                              std::string_view name,
                                                              const TopicUse& use) {
  const ReservedTopic* topic = find_reserved(image, name);
  return topic == nullptr ? std::nullopt : check_use(*topic, use);
}

// The settings that a broker goes by, given those that the topic has stored and has resolved.
[[nodiscard]] config::TopicConfig within_bounds(const ReservedTopic& topic,
                                                const ConfigValues& stored,
                                                config::TopicConfig resolved);

}  // namespace moldau::metadata
