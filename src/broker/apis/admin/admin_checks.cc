#include "apis/admin/admin_checks.h"

#include <algorithm>
#include <map>

#include "apis/append.h"
#include "config/protection.h"

namespace moldau::broker {
namespace {

using wire::ErrorCode;
using Type = ResourceType;

constexpr std::string_view kDenied = "Authorization failed.";

// How often each name is in the request, however the request names topics.
class Names {
 public:
  void add(const base::TopicName& name) { ++count_[name]; }
  [[nodiscard]] bool once(const base::TopicName& name) const { return count_.at(name) == 1; }

 private:
  std::map<base::TopicName, int> count_;
};

template <class Request>
Names names_of(const Request& request) {
  Names names;
  for (const auto& topic : request.topics) names.add(topic.name);
  return names;
}

void deny(wire::DeleteTopicsResponse& refused, std::optional<base::TopicName> name,
          const base::TopicId& id, ErrorCode error = ErrorCode::kTopicAuthorizationFailed) {
  auto& entry = refused.responses.emplace_back();
  entry.name = std::move(name);
  entry.topic_id = id;
  entry.error_code = error;
}

constexpr std::string_view kProtectionDenied =
    "Cluster authorization failed: a change of moldau.retention.* also needs Alter on the cluster.";

// A tool may send back what it has read, which changes nothing.
template <class Setting>
bool changes_protection(const config::Values& stored, const Setting& setting) {
  if (!config::is_protection_key(setting.name)) return false;
  const auto now = stored.find(setting.name);
  if constexpr (requires { setting.config_operation; }) {
    constexpr std::int8_t kSet = 0;
    constexpr std::int8_t kDelete = 1;
    if (setting.config_operation == kDelete) return now != stored.end();
    if (setting.config_operation != kSet) return true;
  }
  return now == stored.end() || now->second != setting.value;
}

// Who may only configure a topic could otherwise release its holds, or fill the disks for years.
bool may_set_protection(const AdminCaller& caller, const config::Values& stored,
                        const auto& settings) {
  const auto changes = [&](const auto& setting) { return changes_protection(stored, setting); };
  return std::ranges::none_of(settings, changes) ||
         caller.rights->authorize(*caller.context, Operation::kAlter, Type::kCluster,
                                  kClusterResource);
}

// The text is Kafka's.
void hide_colliding_topic(const ApiContext& shard, const RequestContext& context,
                          std::string& text) {
  constexpr std::string_view kCollides = "' collides with existing topic: ";
  const std::size_t at = text.find(kCollides);
  if (at == std::string::npos) return;
  const std::string other = text.substr(at + kCollides.size());
  if (shard.authorizer().allows(context, Operation::kDescribe, Type::kTopic, other)) return;
  text.replace(at, std::string::npos, "' collides with an existing topic. Choose another name.");
}

}  // namespace

wire::CreateTopicsResponse take_refused(const AdminCaller& caller,
                                        wire::CreateTopicsRequest& request) {
  wire::CreateTopicsResponse refused;
  const bool creates_all = caller.may_all(Operation::kCreate);
  const Names names = names_of(request);
  std::erase_if(request.topics, [&](const auto& topic) {
    if (!names.once(topic.name)) return false;
    const bool creates = creates_all || caller.may(Operation::kCreate, topic.name);
    if (creates && may_set_protection(caller, {}, topic.configs)) return false;
    auto& entry = refused.topics.emplace_back();
    entry.name = topic.name;
    entry.error_code =
        creates ? ErrorCode::kClusterAuthorizationFailed : ErrorCode::kTopicAuthorizationFailed;
    entry.error_message = std::string(creates ? kProtectionDenied : kDenied);
    return true;
  });
  return refused;
}

void add_refused(const ApiContext& shard, const RequestContext& context,
                 wire::CreateTopicsResponse& response, wire::CreateTopicsResponse refused) {
  for (auto& topic : response.topics) {
    if (topic.error_message) hide_colliding_topic(shard, context, *topic.error_message);
    if (topic.error_code != ErrorCode::kNone) continue;
    const std::string_view name = topic.name.view();
    if (shard.authorizer().allows(context, Operation::kDescribeConfigs, Type::kTopic, name))
      continue;
    topic.topic_config_error_code = ErrorCode::kTopicAuthorizationFailed;
    topic.num_partitions = -1;
    topic.replication_factor = -1;
    topic.configs.emplace();
  }
  append(response.topics, std::move(refused.topics));
}

// The core gets only what may be deleted: it may know a topic that this image does not have yet.
wire::DeleteTopicsResponse take_refused(const AdminCaller& caller,
                                        wire::DeleteTopicsRequest& request) {
  wire::DeleteTopicsResponse refused;
  if (caller.may_all(Operation::kDelete)) return refused;
  const metadata::Image* image = caller.image;
  Names names;
  for (const base::TopicName& name : request.topic_names) names.add(name);
  for (const auto& topic : request.topics) {
    if (topic.name && topic.topic_id.is_zero()) names.add(*topic.name);
  }
  const auto deny_name = [&](const base::TopicName& name) {
    if (!names.once(name)) return false;
    const bool visible = caller.may(Operation::kDescribe, name);
    if (visible && image->topic(name.view()) == nullptr) {
      deny(refused, name, {}, ErrorCode::kUnknownTopicOrPartition);
    } else if (visible && caller.may(Operation::kDelete, name)) {
      return false;
    } else {
      deny(refused, name, {});
    }
    return true;
  };
  std::erase_if(request.topic_names, deny_name);
  std::erase_if(request.topics, [&](const auto& topic) {
    if (topic.name) return topic.topic_id.is_zero() && deny_name(*topic.name);
    const metadata::Topic* found = image->topic(topic.topic_id);
    if (topic.topic_id.is_zero()) return false;  // The core refuses an entry that names nothing.
    if (found == nullptr) {
      deny(refused, std::nullopt, topic.topic_id, ErrorCode::kUnknownTopicId);
      return true;
    }
    if (caller.may(Operation::kDelete, found->name)) return false;
    // Only who may see the topic learns the name behind the id.
    const bool visible = caller.rights->allows(*caller.context, Operation::kDescribe, Type::kTopic,
                                               found->name.view());
    deny(refused, visible ? std::optional(found->name) : std::nullopt, topic.topic_id);
    return true;
  });
  return refused;
}

void add_refused(const ApiContext&, const RequestContext& context,
                 wire::DeleteTopicsResponse& response, wire::DeleteTopicsResponse refused) {
  constexpr std::int16_t kDeletionDisabledVersion = 3;  // older clients do not know that error
  for (auto& topic : response.responses) {
    if (context.api_version < kDeletionDisabledVersion &&
        topic.error_code == ErrorCode::kTopicDeletionDisabled) {
      topic.error_code = ErrorCode::kInvalidRequest;
    }
  }
  append(response.responses, std::move(refused.responses));
}

wire::CreatePartitionsResponse take_refused(const AdminCaller& caller,
                                            wire::CreatePartitionsRequest& request) {
  wire::CreatePartitionsResponse refused;
  const Names names = names_of(request);
  std::erase_if(request.topics, [&](const auto& topic) {
    if (!names.once(topic.name) || caller.may(Operation::kAlter, topic.name)) return false;
    auto& entry = refused.results.emplace_back();
    entry.name = topic.name;
    entry.error_code = ErrorCode::kTopicAuthorizationFailed;
    return true;
  });
  return refused;
}

void add_refused(const ApiContext&, const RequestContext&, wire::CreatePartitionsResponse& response,
                 wire::CreatePartitionsResponse refused) {
  append(response.results, std::move(refused.results));
}

namespace {

// A resource that appears twice, and a type that nobody knows, are left to the core.
template <class Response, class AlterRequest>
Response take_refused_changes(const AdminCaller& caller, AlterRequest& request) {
  Response refused;
  std::map<std::pair<std::int8_t, std::string>, int> count;
  for (const auto& resource : request.resources) {
    ++count[{resource.resource_type, resource.resource_name}];
  }
  std::erase_if(request.resources, [&](const auto& resource) {
    Type type = Type::kCluster;
    std::string_view name = kClusterResource;
    ErrorCode error = ErrorCode::kClusterAuthorizationFailed;
    std::string_view message = "Cluster authorization failed.";
    const auto kind = static_cast<metadata::ResourceType>(resource.resource_type);
    if (kind == metadata::ResourceType::kTopic) {
      type = Type::kTopic;
      name = resource.resource_name;
      error = ErrorCode::kTopicAuthorizationFailed;
      message = "Topic authorization failed.";
    } else if (kind == metadata::ResourceType::kGroup) {
      type = Type::kGroup;
      name = resource.resource_name;
      error = ErrorCode::kGroupAuthorizationFailed;
      message = "Group authorization failed.";
    } else if (kind != metadata::ResourceType::kBroker &&
               kind != metadata::ResourceType::kClientMetrics) {
      return false;
    }
    if (count.at({resource.resource_type, resource.resource_name}) > 1) return false;
    if (caller.rights->authorize(*caller.context, Operation::kAlterConfigs, type, name)) {
      if (type != Type::kTopic ||
          may_set_protection(caller, caller.image->configs(kind, name), resource.configs)) {
        return false;
      }
      error = ErrorCode::kClusterAuthorizationFailed;
      message = kProtectionDenied;
    }
    auto& entry = refused.responses.emplace_back();
    entry.error_code = error;
    entry.error_message = std::string(message);
    entry.resource_type = resource.resource_type;
    entry.resource_name = resource.resource_name;
    return true;
  });
  return refused;
}

}  // namespace

wire::IncrementalAlterConfigsResponse take_refused(const AdminCaller& caller,
                                                   wire::IncrementalAlterConfigsRequest& request) {
  return take_refused_changes<wire::IncrementalAlterConfigsResponse>(caller, request);
}

wire::AlterConfigsResponse take_refused(const AdminCaller& caller,
                                        wire::AlterConfigsRequest& request) {
  return take_refused_changes<wire::AlterConfigsResponse>(caller, request);
}

void add_refused(const ApiContext&, const RequestContext&, wire::AlterConfigsResponse& response,
                 wire::AlterConfigsResponse refused) {
  append(response.responses, std::move(refused.responses));
}

void add_refused(const ApiContext&, const RequestContext&,
                 wire::IncrementalAlterConfigsResponse& response,
                 wire::IncrementalAlterConfigsResponse refused) {
  append(response.responses, std::move(refused.responses));
}

}  // namespace moldau::broker
