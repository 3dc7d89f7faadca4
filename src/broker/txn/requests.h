// What a transaction coordinator is asked, whichever API and version has brought it, and what it
// replies. Plain values; any loop.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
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

// What a link's source says of a transactional id.
struct AtSource {
  bool silent = false;  // it may respond another time
  std::optional<Transaction> entry;
};

// What the linked topics have of a producer that its coordinator does not know.
struct Past {
  bool complete = true;     // all their leaders have responded
  bool mirrors = false;     // some topics are written in another cluster
  bool in_mirrors = false;  // and the producer has written one of those
  // The last promotion of a topic that it has written, or else of any topic. 0: not known when.
  std::optional<base::Timestamp> promoted;
  // The link whose switchover moves or has moved those topics, so that the producer's former
  // coordinator can be asked. Empty after a failover.
  std::string link;
  bool draining = false;  // that switchover is under way
  // Its highest epoch in promoted topics, and the last markers of the partitions with that epoch.
  base::ProducerEpoch epoch = base::kNoProducerEpoch;
  bool committed = false;
  bool aborted = false;
  bool unknown = false;
  // A promotion's cut has offsets that it has committed in its present epoch; or it may have some.
  bool has_offsets = false;
  bool may_have_offsets = false;
  AtSource source;
};

struct Request {
  base::TransactionalId id;
  std::variant<Init, Add, Verify, End> body;
  // The rest is what links between clusters mean for it.
  std::optional<Past> past{};
  bool awaits_writer = false;  // it adds a topic that is moving between clusters
  bool overtaken = false;      // it commits a transaction that a promotion has aborted
  bool superseded = false;     // a successor has run while another cluster wrote the topics

  // Nothing for the Init of a new instance.
  [[nodiscard]] std::optional<Producer> producer() const {
    if (const auto* init = std::get_if<Init>(&body)) return init->current;
    if (const auto* add = std::get_if<Add>(&body)) return add->producer;
    if (const auto* verify = std::get_if<Verify>(&body)) return verify->producer;
    return std::get<End>(body).producer;
  }
};

// A promotion has cost the producer its transaction, and it may go on after an abort. Each API has
// its own error for that.
inline constexpr wire::ErrorCode kMustAbort = wire::ErrorCode::kUnknownProducerId;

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
  bool in_doubt = false;  // for End: a promotion has left the outcome unknown
};

}  // namespace moldau::txn
