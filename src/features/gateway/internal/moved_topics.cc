// The signs that a producer is at the wrong cluster.
#include "gateway/internal/moved_topics.h"

#include "apis/api.h"
#include "apis/api_context.h"
#include "config/link_settings.h"
#include "server/client_connection.h"
#include "wire/add_partitions_to_txn_request.h"
#include "wire/end_txn_request.h"

namespace moldau::broker::gateway {
namespace {

bool takes_no_writes(const config::Values& topic) {
  return config::topic_link_of(topic).state != config::LinkState::kOpen;
}

// A topic that was the source of a link, and is written elsewhere now.
bool has_moved_topic(const metadata::Image& image) {
  for (const auto& [resource, values] : image.configs()) {
    if (resource.type != metadata::ResourceType::kTopic) continue;
    if (takes_no_writes(*values) && !config::link_readers_of(*values).empty()) return true;
  }
  return false;
}

}  // namespace

bool MovedTopics::has_stayed() {
  const base::Instant now = shard_->loop().now();
  if (!troubled_since_) troubled_since_ = now;
  if (now - *troubled_since_ < kMovedTopicStay) return false;
  troubled_since_.reset();
  return true;
}

void MovedTopics::tried_to_write(const base::TopicName& topic) {
  const ImagePtr image = shard_->image();
  if (takes_no_writes(image->configs(metadata::ResourceType::kTopic, topic.view())) &&
      has_stayed()) {
    connection_->hand_back();
  }
}

void MovedTopics::look_at(const Request& request) {
  wire::Reader in(request.frame.slice(request.body_from), decoded_bytes_max(request));
  const std::int16_t version = request.context.api_version;
  if (request.context.api_key == wire::ApiKey::kAddPartitionsToTxn) {
    wire::AddPartitionsToTxnRequest add;
    if (!decode(add, version, in)) return;
    for (const auto& topic : add.v3_and_below_topics) tried_to_write(topic.name);
  } else if (request.context.api_key == wire::ApiKey::kEndTxn) {
    wire::EndTxnRequest end;
    if (!decode(end, version, in)) return;
    if (end.committed) return troubled_since_.reset();
    if (has_stayed() && has_moved_topic(*shard_->image())) connection_->hand_back();
  }
}

}  // namespace moldau::broker::gateway
