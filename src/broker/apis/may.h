// Whether the principal of a request may do something with a group, a topic or a transactional id.
// Any loop.
#pragma once

#include "apis/api_context.h"
#include "base/ids.h"
#include "server/authorizer.h"
#include "server/request_context.h"

namespace moldau::broker {

[[nodiscard]] inline bool may(const ApiContext& shard, const RequestContext& context,
                              Operation operation, const base::GroupId& group) {
  return shard.authorizer().authorize(context, operation, ResourceType::kGroup, group.view());
}
[[nodiscard]] inline bool may(const ApiContext& shard, const RequestContext& context,
                              Operation operation, const base::TopicName& topic) {
  return shard.authorizer().authorize(context, operation, ResourceType::kTopic, topic.view());
}
[[nodiscard]] inline bool may(const ApiContext& shard, const RequestContext& context,
                              Operation operation, const base::TransactionalId& id) {
  return shard.authorizer().authorize(context, operation, ResourceType::kTransactionalId,
                                      id.view());
}

// For the filters of lists, which refuse nobody.
[[nodiscard]] inline bool may_see(const ApiContext& shard, const RequestContext& context,
                                  const base::GroupId& group) {
  return shard.authorizer().allows(context, Operation::kDescribe, ResourceType::kGroup,
                                   group.view());
}
[[nodiscard]] inline bool may_see(const ApiContext& shard, const RequestContext& context,
                                  const base::TopicName& topic) {
  return shard.authorizer().allows(context, Operation::kDescribe, ResourceType::kTopic,
                                   topic.view());
}

}  // namespace moldau::broker
