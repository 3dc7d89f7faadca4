// Who waits for which commit or marker, and the timers. The decisions are in internal/transitions.
#include "txn/transaction_coordinator.h"

#include <algorithm>
#include <iterator>
#include <limits>
#include <variant>

#include "base/assert.h"
#include "base/planted.h"
#include "base/result.h"
#include "txn/internal/promotion.h"
#include "txn/internal/transitions.h"
#include "txn/transaction_record.h"

namespace moldau::txn {
namespace {

using wire::ErrorCode;

// Before the coordinator tries again what the log has refused.
constexpr base::Duration kRefusedPause = std::chrono::milliseconds(200);
// One tick looks at so many ids for expiration, and ends when its records have this size.
constexpr std::size_t kIdsInTickMax = 10'000;
constexpr std::size_t kTickBytesMax = std::size_t{128} << 10;
// Kafka's sign for a transaction that an outside coordinator ends (KIP-939).
constexpr base::Milliseconds32 kNoTimeout{std::numeric_limits<std::int32_t>::max()};

// Estimates, with the nodes of the maps.
constexpr std::size_t kEntryBytes = 400;
constexpr std::size_t kPartitionBytes = 80;

// Of the node's limit: what the open transactions of one coordinator may take in any case. A node
// has up to 50 coordinators by default.
constexpr std::size_t kAssuredPart = 128;

std::size_t memory_of(const base::TransactionalId& id, const Transaction* transaction) {
  if (transaction == nullptr) return 0;
  std::size_t bytes = kEntryBytes + id.view().size();
  for (const auto& each : transaction->partitions)
    bytes += kPartitionBytes + each.topic.view().size();
  return bytes;
}

std::size_t partition_list_bytes(const Partitions& partitions) {
  std::size_t bytes = 0;
  const base::TopicName* topic = nullptr;
  for (const auto& each : partitions) {
    if (topic == nullptr || *topic != each.topic) bytes += 8 + each.topic.view().size();
    topic = &each.topic;
    bytes += sizeof(std::int32_t);
  }
  return bytes;
}

// An upper bound. A tick that has appended less than kTickBytesMax can take any record more.
std::size_t record_bytes(const base::TransactionalId& id, const Transaction& transaction) {
  return 128 + id.view().size() + partition_list_bytes(transaction.partitions);
}

ErrorCode told_of(ErrorCode log_error) {
  using enum ErrorCode;
  if (log_error == kNotLeaderOrFollower || log_error == kKafkaStorageError) return kNotCoordinator;
  return log_error == kMessageTooLarge ? kUnknownServerError : kCoordinatorNotAvailable;
}

// In unsigned arithmetic: a record may have any time.
bool older_than(base::Timestamp then, base::Milliseconds64 age, base::Timestamp now) {
  if (then >= now) return false;
  const auto passed =
      static_cast<std::uint64_t>(now.value()) - static_cast<std::uint64_t>(then.value());
  return std::cmp_greater(passed, age.count());
}

bool has_expired(const Transaction& last, const Settings& settings, const coord::Moment& moment) {
  const base::Milliseconds64 age = settings.id_expiration - base::Milliseconds64(1);
  return older_than(last.updated, age, moment.earliest());
}

bool is_ongoing(const Transaction* transaction) {
  return transaction != nullptr && transaction->state == State::kOngoing;
}

// By the monotonic clock. The wall clock only tells how old a transaction was when it was loaded.
bool has_timed_out(const Transaction& transaction, std::optional<base::Instant>& began,
                   const coord::Moment& moment) {
  if (!is_ongoing(&transaction) || transaction.timeout == kNoTimeout) return false;
  if (!began) {
    began = moment.now;
    if (transaction.started < moment.earliest()) {
      const bool overdue = older_than(transaction.started, transaction.timeout, moment.earliest());
      *began = *began - (overdue ? transaction.timeout + base::Milliseconds64(1)
                                 : base::Milliseconds64(moment.earliest() - transaction.started));
    }
  }
  return moment.now - *began > transaction.timeout;
}

std::string transaction_text(const base::TransactionalId& id) {
  constexpr std::size_t kShownMax = 200;
  return "the transaction of " + std::string(id.view().substr(0, kShownMax));
}

}  // namespace

std::expected<void, std::string> TransactionCoordinator::replay(const coord::RecordBytes& record,
                                                                base::Offset offset) {
  ASSERT(!loaded_);
  std::optional<TransactionRecord> decoded =
      TRY(decode_record(record, Decoded::kWithoutPartitions));
  if (!decoded) return {};
  const auto [place, is_new] = entries_.try_emplace(std::move(decoded->id));
  if (is_new) stored_.erase(place->first);
  Entry& entry = place->second;
  const bool open = decoded->transaction && decoded->transaction->open();
  entry.loaded = open && record.value ? record.value->compacted() : base::SharedBytes();
  entry.offset = offset;
  entry.timeline.load(std::move(decoded->transaction));
  account(place);
  store_oldest();
  return {};
}

void TransactionCoordinator::finish_load(const coord::Moment& moment) {
  loaded_ = true;
  for (const Place place : open_) {
    coord::RecordBytes record = encode_record(place->first, nullptr, feature_level_);
    record.value = std::exchange(place->second.loaded, {});
    std::optional<TransactionRecord> decoded = decode_record(record).value_or(std::nullopt);
    ASSERT(decoded.has_value());
    place->second.timeline.load(std::move(decoded->transaction));
    account(place);
  }
  if (id_count() == 0) return;
  check_open_at_ = moment.now;
  expire_at_ = moment.now + settings_.expiration_check_interval;
}

ErrorCode check_request(const Settings& settings, const Request& request) {
  const std::size_t size = request.id.view().size();
  if (size == 0 || size > kTransactionalIdBytesMax) return ErrorCode::kInvalidRequest;
  const auto* init = std::get_if<Init>(&request.body);
  if (init != nullptr && (init->timeout.count() <= 0 || init->timeout > settings.timeout_max)) {
    return ErrorCode::kInvalidTransactionTimeout;
  }
  return ErrorCode::kNone;
}

ErrorCode TransactionCoordinator::check_room(Step& step, const Caller& caller,
                                             const base::TransactionalId& id,
                                             const Transaction* known,
                                             const Transaction& next) const {
  if (known != nullptr && next.partitions.size() <= known->partitions.size())
    return ErrorCode::kNone;
  if (partition_list_bytes(next.partitions) > kPartitionListBytesMax) {
    step.output.notes.push_back(transaction_text(id) + " cannot have " +
                                std::to_string(next.partitions.size()) +
                                " partitions: write to fewer in one transaction");
    return ErrorCode::kUnknownServerError;
  }
  const std::size_t for_id =
      caller.room_for_id ? caller.node_bytes + *caller.room_for_id : new_ids_bytes_max(settings_);
  const std::size_t limit = known == nullptr ? for_id : settings_.bytes_max;
  if (caller.node_bytes + memory_of(id, &next) <= limit + memory_of(id, known)) {
    return ErrorCode::kNone;
  }
  if (known != nullptr) {
    // What fills the node must not stop all transactions of this coordinator.
    const std::size_t assured = settings_.bytes_max / kAssuredPart;
    std::size_t open = memory_of(id, &next);
    for (auto each = open_.begin(); each != open_.end() && open <= assured; ++each) {
      if ((*each)->first != id) open += (*each)->second.bytes;
    }
    if (open <= assured) return ErrorCode::kNone;
  }
  step.output.lacks_room = true;
  step.output.notes.push_back(
      transaction_text(id) + " is refused: open transactions and the index of " +
      "transactional ids take " + std::to_string(caller.node_bytes) +
      " bytes of this node's limit, and moldau.transactions.bytes is " +
      std::to_string(settings_.bytes_max) + "; raise it and restart the node");
  return ErrorCode::kCoordinatorNotAvailable;
}

Output TransactionCoordinator::step(const Caller& caller, const Request& request,
                                    const coord::Moment& moment) {
  Step step{.moment = moment, .output = {}};
  const auto answer_now = [&](Reply reply) {
    step.output.answers.push_back({.token = caller.token, .reply = std::move(reply)});
    return std::move(step.output);
  };
  if (const ErrorCode error = check_request(settings_, request); error != ErrorCode::kNone) {
    return answer_now({.error = error});
  }
  if (!loaded_) return answer_now({.error = ErrorCode::kCoordinatorLoadInProgress});
  if (std::max(changes_.size(), waiting_) >= kChangesInFlightMax) {
    return answer_now({.error = ErrorCode::kCoordinatorNotAvailable});
  }
  Place place = entries_.find(request.id);
  ASSERT(place != entries_.end() || !stored_at(request.id));
  const Transaction* known = place == entries_.end() ? nullptr : place->second.timeline.latest();
  const Circumstances at{
      .wall = moment.wall, .feature_level = feature_level_, .unused_id = caller.unused_id};
  std::optional<Verdict> promoted = decide_at_promotion(known, request, at, settings_.timeout_max);
  Verdict verdict = promoted ? std::move(*promoted)
                             : std::visit([&](const auto& body) { return decide(known, body, at); },
                                          request.body);
  if (verdict.may_wait && moment.now < place->second.wait_until) {
    place->second.waiting.push_back(caller.token);
    ++waiting_;
    waits_.emplace(place->second.wait_until, request.id);
    return {};
  }
  if (verdict.changed) {
    const ErrorCode error = check_room(step, caller, request.id, known, *verdict.changed);
    if (error != ErrorCode::kNone) return answer_now({.error = error});
    if (verdict.reply.error == ErrorCode::kConcurrentTransactions) {
      step.output.notes.push_back(transaction_text(request.id) +
                                  " is aborted: a producer has started with that id");
    }
    if (place == entries_.end()) place = entries_.try_emplace(request.id).first;
    write(step, place, std::move(verdict.changed));
    verdict.reply.written = true;
  }
  if (place == entries_.end() || verdict.reply.next != Next::kRespond) {
    return answer_now(std::move(verdict.reply));
  }
  answer_after_commit(step, place->second,
                      {.token = caller.token, .reply = std::move(verdict.reply)});
  return std::move(step.output);
}

void TransactionCoordinator::write(Step& step, Place place, std::optional<Transaction> next) {
  std::optional<coord::Append>& append = step.output.append;
  if (!append) append = coord::Append{.batch = next_batch_++};
  const base::Instant now = step.moment.now;
  if (next) next->batch = append->batch;
  const Transaction* written = next ? &*next : nullptr;
  const bool in_memory_only = base::planted(base::PlantedBug::kBeginOnlyInMemory) &&
                              written != nullptr && written->state == State::kOngoing;
  append->records.push_back(encode_record(
      place->first, in_memory_only ? place->second.timeline.committed() : written, feature_level_));
  if (written != nullptr && written->prepared()) place->second.wait_until = now + kMarkerWaitMax;
  if (is_ongoing(written) && !is_ongoing(place->second.timeline.latest())) {
    place->second.began = now;
  }
  place->second.timeline.change(std::move(next));
  changes_.push_back({.batch = append->batch, .place = place, .deadline = now + kCommitTimeout});
  account(place);
  check_open_at_ = std::min(check_open_at_, now + settings_.abort_check_interval);
  expire_at_ = std::min(expire_at_, now + settings_.expiration_check_interval);
}

void TransactionCoordinator::answer_after_commit(Step& step, const Entry& entry, Answer answer) {
  if (!entry.timeline.settled()) {
    const Transaction* latest = entry.timeline.latest();
    const auto change = latest == nullptr
                            ? std::prev(changes_.end())
                            : std::ranges::lower_bound(changes_, latest->batch, {}, &Change::batch);
    if (std::cmp_greater_equal(change - changes_.begin(), overdue_)) {
      change->answers.push_back(std::move(answer));
      ++waiting_;
      return;
    }
    answer.reply = {.error = ErrorCode::kCoordinatorNotAvailable};
  }
  step.output.answers.push_back(std::move(answer));
}

void TransactionCoordinator::fail_answers(Output& output, Change& change, ErrorCode error) {
  for (const Answer& answer : change.answers) {
    output.answers.push_back({.token = answer.token, .reply = {.error = error}});
  }
  waiting_ -= change.answers.size();
  change.answers.clear();
}

void TransactionCoordinator::release_waiting(Output& output, Place place, const Reply& reply) {
  Entry& entry = place->second;
  if (entry.waiting.empty()) return;
  for (const coord::Token token : entry.waiting) {
    output.answers.push_back({.token = token, .reply = reply});
  }
  waiting_ -= entry.waiting.size();
  entry.waiting.clear();
  waits_.erase({entry.wait_until, place->first});
}

void TransactionCoordinator::account(Place place) {
  Entry& entry = place->second;
  const Transaction* latest = entry.timeline.latest();
  if (entry.cached_as == base::kNoOffset) {
    busy_bytes_ -= entry.bytes;
  } else {
    cached_bytes_ -= entry.bytes;
    cached_.erase(std::exchange(entry.cached_as, base::kNoOffset));
  }
  entry.bytes = memory_of(place->first, latest);
  if (latest == nullptr || latest->open() || !entry.timeline.settled()) {
    busy_bytes_ += entry.bytes;
  } else {
    ASSERT(entry.offset != base::kNoOffset);
    cached_bytes_ += entry.bytes;
    entry.cached_as = entry.offset;
    cached_.emplace_hint(cached_.end(), entry.offset, place);
  }
  if (latest != nullptr && latest->open()) {
    open_.insert(place);
  } else {
    open_.erase(place);
  }
  if (entry.timeline.vacant()) entries_.erase(place);
}

void TransactionCoordinator::store_oldest() {
  while (cached_bytes_ > settings_.cached_bytes_max && !cached_.empty()) {
    const Place place = cached_.begin()->second;
    Entry& entry = place->second;
    ASSERT(entry.waiting.empty());
    const Transaction& last = *entry.timeline.latest();
    stored_.put(place->first, {.offset = entry.offset,
                               .has_last_epoch = last.last_epoch == last.epoch_before(),
                               .aborted_by_producer = last.aborted_by_producer});
    entry.timeline.load(std::nullopt);
    account(place);
  }
}

TransactionCoordinator::Place TransactionCoordinator::unstore(const base::TransactionalId& id,
                                                              StoredId stored, Transaction found) {
  ASSERT(!found.open());
  stored_.erase(id);
  found.last_epoch = stored.has_last_epoch ? found.epoch_before() : base::kNoProducerEpoch;
  found.aborted_by_producer = stored.aborted_by_producer;
  const auto [place, is_new] = entries_.try_emplace(id);
  ASSERT(is_new);
  place->second.offset = stored.offset;
  place->second.timeline.load(std::move(found));
  account(place);
  return place;
}

std::optional<base::Offset> TransactionCoordinator::stored_at(
    const base::TransactionalId& id) const {
  const std::optional<StoredId> stored = stored_.find(id);
  return stored ? std::optional(stored->offset) : std::nullopt;
}

Output TransactionCoordinator::recall(const base::TransactionalId& id, base::Offset offset,
                                      const Transaction* found) {
  Output output;
  const std::optional<StoredId> stored = stored_.find(id);
  if (!stored || stored->offset != offset) return output;
  if (found == nullptr) {
    stored_.erase(id);
    output.notes.push_back(transaction_text(id) + " is forgotten: __transaction_state lacks " +
                           "its record at offset " + std::to_string(offset.value()));
  } else {
    store_oldest();
    unstore(id, *stored, *found);
  }
  return output;
}

// Takes a committed decision towards its end.
void TransactionCoordinator::advance(Step& step, Place place) {
  Entry& entry = place->second;
  const Transaction* decided = entry.timeline.latest();
  if (decided == nullptr || !decided->prepared() || !entry.timeline.settled()) return;
  if (entry.marking == Marking::kDone || decided->partitions.empty()) {
    write(step, place, completed(*decided, step.moment.wall));
    release_waiting(step.output, place, {.next = Next::kAskAgain});
  } else if (entry.marking == Marking::kNotBegun) {
    entry.marking = Marking::kUnderWay;
    step.output.markers.push_back({.id = place->first,
                                   .producer = decided->producer,
                                   .commit = decided->state == State::kPrepareCommit,
                                   .version = decided->version,
                                   .partitions = decided->partitions,
                                   .decided = decided->updated});
  }
}

Output TransactionCoordinator::markers_written(const base::TransactionalId& id,
                                               const coord::Moment& moment) {
  Step step{.moment = moment, .output = {}};
  const Place place = entries_.find(id);
  ASSERT(place != entries_.end());
  ASSERT(place->second.marking == Marking::kUnderWay);
  place->second.marking = Marking::kDone;
  advance(step, place);
  return std::move(step.output);
}

void TransactionCoordinator::appended(std::uint64_t batch, base::Offset end) {
  auto change = std::ranges::upper_bound(changes_, batch, {}, &Change::batch);
  while (change != changes_.begin() && (--change)->offset == base::kNoOffset) {
    end = end - 1;
    change->offset = end;
  }
}

Output TransactionCoordinator::committed(std::uint64_t batch, const coord::Moment& moment) {
  Step step{.moment = moment, .output = {}};
  if (!loaded_) finish_load(moment);
  while (!changes_.empty() && changes_.front().batch <= batch) {
    Change change = std::move(changes_.front());
    changes_.pop_front();
    if (overdue_ > 0) --overdue_;
    waiting_ -= change.answers.size();
    std::ranges::move(change.answers, std::back_inserter(step.output.answers));
    Entry& entry = change.place->second;
    entry.timeline.settle();
    entry.offset = change.offset;
    entry.marking = Marking::kNotBegun;
    const Transaction* now = entry.timeline.committed();
    if (now == nullptr || !now->open()) {
      account(change.place);
    } else if (now->prepared()) {
      ++(now->state == State::kPrepareCommit ? outcomes_->committed : outcomes_->aborted);
      if (change.times_out) ++outcomes_->timed_out;
      // Many may be committed at once, and their records might not fit into one batch.
      if (now->partitions.empty() && step.output.append) {
        check_open_at_ = moment.now;
      } else {
        advance(step, change.place);
      }
    }
  }
  store_oldest();
  return std::move(step.output);
}

Output TransactionCoordinator::append_refused(std::uint64_t batch, ErrorCode error,
                                              const coord::Moment& moment) {
  Output output;
  while (!changes_.empty() && changes_.back().batch >= batch) {
    Change change = std::move(changes_.back());
    changes_.pop_back();
    fail_answers(output, change, told_of(error));
    release_waiting(output, change.place, {.error = told_of(error)});
    change.place->second.timeline.undo();
    change.place->second.wait_until = moment.now;
    account(change.place);
  }
  store_oldest();
  overdue_ = std::min(overdue_, changes_.size());
  // Also when a check is due: it would be refused again at once, and again.
  check_open_at_ = moment.now + kRefusedPause;
  return output;
}

Output TransactionCoordinator::resign() {
  Output output;
  for (Change& change : changes_) fail_answers(output, change, ErrorCode::kNotCoordinator);
  for (const Place place : open_)
    release_waiting(output, place, {.error = ErrorCode::kNotCoordinator});
  ASSERT(waiting_ == 0);
  return output;
}

Output TransactionCoordinator::step(coord::Tick, const coord::Moment& moment) {
  Step step{.moment = moment, .output = {}};
  for (; overdue_ < changes_.size() && changes_[overdue_].deadline <= moment.now; ++overdue_) {
    fail_answers(step.output, changes_[overdue_], ErrorCode::kCoordinatorNotAvailable);
  }
  while (!waits_.empty() && waits_.begin()->first <= moment.now) {
    release_waiting(step.output, entries_.find(waits_.begin()->second), {.next = Next::kAskAgain});
  }
  if (check_open_at_ <= moment.now) {
    check_open(step);
  } else if (expire_at_ <= moment.now) {
    expire_ids(step);
  }
  return std::move(step.output);
}

base::Instant TransactionCoordinator::wake_at() const {
  base::Instant at = std::min(check_open_at_, expire_at_);
  if (overdue_ < changes_.size()) at = std::min(at, changes_[overdue_].deadline);
  return waits_.empty() ? at : std::min(at, waits_.begin()->first);
}

// Aborts what has timed out, and goes on with what was loaded prepared or could not be completed.
void TransactionCoordinator::check_open(Step& step) {
  const coord::Moment& moment = step.moment;
  check_open_at_ = open_.empty() ? base::kNever : moment.now + settings_.abort_check_interval;
  std::size_t bytes = 0;
  for (auto next = open_.begin(); next != open_.end();) {
    if (bytes >= kTickBytesMax) {
      check_open_at_ = moment.now;
      return;
    }
    const Place place = *next++;  // A completed one leaves the set.
    const coord::Timeline<Transaction>& timeline = place->second.timeline;
    if (!timeline.settled()) continue;
    const Transaction& open = *timeline.latest();
    if (has_timed_out(open, place->second.began, moment)) {
      step.output.notes.push_back(transaction_text(place->first) +
                                  " is aborted: it has been open for longer than its "
                                  "transaction.timeout.ms, " +
                                  std::to_string(open.timeout.count()));
      write(step, place, fenced(open, {.wall = moment.wall, .feature_level = feature_level_}));
      changes_.back().times_out = true;
    } else {
      advance(step, place);
    }
    if (!timeline.settled()) bytes += record_bytes(place->first, *timeline.latest());
  }
}

void TransactionCoordinator::expire_ids(Step& step) {
  const coord::Moment& moment = step.moment;
  Place place = entries_.lower_bound(expire_from_);
  std::size_t bytes = 0;
  for (std::size_t seen = 0; place != entries_.end(); ++place, ++seen) {
    if (seen == kIdsInTickMax || bytes >= kTickBytesMax) {
      expire_from_ = place->first;
      return;
    }
    if (!place->second.timeline.settled()) continue;
    const Transaction& last = *place->second.timeline.latest();
    if (last.open() || !has_expired(last, settings_, moment)) continue;
    bytes += record_bytes(place->first, last);
    write(step, place, std::nullopt);
  }
  expire_from_ = {};
  expire_at_ = id_count() == 0 ? base::kNever : moment.now + settings_.expiration_check_interval;
  step.output.expiry_due = stored_.size() > 0;
}

Output TransactionCoordinator::expire(coord::Token token, std::span<const StoredRecord> records,
                                      const coord::Moment& moment) {
  Step step{.moment = moment, .output = {}};
  Answer answer{.token = token, .reply = {.next = Next::kAskAgain}};
  for (const StoredRecord& record : records) {
    const std::optional<StoredId> stored = stored_.find(record.id);
    if (!stored || stored->offset != record.offset) continue;
    const bool expired = has_expired(record.transaction, settings_, moment);
    if (expired) write(step, unstore(record.id, *stored, record.transaction), std::nullopt);
    // Later records are younger than the last one, unless a wrong clock has stamped it.
    const bool goes_on = expired || record.transaction.updated > moment.wall;
    answer.reply.next = goes_on ? Next::kAskAgain : Next::kRespond;
  }
  if (step.output.append) {
    answer_after_commit(step, changes_.back().place->second, std::move(answer));
  } else {
    step.output.answers.push_back(std::move(answer));
  }
  return std::move(step.output);
}

const Transaction* TransactionCoordinator::find(const base::TransactionalId& id) const {
  const auto place = entries_.find(id);
  return place == entries_.end() ? nullptr : place->second.timeline.committed();
}

bool TransactionCoordinator::has_unsent_commit() const {
  return std::ranges::any_of(open_, [](Place place) {
    const Transaction* decided = place->second.timeline.committed();
    return decided != nullptr && decided->state == State::kPrepareCommit &&
           !decided->partitions.empty() && place->second.marking == Marking::kNotBegun;
  });
}

void TransactionCoordinator::for_each(const Visit& visit) const {
  for (const auto& [id, entry] : entries_) {
    if (const Transaction* transaction = entry.timeline.committed()) visit(id, *transaction);
  }
}

}  // namespace moldau::txn
