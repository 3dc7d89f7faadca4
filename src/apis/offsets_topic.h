// OffsetsTopic creates __consumer_offsets when the first client asks for the coordinator of a
// group, with the partitions, replicas and settings that offsets.topic.* name. Lives on loop 0.
// Source: DefaultAutoTopicCreationManager.java, GroupCoordinatorService.java (4.4).
#pragma once

#include "base/time.h"
#include "rt/sync.h"
#include "rt/task.h"

namespace moldau::broker {

class BrokerServices;

class OffsetsTopic {
 public:
  explicit OffsetsTopic(BrokerServices& broker);

  // Returns when the topic is in this broker's image, or cannot be created now, which the log
  // tells: most often there are fewer brokers than it shall have replicas.
  rt::Task<> create();

 private:
  BrokerServices* broker_;
  rt::Mutex creating_;
  base::Instant refused_until_;  // clients ask again at once: not each time the controller, too
};

}  // namespace moldau::broker
