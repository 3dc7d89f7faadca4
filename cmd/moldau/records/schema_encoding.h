// Turns JSON into a key or value of a subject's schema, for `produce --schema` and for the keys of
// `get`. The result begins with the schema's id, as a registry's serializers write it.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>

#include <CLI/CLI.hpp>

#include "schema_client/stored_schema.h"

namespace moldau::cmd {

struct EncodingOptions {
  std::optional<std::string> subject;
  std::optional<std::int32_t> version;
  std::string message;

  // --PREFIXschema, --PREFIXschema-version and --PREFIXmessage. `what` is "values" or "keys".
  void add_to(CLI::App& command, const std::string& prefix, const std::string& what);
};

class SchemaEncoding {
 public:
  // Nothing if the options name no subject.
  static rt::Task<schema_client::Result<std::optional<SchemaEncoding>>> open(
      schema_client::Registry* registry, const EncodingOptions* options);

  // Valid until the next call. The error is a clause that follows "the value" or "the key".
  [[nodiscard]] std::expected<base::Bytes, std::string> encode(std::string_view json);
  // The same without the id. `message` is empty for Protobuf's first.
  [[nodiscard]] std::expected<std::string, std::string> payload_of(std::string_view json,
                                                                   std::string_view message) const;

  [[nodiscard]] const EncodingOptions& options() const { return options_; }
  [[nodiscard]] std::string subject() const { return options_.subject.value_or(""); }
  [[nodiscard]] const schema_client::LoadedSchema& loaded() const { return loaded_; }

 private:
  schema_client::LoadedSchema loaded_;
  EncodingOptions options_;
  std::string encoded_;
  mutable bool warned_of_numbering_ = false;
};

}  // namespace moldau::cmd
