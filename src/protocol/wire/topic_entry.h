// Kafka's messages list partitions by topic. entry_of_topic() builds such a list from partitions
// that come in the order of their topics: it returns the last entry if that is the topic's, and
// otherwise appends one. Pure; any loop.
#pragma once

#include "base/ids.h"
#include "base/uuid.h"

namespace moldau::wire {

// The schemas have three names for this field.
template <class Entry>
[[nodiscard]] base::TopicName& topic_name_in(Entry& entry) {
  if constexpr (requires { entry.name; }) {
    return entry.name;
  } else if constexpr (requires { entry.topic_name; }) {
    return entry.topic_name;
  } else {
    return entry.topic;
  }
}

template <class Entries>
[[nodiscard]] auto& entry_of_topic(Entries& entries, const base::TopicName& name) {
  if (entries.empty() || topic_name_in(entries.back()) != name) {
    topic_name_in(entries.emplace_back()) = name;
  }
  return entries.back();
}

template <class Entries>
[[nodiscard]] auto& entry_of_topic(Entries& entries, const base::TopicId& id) {
  if (entries.empty() || entries.back().topic_id != id) entries.emplace_back().topic_id = id;
  return entries.back();
}

// For a message whose version decides which of the two is sent.
template <class Entries>
[[nodiscard]] auto& entry_of_topic(Entries& entries, const base::TopicName& name,
                                   const base::TopicId& id) {
  if (entries.empty() || entries.back().topic_id != id || topic_name_in(entries.back()) != name) {
    topic_name_in(entries.emplace_back()) = name;
    entries.back().topic_id = id;
  }
  return entries.back();
}

}  // namespace moldau::wire
