// Names and ids of topics as requests have them, resolved against an image: older versions name
// topics, newer ones carry ids, and each has its own error when there is none. Any loop.
#pragma once

#include <string_view>

#include "base/ids.h"
#include "metadata/image.h"
#include "metadata/reserved_topics.h"
#include "wire/error_code.h"

namespace moldau::broker {

// Where committed offsets and classic groups are kept.
inline constexpr std::string_view kOffsetsTopic = "__consumer_offsets";
// Where Apache Kafka's transaction coordinator keeps its transactions.
inline constexpr std::string_view kTransactionsTopic = "__transaction_state";
// Where share groups keep what became of each record.
inline constexpr std::string_view kShareStateTopic = "__share_group_state";

using metadata::is_internal_topic;

struct FoundTopic {
  const metadata::Topic* topic = nullptr;
  wire::ErrorCode error = wire::ErrorCode::kNone;  // when there is none
  // The name to authorize before the error is told, or the error would reveal which topics exist.
  // Empty for an unknown id.
  std::string_view name;

  [[nodiscard]] bool has_name() const { return error != wire::ErrorCode::kUnknownTopicId; }
};

[[nodiscard]] inline FoundTopic find_topic(const metadata::Image& image,
                                           const base::TopicName& name, const base::TopicId& id,
                                           bool by_id) {
  const metadata::Topic* topic = by_id ? image.topic(id) : image.topic(name.view());
  if (topic != nullptr) return {.topic = topic, .name = topic->name.view()};
  return {
      .error = by_id ? wire::ErrorCode::kUnknownTopicId : wire::ErrorCode::kUnknownTopicOrPartition,
      .name = by_id ? std::string_view() : name.view()};
}

}  // namespace moldau::broker
