// The table of the topics that the cluster reserves for itself, and of what clients may not do with
// them. Request handlers consult this table instead of naming such topics. The functions are pure,
// and run on any loop.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <string_view>

#include "config/letter_keys.h"
#include "config/own_topics.h"
#include "metadata/image.h"
#include "metadata/schemas_topic.h"
#include "metadata/topic_rule.h"

namespace moldau::metadata {

struct ReservedTopic {
  enum class When : std::uint8_t { kNever, kAlways, kUnlessAdminClient, kWhileAuditing };
  struct Ban {
    When when = When::kNever;
    // The error message. If it is empty, the error says that the topic is internal.
    std::string_view message = {};
  };

  std::string_view name;
  // Returns whether the name is reserved at present. If it is null, the name is always reserved.
  bool (*reserved_while)(const Image&) = nullptr;
  // The kind of records in the topic, which limits its settings. With nullopt, the only limit is
  // that the topic inherits no cleanup policy that deletes records.
  std::optional<config::OwnRecords> records = std::nullopt;
  std::string_view content = {};  // What the topic holds, for error messages about those limits.
  // True if coordinators keep their state in the topic, and locate it by the partition count.
  bool has_coordinators = false;
  // True if a cluster with an object store tiers the topic even without remote.storage.enable.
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
       // After a move or a restore, even the newest entries are only in the object store.
       .end_of_tiering = {kWhileAuditing,
                          "Turning its tier off could erase the audit trail. Set "
                          "remote.log.copy.disable=true to copy no more, or restart all nodes with "
                          "moldau.audit.enable=false first."}},
      // Other brokers write it with an ordinary Produce, and operators trim what they have handled.
      {.name = config::kDefaultLetterTopic, .write = {}, .trim = {}},
      {.name = kSchemasTopic,
       .reserved_while = &registry_is_on,
       .tiered_unasked = true,
       .write = {kAlways, "Only the cluster's schema registry writes _schemas: use its REST API."},
       .deletion = {kAlways,
                    "_schemas cannot be deleted while the schema registry is on. Restart all "
                    "brokers without moldau.registry.listener first."}},
  });
}();

// Returns the table's row for `name`, even while that name is not reserved, or null if it has none.
[[nodiscard]] constexpr const ReservedTopic* reserved_row(std::string_view name) {
  const auto* row = std::ranges::find(kReservedTopics, name, &ReservedTopic::name);
  return row == kReservedTopics.end() ? nullptr : row;
}

// Returns the table's row for `name` if the name is reserved at present, and null otherwise.
[[nodiscard]] inline const ReservedTopic* find_reserved(const Image& image, std::string_view name) {
  const ReservedTopic* row = reserved_row(name);
  if (row == nullptr || row->reserved_while == nullptr) return row;
  return row->reserved_while(image) ? row : nullptr;
}

// Returns whether the name is always reserved. Clients see such a topic as internal, and neither
// `moldau topic fork` nor a Streams topology may create it.
[[nodiscard]] constexpr bool is_clusters_own(std::string_view name) {
  const ReservedTopic* row = reserved_row(name);
  return row != nullptr && row->reserved_while == nullptr;
}

// Returns whether this is one of Kafka's internal topics, in which coordinators keep their state.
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
  std::string_view client_id = {};  // The request's client id, which matters for kWrite.
  // The value of moldau.audit.enable, which matters for kDelete and kEndTiering.
  bool auditing = false;
};

[[nodiscard]] std::optional<TopicError> check_use(const ReservedTopic& topic, const TopicUse& use);

// Returns an error if the topic is reserved and forbids this use. It is inline, because Produce
// calls it for every topic.
[[nodiscard]] inline std::optional<TopicError> check_reserved(const Image& image,
                                                              std::string_view name,
                                                              const TopicUse& use) {
  const ReservedTopic* topic = find_reserved(image, name);
  return topic == nullptr ? std::nullopt : check_use(*topic, use);
}

// Returns an error if the topic is reserved or protected, and so cannot be deleted or trimmed.
[[nodiscard]] std::optional<TopicError> check_removal(const Image& image, std::string_view name,
                                                      const TopicUse& use);

// Returns the settings that a broker applies to a reserved topic: `resolved`, corrected to the
// topic's limits. `stored` holds the settings that are set on the topic itself.
[[nodiscard]] config::TopicConfig within_bounds(const ReservedTopic& topic,
                                                const ConfigValues& stored,
                                                config::TopicConfig resolved);

}  // namespace moldau::metadata
