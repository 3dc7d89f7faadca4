// moldau group reset: a plan of new offsets, shown, and committed with --execute. The modes are
// those of kafka-consumer-groups.sh (KIP-122).
#include <algorithm>
#include <fstream>
#include <iostream>
#include <map>
#include <set>
#include <sstream>

#include "client/admin.h"
#include "client/consumer.h"
#include "client/group_admin.h"
#include "cmd/moldau/command.h"
#include "cmd/moldau/common/output.h"
#include "cmd/moldau/common/start_position.h"
#include "cmd/moldau/common/topic_lookup.h"
#include "cmd/moldau/common/unseen.h"
#include "cmd/moldau/group/group.h"
#include "cmd/moldau/group/offsets_file.h"

namespace moldau::cmd {
namespace {

namespace json = boost::json;
using client::ClientErrorKind;
using client::ClientResult;
using Offsets = std::map<base::TopicPartition, base::Offset>;

struct NewOffset {
  std::optional<base::Offset> committed;
  base::Offset offset;
};
using ResetPlan = std::map<base::TopicPartition, NewOffset>;

std::unexpected<client::ClientError> wrong_usage(std::string message) {
  return client::fail(ClientErrorKind::kUsage, std::move(message));
}

// What the options name; without any, what the group has committed.
rt::Task<ClientResult<std::vector<base::TopicPartition>>> wanted_partitions(
    client::Cluster& cluster, const GroupOptions& options, const Offsets& committed) {
  std::vector<base::TopicPartition> wanted;
  if (options.topics.empty()) {
    for (const auto& [partition, offset] : committed) wanted.push_back(partition);
    if (wanted.empty()) {
      co_return wrong_usage("group " + options.names[0] +
                            " has committed nothing: name the topics with --topic");
    }
  }
  for (const std::string& text : options.topics) {
    auto named = CO_TRY(parse_partitions(text));
    if (named.empty()) {
      const client::TopicInfo topic = CO_TRY(co_await find_topic(&cluster, base::TopicName(text)));
      for (std::size_t i = 0; i < topic.partitions.size(); ++i) {
        named.push_back(
            {.topic = topic.name, .partition = base::PartitionIndex(static_cast<std::int32_t>(i))});
      }
    }
    wanted.insert(wanted.end(), named.begin(), named.end());
  }
  co_return wanted;
}

ClientResult<Offsets> read_offsets_file(const std::string& path) {
  std::ifstream in(path);
  if (!in) return wrong_usage("cannot read " + path);
  std::ostringstream bytes;
  bytes << in.rdbuf();
  auto offsets = parse_offsets_file(bytes.str());
  if (!offsets) return wrong_usage(path + offsets.error());
  return std::move(*offsets);
}

ClientResult<client::StartAt> start_of(const GroupOptions& options, base::Timestamp now) {
  if (options.ago_seconds) {
    const std::chrono::milliseconds ago = std::chrono::seconds(*options.ago_seconds);
    return client::StartAt{.kind = client::StartAt::Kind::kTimestamp,
                           .value = std::max<std::int64_t>(0, now.value() - ago.count())};
  }
  return parse_start("--to", options.to, now, std::string(kStartForms) + ", or committed");
}

// From where the group is: as it is, or some records on or back.
ClientResult<Offsets> shifted(const std::vector<base::TopicPartition>& wanted,
                              const Offsets& committed, std::int64_t by) {
  Offsets offsets;
  for (const base::TopicPartition& partition : wanted) {
    const auto at = committed.find(partition);
    if (at == committed.end()) {
      return wrong_usage(partition.to_string() +
                         ": the group has committed no offset to start from");
    }
    offsets[partition] = at->second + by;
  }
  return offsets;
}

rt::Task<ClientResult<Offsets>> new_offsets(client::Cluster& cluster, const GroupOptions& options,
                                            const Offsets& committed) {
  if (!options.file.empty()) co_return read_offsets_file(options.file);
  const auto wanted = CO_TRY(co_await wanted_partitions(cluster, options, committed));
  if (options.shift) co_return shifted(wanted, committed, *options.shift);
  if (options.to == "committed") co_return shifted(wanted, committed, 0);
  const client::StartAt start = CO_TRY(start_of(options, cluster.loop().wall_now()));
  std::set<base::TopicName> topics;
  for (const base::TopicPartition& partition : wanted) topics.insert(partition.topic);
  CO_TRY(co_await reject_time_as_offset(&cluster, start, {topics.begin(), topics.end()}));
  client::Consumer consumer(cluster, {});  // finds offsets; it is never asked for records
  Offsets offsets;
  for (const base::TopicPartition& partition : wanted) {
    CO_TRY(co_await consumer.assign(partition.topic, {partition.partition}, start));
    offsets[partition] = *consumer.position(partition);
  }
  co_return offsets;
}

// Within what the logs hold: a consumer would leave any other offset by auto.offset.reset.
rt::Task<ClientResult<void>> keep_in_range(client::Cluster& cluster, Offsets& offsets) {
  std::set<base::TopicName> names;
  for (const auto& [partition, offset] : offsets) names.insert(partition.topic);
  client::Admin admin(cluster);
  for (const base::TopicName& name : names) {
    const client::TopicInfo topic = CO_TRY(co_await find_topic(&cluster, name));
    const auto ranges = co_await admin.offsets(topic);
    for (auto& [partition, offset] : offsets) {
      if (partition.topic != name) continue;
      const auto index = static_cast<std::size_t>(partition.partition.value());
      if (index >= ranges.size()) {
        co_return wrong_usage("topic " + name.value() + " has " + std::to_string(ranges.size()) +
                              " partitions; there is no " + std::to_string(index));
      }
      const client::OffsetRange range = CO_TRY(ranges[index]);
      offset = std::clamp(offset, range.earliest, range.latest);
    }
  }
  co_return {};
}

rt::Task<ClientResult<ResetPlan>> plan_reset(client::Cluster& cluster, const GroupOptions& options,
                                             client::OffsetKind kind) {
  client::GroupAdmin admin(cluster);
  Offsets committed;
  for (const auto& said : CO_TRY(co_await admin.committed(base::GroupId(options.names[0]), kind))) {
    committed[said.partition] = said.offset;
  }
  Offsets offsets = CO_TRY(co_await new_offsets(cluster, options, committed));
  CO_TRY(co_await keep_in_range(cluster, offsets));
  ResetPlan plan;
  for (const auto& [partition, offset] : offsets) {
    const auto at = committed.find(partition);
    plan[partition] = {
        .committed = at == committed.end() ? std::nullopt : std::optional(at->second),
        .offset = offset};
  }
  co_return plan;
}

void print_plan(const ResetPlan& plan, const GroupOptions& options, client::OffsetKind kind) {
  json::array documents;
  Table table({"TOPIC", ">PARTITION", offset_head(kind), ">NEW OFFSET"});
  for (const auto& [partition, change] : plan) {
    const std::string before = change.committed ? std::to_string(change.committed->value()) : "-";
    table.add({partition.topic.value(), std::to_string(partition.partition.value()), before,
               std::to_string(change.offset.value())});
    json::object entry{{"topic", partition.topic.value()},
                       {"partition", partition.partition.value()},
                       {"committed", nullptr},
                       {"offset", change.offset.value()}};
    if (change.committed) entry["committed"] = change.committed->value();
    documents.push_back(std::move(entry));
  }
  if (options.client.json) {
    print_json(json::object{{"done", options.execute}, {"offsets", std::move(documents)}});
    return;
  }
  table.print();
  if (!options.execute) std::cout << "Nothing was changed. Add --execute to do it.\n";
}

}  // namespace

ClientResult<std::vector<base::TopicPartition>> parse_partitions(const std::string& text) {
  const std::size_t colon = text.find(':');
  std::vector<base::TopicPartition> partitions;
  if (colon == std::string::npos) return partitions;
  for (const std::string& part : CLI::detail::split(text.substr(colon + 1), ',')) {
    const auto number = parse_number(part);
    if (!number || *number < 0 || *number > std::numeric_limits<std::int32_t>::max()) {
      return wrong_usage("--topic " + text + ": write TOPIC or TOPIC:0,2");
    }
    partitions.push_back({.topic = base::TopicName(text.substr(0, colon)),
                          .partition = base::PartitionIndex(static_cast<std::int32_t>(*number))});
  }
  return partitions;
}

rt::Task<int> reset_group(client::Cluster& cluster, const GroupOptions& options) {
  client::GroupAdmin admin(cluster);
  const base::GroupId group(options.names[0]);
  ClientResult<client::OffsetKind> kind = client::OffsetKind::kShareStart;
  if (!options.share) kind = co_await admin.offset_kind(group);
  if (!kind) co_return failed(kind.error());
  const auto plan = co_await plan_reset(cluster, options, *kind);
  if (!plan && plan.error().kind != ClientErrorKind::kUsage) co_return failed(plan.error());
  ClientResult<void> whole;
  if (options.topics.empty() && options.file.empty())
    whole = co_await check_hidden_offsets(&cluster, group, *kind);
  // Where all offsets are hidden, the plan's error says that the group has none.
  const bool hides = !whole && whole.error().code == wire::ErrorCode::kTopicAuthorizationFailed;
  if (!plan) co_return failed(hides ? whole.error() : plan.error());
  if (options.execute) {
    std::vector<client::CommittedOffset> offsets;
    for (const auto& [partition, change] : *plan) {
      offsets.push_back({.partition = partition, .offset = change.offset});
    }
    const auto done = co_await admin.commit(group, std::move(offsets), *kind);
    if (!done) co_return failed(done.error());
  }
  print_plan(*plan, options, *kind);
  if (!whole) print_error(whole.error().message);
  co_return whole || !options.execute ? kExitDone : kExitFailed;
}

rt::Task<int> export_group(client::Cluster& cluster, const GroupOptions& options) {
  client::GroupAdmin admin(cluster);
  const base::GroupId group(options.names[0]);
  const auto kind = co_await admin.offset_kind(group);
  if (!kind) co_return failed(kind.error());
  const auto committed = co_await admin.committed(group, *kind);
  if (!committed) co_return failed(committed.error());
  json::array documents;
  for (const auto& [partition, offset, unfinished, waits] : *committed) {
    documents.push_back(json::object{{"topic", partition.topic.value()},
                                     {"partition", partition.partition.value()},
                                     {"offset", offset.value()}});
    if (options.client.json) continue;
    std::cout << partition.topic.value() << "," << partition.partition.value() << ","
              << offset.value() << "\n";
  }
  if (options.client.json) print_json(documents);
  const auto whole = co_await check_hidden_offsets(&cluster, group, *kind);
  co_return whole ? kExitDone : failed(whole.error());
}

}  // namespace moldau::cmd
