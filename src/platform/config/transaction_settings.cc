// Reads the settings of the transaction coordinator.
#include "config/transaction_settings.h"

#include <algorithm>
#include <string>

#include "config/internal/values_reader.h"

namespace moldau::config::internal {

void read_transactions(ValuesReader& values, BrokerConfig& config) {
  TransactionSettings& settings = config.transactions;
  settings.topic_partitions = values.int32("transaction.state.log.num.partitions");
  // A file that was written before transactions were served says how many brokers there are only
  // through the factor of the offsets.
  const std::string factor = "transaction.state.log.replication.factor";
  settings.topic_replication_factor = values.int32(factor);
  if (!values.is_set(factor) &&
      settings.topic_replication_factor != config.offsets.topic_replication_factor) {
    settings.topic_replication_factor = config.offsets.topic_replication_factor;
    config.layers.derived[factor] = std::to_string(settings.topic_replication_factor);
  }
  const std::string min_isr = "transaction.state.log.min.isr";
  settings.topic_min_isr = values.int32(min_isr);
  if (!values.is_set(min_isr) && settings.topic_min_isr > settings.topic_replication_factor) {
    settings.topic_min_isr = settings.topic_replication_factor;
    config.layers.derived[min_isr] = std::to_string(settings.topic_min_isr);
  }
  // The key allows less than a topic's segment.bytes does.
  settings.topic_segment_bytes =
      std::max(values.int32("transaction.state.log.segment.bytes"), 1 << 20);
  // A start replays the newest segments, which are never compacted. Kafka's would hold 5 GB.
  if (!values.is_set("transaction.state.log.segment.bytes")) settings.topic_segment_bytes = 4 << 20;
  settings.load_bytes = values.int32("transaction.state.log.load.buffer.size");
  settings.timeout_max = values.milliseconds("transaction.max.timeout.ms");
  settings.id_expiration = values.milliseconds("transactional.id.expiration.ms");
  settings.abort_check_interval =
      values.milliseconds("transaction.abort.timed.out.transaction.cleanup.interval.ms");
  settings.expiration_check_interval =
      values.milliseconds("transaction.remove.expired.transaction.cleanup.interval.ms");
  settings.bytes_max = values.int64("moldau.transactions.bytes");
}

}  // namespace moldau::config::internal
