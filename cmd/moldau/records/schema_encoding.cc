#include "cmd/moldau/records/schema_encoding.h"

#include <utility>

#include <fmt/core.h>

#include "base/result.h"
#include "cmd/moldau/common/output.h"
#include "cmd/moldau/usage/value_checks.h"
#include "serde/numbering.h"

namespace moldau::cmd {

void EncodingOptions::add_to(CLI::App& command, const std::string& prefix,
                             const std::string& what) {
  CLI::Option* named = command
                           .add_option("--" + prefix + "schema", subject,
                                       "The " + what + " are JSON: encode them by this subject")
                           ->type_name("SUBJECT");
  command
      .add_option("--" + prefix + "schema-version", version,
                  "That subject's version (default: the latest)")
      ->check(above_zero())
      ->needs(named);
  command
      .add_option("--" + prefix + "message", message,
                  "Which message of that Protobuf schema (default: the first)")
      ->type_name("NAME")
      ->needs(named);
}

rt::Task<schema_client::Result<std::optional<SchemaEncoding>>> SchemaEncoding::open(
    schema_client::Registry* registry, const EncodingOptions* options) {
  using schema_client::ErrorKind;
  if (!options->subject) co_return std::nullopt;
  const std::string& subject = *options->subject;
  if (subject.empty()) co_return schema_client::fail(ErrorKind::kRefused, "the subject is empty");
  const std::string version = options->version ? std::to_string(*options->version) : "latest";
  auto loaded = co_await schema_client::load_schema(
      registry, schema_client::subject_path(subject) + "/versions/" + version);
  if (!loaded) {
    loaded.error().message.insert(0, "cannot read the schema of subject " + subject + ": ");
    co_return std::unexpected(std::move(loaded).error());
  }
  if (!options->message.empty() && loaded->schema->format() != serde::Format::kProtobuf) {
    co_return schema_client::fail(
        ErrorKind::kRefused, "subject " + subject + " is not Protobuf, and so has no messages");
  }
  for (const serde::Error& part : loaded->schema->unchecked()) {
    print_error("warning: subject " + subject + ": " + part.text());
  }
  SchemaEncoding encoding;
  encoding.loaded_ = std::move(*loaded);
  encoding.options_ = *options;
  co_return encoding;
}

std::expected<std::string, std::string> SchemaEncoding::payload_of(std::string_view json,
                                                                   std::string_view message) const {
  auto payload = loaded_.schema->from_input(json, message);
  if (payload && !warned_of_numbering_) {
    const auto warning = serde::unclear_message(*loaded_.schema, base::as_bytes(*payload));
    if (warning) print_error("warning: subject " + subject() + ": " + warning->text());
    warned_of_numbering_ = warning.has_value();
  }
  if (payload) return std::move(*payload);
  return std::unexpected(fmt::format("does not fit version {} of subject {}: {}", loaded_.version,
                                     subject(), payload.error().text()));
}

std::expected<base::Bytes, std::string> SchemaEncoding::encode(std::string_view json) {
  const std::string payload = TRY(payload_of(json, options_.message));
  encoded_ = serde::frame(loaded_.id, payload);
  return base::as_bytes(encoded_);
}

}  // namespace moldau::cmd
