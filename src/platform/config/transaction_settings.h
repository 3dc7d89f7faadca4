// The settings of the transaction coordinator and of __transaction_state. Part of BrokerConfig.
#pragma once

#include <cstdint>

#include "base/time.h"

namespace moldau::config {

struct TransactionSettings {
  std::int32_t topic_partitions = 0;
  // If the key is unset, this is the replication factor of __consumer_offsets, and topic_min_isr is
  // capped at it.
  std::int32_t topic_replication_factor = 0;
  std::int32_t topic_min_isr = 0;
  std::int32_t topic_segment_bytes = 0;
  std::int32_t load_bytes = 0;  // how much of the topic is read at a time while it is loaded
  base::Milliseconds64 timeout_max{0};
  base::Milliseconds64 id_expiration{0};
  base::Milliseconds64 abort_check_interval{0};
  base::Milliseconds64 expiration_check_interval{0};
  std::int64_t bytes_max = 0;  // the node's memory for transactional ids and their partitions
};

}  // namespace moldau::config
