// What `consume` and `get` do with keys and values that name a schema: with --decode they become
// JSON, and without it the first of them gets a hint on standard error.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "base/ids.h"
#include "cmd/moldau/records/record_json.h"
#include "record/reader.h"
#include "schema_client/decoder.h"

namespace moldau::cmd {

enum class RecordPart : std::uint8_t { kKey, kValue };

// A line for standard error if the part seems to name a schema.
[[nodiscard]] std::optional<std::string> decoding_hint(const record::RecordView& record,
                                                       RecordPart part);

// What becomes of a key or value that names a schema and cannot be decoded.
enum class Undecodable : std::uint8_t { kPrintBytes, kStop };

class RecordDecoding {
 public:
  explicit RecordDecoding(schema_client::Registry& registry,
                          Undecodable undecodable = Undecodable::kPrintBytes)
      : registry_(&registry), decoder_(registry), undecodable_(undecodable) {}

  // False when decode() has to be awaited instead.
  [[nodiscard]] bool try_decode(const base::TopicPartition& partition, RecordPart part,
                                record::RecordView& record);
  // Puts the JSON in the part's place, valid until the next call for that part. With kPrintBytes,
  // what cannot be decoded stays and is named on standard error, and only the registry can fail.
  rt::Task<schema_client::Result<void>> decode(const base::TopicPartition* partition,
                                               RecordPart part, record::RecordView* record);

  // Of the last key and the last value.
  [[nodiscard]] const DecodedSchemas& schemas() const { return schemas_; }
  // A line for standard error if any part could not be decoded.
  [[nodiscard]] std::optional<std::string> summary() const;

 private:
  schema_client::Result<void> decode_known(const base::TopicPartition& partition, RecordPart part,
                                           record::RecordView& record);
  // Whether it is its topic's first id. A GUID means the same in every registry.
  [[nodiscard]] bool needs_check(const base::TopicName& topic,
                                 const schema_client::Encoded& encoded) const;

  schema_client::Registry* registry_;
  std::set<base::TopicName> checked_;
  schema_client::Decoder decoder_;
  Undecodable undecodable_;
  std::string key_;
  std::string value_;
  DecodedSchemas schemas_;
  std::uint64_t undecoded_ = 0;
  std::set<serde::SchemaName> doubted_;
  bool told_of_keys_ = false;
};

}  // namespace moldau::cmd
