// The answer of DescribeConfigs for one resource as values: every key in its order, the value in
// force, where it comes from, and the values behind it. The broker's handler turns them into the
// wire struct; CreateTopics' answer uses the topic form. Pure; any loop. Source: ConfigHelper.java
// (4.4).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "config/key.h"
#include "config/layers.h"
#include "config/value.h"

namespace moldau::config {

struct Entry {
  std::string name;
  std::optional<std::string> value;  // nothing when null or sensitive
  Source source = Source::kUnknown;
  Type type = Type::kUnknown;
  bool read_only = false;
  bool sensitive = false;
  std::vector<Synonym> synonyms;
  std::string documentation;  // says also when the key has no effect on this node
};

[[nodiscard]] std::vector<Entry> describe_topic(const Layers& broker, const Values& overrides);
[[nodiscard]] std::vector<Entry> describe_broker(const Layers& broker);
// The settings for all brokers (resource BROKER ""): only those that are set.
[[nodiscard]] std::vector<Entry> describe_broker_defaults(const Layers& broker);
[[nodiscard]] std::vector<Entry> describe_group(const Layers& broker, const Values& overrides);
[[nodiscard]] std::vector<Entry> describe_client_metrics(const Layers& broker,
                                                         const Values& values);

// Shows `value` for `key` if nobody has set it, for a default that depends on the cluster.
void show_default(std::vector<Entry>& entries, std::string_view key, std::int32_t value);

// Why a key has no effect on the node whose documentation of it this is, for clients; empty when it
// has, and when the node is none of ours.
[[nodiscard]] std::string_view reason_without_effect(std::string_view documentation
                                                     [[clang::lifetimebound]]);

// Makes the entry's documentation say why its value has no effect.
void add_reason_without_effect(Entry& entry, std::string_view reason);

}  // namespace moldau::config
