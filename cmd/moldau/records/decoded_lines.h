// Turns the JSON keys or values that `consume --decode --json` has printed back into the bytes of
// the original records. It uses the schema version and the Protobuf message that each line names,
// and puts the schema's id back where it was: in a header or before the payload.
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

  // `registry` and `encoding` must outlive this object. `option` is the prefix of the flags that
  // error messages name: "--" for values, "--key-" for keys.
  DecodedLines(schema_client::Registry& registry, const SchemaEncoding& encoding,
               std::string option)
      : registry_(&registry), encoding_(&encoding), option_(std::move(option)) {}

  // Whether the schema has to be loaded with fetch() before encode() can use it.
  [[nodiscard]] bool misses(const serde::SchemaName& name) const;
  rt::Task<schema_client::Result<void>> fetch(serde::SchemaName name);
  // Encodes one key or value. `header` is the record's schema header, if it has one. The error text
  // continues a sentence that begins with "the value" or "the key".
  [[nodiscard]] std::expected<Encoded, std::string> encode(std::string_view json,
                                                           const DecodedFrom& from,
                                                           std::optional<base::Bytes> header);

 private:
  struct Original {
    serde::SchemaPtr schema;         // null if this registry lacks it
    std::optional<std::int32_t> id;  // set if the schema is a version of the target subject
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
