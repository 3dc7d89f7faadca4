// Consumer groups with their lags, and open transactions.
#include <algorithm>

#include "client/group_admin.h"
#include "client/settings_admin.h"
#include "client/txn_admin.h"
#include "rt/work.h"
#include "web/internal/ask.h"
#include "web/internal/views.h"
#include "wire/share_group_describe_request.h"
#include "wire/share_group_describe_response.h"

namespace moldau::web {
namespace {

constexpr std::size_t kNamesInRowMax = 20;

struct GroupRow {
  const wire::ListGroupsResponse::ListedGroup* group = nullptr;
  base::BrokerId coordinator;
  std::span<const broker::ActivityLag> lags;
  broker::ActivityLag sum;
};

json::object group_row_document(const GroupRow& row) {
  json::array topics;
  for (const auto& lag : row.lags.first(std::min(row.lags.size(), kNamesInRowMax))) {
    topics.emplace_back(lag.topic.value());
  }
  return {{"name", row.group->group_id.value()},
          {"state", row.group->group_state},
          {"protocol", row.group->group_type},
          {"coordinator", row.coordinator.value()},
          {"topics", std::move(topics)},
          {"topic_count", row.lags.size()},
          {"lag", if_known(row.lags.empty() ? -1 : row.sum.records)},
          {"lag_ms", if_known(row.lags.empty() ? -1 : row.sum.age_ms)}};
}

void sort_groups(std::vector<GroupRow>& rows, const Listing& listing) {
  const auto name = [](const GroupRow& row) { return row.group->group_id.view(); };
  std::ranges::sort(rows, {}, name);
  // Two brokers may list a group whose coordinator is moving.
  rows.erase(std::ranges::unique(rows, {}, name).begin(), rows.end());
  const auto before = [&](const GroupRow& a, const GroupRow& b) {
    if (listing.sort == "state") return a.group->group_state < b.group->group_state;
    if (listing.sort == "lag") return a.sum.records < b.sum.records;
    return listing.sort == "lag_ms" ? a.sum.age_ms < b.sum.age_ms : name(a) < name(b);
  };
  if (listing.sort == "name" && !listing.descending) return;
  std::ranges::sort(rows, [&](const GroupRow& a, const GroupRow& b) {
    if (before(a, b) == before(b, a)) return name(a) < name(b);
    return before(a, b) != listing.descending;
  });
}

json::object groups_document(const ByBroker<wire::ListGroupsResponse>& responses,
                             const Listing& listing, const std::string& topic) {
  std::vector<GroupRow> rows;
  ByBroker<broker::Activity> activities;
  for (const auto& [id, response] : responses) {
    const auto& lags = (activities[id] = broker::Activity::in(response.unknown_tags)).lags;
    for (const auto& group : response.groups) {
      if (!listing.matches(group.group_id.view())) continue;
      GroupRow row{
          .group = &group,
          .coordinator = id,
          .lags = std::ranges::equal_range(lags, group.group_id, {}, &broker::ActivityLag::group),
          .sum = {}};
      bool wanted = topic.empty();
      for (const broker::ActivityLag& lag : row.lags) {
        if (!topic.empty() && lag.topic.view() != topic) continue;
        row.sum.add(lag);
        wanted = true;
      }
      if (wanted) rows.push_back(std::move(row));
    }
  }
  sort_groups(rows, listing);
  return listing.page.of(rows, group_row_document);
}

struct PlaceInGroup {
  base::TopicPartition partition;
  base::Offset committed = base::kNoOffset;
  const broker::ActivityLag* lag = nullptr;
  const client::DescribedMember* member = nullptr;
  std::size_t readers = 0;  // several in a share group
  std::optional<wire::ShareWaits> waits;
};

json::value waits_document(const std::optional<wire::ShareWaits>& waits) {
  if (!waits) return nullptr;
  return json::object{{"backoff", waits->backoff}, {"delay", waits->delay}, {"key", waits->key}};
}

json::object place_document(const PlaceInGroup& place) {
  const broker::ActivityLag unknown{.records = -1, .age_ms = -1, .committed = place.committed};
  const broker::ActivityLag& lag = place.lag == nullptr ? unknown : *place.lag;
  return {{"topic", place.partition.topic.value()},
          {"partition", place.partition.partition.value()},
          {"committed", if_known(lag.committed.value())},
          {"end", if_known(lag.end.value())},
          {"lag", if_known(lag.records)},
          {"lag_ms", if_known(lag.age_ms)},
          {"lost", lag.lost},
          {"waiting", waits_document(place.waits)},
          {"member_count", place.readers},
          {"member", place.member == nullptr ? json::value() : json::value(place.member->id)},
          {"client", place.member == nullptr ? "" : place.member->client_id}};
}

json::array members_document(const client::GroupDescription& group) {
  json::array members;
  for (const client::DescribedMember& member : group.members) {
    if (std::ssize(members) == kPageItemsMax) break;
    json::object assigned;
    for (const base::TopicPartition& partition : member.assigned) {
      json::value& indexes = assigned[partition.topic.view()];
      if (indexes.is_null()) indexes.emplace_array();
      indexes.get_array().emplace_back(partition.partition.value());
    }
    members.push_back(json::object{
        {"id", member.id},
        {"instance", member.instance_id},
        {"client", member.client_id},
        {"host", member.host},
        {"assigned", std::move(assigned)},
        {"standby_tasks", json::array(member.standby_tasks.begin(), member.standby_tasks.end())}});
  }
  return members;
}

std::vector<PlaceInGroup> places_of(const client::GroupDescription& group,
                                    const std::vector<client::CommittedOffset>& committed,
                                    const broker::Activity& activity) {
  std::map<base::TopicPartition, PlaceInGroup> places;
  for (const client::CommittedOffset& one : committed) {
    places[one.partition].committed = one.offset;
    places[one.partition].waits = one.waits;
  }
  for (const client::DescribedMember& member : group.members) {
    for (const base::TopicPartition& partition : member.assigned) {
      places[partition].member = &member;
      ++places[partition].readers;
    }
  }
  for (const broker::ActivityLag& lag : activity.lags) {
    places[{.topic = lag.topic, .partition = lag.partition}].lag = &lag;
  }
  std::vector<PlaceInGroup> list;
  for (auto& [partition, place] : places) {
    place.partition = partition;
    list.push_back(std::move(place));
  }
  return list;
}

json::object lag_document(const broker::Activity& activity) {
  broker::ActivityLag sum;
  for (const broker::ActivityLag& lag : activity.lags) sum.add(lag);
  json::array history;
  for (const broker::LagSample& sample : activity.lag_history) {
    history.push_back(json::object{
        {"time", sample.at.value()}, {"lag", sample.records}, {"lag_ms", if_known(sample.age_ms)}});
  }
  return {{"lag", if_known(activity.lags.empty() ? -1 : sum.records)},
          {"lag_ms", if_known(activity.lags.empty() ? -1 : sum.age_ms)},
          {"lost", sum.lost},
          {"history", std::move(history)}};
}

// Only the coordinator, which is one of the brokers, tells the caller's rights.
rt::Task<Rights> share_group_rights(Call* call, std::vector<base::BrokerId> brokers) {
  wire::ShareGroupDescribeRequest request;
  request.group_ids.emplace_back(call->name);
  request.include_authorized_operations = true;
  for (const base::BrokerId broker : brokers) {
    const auto response =
        co_await call->cluster->call_broker<wire::ShareGroupDescribeResponse>(broker, request);
    if (!response || response->groups.empty()) continue;
    const auto& group = response->groups[0];
    if (group.error_code == wire::ErrorCode::kNone) co_return Rights{group.authorized_operations};
  }
  co_return Rights();
}

rt::Task<json::value> share_settings_document(Call* call, Rights rights, NotSeen* not_seen) {
  if (!rights.allow(metadata::AclOperation::kDescribeConfigs)) co_return json::value();
  const auto settings = co_await client::SettingsAdmin(*call->cluster)
                            .describe_one(client::ConfigResource::kGroup, call->name);
  if (!settings) {
    not_seen->push_back("the group's settings: " + settings.error().message);
    co_return json::value();
  }
  json::object document;
  for (const auto& setting : settings->configs) {
    if (setting.name.starts_with("share.") || setting.name.starts_with("errors.") ||
        setting.name.starts_with("moldau.share.")) {
      document[setting.name] = setting.value.value_or("");
    }
  }
  co_return json::value(std::move(document));
}

}  // namespace

rt::Task<Reply> view_groups(Call* call) {
  const Listing listing = CO_TRY(call->listing({"name", "state", "lag", "lag_ms"}));
  const std::string topic = call->text("topic").value_or("");
  NotSeen not_seen;
  auto responses = co_await ask_groups(call, {}, &not_seen);
  if (responses.empty() && !not_seen.empty()) co_return refusal(503, not_seen[0]);
  std::size_t groups = 0;
  for (const auto& [id, response] : responses) groups += response.groups.size();
  call->pace_by(groups);
  json::object document = co_await rt::run_work(
      call->loop(), [&] { return groups_document(std::exchange(responses, {}), listing, topic); });
  document["not_seen"] = texts_document(not_seen);
  co_return document;
}

rt::Task<Reply> view_group(Call* call) {
  const Page page = CO_TRY(call->page());
  const base::GroupId id(call->name);
  client::GroupAdmin admin(*call->cluster);
  const auto group = co_await admin.describe(id);
  if (!group && group.error().kind == client::ClientErrorKind::kBroker) {
    co_return refusal("the group " + call->name, group.error().code);
  }
  if (!group) co_return refusal(group.error());
  const auto committed =
      CO_TRY(refusable(co_await admin.committed(id, client::offset_kind_of(group->type))));
  NotSeen not_seen;
  broker::Activity activity;
  std::vector<base::BrokerId> responding;
  for (const auto& [broker, response] : co_await ask_groups(call, {.group = id}, &not_seen)) {
    responding.push_back(broker);
    if (activity.lags.empty()) activity = broker::Activity::in(response.unknown_tags);
  }
  const std::vector<PlaceInGroup> places = places_of(*group, committed, activity);
  json::object document = lag_document(activity);
  document["name"] = call->name;
  document["time"] = call->loop().wall_now().value();
  document["state"] = group->state;
  document["protocol"] = group->type;
  document["assignor"] = group->assignor;
  document["last_rebalance"] = nullptr;
  if (const auto& last = group->last_rebalance) {
    document["last_rebalance"] = json::object{{"time", last->at.value()}, {"reason", last->reason}};
  }
  json::value share_settings;
  if (group->type == "share") {
    const Rights rights = co_await share_group_rights(call, std::move(responding));
    share_settings = co_await share_settings_document(call, rights, &not_seen);
  }
  document["share_settings"] = std::move(share_settings);
  document["member_count"] = group->members.size();
  document["members"] = members_document(*group);
  document["partition_page"] = page.of(places, place_document);
  document["not_seen"] = texts_document(not_seen);
  // A broker reads the lags of all its groups to tell those of one.
  std::size_t offsets = places.size();
  for (const auto& shard : (co_await call->admin->snapshot()).shards)
    offsets += shard.groups.offsets;
  call->pace_by(offsets);
  co_return document;
}

rt::Task<Reply> view_transactions(Call* call) {
  const Listing listing = CO_TRY(call->listing({"open_since"}));
  const bool with_idle = CO_TRY(call->flag("idle"));
  const client::TxnFilter filter = with_idle ? client::TxnFilter() : client::TxnFilter::open();
  auto all = CO_TRY(refusable(co_await client::TxnAdmin(*call->cluster).list(filter)));
  call->pace_by(all.size());
  std::erase_if(all, [&](const client::TxnDescription& txn) {
    return (!with_idle && !txn.open_since) || !listing.matches(txn.id.view());
  });
  std::ranges::sort(all, {}, [](const client::TxnDescription& txn) {
    return std::pair(txn.open_since.value_or(base::Timestamp(kLargestNumber)), txn.id.view());
  });
  const base::Timestamp now = call->loop().wall_now();
  co_return listing.page.of(all, [now](const client::TxnDescription& txn) {
    json::array partitions;
    for (const base::TopicPartition& partition : txn.partitions) {
      if (partitions.size() < kNamesInRowMax) partitions.emplace_back(partition.to_string());
    }
    const std::int64_t open =
        txn.open_since ? std::max<std::int64_t>(0, now - *txn.open_since) : -1;
    return json::object{{"id", txn.id.value()},
                        {"state", txn.state},
                        {"coordinator", txn.coordinator.value()},
                        {"producer_id", txn.producer_id.value()},
                        {"open_ms", if_known(open)},
                        {"timeout_ms", txn.timeout.count()},
                        {"partitions", std::move(partitions)},
                        {"partition_count", txn.partitions.size()}};
  });
}

}  // namespace moldau::web
