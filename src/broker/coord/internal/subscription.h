// The topics that a classic consumer subscribes to, from the metadata that it joins with. Version 0
// is the beginning of every later version, and all that is read. Pure; any loop. Source:
// ConsumerProtocol.java, ClassicGroup.java, computeSubscribedTopics() (4.4).
#pragma once

#include <set>

#include "base/bytes.h"
#include "base/ids.h"

namespace moldau::coord {

// Adds them to `topics`; false when the bytes are no subscription.
[[nodiscard]] bool read_subscribed_topics(const base::SharedBytes& metadata,
                                          std::set<base::TopicName>& topics);

}  // namespace moldau::coord
