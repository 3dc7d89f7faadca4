// The values a broker key can take, by where they come from, strongest first: set for this broker
// while running, set for all brokers while running, from the file, default. One value type that
// answers what is in force and from where. Copies are cheap enough for a config change, not for a
// request. Owned by one loop, or const. Source: DynamicBrokerConfig.java, ConfigHelper.java (4.4).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "config/key.h"
#include "config/value.h"

namespace moldau::config {

// The numbers are those of DescribeConfigs' config_source (frozen).
enum class Source : std::int8_t {
  kUnknown = 0,
  kTopic = 1,
  kDynamicBroker = 2,
  kDynamicDefaultBroker = 3,
  kStaticBroker = 4,
  kDefault = 5,
  kDynamicBrokerLogger = 6,
  kClientMetrics = 7,
  kGroup = 8,
};

struct Synonym {
  std::string name;
  std::optional<std::string> value;  // nothing for null and for what must not be shown
  Source source = Source::kUnknown;
};

struct Layers {
  Values dynamic_broker;   // ConfigRecords of resource BROKER "<node id>"
  Values dynamic_default;  // ConfigRecords of resource BROKER ""
  Values file;             // the properties file
  // What moldau.memory.bytes gives the keys of our own that are not set, and the cleaner.
  Values derived;
  std::optional<std::int64_t> dedupe_bytes_default;

  // Takes what the cluster stores for this broker and for all. As in Kafka a name that cannot
  // change while a broker runs, and a per-broker name among those for all, are passed over: another
  // version may have stored them, or a client that asked a controller.
  void set_dynamic(const Values& for_this_broker, const Values& for_all);

  [[nodiscard]] bool is_set(std::string_view key) const {
    return dynamic_broker.contains(key) || dynamic_default.contains(key) || file.contains(key);
  }
  // Whether the strongest stored value of the key does not parse.
  [[nodiscard]] bool is_unreadable(std::string_view key) const;
  // The value in force for exactly this key: nothing when it is null or unknown. A stored value
  // that does not parse gives way to the next layer.
  [[nodiscard]] std::optional<std::string_view> get(std::string_view key) const
      [[clang::lifetimebound]];
  // All values of a key and of the keys that mean the same, strongest first. As in Kafka the list
  // begins with the first value under the key's own name, and is empty when there is none.
  [[nodiscard]] std::vector<Synonym> synonyms(std::string_view key) const;
};

// Whether a broker key of that name takes the text. An unknown name takes any.
[[nodiscard]] bool is_readable(std::string_view broker_name, std::string_view text);

}  // namespace moldau::config
