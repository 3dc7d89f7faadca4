// TieredTopics finds the topics that use Apache Kafka's tiered storage, which Moldau cannot read
// (see metadata/kafka_tier.h). It does so while the metadata log is recovered, before any partition
// is opened. It is a value type, usable on any loop.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>

#include "base/bytes.h"
#include "base/ids.h"
#include "storage/storage.h"

namespace moldau::broker {

class TieredTopics {
 public:
  void replay(std::span<const base::SharedBytes> records);
  // Returns an error message that names such a topic if a log directory has one of its partitions,
  // and nullopt otherwise.
  [[nodiscard]] std::optional<std::string> problem(const storage::Storage& storage) const;

 private:
  // The names of all topics, because a RemoveTopicRecord has only the id.
  std::map<base::TopicId, std::string> names_;
  std::set<std::string> tiered_;
  bool own_tier_ = false;
};

}  // namespace moldau::broker
