// Keeps auto.create.topics.enable from creating a topic in the place of a mirror. The link would
// refuse the source's topic, and a link back would make the name read-only there. Any loop.
#pragma once

#include <set>

#include "apis/broker_services.h"
#include "server/paced_log.h"

namespace moldau::linker {

// Removes the names that a link matches, if this cluster has a mirror of that link, or has deleted
// a mirror of that name.
rt::Task<> remove_topics_of_links(rt::Loop* loop, broker::ImagePtr image, broker::PacedLog* log,
                                  std::set<base::TopicName>* names);

}  // namespace moldau::linker
