#include "linker/group_census.h"

#include <utility>

#include "apis/may.h"
#include "base/result.h"
#include "metadata/acl.h"
#include "metadata/letter_authors.h"
#include "replication/topic_lookup.h"
#include "wire/describe_cluster_request.h"
#include "wire/describe_cluster_response.h"
#include "wire/describe_configs_request.h"
#include "wire/describe_configs_response.h"
#include "wire/list_config_resources_request.h"
#include "wire/list_config_resources_response.h"

namespace moldau::linker {
namespace {

constexpr auto kGroupResource = std::to_underlying(metadata::ResourceType::kGroup);
constexpr std::size_t kGroupsDescribedAtOnceMax = 500;
constexpr std::size_t kDescribedGroupBytes = 1'500;

rt::Task<client::ClientResult<void>> describe_group_settings(client::Cluster* source,
                                                             std::vector<std::string> groups,
                                                             GroupCensus* census) {
  census->bytes += groups.size() * kDescribedGroupBytes;
  while (!groups.empty()) {
    wire::DescribeConfigsRequest request;
    for (; !groups.empty() && request.resources.size() < kGroupsDescribedAtOnceMax;
         groups.pop_back()) {
      request.resources.push_back({.resource_type = kGroupResource,
                                   .resource_name = groups.back(),
                                   .configuration_keys = std::nullopt});
    }
    const auto told = CO_TRY(co_await source->call_any<wire::DescribeConfigsResponse>(
        std::move(request), source->default_deadline()));
    for (const auto& result : told.results) {
      const base::GroupId group(result.resource_name);
      if (result.error_code != wire::ErrorCode::kNone) {
        census->denied.insert(group);
        continue;
      }
      config::Values& settings = census->settings[group];
      for (const auto& entry : result.configs) {
        if (entry.value && entry.config_source == std::to_underlying(config::Source::kGroup))
          settings[entry.name] = *entry.value;
      }
    }
  }
  co_return {};
}

// The link asks for its rights first, since each denial is a line in the source's log.
rt::Task<client::ClientResult<GroupCensus>> take_kafka_census(client::Cluster* source,
                                                              const ShareGroups* shares) {
  wire::DescribeClusterRequest asked;
  asked.include_cluster_authorized_operations = true;
  const auto cluster = co_await source->call_any<wire::DescribeClusterResponse>(
      std::move(asked), source->default_deadline());
  if (!cluster && cluster.error().kind != client::ClientErrorKind::kUnsupported)
    co_return std::unexpected(cluster.error());
  const auto may = [&](metadata::AclOperation operation) {
    return cluster &&
           (cluster->cluster_authorized_operations & (1 << std::to_underlying(operation))) != 0;
  };
  GroupCensus census{.bytes = kDescribedGroupBytes};
  if (!may(metadata::AclOperation::kDescribe)) {
    census.hidden_problem = "the link's principal lacks Describe on the source's cluster";
  }
  std::vector<std::string> groups;
  for (const auto& [group, positions] : *shares) {
    groups.push_back(group.value());
    if (positions.error != wire::ErrorCode::kGroupAuthorizationFailed) continue;
    census.hidden_problem =
        "the link's principal lacks Describe on the share group " + group.value();
  }
  const auto channel = CO_TRY(co_await source->any_channel());
  const bool can_list =
      channel->common_version(wire::ApiKey::kListConfigResources, 1, 1).has_value();
  // Groups have had settings for as long as that version of their heartbeat exists.
  census.lists_settings = !channel->common_version(wire::ApiKey::kConsumerGroupHeartbeat, 1, 1);
  if (can_list && may(metadata::AclOperation::kDescribeConfigs)) {
    wire::ListConfigResourcesRequest request;
    request.resource_types = {kGroupResource};
    const auto listed =
        CO_TRY(co_await channel->call<wire::ListConfigResourcesResponse>(std::move(request)));
    census.lists_settings = listed.error_code == wire::ErrorCode::kNone;
    if (census.lists_settings) groups.clear();
    for (const auto& resource : listed.config_resources) groups.push_back(resource.resource_name);
  }
  CO_TRY(co_await describe_group_settings(source, std::move(groups), &census));
  co_return census;
}

// The link's pattern has no part in this: by patterns a client could spell out the hidden names.
rt::Task<client::ClientResult<std::set<base::TopicName>>> find_hidden_readers(
    LocalCluster* local_cluster, const broker::RequestContext* context) {
  const broker::ApiContext& shard = local_cluster->broker().shard(0);
  const broker::ImagePtr image = local_cluster->broker().image();
  std::set<base::TopicName> topics;
  const metadata::Topic* offsets = image->topic(broker::kOffsetsTopic);
  if (offsets == nullptr) co_return topics;
  client::Cluster* own = local_cluster->client().get();
  bool led = own != nullptr;
  for (const auto& [index, partition] : offsets->partitions) led = led && partition.has_leader();
  if (!led) co_return client::fail(client::ClientErrorKind::kBroker, "");
  std::vector<client::ListedGroup> groups = CO_TRY(co_await client::GroupAdmin(*own).list());
  std::erase_if(groups,
                [&](const auto& group) { return broker::may_see(shard, *context, group.id); });
  GroupTopics read = CO_TRY(co_await topics_read_by(own, std::move(groups)));
  for (auto& [group, names] : read) topics.merge(names);
  std::erase_if(topics, [&](const base::TopicName& topic) {
    return !shard.authorizer().allows(*context, broker::Operation::kRead,
                                      broker::ResourceType::kTopic, topic.view());
  });
  co_return topics;
}

}  // namespace

rt::Task<client::ClientResult<GroupTopics>> topics_read_by(
    client::Cluster* cluster, std::vector<client::ListedGroup> groups) {
  Coordinators sharing;
  Coordinators committing;
  for (const client::ListedGroup& group : groups) {
    (group.protocol_type == "share" ? sharing : committing)[group.id] = group.coordinator;
  }
  const ShareGroups shares = CO_TRY(co_await read_share_groups(cluster, std::move(sharing)));
  ReadOffsets read =
      co_await read_offsets(cluster, std::move(committing), OffsetReading::kCommitted);
  if (read.failure) co_return std::unexpected(std::move(*read.failure));
  GroupTopics topics;
  for (const auto& [group, offsets] : read.offsets) {
    for (const auto& [id, offset] : offsets) topics[group].insert(id.topic);
  }
  for (const auto& [group, positions] : shares) {
    for (const auto& [topic, partitions] : positions.topics) topics[group].insert(topic);
    if (positions.error != wire::ErrorCode::kNone) read.group_errors[group] = positions.error;
  }
  for (const auto& [group, error] : read.group_errors) {
    if (error == wire::ErrorCode::kGroupAuthorizationFailed) continue;
    co_return client::fail(client::ClientErrorKind::kBroker, group_error_text(group, error));
  }
  co_return topics;
}

rt::Task<client::ClientResult<GroupCensus>> take_census(client::Cluster* source,
                                                        const ShareGroups* shares,
                                                        bool with_hidden) {
  wire::VisitSourceRequest request;
  request.asks_groups = true;
  request.asks_hidden = with_hidden;
  const auto told = co_await source->call_any<wire::VisitSourceResponse>(
      std::move(request), source->default_deadline());
  if (!told && told.error().kind != client::ClientErrorKind::kUnsupported)
    co_return std::unexpected(told.error());
  if (!told || !told->tells_groups) co_return co_await take_kafka_census(source, shares);
  GroupCensus census{.hidden_readers = {told->hidden_readers.begin(), told->hidden_readers.end()},
                     .hidden_problem = told->hidden_problem,
                     .bytes = encoded_size(*told, 0)};
  for (const auto& group : told->groups) {
    if (!group.may_describe_configs) census.denied.insert(group.id);
    for (const auto& setting : group.settings) {
      census.settings[group.id][setting.name] = setting.value;
      std::string author = metadata::letter_author_in(setting.unknown_tags);
      if (!author.empty()) census.letter_authors[group.id][setting.name] = std::move(author);
    }
  }
  co_return census;
}

rt::Task<wire::VisitSourceResponse> serve_census(LocalCluster* local_cluster,
                                                 broker::RequestContext context, bool with_hidden) {
  const broker::ApiContext& shard = local_cluster->broker().shard(0);
  wire::VisitSourceResponse response;
  response.tells_groups = true;
  const broker::ImagePtr image = local_cluster->broker().image();
  for (const auto& [id, settings] : group_settings_in(*image)) {
    if (!broker::may_see(shard, context, id)) continue;
    auto& group = response.groups.emplace_back();
    group.id = id;
    group.may_describe_configs = shard.authorizer().allows(
        context, broker::Operation::kDescribeConfigs, broker::ResourceType::kGroup, id.view());
    if (!group.may_describe_configs) continue;
    const config::Values authors = metadata::letter_authors(*image, id.view());
    for (const auto& [key, value] : settings) {
      group.settings.push_back(
          {.name = key,
           .value = value,
           .unknown_tags = metadata::letter_author_tags(config::text_at(authors, key))});
    }
  }
  if (!with_hidden) co_return response;
  const auto topics = co_await find_hidden_readers(local_cluster, &context);
  if (topics) response.hidden_readers.assign(topics->begin(), topics->end());
  // The error's own text may name a hidden group.
  if (!topics) response.hidden_problem = "a group coordinator of the source is not available";
  co_return response;
}

std::map<base::GroupId, config::Values> group_settings_in(const metadata::Image& image) {
  constexpr metadata::ResourceType kType = metadata::ResourceType::kGroup;
  const auto& configs = image.configs();
  std::map<base::GroupId, config::Values> groups;
  for (auto at = configs.lower_bound(metadata::ConfigResource{.type = kType, .name = {}});
       at != configs.end() && (*at).key.type == kType; ++at) {
    groups.emplace(base::GroupId((*at).key.name), *(*at).value);
  }
  return groups;
}

}  // namespace moldau::linker
