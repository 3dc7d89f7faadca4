// What a transaction coordinator is asked, whichever API and version has brought it, and what it
// replies. Plain values; any loop.
#pragma once

#include <cstdint>
#include <optional>
#include <variant>

#include "base/ids.h"
#include "base/time.h"
#include "txn/transaction.h"
#include "wire/error_code.h"

namespace moldau::txn {

// InitProducerId.
struct Init {
  base::Milliseconds32 timeout{0};
  std::optional<Producer> current;  // of a producer that goes on after an error (KIP-360)
};

// AddPartitionsToTxn and AddOffsetsToTxn.
struct Add {
  Producer producer;
  Partitions partitions;
  std::int16_t version = 0;  // of the transaction protocol
};

// A leader asks whether the transaction has these partitions.
struct Verify {
  Producer producer;
  Partitions partitions;
};

// EndTxn.
struct End {
  Producer producer;
  bool commit = false;
  std::int16_t version = 0;  // of the transaction protocol
};

struct Request {
  base::TransactionalId id;
  std::variant<Init, Add, Verify, End> body;
};

enum class Next : std::uint8_t {
  kRespond,
  kAskAgain,         // the transaction that was in the way has ended, or takes too long
  kBringProducerId,  // ask again with one that nobody has had
};

struct Reply {
  Next next = Next::kRespond;
  wire::ErrorCode error = wire::ErrorCode::kNone;
  Producer producer;   // for Init, and for End from version 2 on
  Partitions missing;  // for Verify: those that the transaction does not have
  // It waited for a record of its own, whose commit proves that the coordinator still leads.
  bool written = false;
};

}  // namespace moldau::txn
