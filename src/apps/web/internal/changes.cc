// What the console changes, with moldau.console.write. The brokers ask the ACLs and write the audit
// trail, as for any client.
#include <algorithm>
#include <limits>

#include "client/admin.h"
#include "client/group_admin.h"
#include "client/settings_admin.h"
#include "survey/units.h"
#include "web/internal/ask.h"
#include "web/internal/views.h"

namespace moldau::web {
namespace {

constexpr std::int64_t kLargestInt32 = std::numeric_limits<std::int32_t>::max();

Refusable<void> sole_outcome(client::ClientResult<std::vector<client::TopicOutcome>> outcomes) {
  if (!outcomes) return refusal(outcomes.error());
  if (outcomes->empty())
    return refusal(503, "The controller's response has no result. The change may have been made.");
  if (!outcomes->front().result) return refusal(outcomes->front().result.error());
  return {};
}

// So that the next page finds the topic, or misses it, whichever broker it asks.
rt::Task<> await_topic(Call* call, std::string name, bool there) {
  std::vector<base::TopicName> names{base::TopicName(std::move(name))};
  client::Admin::MetadataTest test = [there](const TopicMetadata& topic) {
    return (topic.error_code != wire::ErrorCode::kUnknownTopicOrPartition) == there;
  };
  co_await client::Admin(*call->cluster).await_metadata(std::move(names), std::move(test));
}

bool decides_what_is_kept(std::string_view key) {
  return key.contains("retention.") || key.contains("compaction.") || key == "cleanup.policy" ||
         key == "unclean.leader.election.enable";
}

struct ResetWish {
  std::string to;
  std::int64_t value = 0;
  std::optional<std::string> topic;
};

Refusable<ResetWish> reset_wish(const Call& call) {
  ResetWish wish;
  wish.to = TRY(call.member_text("to")).value_or("");
  wish.topic = TRY(call.member_text("topic"));
  const auto value =
      TRY(call.member_number("value", wish.to == "shift" ? -kLargestNumber : 0, kLargestNumber));
  if (wish.to == "beginning" || wish.to == "end") return wish;
  if (wish.to != "time" && wish.to != "offset" && wish.to != "shift") {
    return refusal(400,
                   "The parameter \"to\" must be one of: beginning, end, time, offset, shift.");
  }
  if (!value) return refusal(400, "A reset by " + wish.to + " needs a value.");
  wish.value = *value;
  return wish;
}

struct ResetStep {
  base::TopicPartition partition;
  base::Offset committed;
  base::Offset offset;
  base::Offset end;
};
using Committed = std::map<base::TopicPartition, base::Offset>;

// Within what the logs hold: a consumer would leave any other offset by auto.offset.reset.
rt::Task<Refusable<void>> plan_topic(Call* call, base::TopicName name, const ResetWish* wish,
                                     const Committed* committed, std::vector<ResetStep>* steps) {
  const TopicMetadata topic = CO_TRY(co_await ask_topic(call, name.value()));
  const PartitionOffsets starts =
      co_await ask_offsets(call, &topic, wire::kEarliestTimestamp, false);
  const PartitionOffsets ends = co_await ask_offsets(call, &topic, wire::kLatestTimestamp, false);
  PartitionOffsets found = wish->to == "beginning" ? starts : ends;
  if (wish->to == "time") {
    found = co_await ask_offsets(call, &topic, base::Timestamp(wish->value), false);
  }
  for (std::size_t i = 0; i < ends.size(); ++i) {
    const base::TopicPartition id{.topic = name,
                                  .partition = base::PartitionIndex(static_cast<std::int32_t>(i))};
    const auto before = committed->find(id);
    const bool has_committed = before != committed->end();
    if (!has_committed && !wish->topic) continue;
    if (!has_committed && wish->to == "shift") {
      co_return refusal(400, id.to_string() + ": the group has committed no offset to shift.");
    }
    const auto start = starts[i];
    const auto end = ends[i];
    const auto at = found[i];
    if (!start || !end || !at) {
      co_return refusal(503, id.to_string() + " has no leader that responds; nothing was changed.");
    }
    base::Offset offset = *at == base::kNoOffset ? *end : *at;
    if (wish->to == "offset") offset = base::Offset(wish->value);
    if (wish->to == "shift") offset = std::min(before->second, *end) + wish->value;
    steps->push_back({.partition = id,
                      .committed = has_committed ? before->second : base::kNoOffset,
                      .offset = std::max(*start, std::min(offset, *end)),
                      .end = *end});
  }
  co_return {};
}

}  // namespace

rt::Task<Reply> create_topic(Call* call) {
  CO_TRY(call->only_members({"name", "partitions", "replicas", "settings"}));
  const std::string name = CO_TRY(call->member_text("name")).value_or("");
  if (name.empty()) co_return refusal(400, "A topic needs a name.");
  const auto partitions = CO_TRY(call->member_number("partitions", 1, kLargestInt32));
  const auto replicas =
      CO_TRY(call->member_number("replicas", 1, std::numeric_limits<std::int16_t>::max()));
  std::vector<client::NewTopic> topics(1);
  topics[0].name = base::TopicName(name);
  topics[0].partitions = static_cast<std::int32_t>(partitions.value_or(-1));
  topics[0].replication_factor = static_cast<std::int16_t>(replicas.value_or(-1));
  for (const auto& [key, value] : CO_TRY(call->member_pairs("settings"))) {
    if (value) topics[0].configs.emplace_back(key, survey::plain_value(key, *value));
  }
  CO_TRY(sole_outcome(co_await client::Admin(*call->cluster).create_topics(std::move(topics))));
  co_await await_topic(call, name, true);
  co_return json::object{{"name", name}};
}

rt::Task<Reply> delete_topic(Call* call) {
  CO_TRY(call->confirmed("Deleting a topic destroys all its records."));
  std::vector<base::TopicName> names{base::TopicName(call->name)};
  CO_TRY(sole_outcome(co_await client::Admin(*call->cluster).delete_topics(std::move(names))));
  co_await await_topic(call, call->name, false);
  co_return json::object{{"name", call->name}};
}

rt::Task<Reply> change_topic_settings(Call* call) {
  CO_TRY(call->only_members({"settings", "confirm"}));
  std::vector<client::SettingChange> changes;
  for (const auto& [key, value] : CO_TRY(call->member_pairs("settings"))) {
    if (decides_what_is_kept(key))
      CO_TRY(call->confirmed(key + " decides which records are kept."));
    changes.push_back({.name = key, .value = std::nullopt});
    if (value) changes.back().value = survey::plain_value(key, *value);
  }
  if (changes.empty())
    co_return refusal(400, "The member \"settings\" must name at least one setting.");
  CO_TRY(refusable(co_await client::SettingsAdmin(*call->cluster)
                       .change(client::ConfigResource::kTopic, call->name, std::move(changes))));
  co_return json::object{{"name", call->name}};
}

rt::Task<Reply> reset_group(Call* call) {
  CO_TRY(call->only_members({"to", "value", "topic", "execute", "confirm"}));
  const ResetWish wish = CO_TRY(reset_wish(*call));
  const bool execute = CO_TRY(call->member_flag("execute"));
  if (execute) CO_TRY(call->confirmed("The group will skip records, or read them again."));
  const base::GroupId group(call->name);
  client::GroupAdmin admin(*call->cluster);
  Committed committed;
  std::vector<base::TopicName> topics;
  const client::OffsetKind kind = CO_TRY(refusable(co_await admin.offset_kind(group)));
  for (const auto& [id, offset, unfinished, waits] :
       CO_TRY(refusable(co_await admin.committed(group, kind)))) {
    committed[id] = offset;
    if (topics.empty() || topics.back() != id.topic) topics.push_back(id.topic);
  }
  if (wish.topic) topics = {base::TopicName(*wish.topic)};
  if (topics.empty()) co_return refusal(400, "The group has committed nothing: name a topic.");
  std::vector<ResetStep> steps;
  for (const base::TopicName& topic : topics) {
    CO_TRY(co_await plan_topic(call, topic, &wish, &committed, &steps));
  }
  std::vector<client::CommittedOffset> offsets;
  json::array items;
  for (const ResetStep& step : steps) {
    offsets.push_back({.partition = step.partition, .offset = step.offset});
    items.push_back(json::object{{"topic", step.partition.topic.value()},
                                 {"partition", step.partition.partition.value()},
                                 {"committed", if_known(step.committed.value())},
                                 {"offset", step.offset.value()},
                                 {"end", step.end.value()}});
  }
  if (execute) CO_TRY(refusable(co_await admin.commit(group, std::move(offsets), kind)));
  co_return json::object{{"executed", execute}, {"items", std::move(items)}};
}

rt::Task<Reply> delete_group(Call* call) {
  CO_TRY(call->confirmed("Deleting a group destroys its committed offsets."));
  CO_TRY(refusable(co_await client::GroupAdmin(*call->cluster).remove(base::GroupId(call->name))));
  co_return json::object{{"name", call->name}};
}

}  // namespace moldau::web
