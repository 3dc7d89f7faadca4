// CoordinatorTopic creates __consumer_offsets, __transaction_state or __share_group_state when such
// a coordinator is first needed, with the partitions, replicas and settings that the node's
// configuration names. Lives on loop 0. Source: DefaultAutoTopicCreationManager.java (4.4).
#pragma once

#include <cstdint>
#include <optional>

#include "base/time.h"
#include "rt/sync.h"
#include "rt/task.h"

namespace moldau::broker {

class BrokerServices;

class CoordinatorTopic {
 public:
  enum class Of : std::uint8_t { kGroups, kTransactions, kShares };

  CoordinatorTopic(BrokerServices& broker, Of of);

  // Returns when the topic is in this broker's image, or cannot be created now, which the log
  // tells: most often there are fewer brokers than it shall have replicas.
  rt::Task<> create();

 private:
  BrokerServices* broker_;
  Of of_;
  rt::Mutex creating_;
  std::optional<base::Instant> wanted_since_;
  base::Instant refused_until_;  // clients ask again at once: not each time the controller, too
};

}  // namespace moldau::broker
