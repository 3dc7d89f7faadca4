#include "cmd/moldau/records/decoded_lines.h"

#include <fmt/core.h>

#include "base/result.h"
#include "cmd/moldau/common/output.h"
#include "serde/numbering.h"

namespace moldau::cmd {
namespace {

constexpr std::size_t kOriginalsBytesMax = std::size_t{64} << 20;

// Null if the registry does not have what the call asks for.
rt::Task<schema_client::Result<boost::json::value>> json_if_known(schema_client::Registry* registry,
                                                                  schema_client::Call call) {
  const auto body = co_await registry->body_of(std::move(call));
  if (!body && body.error().kind != schema_client::ErrorKind::kUnknown) {
    co_return std::unexpected(body.error());
  }
  boost::json::error_code malformed;
  co_return boost::json::parse(body.value_or("null"), malformed);
}

// Nothing unless the subject has that schema. A lookup also serves for a GUID.
rt::Task<schema_client::Result<std::optional<std::int32_t>>> id_under_subject(
    schema_client::Registry* registry, serde::SchemaName name, std::string subject) {
  schema_client::Call call{.target = schema_client::path_of(name)};
  boost::json::error_code absent;
  if (const auto* id = std::get_if<std::int32_t>(&name)) {
    call.target += "/versions?deleted=true";
    const boost::json::value uses = CO_TRY(co_await json_if_known(registry, call));
    if (!uses.is_array()) co_return std::nullopt;
    for (const boost::json::value& use : uses.get_array()) {
      const boost::json::value* named = use.find_pointer("/subject", absent);
      if (named != nullptr && named->is_string() && named->get_string() == subject) co_return *id;
    }
    co_return std::nullopt;
  }
  const boost::json::value stored = CO_TRY(co_await json_if_known(registry, call));
  boost::json::object sought;
  for (const std::string member : {"schema", "schemaType", "references", "metadata", "ruleSet"}) {
    if (const auto* value = stored.find_pointer("/" + member, absent)) sought[member] = *value;
  }
  call = {.method = "POST",
          .target = schema_client::subject_path(subject) + "?deleted=true",
          .body = boost::json::serialize(sought)};
  const boost::json::value found = CO_TRY(co_await json_if_known(registry, call));
  const boost::json::value* id = found.find_pointer("/id", absent);
  if (id == nullptr || !id->is_int64()) co_return std::nullopt;
  co_return static_cast<std::int32_t>(id->get_int64());
}

// A header holds Protobuf's message indexes too, with which the payload begins.
DecodedLines::Encoded framed_as_before(const serde::SchemaName& name, std::int32_t id,
                                       const std::string& payload,
                                       std::optional<base::Bytes> header) {
  const auto framed = serde::unframe({}, header);
  if (!framed || framed->schema != name || !payload.starts_with(base::as_text(framed->indexes))) {
    return {.bytes = serde::frame(id, payload)};
  }
  return {.bytes = payload.substr(framed->indexes.size()), .keeps_header = true};
}

}  // namespace

bool DecodedLines::misses(const serde::SchemaName& name) const {
  return !encoding_->options().version && !originals_.contains(name);
}

rt::Task<schema_client::Result<void>> DecodedLines::fetch(serde::SchemaName name) {
  using schema_client::ErrorKind;
  if (originals_bytes_ > kOriginalsBytesMax) {
    originals_.clear();
    originals_bytes_ = 0;
  }
  Original original;
  const auto loaded = co_await schema_client::load_schema(registry_, schema_client::path_of(name));
  if (loaded) {
    original.schema = loaded->schema;
    original.id = CO_TRY(co_await id_under_subject(registry_, name, encoding_->subject()));
    originals_bytes_ += loaded->heap_bytes;
  } else if (loaded.error().kind == ErrorKind::kAway ||
             loaded.error().kind == ErrorKind::kStopped) {
    co_return std::unexpected(loaded.error());
  }
  originals_[name] = std::move(original);
  co_return {};
}

// A line names no message if it has the schema's first, or if 0.9.0 has printed it.
std::expected<std::string, std::string> DecodedLines::message_of(const DecodedFrom& from) {
  const std::string& chosen = encoding_->options().message;
  if (chosen.empty()) return from.message;
  if (!first_message_) first_message_ = from.message;
  if (*first_message_ == from.message) return chosen;
  return std::unexpected(
      "is of another message than the lines before it; to keep each line's own, leave out " +
      option_ + "message");
}

bool DecodedLines::converts_unchanged(std::string_view json, std::string_view payload,
                                      std::string_view type) const {
  const serde::Schema& schema = *encoding_->loaded().schema;
  if (!type.empty() && schema.record_name(base::as_bytes(payload)) != type) return false;
  std::string again;
  if (!schema.to_json(base::as_bytes(payload), again)) return false;
  if (again == json) return true;
  boost::json::error_code malformed;
  const boost::json::value read = boost::json::parse(again, malformed);
  return !malformed && read == boost::json::parse(json, malformed);
}

std::expected<DecodedLines::Encoded, std::string> DecodedLines::encode(
    std::string_view json, const DecodedFrom& from, std::optional<base::Bytes> header) {
  const std::string message = TRY(message_of(from));
  const schema_client::LoadedSchema& latest = encoding_->loaded();
  if (encoding_->options().version) {
    const std::string payload = TRY(encoding_->payload_of(json, message));
    return Encoded{.bytes = serde::frame(latest.id, payload)};
  }
  const Original& original = originals_.at(from.schema);
  std::string type;
  if (original.schema != nullptr) {
    const auto payload = original.schema->from_json(json, message);
    if (payload && encoding_->options().message.empty() &&
        serde::unclear_message(*original.schema, base::as_bytes(*payload))) {
      return std::unexpected(
          "is of a nested message that clients number differently, so its copy may be read as "
          "another; copy the topic without --decode");
    }
    if (payload && original.id)
      return framed_as_before(from.schema, *original.id, *payload, header);
    if (payload && original.schema->format() == latest.schema->format()) {
      type = original.schema->record_name(base::as_bytes(*payload)).value_or("");
    }
  }
  // The line was edited, or its id is another registry's. Two such ids may be two types of record.
  const std::string payload = TRY(encoding_->payload_of(json, message));
  if (converted_.value_or(from.schema) != from.schema || !converts_unchanged(json, payload, type)) {
    return std::unexpected(fmt::format(
        "was decoded by the schema with the {0}, and version {1} of subject {2} may make another "
        "record of it; copy the topic without --decode, or convert all lines with "
        "{3}schema-version {1}",
        serde::describe(from.schema), latest.version, encoding_->subject(), option_));
  }
  if (!std::exchange(converted_, from.schema)) {
    print_error(fmt::format(
        "warning: lines of the schema with the {} are encoded by version {} of subject {}",
        serde::describe(from.schema), latest.version, encoding_->subject()));
  }
  return Encoded{.bytes = serde::frame(latest.id, payload)};
}

}  // namespace moldau::cmd
