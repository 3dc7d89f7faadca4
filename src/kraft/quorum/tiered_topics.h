// TieredTopics finds the topics in Apache Kafka's tier while the metadata log is recovered, which
// is before any partition is opened. See metadata/kafka_tier.h. Values; any loop.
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
  // Names a tiered topic of which a data directory has a partition.
  [[nodiscard]] std::optional<std::string> problem(const storage::Storage& storage) const;

 private:
  std::map<base::TopicId, std::string> names_;  // of all topics: a removal has only the id
  std::set<std::string> tiered_;
  bool own_tier_ = false;
};

}  // namespace moldau::broker
