#include "cmd/moldau/records/record_decoding.h"

#include <utility>

#include <fmt/core.h>

#include "base/result.h"
#include "cmd/moldau/common/output.h"

namespace moldau::cmd {
namespace {

constexpr std::uint64_t kUndecodedToldMax = 10;
// Of random bytes that begin with a zero, few seem to name an id below it.
constexpr std::int32_t kLikelyIdMax = 1 << 24;

std::string_view name_of_part(RecordPart part) {
  return part == RecordPart::kKey ? "key" : "value";
}

std::optional<schema_client::Encoded> encoded_part(const record::RecordView& record,
                                                   RecordPart part) {
  const bool is_key = part == RecordPart::kKey;
  const std::optional<base::Bytes>& bytes = is_key ? record.key : record.value;
  if (!bytes) return std::nullopt;
  schema_client::Encoded encoded{.bytes = *bytes};
  const std::string_view name = is_key ? serde::kKeySchemaHeader : serde::kValueSchemaHeader;
  if (!base::as_text(record.header_bytes).contains(name)) return encoded;
  for (const record::HeaderView& header : record.headers()) {
    if (header.key == name) encoded.header = header.value;
  }
  return encoded;
}

std::string schema_as_json(const serde::SchemaName& name) {
  if (const auto* id = std::get_if<std::int32_t>(&name)) return std::to_string(*id);
  return '"' + serde::guid_text(std::get<base::Uuid>(name)) + '"';
}

}  // namespace

std::optional<std::string> decoding_hint(const record::RecordView& record, RecordPart part) {
  const auto encoded = encoded_part(record, part);
  const auto name = encoded ? schema_client::schema_named_by(*encoded) : std::nullopt;
  if (!name || (part == RecordPart::kKey && schema_client::may_be_number(*encoded))) {
    return std::nullopt;
  }
  const auto* id = std::get_if<std::int32_t>(&*name);
  if (id != nullptr && *id >= kLikelyIdMax) return std::nullopt;
  return fmt::format("a {} seems to name the schema with the {}; --decode prints it as JSON",
                     name_of_part(part), serde::describe(*name));
}

bool RecordDecoding::needs_check(const base::TopicName& topic,
                                 const schema_client::Encoded& encoded) const {
  if (checked_.contains(topic)) return false;
  const auto name = schema_client::schema_named_by(encoded);
  return name && std::holds_alternative<std::int32_t>(*name);
}

bool RecordDecoding::try_decode(const base::TopicPartition& partition, RecordPart part,
                                record::RecordView& record) {
  const auto encoded = encoded_part(record, part);
  if (encoded && needs_check(partition.topic, *encoded)) return false;
  return !(encoded && decoder_.missing(*encoded)) && decode_known(partition, part, record);
}

rt::Task<schema_client::Result<void>> RecordDecoding::decode(const base::TopicPartition* partition,
                                                             RecordPart part,
                                                             record::RecordView* record) {
  const auto encoded = encoded_part(*record, part);
  if (const auto name = encoded ? decoder_.missing(*encoded) : std::nullopt) {
    std::ignore = co_await decoder_.fetch(*name);
  }
  CO_TRY(decode_known(*partition, part, *record));
  if (encoded && needs_check(partition->topic, *encoded)) {
    checked_.insert(partition->topic);
    const auto own = co_await registry_->check_ids_of(partition->topic.value());
    if (!own) print_error("warning: " + own.error().message);
  }
  co_return {};
}

schema_client::Result<void> RecordDecoding::decode_known(const base::TopicPartition& partition,
                                                         RecordPart part,
                                                         record::RecordView& record) {
  using schema_client::ErrorKind;
  const bool is_key = part == RecordPart::kKey;
  std::string& text = is_key ? key_ : value_;
  std::string& schema = is_key ? schemas_.key : schemas_.value;
  text.clear();
  schema.clear();
  const auto encoded = encoded_part(record, part);
  if (!encoded) return {};
  const auto decoded = decoder_.decode_known(*encoded, text);
  if (decoded) {
    (is_key ? record.key : record.value) = base::as_bytes(text);
    schema = schema_as_json(decoded->schema);
    (is_key ? schemas_.key_message : schemas_.value_message) =
        schema_client::later_message_of(*encoded, *decoded->writer);
    if (const auto& doubt = decoded->doubt;
        doubt && doubted_.size() < kUndecodedToldMax && doubted_.insert(decoded->schema).second) {
      print_error(fmt::format("warning: the schema with the {}: {}",
                              serde::describe(decoded->schema), doubt->text()));
    }
    return {};
  }
  const ErrorKind kind = decoded.error().kind;
  if (kind == ErrorKind::kNotFramed) return {};
  const std::string why = fmt::format(
      "the {} at offset {} of {}-{} is not decoded: {}", name_of_part(part), record.offset.value(),
      partition.topic.view(), partition.partition.value(), decoded.error().message);
  if (kind != ErrorKind::kUnknown && kind != ErrorKind::kBadSchema &&
      kind != ErrorKind::kDoesNotFit) {
    return schema_client::fail(kind, why);
  }
  // Binary keys are common, and one UUID in 256 begins with a zero byte.
  if (is_key && kind == ErrorKind::kUnknown && !encoded->header) {
    if (!std::exchange(told_of_keys_, true)) print_error(why + "; such keys are taken for binary");
  } else if (undecodable_ == Undecodable::kStop) {
    return schema_client::fail(
        kind, why +
                  "; the group stays at this record: to take its bytes, run the command with "
                  "--count 1 and without --decode");
  } else if (++undecoded_ <= kUndecodedToldMax) {
    print_error(why);
  }
  return {};
}

std::optional<std::string> RecordDecoding::summary() const {
  if (undecoded_ == 0) return std::nullopt;
  return "keys and values that could not be decoded, and were left as they are: " +
         human_count(undecoded_);
}

}  // namespace moldau::cmd
