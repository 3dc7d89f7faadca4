// Predicts what a topic will do with the records that a tool is about to write: reject them, delete
// them at once, change their timestamps, or keep bytes that its readers cannot decode. `moldau
// produce`, `moldau sql --into` and the console use this. The broker has the last word: it alone
// checks a record against its schema and its own clock.
#pragma once

#include <bitset>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/cluster.h"
#include "record/builder.h"
#include "schema_client/registry.h"

namespace moldau::schema_client {

struct Target {
  base::TopicName topic;
  std::int32_t partitions = 1;
  // False without the right to DescribeConfigs. The settings below are then a guess.
  bool described = false;
  std::size_t batch_bytes_max = SIZE_MAX;
  bool compacted = false;
  // This and retention_bytes are -1 unless cleanup.policy has delete. Holds and a minimum count.
  std::int64_t retention_ms = 604'800'000;
  std::int64_t retention_bytes = -1;
  bool log_append_time = false;
  std::int64_t timestamp_before_max_ms = INT64_MAX;
  std::int64_t timestamp_after_max_ms = INT64_MAX;
  // Whether the topic's moldau.schema.key and moldau.schema.value require a schema.
  bool demands_key_schema = false;
  bool demands_value_schema = false;
  // Whether the schema registry has the subjects TOPIC-key and TOPIC-value.
  bool has_key_subject = false;
  bool has_value_subject = false;
  bool registry_away = false;  // the registry was unreachable, so those subjects may exist anyway

  // False if no key or value, whatever its content, can cause a rejection or a warning.
  [[nodiscard]] bool cares_for_content() const {
    return compacted || demands_key_schema || demands_value_schema || has_key_subject ||
           has_value_subject;
  }
  // Returns why the topic is sure to reject the record, or nullopt. Size and timestamp are not
  // checked.
  [[nodiscard]] std::optional<std::string> refusal(const record::NewRecord& record) const;
  [[nodiscard]] bool has_expired(base::Timestamp timestamp, base::Timestamp now) const;
  // Returns why a tool must not write a record with this timestamp from its input: the topic's
  // retention is known to have passed it. A retention that is only guessed gets a warning instead.
  [[nodiscard]] std::optional<std::string> expiry(base::Timestamp timestamp,
                                                  base::Timestamp now) const;
};

// Fetches the topic's settings and subjects. Fails only if the topic has no metadata. If `registry`
// is null, it asks the cluster's own schema registry, if there is one: once, and for two seconds at
// most.
rt::Task<client::ClientResult<Target>> ask_target(client::Cluster* cluster, base::TopicName topic,
                                                  Registry* registry = nullptr);
// Reads the settings again. They stay as they are if the cluster does not give them.
rt::Task<> refresh_settings(client::Cluster* cluster, Target* target);

// The value of the record's last header with that name.
[[nodiscard]] std::optional<base::Bytes> last_header(const record::NewRecord& record,
                                                     std::string_view name);

// What the writer expects the topic to keep. Each value includes the ones before it.
enum class Expectation : std::uint8_t {
  kContent,
  kTimestamp,  // also the timestamp, since the user chose it
  kWholeCopy,  // also every record, since they are a saved copy of a topic
};

class TargetWarnings {
 public:
  // Returns the new warnings that this record causes; each kind is given once. They are sentences
  // that begin in lower case and have no full stop.
  [[nodiscard]] std::vector<std::string> of(const Target& target, const record::NewRecord& record,
                                            base::Timestamp now,
                                            Expectation expected = Expectation::kContent);

 private:
  enum Kind : std::uint8_t {
    kRefused,
    kPlainKey,
    kPlainValue,
    kRestamped,
    kOutOfLimits,
    kExpired,
    kCompacted,
    kOverflows,
    kKinds,
  };

  [[nodiscard]] bool first(Kind kind);
  [[nodiscard]] std::optional<std::string> of_time(const Target& target, base::Timestamp timestamp,
                                                   base::Timestamp now, Expectation expected);

  std::bitset<kKinds> given_;
  std::int64_t copied_bytes_ = 0;
};

}  // namespace moldau::schema_client
