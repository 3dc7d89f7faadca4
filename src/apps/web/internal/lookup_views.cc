// A key's current record by the index of a lookup topic, and forks.
#include "client/key_lookup.h"
#include "client/topic_fork.h"
#include "web/internal/ask.h"
#include "web/internal/views.h"

namespace moldau::web {

rt::Task<Reply> view_key(Call* call) {
  const auto key = call->text("key");
  if (!key) co_return refusal(400, "Name the key, as in ?key=alice.");
  client::KeyQuery query{.topic = base::TopicName(call->name),
                         .keys = {base::SharedBytes::copy_of(*key)}};
  const TopicMetadata topic = CO_TRY(co_await ask_topic(call, call->name));
  if (!Rights{topic.topic_authorized_operations}.allow(metadata::AclOperation::kRead)) {
    co_return refusal(403, "The records need the ACL Read on the topic.");
  }
  const auto answers = CO_TRY(refusable(co_await client::look_up(call->cluster, std::move(query))));
  const client::KeyVersion* newest = answers.empty() ? nullptr : answers[0].newest();
  json::object document{{"newest", nullptr}};
  if (newest != nullptr) {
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
