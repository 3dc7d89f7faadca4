// The records of __transaction_state, as Kafka reads and writes them. Pure; any loop. Source:
// TransactionLog.java (4.4).
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>

#include "base/ids.h"
#include "coord/coordinator_core.h"
#include "txn/transaction.h"

namespace moldau::txn {

struct TransactionRecord {
  base::TransactionalId id;
  std::optional<Transaction> transaction;  // nothing: the id has expired
};

// `transaction`: null for a tombstone. `feature_level`: of transaction.version, which decides the
// version of the value.
[[nodiscard]] coord::RecordBytes encode_record(const base::TransactionalId& id,
                                               const Transaction* transaction,
                                               std::int16_t feature_level);

enum class Decoded : std::uint8_t { kAll, kWithoutPartitions };

// Nothing for a type of record that we do not know. The error names what cannot be read.
[[nodiscard]] std::expected<std::optional<TransactionRecord>, std::string> decode_record(
    const coord::RecordBytes& record, Decoded parts = Decoded::kAll);

}  // namespace moldau::txn
