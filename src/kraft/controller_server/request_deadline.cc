#include "controller_server/request_deadline.h"

#include <algorithm>
#include <vector>

namespace moldau::broker {
namespace {

// Whether a name appears exactly once: the others are refused as duplicates.
template <class Name>
bool names_one(std::vector<Name> names) {
  std::ranges::sort(names);
  for (auto at = names.begin(); at != names.end();) {
    const auto end = std::ranges::upper_bound(at, names.end(), *at);
    if (end - at == 1) return true;
    at = end;
  }
  return false;
}

template <class Topics>
bool names_one_topic(const Topics& topics) {
  std::vector<base::TopicName> names;
  for (const auto& topic : topics) names.push_back(topic.name);
  return names_one(std::move(names));
}

}  // namespace

bool has_deadline(const wire::CreateTopicsRequest& request) {
  return names_one_topic(request.topics);
}

bool has_deadline(const wire::DeleteTopicsRequest& request) {
  std::vector<base::TopicName> names = request.topic_names;
  std::vector<base::TopicId> ids;
  for (const auto& topic : request.topics) {
    if (topic.name && topic.topic_id.is_zero()) names.push_back(*topic.name);
    if (!topic.name && !topic.topic_id.is_zero()) ids.push_back(topic.topic_id);
  }
  return names_one(std::move(names)) || names_one(std::move(ids));
}

bool has_deadline(const wire::CreatePartitionsRequest& request) {
  return names_one_topic(request.topics);
}

// Without a list it means all partitions.
bool has_deadline(const wire::ElectLeadersRequest& request) {
  return !request.topic_partitions || !request.topic_partitions->empty();
}

}  // namespace moldau::broker
