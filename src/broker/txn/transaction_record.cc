// Between Transaction and the generated messages.
#include "txn/transaction_record.h"

#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "wire/reader.h"
#include "wire/topic_entry.h"
#include "wire/transaction_log_key.h"
#include "wire/transaction_log_value.h"
#include "wire/wire_error.h"
#include "wire/writer.h"

namespace moldau::txn {
namespace {

using Value = wire::TransactionLogValue;

Value value_of(const Transaction& transaction, std::int16_t version) {
  Value value;
  value.producer_id = transaction.producer.id;
  value.producer_epoch = transaction.producer.epoch;
  value.transaction_timeout_ms = transaction.timeout;
  value.transaction_status = static_cast<std::int8_t>(transaction.state);
  value.transaction_last_update_timestamp_ms = transaction.updated;
  value.transaction_start_timestamp_ms = transaction.started;
  if (version >= 1) {
    value.previous_producer_id = transaction.previous_producer_id;
    value.next_producer_id = transaction.next_producer_id;
    value.client_transaction_version = transaction.version;
  }
  value.transaction_partitions.reset();
  if (transaction.state == State::kEmpty) return value;
  auto& topics = value.transaction_partitions.emplace();
  for (const base::TopicPartition& each : transaction.partitions) {
    wire::entry_of_topic(topics, each.topic).partition_ids.push_back(each.partition);
  }
  return value;
}

// In version 2 the record of a transaction's end implies it. Without it, a producer whose
// transaction has timed out could not go on once its coordinator has moved.
base::ProducerEpoch last_epoch_of(const Transaction& transaction) {
  const bool ended = transaction.state != State::kEmpty && transaction.state != State::kOngoing;
  if (!ended || transaction.version < kEpochBumpVersion) return base::kNoProducerEpoch;
  return transaction.epoch_before();
}

std::unexpected<std::string> bad_value(const std::string& why) {
  return std::unexpected(std::string(Value::kName) + ": " + why);
}

std::expected<Transaction, std::string> read_transaction(const base::SharedBytes& bytes,
                                                         Decoded parts) {
  wire::Reader in(bytes);
  const std::int16_t version = in.i16();
  if (!in.ok() || version < Value::kMinVersion || version > Value::kMaxVersion) {
    return bad_value("version " + std::to_string(version) + " is not known");
  }
  Value value;
  if (const auto read = decode(value, version, in); !read) {
    return bad_value(std::string(wire::to_string(read.error())));
  }
  if (value.transaction_status < 0 ||
      std::cmp_greater_equal(value.transaction_status, kStateNames.size())) {
    return bad_value("state " + std::to_string(value.transaction_status) + " is not known");
  }
  Transaction transaction{.producer = {.id = value.producer_id, .epoch = value.producer_epoch},
                          .previous_producer_id = value.previous_producer_id,
                          .next_producer_id = value.next_producer_id,
                          .state = static_cast<State>(value.transaction_status),
                          .version = value.client_transaction_version,
                          .timeout = value.transaction_timeout_ms,
                          .started = value.transaction_start_timestamp_ms,
                          .updated = value.transaction_last_update_timestamp_ms};
  // A fence that was only intended: the transaction is as open as before.
  if (transaction.state == State::kPrepareEpochFence) transaction.state = State::kOngoing;
  transaction.last_epoch = last_epoch_of(transaction);
  if (parts != Decoded::kAll) return transaction;
  if (!transaction.open() || !value.transaction_partitions) return transaction;
  for (const auto& topic : *value.transaction_partitions) {
    for (const base::PartitionIndex index : topic.partition_ids) {
      transaction.partitions.insert({.topic = topic.topic, .partition = index});
    }
  }
  return transaction;
}

}  // namespace

coord::RecordBytes encode_record(const base::TransactionalId& id, const Transaction* transaction,
                                 std::int16_t feature_level) {
  wire::Writer out;
  out.i16(wire::TransactionLogKey::kRecordType);
  encode(wire::TransactionLogKey{.transactional_id = id}, 0, out);
  const std::size_t key_end = out.size();
  if (transaction != nullptr) {
    const std::int16_t version = feature_level >= 1 ? 1 : 0;
    out.i16(version);
    encode(value_of(*transaction, version), version, out);
  }
  const auto written = out.finish();
  ASSERT(written.has_value());
  const base::SharedBytes bytes = written->flatten();
  coord::RecordBytes record{.key = bytes.slice(0, key_end), .value = {}};
  if (transaction != nullptr) record.value = bytes.slice(key_end);
  return record;
}

std::expected<std::optional<TransactionRecord>, std::string> decode_record(
    const coord::RecordBytes& record, Decoded parts) {
  wire::Reader in(record.key);
  const std::int16_t type = in.i16();
  if (!in.ok()) return std::unexpected(std::string("a record has a key without a type"));
  if (type != wire::TransactionLogKey::kRecordType) return std::nullopt;
  wire::TransactionLogKey key;
  if (const auto read = decode(key, 0, in); !read) {
    return std::unexpected(std::string(wire::TransactionLogKey::kName) + ": " +
                           std::string(wire::to_string(read.error())));
  }
  TransactionRecord decoded{.id = std::move(key.transactional_id), .transaction = {}};
  if (!record.value) return decoded;
  Transaction transaction = TRY(read_transaction(*record.value, parts));
  if (transaction.state != State::kDead) decoded.transaction = std::move(transaction);
  return decoded;
}

}  // namespace moldau::txn
