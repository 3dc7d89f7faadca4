#include "coord/internal/subscription.h"

#include <utility>

#include "wire/consumer_protocol_subscription.h"
#include "wire/reader.h"

namespace moldau::coord {

bool read_subscribed_topics(const base::SharedBytes& metadata, std::set<base::TopicName>& topics) {
  wire::Reader in(metadata);
  const std::int16_t version = in.i16();
  wire::ConsumerProtocolSubscription subscription;
  if (!in.ok() || version < 0 || !decode(subscription, 0, in)) return false;
  for (base::TopicName& topic : subscription.topics) topics.insert(std::move(topic));
  return true;
}

}  // namespace moldau::coord
