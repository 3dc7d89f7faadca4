// TransactionCoordinator decides for the transactional ids of one partition of __transaction_state.
// It owns no clock, log, socket or thread. One owner: the loop of the partition.
//
// Invariants: each request gets exactly one answer, named by its token, here or in a later output.
// Decisions rest on the latest state, committed or not, so that the requests of one transaction
// need not wait for each other; their answers, errors too, wait until that state is committed.
// Markers go out only for a committed decision, and the next transaction of an id begins only when
// all markers of the last are written.
//
// An id is busy while its transaction is open or a change of it is not committed. The newest of the
// others are cached. The rest are stored: only the log has them, and StoredIds knows where.
//
// The driver's part:
//   elected   make a new object; replay() each record in order; committed(kLoadedBatch) when the
//             high watermark has passed them. Until then requests get kCoordinatorLoadInProgress.
//   request   while stored_at() names an offset, read that record and recall() it; then step().
//   output    give `answers`; append `append`, and report appended() and committed(), or
//             append_refused(); write each of `markers` to all its partitions, however long that
//             takes, then call markers_written().
//   timer     at wake_at(): step(Tick).
//   resigned  resign(), give its answers, stop writing markers, drop the object.
// Source: TransactionCoordinator.scala, TransactionStateManager.scala (4.4).
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <expected>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "coord/coordinator_core.h"
#include "coord/timeline.h"
#include "txn/requests.h"
#include "txn/stored_ids.h"
#include "txn/transaction.h"
#include "wire/error_code.h"

namespace moldau::txn {

// Changes that are not yet committed, and requests that wait. While there are so many, requests get
// kCoordinatorNotAvailable.
inline constexpr std::size_t kChangesInFlightMax = 10'000;
// After this the answers that wait for a commit are kCoordinatorNotAvailable.
inline constexpr base::Duration kCommitTimeout = std::chrono::seconds(10);
// For so long after a transaction's end, requests wait for its markers. Later ones get
// kConcurrentTransactions at once, as they always do from Kafka.
inline constexpr base::Duration kMarkerWaitMax = std::chrono::milliseconds(500);
// What the partitions of one transaction take in its record: four bytes each, and the names of
// their topics. Every later record of the transaction then fits into a batch too.
inline constexpr std::size_t kPartitionListBytesMax = std::size_t{512} << 10;
// What the key of a record can hold.
inline constexpr std::size_t kTransactionalIdBytesMax = 32'767;

struct Settings {
  base::Milliseconds64 timeout_max{900'000};
  base::Milliseconds64 id_expiration{604'800'000};
  base::Milliseconds64 abort_check_interval{10'000};
  base::Milliseconds64 expiration_check_interval{3'600'000};
  // For the busy ids of the node. New ids may fill three quarters, so that those it has can still
  // begin transactions.
  std::size_t bytes_max = std::size_t{128} << 20;
  std::size_t cached_bytes_max = std::size_t{1} << 20;  // of this coordinator
  base::SipKey secret{};
};

// What is wrong with a request whoever coordinates its id.
[[nodiscard]] wire::ErrorCode check_request(const Settings& settings, const Request& request);

// The rest is for the open transactions of ids that exist.
[[nodiscard]] inline std::size_t new_ids_bytes_max(const Settings& settings) {
  return settings.bytes_max / 4 * 3;
}

struct Caller {
  coord::Token token = 0;
  base::ProducerId unused_id = base::kNoProducerId;  // after Next::kBringProducerId
  std::size_t node_bytes = 0;                        // what counts against bytes_max
  // What it may take of new_ids_bytes_max(). Nothing: all that is left.
  std::optional<std::size_t> room_for_id{};
};

struct Answer {
  coord::Token token = 0;
  Reply reply;
};

// The markers that end one transaction.
struct Markers {
  base::TransactionalId id;
  Producer producer;
  bool commit = false;
  std::int16_t version = 0;  // of the protocol
  Partitions partitions;
  base::Timestamp decided = base::kNoTimestamp;
};

struct Output {
  std::vector<Answer> answers;
  std::optional<coord::Append> append;
  std::vector<Markers> markers;
  std::vector<std::string> notes;  // for the log: what was aborted or refused, and why
  bool lacks_room = false;         // the request is refused for Settings::bytes_max
  bool expiry_due = false;         // the records at stored_offsets() are to be passed to expire()
};

struct StoredRecord {
  base::Offset offset{0};
  base::TransactionalId id;
  Transaction transaction;
};

// Counters, by decisions that are committed.
struct Outcomes {
  std::uint64_t committed = 0;
  std::uint64_t aborted = 0;
  std::uint64_t timed_out = 0;  // of the aborted ones
};

class TransactionCoordinator {
 public:
  // `outcomes` outlives it.
  TransactionCoordinator(const Settings& settings, Outcomes& outcomes)
      : settings_(settings), outcomes_(&outcomes), stored_(settings.secret) {}
  TransactionCoordinator(const TransactionCoordinator&) = delete;
  TransactionCoordinator& operator=(const TransactionCoordinator&) = delete;

  // Only before everything else. The error names the record.
  [[nodiscard]] std::expected<void, std::string> replay(const coord::RecordBytes& record,
                                                        base::Offset offset);
  // Of transaction.version.
  void set_feature_level(std::int16_t level) { feature_level_ = level; }

  [[nodiscard]] Output step(const Caller& caller, const Request& request,
                            const coord::Moment& moment);
  [[nodiscard]] Output step(coord::Tick tick, const coord::Moment& moment);
  [[nodiscard]] base::Instant wake_at() const;
  // The records of the batch, and of those since the last call, lie just before `end`.
  void appended(std::uint64_t batch, base::Offset end);
  // The batch and all before it.
  [[nodiscard]] Output committed(std::uint64_t batch, const coord::Moment& moment);
  // The batch is not in the log, nor will those after it be; `error` is the log's.
  [[nodiscard]] Output append_refused(std::uint64_t batch, wire::ErrorCode error,
                                      const coord::Moment& moment);
  [[nodiscard]] Output markers_written(const base::TransactionalId& id,
                                       const coord::Moment& moment);
  // Answers everything that waits with kNotCoordinator.
  [[nodiscard]] Output resign();

  [[nodiscard]] std::optional<base::Offset> stored_at(const base::TransactionalId& id) const;
  [[nodiscard]] std::vector<base::Offset> stored_offsets() const { return stored_.offsets(); }
  // Caches the id until the next step, if it is still stored at `offset`. `found` is null when the
  // log lacks that record: the id is then unknown, as it would be after a load.
  [[nodiscard]] Output recall(const base::TransactionalId& id, base::Offset offset,
                              const Transaction* found);
  // Takes stored records in the order of the log. The reply is kAskAgain when their tombstones are
  // committed and later records may have expired too.
  [[nodiscard]] Output expire(coord::Token token, std::span<const StoredRecord> records,
                              const coord::Moment& moment);

  // These two see the committed state of the ids that are not stored.
  [[nodiscard]] const Transaction* find(const base::TransactionalId& id) const;
  using Visit = std::function<void(const base::TransactionalId&, const Transaction&)>;
  void for_each(const Visit& visit) const;
  // A commit was loaded, and its markers are in no output yet. Some may be written already.
  [[nodiscard]] bool has_unsent_commit() const;
  // These cost nothing, and count what is not committed too.
  [[nodiscard]] std::size_t id_count() const { return entries_.size() + stored_.size(); }
  [[nodiscard]] std::size_t open_count() const { return open_.size(); }
  [[nodiscard]] std::size_t stored_count() const { return stored_.size(); }
  [[nodiscard]] std::size_t busy_bytes() const { return busy_bytes_; }
  [[nodiscard]] std::size_t cached_bytes() const { return cached_bytes_; }

 private:
  enum class Marking : std::uint8_t { kNotBegun, kUnderWay, kDone };
  struct Entry {
    coord::Timeline<Transaction> timeline;
    std::size_t bytes = 0;
    base::Offset offset = base::kNoOffset;     // of the committed state
    base::Offset cached_as = base::kNoOffset;  // its key in cached_, unless it is busy
    // The value of an open transaction during the load. Nearly all are followed by their end, so
    // their partitions are decoded only afterwards.
    base::SharedBytes loaded;
    Marking marking = Marking::kNotBegun;  // of the committed state, while that is prepared
    base::Instant wait_until;              // for the markers
    // Of the ongoing transaction. Nothing for one that was loaded, until the first check.
    std::optional<base::Instant> began;
    std::vector<coord::Token> waiting;
  };
  using Entries = std::map<base::TransactionalId, Entry>;
  using Place = Entries::iterator;
  struct ById {
    bool operator()(Place a, Place b) const { return a->first < b->first; }
  };
  // Of one id; those of one step have one batch.
  struct Change {
    std::uint64_t batch = 0;
    Place place;
    base::Instant deadline;
    base::Offset offset = base::kNoOffset;
    bool times_out = false;
    std::vector<Answer> answers;
  };
  struct Step {
    coord::Moment moment;
    Output output;
  };

  [[nodiscard]] wire::ErrorCode check_room(Step& step, const Caller& caller,
                                           const base::TransactionalId& id,
                                           const Transaction* known, const Transaction& next) const;
  void write(Step& step, Place place, std::optional<Transaction> next);
  void answer_after_commit(Step& step, const Entry& entry, Answer answer);
  void fail_answers(Output& output, Change& change, wire::ErrorCode error);
  void release_waiting(Output& output, Place place, const Reply& reply);
  // After each change of the timeline; the entry may be gone afterwards.
  void account(Place place);
  void store_oldest();
  Place unstore(const base::TransactionalId& id, StoredId stored, Transaction found);
  void finish_load(const coord::Moment& moment);
  void advance(Step& step, Place place);
  void check_open(Step& step);
  void expire_ids(Step& step);

  Settings settings_;
  Outcomes* outcomes_;
  std::int16_t feature_level_ = 0;
  bool loaded_ = false;
  Entries entries_;
  std::set<Place, ById> open_;
  std::map<base::Offset, Place> cached_;
  StoredIds stored_;
  std::size_t busy_bytes_ = 0;
  std::size_t cached_bytes_ = 0;
  std::deque<Change> changes_;
  std::size_t overdue_ = 0;  // changes at the front whose deadline has passed
  std::uint64_t next_batch_ = coord::kLoadedBatch + 1;
  std::size_t waiting_ = 0;                                          // requests, for either reason
  std::set<std::pair<base::Instant, base::TransactionalId>> waits_;  // for markers
  base::Instant check_open_at_ = base::kNever;
  base::Instant expire_at_ = base::kNever;
  base::TransactionalId expire_from_;  // where the look for unused ids goes on
};

}  // namespace moldau::txn
