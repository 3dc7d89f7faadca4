// Encodes the keys or the values of `consume --decode --json` as they were: by the version and the
// Protobuf message that each line names, and with the schema's id where it stood.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "cmd/moldau/records/record_json.h"
#include "cmd/moldau/records/schema_encoding.h"

namespace moldau::cmd {

class DecodedLines {
 public:
  struct Encoded {
    std::string bytes;
    bool keeps_header = false;
  };

  // Both outlive it. `option` is "--" or "--key-".
  DecodedLines(schema_client::Registry& registry, const SchemaEncoding& encoding,
               std::string option)
      : registry_(&registry), encoding_(&encoding), option_(std::move(option)) {}

  // Whether fetch() must come before encode().
  [[nodiscard]] bool misses(const serde::SchemaName& name) const;
  rt::Task<schema_client::Result<void>> fetch(serde::SchemaName name);
  // The error is a clause that follows "the value" or "the key".
  [[nodiscard]] std::expected<Encoded, std::string> encode(std::string_view json,
                                                           const DecodedFrom& from,
                                                           std::optional<base::Bytes> header);

 private:
  struct Original {
    serde::SchemaPtr schema;         // null if this registry lacks it
    std::optional<std::int32_t> id;  // if it is a version of the subject
  };

  [[nodiscard]] std::expected<std::string, std::string> message_of(const DecodedFrom& from);
  [[nodiscard]] bool converts_unchanged(std::string_view json, std::string_view payload,
                                        std::string_view type) const;

  schema_client::Registry* registry_;
  const SchemaEncoding* encoding_;
  std::string option_;
  std::map<serde::SchemaName, Original> originals_;
  std::size_t originals_bytes_ = 0;
  std::optional<serde::SchemaName> converted_;
  std::optional<std::string> first_message_;
};

}  // namespace moldau::cmd
