// The list of topics, a topic's partitions, and its settings.
#include <algorithm>
#include <utility>

#include "client/protection_admin.h"
#include "client/settings_admin.h"
#include "config/layers.h"
#include "config/table.h"
#include "rt/work.h"
#include "survey/check_facts.h"
#include "survey/protection_text.h"
#include "survey/units.h"
#include "web/internal/ask.h"
#include "web/internal/views.h"
#include "wire/metadata_request.h"

namespace moldau::web {
namespace {

using LogDirs = ByBroker<wire::DescribeLogDirsResponse>;

// -1 is unknown.
struct StoreSize {
  std::int64_t stored = -1;
  std::int64_t uncopied = -1;
};

json::value tier_document(StoreSize size) {
  return json::object{{"stored_bytes", if_known(size.stored)},
                      {"uncopied_bytes", if_known(size.uncopied)}};
}

struct TopicRow {
  const TopicMetadata* topic = nullptr;
  std::string_view name;
  std::int64_t bytes = 0;  // of all replicas
  Rates rates;
  double rank = 0;
  std::vector<StoreSize> tier = {};  // by partition; empty unless the topic is tiered

  void add(const broker::TieredSize& size) {
    tier.resize(topic->partitions.size());
    const auto index = static_cast<std::size_t>(size.partition);
    if (index < tier.size() && size.stored_bytes > tier[index].stored) {
      tier[index] = {size.stored_bytes, size.uncopied_bytes};
    }
  }
  // The sum over some partitions would pass for the topic's size.
  [[nodiscard]] StoreSize tier_sum() const {
    StoreSize sum{0, 0};
    for (const StoreSize& one : tier) {
      if (one.stored < 0) return {};
      sum = {sum.stored + one.stored, sum.uncopied + one.uncopied};
    }
    return sum;
  }
  [[nodiscard]] std::size_t replicas() const {
    return topic->partitions.empty()
               ? 0
               : client::PartitionInfo::of(topic->partitions[0]).counted_replicas().size();
  }
};

TopicRow row_of_topic(const TopicMetadata& topic) {
  return {.topic = &topic, .name = topic.name ? topic.name->view() : "", .rates = {}};
}

// `rows` are by name. False when some broker has no rates yet.
bool add_sizes_and_rates(const LogDirs& dirs, std::vector<TopicRow>& rows) {
  const auto row_of = [&rows](const base::TopicName& name) {
    const auto row = std::ranges::lower_bound(rows, name.view(), {}, &TopicRow::name);
    return row == rows.end() || row->name != name.view() ? nullptr : &*row;
  };
  bool has_rates = !dirs.empty();
  for (const auto& [id, response] : dirs) {
    for (const auto& dir : response.results) {
      for (const auto& topic : dir.topics) {
        TopicRow* row = row_of(topic.name);
        if (row == nullptr) continue;
        for (const auto& log : topic.partitions) row->bytes += log.partition_size;
      }
    }
    const broker::Activity activity = broker::Activity::in(response.unknown_tags);
    has_rates = has_rates && activity.has_flows;
    for (const broker::TopicFlow& flow : activity.flows) {
      if (TopicRow* row = row_of(flow.topic)) row->rates.add(flow.flow);
    }
    for (const broker::TieredSize& size : activity.tiered) {
      if (TopicRow* row = row_of(size.topic)) row->add(size);
    }
  }
  return has_rates;
}

json::object topic_row_document(const TopicRow& row, bool has_sizes, bool has_rates) {
  std::size_t leaderless = 0;
  std::size_t under_replicated = 0;
  for (const auto& partition : row.topic->partitions) {
    if (partition.leader_id == base::kNoBroker) {
      ++leaderless;
    } else if (client::PartitionInfo::of(partition).is_under_replicated()) {
      ++under_replicated;
    }
  }
  json::object document{{"name", row.name},
                        {"internal", row.topic->is_internal},
                        {"partitions", row.topic->partitions.size()},
                        {"replicas", row.replicas()},
                        {"leaderless", leaderless},
                        {"under_replicated", under_replicated},
                        {"bytes", if_known(has_sizes ? row.bytes : -1)}};
  document["tier"] = row.tier.empty() ? json::value() : tier_document(row.tier_sum());
  row.rates.write_to(document, has_rates);
  return document;
}

double sort_value(const TopicRow& row, std::string_view sort) {
  if (sort == "partitions") return static_cast<double>(row.topic->partitions.size());
  if (sort == "replicas") return static_cast<double>(row.replicas());
  if (sort == "bytes") return static_cast<double>(row.bytes);
  if (sort == "stored_bytes") return static_cast<double>(row.tier_sum().stored);
  if (sort == "bytes_in") return row.rates.bytes_in;
  return sort == "bytes_out" ? row.rates.bytes_out : row.rates.records_in;
}

json::object topics_document(const wire::MetadataResponse& metadata, const LogDirs& dirs,
                             const Listing& listing, bool with_internal) {
  std::vector<TopicRow> rows;
  for (const TopicMetadata& topic : metadata.topics) {
    const TopicRow row = row_of_topic(topic);
    if ((with_internal || !topic.is_internal) && listing.matches(row.name)) rows.push_back(row);
  }
  std::ranges::sort(rows, {}, &TopicRow::name);
  const bool has_rates = add_sizes_and_rates(dirs, rows);
  if (listing.sort != "name") {
    const double sign = listing.descending ? -1 : 1;
    for (TopicRow& row : rows) row.rank = sign * sort_value(row, listing.sort);
    std::ranges::sort(rows, {}, [](const TopicRow& row) { return std::pair(row.rank, row.name); });
  } else if (listing.descending) {
    std::ranges::reverse(rows);
  }
  return listing.page.of(
      rows, [&](const TopicRow& row) { return topic_row_document(row, !dirs.empty(), has_rates); });
}

// Nothing without the right to see them.
rt::Task<Refusable<LogDirs>> ask_sizes(Call* call, WantedLogs logs, NotSeen* not_seen) {
  if (!CO_TRY(co_await cluster_rights(call)).allow(metadata::AclOperation::kDescribe)) {
    co_return LogDirs();
  }
  co_return co_await ask_log_dirs(call, std::move(logs), {.topics = true}, not_seen);
}

// The largest replica of each.
std::map<base::PartitionIndex, std::int64_t> sizes_of_partitions(const LogDirs& dirs) {
  std::map<base::PartitionIndex, std::int64_t> sizes;
  for (const auto& [id, response] : dirs) {
    for (const auto& dir : response.results) {
      for (const auto& topic : dir.topics) {
        for (const auto& log : topic.partitions) {
          sizes[log.partition_index] = std::max(sizes[log.partition_index], log.partition_size);
        }
      }
    }
  }
  return sizes;
}

json::value setting_value(const std::string& key, const std::optional<std::string>& value) {
  if (!value) return {};
  return json::object{{"text", *value}, {"spoken", survey::spoken_value(key, *value)}};
}

// A controller may store min.insync.replicas for all brokers, also when it has its default.
bool differs_from_default(const survey::DescribedSetting& setting) {
  const auto source = static_cast<config::Source>(setting.config_source);
  if (source == config::Source::kDefault) return setting.read_only;  // A link has set it.
  const config::Key* key = config::find_key(config::Scope::kTopic, setting.name);
  // A topic's override counts with any value, since it no longer follows the brokers.
  return source == config::Source::kTopic || key == nullptr || key->default_text() != setting.value;
}

// Rates need two looks, so the second one comes soon.
void pace_for_rates(Call& call, std::size_t partitions) {
  call.pace_by(call.keep<int>()++ == 0 ? 0 : partitions);
}

}  // namespace

rt::Task<Reply> view_topics(Call* call) {
  const Listing listing =
      CO_TRY(call->listing({"name", "partitions", "replicas", "bytes", "stored_bytes", "bytes_in",
                            "bytes_out", "records_in"}));
  const bool with_internal = CO_TRY(call->flag("internal"));
  NotSeen not_seen;
  LogDirs dirs = CO_TRY(co_await ask_sizes(call, {.all = true}, &not_seen));
  wire::MetadataRequest request{.topics = std::nullopt};
  request.allow_auto_topic_creation = false;
  client::ask_for_adding_replicas(request.unknown_tags);
  auto metadata = CO_TRY(refusable(co_await call->cluster->call_any<wire::MetadataResponse>(
      std::move(request), call->cluster->default_deadline())));
  std::size_t partitions = 0;
  for (const TopicMetadata& topic : metadata.topics) partitions += topic.partitions.size();
  pace_for_rates(*call, partitions);
  json::object document = co_await rt::run_work(call->loop(), [&] {
    // Giving their memory back takes as long as the rest.
    const auto [own_metadata, own_dirs] = std::pair(std::move(metadata), std::move(dirs));
    return topics_document(own_metadata, own_dirs, listing, with_internal);
  });
  document["not_seen"] = texts_document(not_seen);
  co_return document;
}

rt::Task<Reply> view_topic(Call* call) {
  const Page page = CO_TRY(call->page());
  const TopicMetadata topic = CO_TRY(co_await ask_topic(call, call->name));
  WantedLogs logs;
  auto& wanted = logs.some[base::TopicName(call->name)];
  for (const auto& partition : topic.partitions) wanted.push_back(partition.partition_index);
  NotSeen not_seen;
  const LogDirs dirs = CO_TRY(co_await ask_sizes(call, std::move(logs), &not_seen));
  const PartitionOffsets starts =
      co_await ask_offsets(call, &topic, wire::kEarliestTimestamp, false);
  const PartitionOffsets ends = co_await ask_offsets(call, &topic, wire::kLatestTimestamp, false);
  const auto sizes = sizes_of_partitions(dirs);
  std::vector<TopicRow> rows{row_of_topic(topic)};
  const bool has_rates = add_sizes_and_rates(dirs, rows);
  json::object document = topic_row_document(rows[0], !dirs.empty(), has_rates);
  std::int64_t offsets = 0;
  for (std::size_t i = 0; i < ends.size(); ++i) {
    const base::Offset start = starts[i].value_or(base::kNoOffset);
    const base::Offset end = ends[i].value_or(base::kNoOffset);
    const bool known = offsets >= 0 && start != base::kNoOffset && end != base::kNoOffset;
    offsets = known ? offsets + std::max<std::int64_t>(0, end - start) : -1;
  }
  document["offsets"] = if_known(offsets);
  document["partition_page"] = page.of(topic.partitions, [&](const auto& partition) {
    const auto index = static_cast<std::size_t>(partition.partition_index.value());
    const auto size = sizes.find(partition.partition_index);
    const std::vector<StoreSize>& tier = rows[0].tier;
    return json::object{{"partition", index},
                        {"leader", if_known(partition.leader_id.value())},
                        {"replicas", ids_document(partition.replica_nodes)},
                        {"in_sync", ids_document(partition.isr_nodes)},
                        {"start", if_known(starts[index].value_or(base::kNoOffset).value())},
                        {"end", if_known(ends[index].value_or(base::kNoOffset).value())},
                        {"bytes", if_known(size == sizes.end() ? -1 : size->second)},
                        {"tier", index < tier.size() ? tier_document(tier[index]) : json::value()}};
  });
  document["not_seen"] = texts_document(not_seen);
  // A broker looks at all its logs to tell the sizes of some.
  const auto node = co_await call->admin->snapshot();
  pace_for_rates(*call, 3 * topic.partitions.size() + node.partitions / 2);
  co_return document;
}

rt::Task<Reply> view_topic_settings(Call* call) {
  const TopicMetadata topic = CO_TRY(co_await ask_topic(call, call->name));
  if (!Rights{topic.topic_authorized_operations}.allow(metadata::AclOperation::kDescribeConfigs)) {
    co_return refusal(403, "The settings need the ACL DescribeConfigs on the topic.");
  }
  auto settings = CO_TRY(refusable(co_await client::SettingsAdmin(*call->cluster)
                                       .describe_one(client::ConfigResource::kTopic, call->name)));
  std::ranges::sort(settings.configs, {}, &survey::DescribedSetting::name);
  json::array items;
  for (const survey::DescribedSetting& setting : settings.configs) {
    const auto source = static_cast<config::Source>(setting.config_source);
    const bool own = survey::is_own(client::ConfigResource::kTopic, call->name, setting);
    const bool has_other = own && setting.synonyms.size() > 1;
    items.push_back(json::object{
        {"name", setting.name},
        {"value", setting_value(setting.name, setting.value)},
        {"source", own ? "topic" : (source == config::Source::kDefault ? "default" : "broker")},
        {"otherwise", has_other ? setting_value(setting.synonyms[1].name, setting.synonyms[1].value)
                                : json::value()},
        {"differs", differs_from_default(setting)},
        {"meaning", setting.documentation.value_or("")}});
  }
  call->pause = 2 * kShortestPause;
  const std::string protection =
      survey::protection_text(client::protection_in(settings), call->loop().wall_now());
  co_return json::object{{"items", std::move(items)}, {"protection", protection}};
}

}  // namespace moldau::web
