// A key's current record by the index of a lookup topic, and forks.
#include "base/json_text.h"
#include "client/key_lookup.h"
#include "client/topic_fork.h"
#include "schema_client/stored_schema.h"
#include "web/internal/ask.h"
#include "web/internal/view_decoder.h"
#include "web/internal/views.h"

namespace moldau::web {
namespace {

// The key as a serializer writes it with the latest schema of TOPIC-key: from JSON, or from a
// string without its quotes. None without such a schema.
rt::Task<std::vector<base::SharedBytes>> framed_keys(Call* call, std::string key) {
  schema_client::ClusterRegistry registry(*call->cluster, kSchemaPatience);
  const auto latest = co_await schema_client::load_schema(
      &registry, schema_client::subject_path(call->name + "-key") + "/versions/latest");
  std::vector<base::SharedBytes> keys;
  if (!latest) co_return keys;
  std::string quoted;
  base::append_json_string(quoted, key);
  for (const std::string& text : {key, quoted}) {
    const auto payload = latest->schema->from_json(text, "");
    if (payload) keys.push_back(base::SharedBytes::copy_of(serde::frame(latest->id, *payload)));
  }
  co_return keys;
}

rt::Task<Refusable<std::optional<client::KeyVersion>>> newest_of(
    Call* call, std::vector<base::SharedBytes> keys) {
  if (keys.empty()) co_return std::nullopt;
  client::KeyQuery query{.topic = base::TopicName(call->name), .keys = std::move(keys)};
  const auto found = CO_TRY(refusable(co_await client::look_up(call->cluster, std::move(query))));
  for (const client::KeyAnswer& one : found) {
    if (one.newest() != nullptr) co_return *one.newest();
  }
  co_return std::nullopt;
}

}  // namespace

rt::Task<Reply> view_key(Call* call) {
  const auto key = call->text("key");
  if (!key) co_return refusal(400, "Name the key, as in ?key=alice.");
  const TopicMetadata topic = CO_TRY(co_await ask_topic(call, call->name));
  if (!Rights{topic.topic_authorized_operations}.allow(metadata::AclOperation::kRead)) {
    co_return refusal(403, "The records need the ACL Read on the topic.");
  }
  std::vector<base::SharedBytes> keys{base::SharedBytes::copy_of(*key)};
  auto newest = CO_TRY(co_await newest_of(call, std::move(keys)));
  if (!newest) {
    keys = co_await framed_keys(call, *key);
    newest = CO_TRY(co_await newest_of(call, std::move(keys)));
  }
  json::object document{{"newest", nullptr}};
  if (newest) {
    document["newest"] = json::object{{"partition", newest->partition.value()},
                                      {"offset", newest->offset.value()},
                                      {"time", if_known(newest->timestamp.value())},
                                      {"deleted", !newest->value}};
  }
  call->pace_by(topic.partitions.size());
  co_return document;
}

rt::Task<Reply> fork_topic(Call* call) {
  CO_TRY(call->only_members({"name", "time", "groups", "force"}));
  const std::string name = CO_TRY(call->member_text("name")).value_or("");
  if (name.empty()) co_return refusal(400, "A fork needs a name.");
  client::ForkOptions options{.source = base::TopicName(call->name), .name = base::TopicName(name)};
  const auto time = CO_TRY(call->member_number("time", 0, kLargestNumber));
  if (time) options.at = base::Timestamp(*time);
  options.groups = CO_TRY(call->member_flag("groups"));
  options.force = CO_TRY(call->member_flag("force"));
  options.token = call->cluster->token();
  const auto fork = co_await client::fork_topic(call->cluster, std::move(options));
  if (!fork) co_return refusal(fork.error());
  std::int64_t offsets = 0;
  for (const client::ForkedPartition& partition : fork->partitions) {
    offsets += partition.end - partition.start;
  }
  std::vector<std::string> problems;
  if (!fork->groups) {
    problems.push_back(fork->groups.error().message);
  } else {
    for (const client::ForkedGroup& group : *fork->groups) {
      if (!group.result) problems.push_back(group.result.error().message);
    }
  }
  co_return json::object{
      {"name", name}, {"offsets", offsets}, {"problems", texts_document(problems)}};
}

}  // namespace moldau::web
