// Produces one record, with moldau.console.write: encoded by the topic's subjects, unless the
// request says otherwise.
#include <fmt/core.h>

#include "base/json_text.h"
#include "client/producer.h"
#include "rt/clock_leap.h"
#include "rt/work.h"
#include "schema_client/stored_schema.h"
#include "schema_client/target.h"
#include "serde/numbering.h"
#include "web/internal/ask.h"
#include "web/internal/view_decoder.h"
#include "web/internal/views.h"

namespace moldau::web {
namespace {

struct ProducedPart {
  bool is_key = false;
  std::optional<std::string> text;
  std::optional<bool> encode;
  std::string message;  // of Protobuf; empty for the first
  schema_client::LoadedSchema encoded_by;

  [[nodiscard]] std::string name() const { return is_key ? "key" : "value"; }
  [[nodiscard]] json::value schema_id() const {
    return if_known(encoded_by.schema == nullptr ? -1 : encoded_by.id);
  }
};

std::optional<base::Bytes> bytes_if_given(const std::optional<std::string>& text) {
  return text ? std::optional(base::as_bytes(*text)) : std::nullopt;
}

Refusable<ProducedPart> produced_part(const Call& call, bool is_key,
                                      std::span<const record::NewHeader> headers) {
  ProducedPart part;
  part.is_key = is_key;
  part.text = TRY(call.member_text(part.name()));
  part.message = TRY(call.member_text(part.name() + "_message")).value_or("");
  const std::string flag = "encode_" + part.name();
  if (const auto* given = call.body.if_contains(flag); given != nullptr && !given->is_null()) {
    part.encode = TRY(call.member_flag(flag));
  }
  const auto header = schema_client::last_header(
      {.headers = headers}, is_key ? serde::kKeySchemaHeader : serde::kValueSchemaHeader);
  if (!part.text || serde::unframe(base::as_bytes(*part.text), header)) part.encode = false;
  return part;
}

// Nobody types the quotes around a key that is a string.
serde::Result<std::string> payload_by(const serde::Schema& schema, const ProducedPart& part) {
  const std::string text = part.text.value_or("");
  auto payload = schema.from_input(text, part.message);
  if (const auto doubt =
          payload ? serde::unclear_message(schema, base::as_bytes(*payload)) : std::nullopt) {
    return std::unexpected(*doubt);
  }
  if (payload || !part.is_key || text.find_first_of("{[\"") == 0) return payload;
  std::string quoted;
  base::append_json_string(quoted, text);
  return schema.from_input(quoted, part.message);
}

Refusable<void> refuse_unencoded(const ProducedPart& part, bool demanded, std::string why) {
  if (!part.encode && !demanded) {
    if (why.ends_with('.')) why.pop_back();
    why += fmt::format("; to write the text as it is, set encode_{} to false", part.name());
  }
  return refusal(400, "Nothing was written: " + why);
}

rt::Task<Refusable<void>> encode_part(Call* call, const schema_client::Target* target,
                                      ProducedPart* part) {
  const bool is_key = part->is_key;
  if (!part->encode.value_or(is_key ? target->has_key_subject : target->has_value_subject)) {
    co_return {};
  }
  const std::string subject = call->name + "-" + part->name();
  schema_client::ClusterRegistry registry(*call->cluster, kSchemaPatience);
  auto latest = co_await schema_client::load_schema(
      &registry, schema_client::subject_path(subject) + "/versions/latest");
  const bool demanded = is_key ? target->demands_key_schema : target->demands_value_schema;
  if (!latest) {
    const std::string why =
        fmt::format("cannot read the schema of subject {}: {}", subject, latest.error().message);
    if (latest.error().kind == schema_client::ErrorKind::kAway) {
      co_return refusal(503, "Nothing was written: " + why);
    }
    co_return refuse_unencoded(*part, demanded, why);
  }
  // A JSON Schema may only describe a topic whose readers expect plain JSON.
  if (!part->encode && !demanded && latest->schema->format() == serde::Format::kJson) co_return {};
  const auto payload =
      co_await rt::run_work(call->loop(), [&] { return payload_by(*latest->schema, *part); });
  if (!payload) {
    co_return refuse_unencoded(
        *part, demanded,
        fmt::format("the {} does not fit version {} of subject {}: {}", part->name(),
                    latest->version, subject, payload.error().text()));
  }
  part->text = serde::frame(latest->id, *payload);
  part->encoded_by = std::move(*latest);
  co_return {};
}

// Yields its partition and offset.
rt::Task<Reply> send_one_record(Call* call, record::NewRecord record,
                                std::optional<std::int64_t> index) {
  std::optional<base::PartitionIndex> partition;
  if (index) partition = base::PartitionIndex(static_cast<std::int32_t>(*index));
  base::PartitionIndex chosen{-1};
  const base::Duration timeout = call->cluster->options().call_timeout;
  client::Producer producer(
      *call->cluster,
      {.linger = {},
       .delivery_timeout = timeout,
       .request_timeout = timeout,
       .restamp_by = std::bind_front(&broker::Admin::stamp_time, call->admin)},
      [&chosen](const client::Delivery& delivery) { chosen = delivery.partition; });
  const auto offset =
      co_await producer.send_and_wait(base::TopicName(call->name), record, partition);
  co_await producer.close();
  if (!offset) co_return refusal(offset.error());
  co_return json::object{{"partition", chosen.value()}, {"offset", if_known(offset->value())}};
}

// The topic's keys may have a schema of another registry or subject, or name it in a header. The
// newest key shows that, if the caller may read it.
rt::Task<bool> newest_key_has_other_schema(const Call* call, json::value id) {
  Call look = *call;
  look.query = {{"limit", "1"}, {"bytes", "1"}};
  const json::value page = (co_await view_records(&look)).value_or(json::object());
  json::error_code error;
  const json::value* newest = page.find_pointer("/items/0/key", error);
  if (newest == nullptr || newest->is_null()) co_return false;
  const json::value* named = newest->find_pointer("/schema/id", error);
  co_return named == nullptr ? !id.is_null() : named->is_null() || *named != id;
}

rt::Task<std::vector<std::string>> produce_warnings(const Call* call,
                                                    const schema_client::Target* target,
                                                    const ProducedPart* key,
                                                    record::NewRecord record) {
  auto warnings = schema_client::TargetWarnings().of(*target, record, record.timestamp);
  if (target->registry_away) {
    warnings.emplace_back(
        "the registry did not respond, so the topic may have a schema that the "
        "record lacks");
  }
  if (!record.key || (record.value && !target->compacted)) co_return warnings;
  if (key->encoded_by.version > 1) {
    warnings.push_back(fmt::format(
        "the key has version {} of subject {}-key, so it replaces or deletes no record whose key "
        "has an older version; `moldau produce --key-schema-version` writes such a key",
        key->encoded_by.version, call->name));
  }
  if (record.value || !warnings.empty()) co_return warnings;
  if (co_await newest_key_has_other_schema(call, key->schema_id())) {
    warnings.emplace_back(
        "the topic's newest key is encoded otherwise than this one, and a "
        "tombstone deletes only a key with the same bytes");
  }
  co_return warnings;
}

}  // namespace

rt::Task<Reply> produce_record(Call* call) {
  CO_TRY(call->only_members({"key", "value", "headers", "partition", "encode_key", "encode_value",
                             "key_message", "value_message"}));
  const Call::Pairs pairs = CO_TRY(call->member_pairs("headers"));
  std::vector<record::NewHeader> headers;
  for (const auto& [name, text] : pairs) {
    headers.push_back({.key = name, .value = bytes_if_given(text)});
  }
  ProducedPart key = CO_TRY(produced_part(*call, true, headers));
  ProducedPart value = CO_TRY(produced_part(*call, false, headers));
  const TopicMetadata topic = CO_TRY(co_await ask_topic(call, call->name));
  const auto index = CO_TRY(call->member_number("partition", 0, std::ssize(topic.partitions) - 1));
  // Compaction removes a key without a value, so a forgotten value must not pass for null.
  if (!call->body.contains("value")) {
    co_return refusal(400, "A record needs a value; null makes a tombstone.");
  }
  // The subjects decide what is written, so they are worth a wait.
  schema_client::ClusterRegistry registry(*call->cluster, kSchemaPatience);
  const schema_client::Target target = CO_TRY(refusable(
      co_await schema_client::ask_target(call->cluster, base::TopicName(call->name), &registry)));
  CO_TRY(co_await encode_part(call, &target, &key));
  CO_TRY(co_await encode_part(call, &target, &value));
  co_await rt::wait_out_leap(&call->loop());
  const record::NewRecord record{.timestamp = call->admin->stamp_time(call->loop()),
                                 .key = bytes_if_given(key.text),
                                 .value = bytes_if_given(value.text),
                                 .headers = headers};
  if (const auto why = target.refusal(record)) {
    co_return refusal(target.registry_away ? 503 : 400, "Nothing was written: " + *why + ".");
  }
  const auto warnings = co_await produce_warnings(call, &target, &key, record);
  json::object document = CO_TRY(co_await send_one_record(call, record, index));
  document["key_schema"] = key.schema_id();
  document["value_schema"] = value.schema_id();
  document["warnings"] = texts_document(warnings);
  co_return document;
}

}  // namespace moldau::web
