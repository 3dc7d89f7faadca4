#include "schema_client/target.h"

#include <algorithm>
#include <utility>

#include <fmt/core.h>

#include "base/number_text.h"
#include "base/result.h"
#include "client/settings_admin.h"
#include "config/link_settings.h"
#include "config/protection.h"
#include "serde/framing.h"
#include "wire/metadata_request.h"
#include "wire/read_schemas_request.h"
#include "wire/read_schemas_response.h"

namespace moldau::schema_client {
namespace {

constexpr base::Duration kSubjectsTimeout = std::chrono::seconds(2);

bool names_no_schema(const record::NewRecord& record, bool is_key) {
  const std::optional<base::Bytes>& bytes = is_key ? record.key : record.value;
  const std::string_view header = is_key ? serde::kKeySchemaHeader : serde::kValueSchemaHeader;
  return bytes && !serde::unframe(*bytes, last_header(record, header));
}

// Nothing if the registry is away.
rt::Task<std::optional<bool>> has_versions(Registry* registry, std::string path) {
  Call call{.target = std::move(path)};
  const Result<std::string> versions = co_await registry->body_of(std::move(call));
  if (!versions && versions.error().kind == ErrorKind::kAway) co_return std::nullopt;
  co_return versions.has_value();
}

// One attempt, here and in the broker: a warning is not worth the wait for a leader. The deadline
// closes the connection, so no request stays behind this one.
rt::Task<std::optional<bool>> has_versions_at_once(client::Cluster* cluster, std::string path) {
  const auto channel = co_await cluster->any_channel();
  if (!channel) co_return std::nullopt;
  wire::ReadSchemasRequest request;
  request.method = "GET";
  request.target = path + "?noWait=true";
  const auto response = co_await (*channel)->call<wire::ReadSchemasResponse>(
      std::move(request), wire::ReadSchemasRequest::kStableVersion,
      cluster->loop().now() + kSubjectsTimeout);
  if (!response && response.error().kind == client::ClientErrorKind::kUnsupported) co_return false;
  // 501 says that the registry is off.
  if (!response || (response->status >= 500 && response->status != 501)) co_return std::nullopt;
  co_return response->status == 200;
}

// A DescribeConfigs without the right would be a denial in the audit trail.
rt::Task<bool> may_describe_configs(client::Cluster* cluster, base::TopicName topic) {
  constexpr std::int32_t kDescribeConfigsBit = 1 << 10;
  wire::MetadataRequest request;
  request.allow_auto_topic_creation = false;
  request.include_topic_authorized_operations = true;
  request.topics.emplace().push_back({.name = std::move(topic)});
  const auto response = co_await cluster->call_any<wire::MetadataResponse>(
      std::move(request), cluster->default_deadline());
  if (!response) co_return !client::Cluster::worth_retrying(response.error());
  // A broker that does not tell the rights gives a negative number.
  co_return std::ranges::all_of(response->topics, [](const auto& one) {
    return one.topic_authorized_operations < 0 ||
           (one.topic_authorized_operations & kDescribeConfigsBit) != 0;
  });
}

}  // namespace

std::optional<base::Bytes> last_header(const record::NewRecord& record, std::string_view name) {
  std::optional<base::Bytes> last;
  for (const record::NewHeader& header : record.headers) {
    if (header.key == name) last = header.value;
  }
  return last;
}

rt::Task<> refresh_settings(client::Cluster* cluster, Target* target) {
  if (!co_await may_describe_configs(cluster, target->topic)) co_return;
  client::SettingsAdmin admin(*cluster);
  const auto settings =
      co_await admin.describe_one(client::ConfigResource::kTopic, target->topic.value());
  if (!settings) co_return;
  config::Values values;
  for (const auto& entry : settings->configs) {
    if (entry.value) values.emplace(entry.name, *entry.value);
  }
  const auto text = [&values](std::string_view name) { return config::text_at(values, name); };
  const auto read = [&text]<class Number>(std::string_view name, Number& number) {
    number = base::leading_integer<Number>(text(name)).value_or(number);
  };
  const auto demands = [&text](std::string_view name) {
    return text(name) == "id" || text(name) == "full";
  };
  target->described = true;
  read("max.message.bytes", target->batch_bytes_max);
  read("retention.ms", target->retention_ms);
  read("retention.bytes", target->retention_bytes);
  read("message.timestamp.before.max.ms", target->timestamp_before_max_ms);
  read("message.timestamp.after.max.ms", target->timestamp_after_max_ms);
  const std::string_view policy = text("cleanup.policy");
  target->compacted = policy.contains("compact");
  if (!policy.contains("delete")) target->retention_ms = target->retention_bytes = -1;
  const config::Protection protection = config::protection_of(values);
  target->retention_ms = protection.retention_ms(target->retention_ms);
  target->retention_bytes = protection.retention_bytes(target->retention_bytes);
  target->log_append_time = text("message.timestamp.type") == "LogAppendTime";
  target->demands_key_schema = demands("moldau.schema.key");
  target->demands_value_schema = demands("moldau.schema.value");
}

rt::Task<client::ClientResult<Target>> ask_target(client::Cluster* cluster, base::TopicName topic,
                                                  Registry* registry) {
  const client::TopicInfo info = CO_TRY(co_await cluster->topic(topic));
  Target target{.topic = std::move(topic),
                .partitions = std::max(1, static_cast<std::int32_t>(info.partitions.size()))};
  co_await refresh_settings(cluster, &target);
  for (const bool is_key : {false, true}) {
    const std::string path =
        subject_path(target.topic.value() + (is_key ? "-key" : "-value")) + "/versions";
    std::optional<bool> found;
    if (registry != nullptr) found = co_await has_versions(registry, path);
    if (registry == nullptr) found = co_await has_versions_at_once(cluster, path);
    target.registry_away = !found.has_value();
    if (!found) break;
    (is_key ? target.has_key_subject : target.has_value_subject) = *found;
  }
  co_return target;
}

std::optional<std::string> Target::refusal(const record::NewRecord& record) const {
  if (compacted && !record.key) {
    return "the record has no key, which the compacted topic " + topic.value() + " needs";
  }
  const bool of_key = demands_key_schema && names_no_schema(record, true);
  if (!of_key && !(demands_value_schema && names_no_schema(record, false))) return std::nullopt;
  return fmt::format("the {0} names no schema, which moldau.schema.{0} of topic {1} demands",
                     of_key ? "key" : "value", topic.view());
}

bool Target::has_expired(base::Timestamp timestamp, base::Timestamp now) const {
  return !log_append_time && retention_ms >= 0 && timestamp.value() >= 0 &&
         now.value() - timestamp.value() > retention_ms;
}

std::optional<std::string> Target::expiry(base::Timestamp timestamp, base::Timestamp now) const {
  if (!described || !has_expired(timestamp, now)) return std::nullopt;
  return fmt::format(
      "the record is older than retention.ms={1} of topic {0}, which may delete it at once; to "
      "keep such records, first run: moldau config set topic {0} retention.ms=-1",
      topic.view(), retention_ms);
}

bool TargetWarnings::first(Kind kind) {
  const bool given = given_[kind];
  given_[kind] = true;
  return !given;
}

std::optional<std::string> TargetWarnings::of_time(const Target& target, base::Timestamp timestamp,
                                                   base::Timestamp now, Expectation expected) {
  if (timestamp.value() < 0) return std::nullopt;
  const std::string_view topic = target.topic.view();
  if (target.log_append_time) {
    if (expected == Expectation::kContent || !first(kRestamped)) return std::nullopt;
    return fmt::format(
        "topic {} has message.timestamp.type=LogAppendTime, and replaces each record's timestamp",
        topic);
  }
  const std::int64_t age = now.value() - timestamp.value();
  if (age > target.timestamp_before_max_ms || -age > target.timestamp_after_max_ms) {
    if (!first(kOutOfLimits)) return std::nullopt;
    return fmt::format("the timestamp {} is beyond message.timestamp.{}.max.ms of topic {}",
                       timestamp.value(), age > 0 ? "before" : "after", topic);
  }
  if (!target.has_expired(timestamp, now) || !first(kExpired)) return std::nullopt;
  if (!target.described) {
    return fmt::format(
        "the record is older than the default retention of 7 days, so topic {} may delete it at "
        "once; check its retention.ms, which this command could not read (DescribeConfigs)",
        topic);
  }
  return target.expiry(timestamp, now);
}

std::vector<std::string> TargetWarnings::of(const Target& target, const record::NewRecord& record,
                                            base::Timestamp now, Expectation expected) {
  std::vector<std::string> found;
  if (auto refusal = target.refusal(record)) {
    if (first(kRefused)) found.push_back(std::move(*refusal));
    return found;
  }
  for (const bool is_key : {true, false}) {
    if (!(is_key ? target.has_key_subject : target.has_value_subject)) continue;
    if (!names_no_schema(record, is_key) || !first(is_key ? kPlainKey : kPlainValue)) continue;
    found.push_back(fmt::format(
        "the {0} names no schema, but the registry has the subject {1}-{0}: its deserializers "
        "cannot read the record{2}",
        is_key ? "key" : "value", target.topic.view(),
        is_key ? ", which replaces or deletes no record with an encoded key" : ""));
  }
  if (auto text = of_time(target, record.timestamp, now, expected)) {
    found.push_back(std::move(*text));
  }
  if (expected != Expectation::kWholeCopy) return found;
  if (target.compacted && first(kCompacted)) {
    found.push_back(fmt::format("topic {} is compacted, and keeps only the last record of each key",
                                target.topic.view()));
  }
  if (target.retention_bytes < 0) return found;
  copied_bytes_ += std::ssize(record.key.value_or(base::Bytes())) +
                   std::ssize(record.value.value_or(base::Bytes()));
  // All of them may be in one partition.
  if (copied_bytes_ > target.retention_bytes && first(kOverflows)) {
    found.push_back(fmt::format(
        "the records are more than retention.bytes={} of topic {}, which may delete the oldest",
        target.retention_bytes, target.topic.view()));
  }
  return found;
}

}  // namespace moldau::schema_client
