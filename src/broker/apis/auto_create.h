// Topics that come into being because a client asked for them (auto.create.topics.enable), and the
// questions about the controller that handlers share.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/ids.h"
#include "rt/task.h"
#include "server/request_context.h"
#include "wire/create_topics_request.h"
#include "wire/error_code.h"

namespace moldau::broker {

class BrokerServices;
class ApiContext;

struct TopicNotCreated {
  wire::ErrorCode code = wire::ErrorCode::kNone;
  std::string message;
};

// Asks the controller for the topics in the name of the client, whose quota they use. Yields those
// that could not be created; the others are in this broker's image when it returns.
[[nodiscard]] rt::Task<std::map<base::TopicName, TopicNotCreated>> create_topics_as_caller(
    ApiContext* shard, RequestContext context,
    std::vector<wire::CreateTopicsRequest::CreatableTopic> topics);

// The same, with the partitions and replicas that this broker's settings name or else the
// controller's defaults, and with the errors that a client of Metadata knows.
[[nodiscard]] rt::Task<std::map<base::TopicName, wire::ErrorCode>> auto_create_topics(
    ApiContext& shard, RequestContext context, std::set<base::TopicName> names);

// The node that leads the metadata quorum, -1 while there is none. Loop 0.
[[nodiscard]] rt::Task<base::BrokerId> active_controller(BrokerServices& broker);

}  // namespace moldau::broker
