#include "controller_server/controller_answers.h"

#include <algorithm>
#include <set>
#include <string>

namespace moldau::broker {
namespace {

template <class Parts>
bool any_has(const Parts& parts, wire::ErrorCode error) {
  return std::ranges::any_of(parts, [&](const auto& part) { return part.error_code == error; });
}

template <class Response, class Request>
Response refuse_resources(const Request& request, wire::ErrorCode error) {
  Response response;
  for (const auto& resource : request.resources) {
    auto& result = response.responses.emplace_back();
    result.resource_type = resource.resource_type;
    result.resource_name = resource.resource_name;
    result.error_code = error;
  }
  return response;
}

}  // namespace

bool says_not_controller(const wire::CreateTopicsResponse& response) {
  return any_has(response.topics, wire::ErrorCode::kNotController);
}
bool says_not_controller(const wire::DeleteTopicsResponse& response) {
  return any_has(response.responses, wire::ErrorCode::kNotController);
}
bool says_not_controller(const wire::CreatePartitionsResponse& response) {
  return any_has(response.results, wire::ErrorCode::kNotController);
}
bool says_not_controller(const wire::CreateAclsResponse& response) {
  return any_has(response.results, wire::ErrorCode::kNotController);
}
bool says_not_controller(const wire::DeleteAclsResponse& response) {
  return any_has(response.filter_results, wire::ErrorCode::kNotController);
}
bool says_not_controller(const wire::AlterUserScramCredentialsResponse& response) {
  return any_has(response.results, wire::ErrorCode::kNotController);
}
bool says_not_controller(const wire::AlterConfigsResponse& response) {
  return any_has(response.responses, wire::ErrorCode::kNotController);
}
bool says_not_controller(const wire::IncrementalAlterConfigsResponse& response) {
  return any_has(response.responses, wire::ErrorCode::kNotController);
}
bool says_not_controller(const wire::AlterClientQuotasResponse& response) {
  return any_has(response.entries, wire::ErrorCode::kNotController);
}
bool says_not_controller(const wire::ElectLeadersResponse& response) {
  if (response.error_code == wire::ErrorCode::kNotController) return true;
  return std::ranges::any_of(response.replica_election_results, [](const auto& topic) {
    return any_has(topic.partition_result, wire::ErrorCode::kNotController);
  });
}
bool says_not_controller(const wire::DescribeQuorumResponse& response) {
  if (response.error_code == wire::ErrorCode::kNotLeaderOrFollower) return true;
  return std::ranges::any_of(response.topics, [](const auto& topic) {
    return any_has(topic.partitions, wire::ErrorCode::kNotLeaderOrFollower);
  });
}

wire::CreateTopicsResponse refuse_all(const wire::CreateTopicsRequest& request,
                                      wire::ErrorCode error) {
  wire::CreateTopicsResponse response;
  for (const auto& topic : request.topics) {
    auto& result = response.topics.emplace_back();
    result.name = topic.name;
    result.error_code = error;
    result.error_message = std::nullopt;
  }
  return response;
}

wire::DeleteTopicsResponse refuse_all(const wire::DeleteTopicsRequest& request,
                                      wire::ErrorCode error) {
  wire::DeleteTopicsResponse response;
  for (const auto& topic : request.topics) {
    auto& result = response.responses.emplace_back();
    result.name = topic.name;
    result.topic_id = topic.topic_id;
    result.error_code = error;
  }
  for (const auto& name : request.topic_names) {
    auto& result = response.responses.emplace_back();
    result.name = name;
    result.error_code = error;
  }
  return response;
}

wire::CreatePartitionsResponse refuse_all(const wire::CreatePartitionsRequest& request,
                                          wire::ErrorCode error) {
  wire::CreatePartitionsResponse response;
  for (const auto& topic : request.topics) {
    auto& result = response.results.emplace_back();
    result.name = topic.name;
    result.error_code = error;
  }
  return response;
}

wire::CreateAclsResponse refuse_all(const wire::CreateAclsRequest& request, wire::ErrorCode error) {
  wire::CreateAclsResponse response;
  response.results.resize(request.creations.size());
  for (auto& result : response.results) {
    result.error_code = error;
    result.error_message = std::nullopt;
  }
  return response;
}

wire::DeleteAclsResponse refuse_all(const wire::DeleteAclsRequest& request, wire::ErrorCode error) {
  wire::DeleteAclsResponse response;
  response.filter_results.resize(request.filters.size());
  for (auto& result : response.filter_results) {
    result.error_code = error;
    result.error_message = std::nullopt;
  }
  return response;
}

wire::AlterUserScramCredentialsResponse refuse_all(
    const wire::AlterUserScramCredentialsRequest& request, wire::ErrorCode error) {
  std::set<std::string> users;
  for (const auto& each : request.deletions) users.insert(each.name);
  for (const auto& each : request.upsertions) users.insert(each.name);
  wire::AlterUserScramCredentialsResponse response;
  for (const std::string& user : users) {
    response.results.push_back({.user = user, .error_code = error, .error_message = std::nullopt});
  }
  return response;
}

wire::AlterConfigsResponse refuse_all(const wire::AlterConfigsRequest& request,
                                      wire::ErrorCode error) {
  return refuse_resources<wire::AlterConfigsResponse>(request, error);
}

wire::IncrementalAlterConfigsResponse refuse_all(
    const wire::IncrementalAlterConfigsRequest& request, wire::ErrorCode error) {
  return refuse_resources<wire::IncrementalAlterConfigsResponse>(request, error);
}

wire::AlterClientQuotasResponse refuse_all(const wire::AlterClientQuotasRequest& request,
                                           wire::ErrorCode error) {
  wire::AlterClientQuotasResponse response;
  for (const auto& entry : request.entries) {
    auto& result = response.entries.emplace_back();
    result.error_code = error;
    result.error_message = std::nullopt;
    for (const auto& part : entry.entity) {
      result.entity.push_back(
          {.entity_type = part.entity_type, .entity_name = part.entity_name, .unknown_tags = {}});
    }
  }
  return response;
}

wire::ElectLeadersResponse refuse_all(const wire::ElectLeadersRequest& request,
                                      wire::ErrorCode error) {
  return controller::refuse_election(request, error, std::nullopt);
}

void fit_to_version(wire::ElectLeadersResponse& response, std::int16_t version) {
  if (version < 1) response.error_code = wire::ErrorCode::kNone;
}

}  // namespace moldau::broker
