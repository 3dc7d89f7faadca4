// What brokers store for links between clusters. Each change names what it expects to find, so two
// brokers that both take themselves for the manager of the links cannot undo each other.
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "base/result.h"
#include "config/lineage_settings.h"
#include "controller/internal/decisions.h"
#include "controller/internal/eras.h"
#include "controller/internal/own_state.h"

namespace moldau::controller {
namespace {

using LinkChange = wire::ChangeLinksRequest::Change;
using LinkRecords = std::expected<std::vector<metadata::Record>, ApiError>;

constexpr auto kLinkResource = static_cast<metadata::ResourceType>(config::kLinkResourceType);

bool finds_expected(const LinkChange& change, const config::Values& stored) {
  return std::ranges::all_of(change.expected, [&](const auto& expected) {
    return config::text_at(stored, expected.name) == expected.value.value_or("");
  });
}

std::unexpected<ApiError> changed_meanwhile() {
  return refuse(wire::ErrorCode::kInvalidUpdateVersion, "It was changed meanwhile; try again.");
}

LinkRecords change_link_itself(const View& view, const Context& context, const LinkChange& change) {
  const config::Values& stored = view.image().configs(kLinkResource, change.name);
  if (!finds_expected(change, stored)) return changed_meanwhile();
  if (auto error = check_link(view, change); error.failed())
    return std::unexpected(std::move(error));
  std::vector<metadata::Record> records = TRY(copy_access(view, context, change));
  const std::size_t first = records.size();
  for (const auto& setting : change.settings) {
    records.push_back(view.record(wire::ConfigRecord{.resource_type = config::kLinkResourceType,
                                                     .resource_name = change.name,
                                                     .name = setting.name,
                                                     .value = setting.value}));
  }
  if (auto error = view.admit(records, first, Claim::kAdministration); error.failed()) {
    return std::unexpected(std::move(error));
  }
  view.add_link_notes(records, first);
  return records;
}

template <class Response, class Result>
LinkRecords records_or_refusal(Decision<Response>& decision, const Result& result) {
  if (result.error_code == wire::ErrorCode::kNone) return std::move(decision.records);
  return std::unexpected(ApiError{.code = result.error_code, .message = result.error_message});
}

base::LeaderEpoch least_epoch_of(const LinkChange& change, base::PartitionIndex partition) {
  const auto index = static_cast<std::size_t>(partition.value());
  if (change.leader_epochs.empty()) return base::LeaderEpoch(0);
  // The topic may have grown since the change was planned.
  return index < change.leader_epochs.size() ? change.leader_epochs[index]
                                             : std::ranges::min(change.leader_epochs);
}

LinkRecords create_linked_topic(const View& view, const Context& context,
                                const LinkChange& change) {
  wire::CreateTopicsRequest request;
  auto& topic = request.topics.emplace_back();
  topic.name = base::TopicName(change.name);
  topic.num_partitions = change.partitions;
  topic.replication_factor = change.replication_factor;
  for (const auto& setting : change.settings) {
    if (!setting.value) continue;
    topic.configs.emplace_back().name = setting.name;
    topic.configs.back().value = setting.value;
  }
  auto decision = create_topics(view, context, request);
  for (metadata::Record& record : decision.records) {
    if (auto* made = std::get_if<wire::PartitionRecord>(&record.record)) {
      made->leader_epoch = std::max(made->leader_epoch, least_epoch_of(change, made->partition_id));
    }
  }
  return records_or_refusal(decision, decision.response.topics.front());
}

LinkRecords grow_linked_topic(const View& view, const Context& context, const LinkChange& change) {
  wire::CreatePartitionsRequest request;
  auto& topic = request.topics.emplace_back();
  topic.name = base::TopicName(change.name);
  topic.count = change.partitions;
  topic.assignments.reset();
  auto decision = create_partitions(view, context, request);
  return records_or_refusal(decision, decision.response.results.front());
}

LinkRecords alter_linked_topic(const View& view, const Context& context, const LinkChange& change) {
  wire::IncrementalAlterConfigsRequest request;
  auto& resource = request.resources.emplace_back();
  resource.resource_type = std::to_underlying(metadata::ResourceType::kTopic);
  resource.resource_name = change.name;
  for (const auto& setting : change.settings) {
    auto& config = resource.configs.emplace_back();
    config.name = setting.name;
    config.config_operation = setting.value ? 0 : 1;  // SET or DELETE
    config.value = setting.value;
  }
  auto decision = incremental_alter_configs(view, context, request);
  return records_or_refusal(decision, decision.response.responses.front());
}

LinkRecords drop_deletion_notes(const View& view, const std::string& topic) {
  constexpr std::int8_t kType = config::kDeletionResourceType;
  std::vector<metadata::Record> records;
  for (const auto& [id, note] : view.image().configs(metadata::ResourceType{kType}, topic)) {
    records.push_back(view.record(wire::ConfigRecord{
        .resource_type = kType, .resource_name = topic, .name = id, .value = std::nullopt}));
  }
  return records;
}

LinkRecords decide_change(const View& view, const Context& context, LinkChange change) {
  if (auto error = view.settings.links->complete(view.image(), change)) {
    return refuse(error->code, std::move(error->message));
  }
  if (change.of_link) return change_link_itself(view, context, change);
  if (change.drops_deletion_notes) return drop_deletion_notes(view, change.name);
  if (change.topic_id.is_zero() || change.validate_only)
    return create_linked_topic(view, context, change);
  const metadata::Topic* topic = view.image().topic(change.topic_id);
  if (topic == nullptr || topic->name.view() != change.name ||
      !finds_expected(change, view.image().configs(metadata::ResourceType::kTopic, change.name))) {
    return changed_meanwhile();
  }
  if (change.partitions > 0) return grow_linked_topic(view, context, change);
  LinkRecords records = alter_linked_topic(view, context, change);
  if (!records) return records;
  for (const auto& [index, partition] : topic->partitions) {
    if (const auto least = least_epoch_of(change, index); least > partition.leader_epoch) {
      records->push_back(jump_to_epoch(view, {topic->id, index}, least));
      continue;
    }
    // A record that names a leader begins an epoch. A partition without one gets that by its
    // election.
    if (!change.new_leader_epochs || !partition.has_leader()) continue;
    wire::PartitionChangeRecord record;
    record.topic_id = topic->id;
    record.partition_id = index;
    record.leader = partition.leader;
    records->push_back(view.record(std::move(record)));
  }
  return records;
}

}  // namespace

Decision<wire::ChangeLinksResponse> change_links(const View& view, const Context& asked,
                                                 const wire::ChangeLinksRequest& request) {
  Context context = asked;
  context.by_link = true;
  Decision<wire::ChangeLinksResponse> decision;
  // All are decided on the same state. So one name may come once, and what could pass a limit of
  // the cluster only together with another change waits for the next request.
  std::set<std::pair<bool, std::string_view>> named;
  std::size_t partitions = 0;
  for (const LinkChange& change : request.changes) {
    LinkRecords records = changed_meanwhile();
    const auto more = static_cast<std::size_t>(std::max(change.partitions, 0));
    const ApiError full =
        partitions == 0 ? ApiError() : check_partition_count(view, partitions + more);
    if (full.failed() && change.validate_only) records = std::unexpected(full);
    if (!full.failed() && decision.records.size() < kRecordsInDecisionMax &&
        named.emplace(change.of_link, change.name).second) {
      records = decide_change(view, context, change);
    }
    auto& result = decision.response.results.emplace_back();
    if (!records) {
      result.error_code = records.error().code;
      result.error_message = records.error().message.value_or("");
      continue;
    }
    partitions += more;
    if (change.validate_only) continue;
    for (metadata::Record& record : *records) decision.records.push_back(std::move(record));
  }
  return decision;
}

}  // namespace moldau::controller
