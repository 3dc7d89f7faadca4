// Each operation is one pass over the ranges. kStoredRangesMax bounds their number.
#include "share/deliveries.h"

#include <algorithm>
#include <array>
#include <limits>
#include <utility>

#include "base/assert.h"
#include "base/planted.h"

namespace moldau::share {
namespace {

constexpr std::int16_t kCountMax = std::numeric_limits<std::int16_t>::max() - 1;

struct Span {
  Offsets offsets;
};

constexpr base::Offset kNoEnd{std::numeric_limits<std::int64_t>::max()};

// Under an order, keys that are ahead wait for a record that a member has had for less than this.
constexpr base::Duration kJustAcquiredTime = std::chrono::milliseconds(50);

// A horizon stays until so many ranges have gone, or each finished record would cost a far read.
constexpr std::size_t kRangesToEndHorizon = 500;

// Holds the inherited locks. No request has an empty member id, and no session has this id.
const std::shared_ptr<const Holder>& earlier_holder() {
  static const auto kHolder =
      std::make_shared<const Holder>(Holder{{}, std::numeric_limits<std::uint64_t>::max()});
  return kHolder;
}

bool is_complete(State state) { return state == State::kAcknowledged || state == State::kArchived; }
bool is_settled(State state) { return is_complete(state) || state == State::kArchiving; }

std::unexpected<Refusal> in_wrong_state(std::string_view message) {
  return std::unexpected(Refusal{wire::ErrorCode::kInvalidRecordState, message});
}

}  // namespace

void append_range(std::vector<Acquired>& ranges, const Acquired& next, const AcquireTerms& terms) {
  if (!ranges.empty()) {
    Acquired& last = ranges.back();
    const bool full = !terms.strict && last.offsets.size() >= terms.batch_size;
    if (!full && last.offsets.end == next.offsets.first && last.count == next.count) {
      last.offsets.end = next.offsets.end;
      return;
    }
  }
  ranges.push_back(next);
}

// Chooses what one acquisition takes of the available offsets, which it is offered in order.
class Deliveries::Picker {
 public:
  struct Pick {
    Offsets offsets;
    bool delivers = false;  // otherwise there is no record
    bool awaited = false;   // or none yet
  };

  Picker(const Deliveries& deliveries, const Stretch& stretch, const AcquireTerms& terms,
         base::Offset from)
      : rules_(&deliveries.rules_),
        batches_(stretch.batches),
        terms_(&terms),
        at_(from),
        stretch_end_(stretch.offsets.end),
        upto_(std::min(stretch_end_, deliveries.horizon_.value_or(kNoEnd))),
        room_(rules_->locks_max - deliveries.locked_),
        batch_(std::ranges::partition_point(
            batches_, [from](const LogBatch& batch) { return batch.offsets.end <= from; })),
        removed_(std::ranges::partition_point(
                     stretch.removed, [from](const Offsets& gap) { return gap.end <= from; }),
                 stretch.removed.end()) {}

  // False when it takes nothing further.
  bool offer(Offsets offsets, std::int16_t count) {
    const base::Offset end = std::min(offsets.end, upto_);
    for (at_ = std::max(at_, offsets.first); at_ < end; at_ = picks.back().offsets.end) {
      while (batch_ != batches_.end() && batch_->offsets.end <= at_) ++batch_;
      while (!removed_.empty() && removed_.front().end <= at_) removed_ = removed_.subspan(1);
      if (const std::optional<base::Offset> gap_end = end_of_gap()) {
        picks.push_back({{at_, std::min(*gap_end, stretch_end_)}});
        continue;
      }
      const base::Offset records_end =
          std::min({end, batch_->offsets.end, removed_.empty() ? kNoEnd : removed_.front().first});
      if (batch_->awaited) {
        picks.push_back({{at_, records_end}, false, true});
      } else if (!take({at_, records_end}, count)) {
        acquisition.complete = true;
        return false;
      }
    }
    return offsets.end < upto_;
  }

  std::vector<Pick> picks;
  Acquisition acquisition;

 private:
  // Nothing when at_ has a record, or may get one. Kafka leaves most such offsets to the member,
  // but librdkafka acknowledges none of a response that has no record.
  [[nodiscard]] std::optional<base::Offset> end_of_gap() const {
    if (batch_ == batches_.end()) return stretch_end_;
    if (batch_->offsets.first > at_) return batch_->offsets.first;
    if (batch_->awaited) return std::nullopt;
    if (!batch_->deliverable || batch_->marker) return batch_->offsets.end;
    if (!removed_.empty() && removed_.front().contains(at_)) return removed_.front().end;
    return std::nullopt;
  }

  [[nodiscard]] bool is_last(std::int16_t count) const {
    return count > 0 && count >= rules_->delivery_count_limit - 1;
  }

  // A record that keeps failing may be what crashes its consumer. It travels with fewer and fewer
  // others, so that they do not reach the delivery limit with it. Nothing for all other records.
  [[nodiscard]] std::optional<std::int64_t> company_max(std::int16_t count) const {
    constexpr std::int32_t kShiftMax = 62;
    if (is_last(count)) return 1;
    const std::int32_t suspect_from = std::max(2, (rules_->delivery_count_limit + 1) / 2);
    if (count < suspect_from) return std::nullopt;
    const std::int64_t part =
        batch_->offsets.size() >> std::min(count - suspect_from + 1, kShiftMax);
    return std::max<std::int64_t>(part, 1);
  }

  [[nodiscard]] bool fits_batch() const {
    if (acquisition.records >= terms_->records_max) return false;
    return acquisition.bytes + batch_->bytes <= terms_->bytes_max ||
           (terms_->first_may_exceed && acquisition.records == 0);
  }

  bool take(Offsets offsets, std::int16_t count) {
    const auto place = static_cast<std::size_t>(batch_ - batches_.begin());
    const bool new_batch = acquisition.batches.empty() || acquisition.batches.back() != place;
    if ((new_batch && !fits_batch()) || room_ <= 0) return false;
    const std::optional<std::int64_t> company = company_max(count);
    if (company && (terms_->has_records || acquisition.records > 0)) return false;
    if (is_last(count) && terms_->has_others) return false;
    std::int64_t size = std::min(offsets.size(), company.value_or(offsets.size()));
    if (terms_->strict) size = std::min({size, terms_->records_max - acquisition.records, room_});
    if (size <= 0) return false;
    const Acquired taken{{offsets.first, offsets.first + size},
                         static_cast<std::int16_t>(std::min(count, kCountMax) + 1)};
    picks.push_back({taken.offsets, true});
    acquisition.records += size;
    append_range(acquisition.ranges, taken, *terms_);
    if (new_batch) {
      acquisition.batches.push_back(place);
      acquisition.bytes += batch_->bytes;
      acquisition.carried += batch_->offsets.size();
      acquisition.upto = batch_->offsets.end;
    }
    room_ -= size;
    acquisition.alone = is_last(count);
    return !company && size == offsets.size();
  }

  const Rules* rules_;
  std::span<const LogBatch> batches_;
  const AcquireTerms* terms_;
  base::Offset at_;
  base::Offset stretch_end_;
  base::Offset upto_;
  std::int64_t room_;
  std::span<const LogBatch>::iterator batch_;
  std::span<const Offsets> removed_;
};

bool Deliveries::Range::continues(const Range& before) const {
  // A letter waits until its range is stored, and must not wait for those behind it.
  return state == before.state && count == before.count && holder == before.holder &&
         deadline == before.deadline && awaited == before.awaited &&
         (state != State::kArchiving || (version == before.version && rejected == before.rejected));
}

void Deliveries::Range::give_back() {
  --count;
  state = State::kAvailable;
  holder = nullptr;
}

Deliveries::Deliveries(const Stored& stored, const Rules& rules, base::Instant now)
    : rules_(rules), start_(stored.start), now_(now) {
  for (const StoredRange& range : disjoint_ranges(stored)) {
    // Acquisitions are not stored, so the offsets of a gap were in flight: they are available.
    if (end() < range.offsets.first) ranges_.push_back({end(), range.offsets.first});
    // A state that we do not know must not lose the record.
    const auto count = std::clamp<std::int16_t>(range.count, 0, kCountMax);
    ranges_.push_back({.first = range.offsets.first,
                       .end = range.offsets.end,
                       .state = is_settled(range.state) ? range.state : State::kAvailable,
                       .count = count,
                       .rejected = count < rules.delivery_count_limit});
    if (!base::planted(base::PlantedBug::kBackoffForgotten)) begin_backoff(ranges_.back(), now);
  }
  tidy();
}

void Deliveries::inherit_locks(const Stored& stored, base::Instant now) {
  if (!rules_.ordered || base::planted(base::PlantedBug::kLocksNotInherited)) return;
  std::vector<StoredRange> held = disjoint_ranges(stored);
  std::erase_if(held, [](const StoredRange& range) { return range.state != State::kAcquired; });
  if (held.empty()) return;
  if (end() < held.back().offsets.end) ranges_.push_back({end(), held.back().offsets.end});
  change_ranges<StoredRange>(held, [&](Range& range, const StoredRange&) {
    ++range.count;
    range.state = State::kAcquired;
    range.holder = earlier_holder();
    range.deadline = now + rules_.lock_duration;
  });
}

void Deliveries::set_rules(const Rules& rules) {
  if (rules == rules_) return;
  for (Range& range : ranges_) {
    if (range.state == State::kAcquired && rules.ordered && !rules_.ordered) {
      range.version = ++version_;
    }
    if (!range.backs_off()) continue;
    range.deadline =
        range.deadline + (rules.backoff_after(range.count) - rules_.backoff_after(range.count));
  }
  if (rules.ordered != rules_.ordered || rules.delay.has_value() != rules_.delay.has_value()) {
    clear_schedule();
  }
  rules_ = rules;
  tidy();
}

Waiting Deliveries::waiting() const {
  Waiting waiting = schedule_.waiting();
  waiting.backoff = backing_off_;
  return waiting;
}

bool Deliveries::set_short_of_memory(bool is_short) {
  if (std::exchange(short_of_memory_, is_short) == is_short) return false;
  tidy();
  return true;
}

std::optional<base::Instant> Deliveries::locked_at(std::string_view member) const {
  std::optional<base::Instant> latest;
  for (const Range& range : ranges_) {
    if (range.state != State::kAcquired || range.is_reserved()) continue;
    const base::Instant began = range.deadline - rules_.lock_duration;
    if (range.holder->member == member) latest = std::max(latest.value_or(began), began);
  }
  return latest;
}

std::optional<base::Offset> Deliveries::next_offset(base::Offset from) const {
  const auto ready = std::ranges::partition_point(
      plan_.ready, [from](const Unfinished& part) { return part.offsets.end <= from; });
  if (ready != plan_.ready.end()) return std::max(ready->offsets.first, from);
  if (!plan_.ready.empty()) return plan_.ready.front().offsets.first;
  if (rules_.is_scheduled()) return plan_.unknown;
  const base::Offset next = first_available_.value_or(end());
  if (locked_ >= rules_.locks_max || next >= horizon_.value_or(kNoEnd)) return std::nullopt;
  return next;
}

template <class Item, class Change>
void Deliveries::change_ranges(std::span<const Item> items, Change change) {
  unfold(items);
  split_ranges(items, change);
  tidy();
}

template <class Item>
void Deliveries::unfold(std::span<const Item> items) {
  if (folded_.empty()) return;
  std::vector<StoredRange> back;
  for (const Item& item : items) {
    auto folded = folded_.lower_bound(item.offsets.first);
    while (folded != folded_.end() && folded->second.offsets.first <= item.offsets.end) {
      back.push_back(folded->second);
      folded = folded_.erase(folded);
    }
  }
  if (back.empty()) return;
  std::ranges::sort(back, {}, [](const StoredRange& range) { return range.offsets.first; });
  split_ranges<StoredRange>(back, [this](Range& range, const StoredRange& finished) {
    ASSERT(range.is_untouched());
    range.state = finished.state;
    range.count = finished.count;
    folded_offsets_ -= range.size();
  });
}

void Deliveries::fold() {
  if (!rules_.is_scheduled() || std::ssize(ranges_) <= 2 * rules_.locks_max) return;
  std::int64_t unfinished = 0;
  std::size_t kept = 0;
  for (std::size_t i = 0; i < ranges_.size(); ++i) {
    Range& range = ranges_[i];
    const Offsets offsets{range.first, range.end};
    if (!is_complete(range.state)) {
      unfinished += range.size();
    } else if (unfinished >= rules_.locks_max && kept > 0 && ranges_[kept - 1].is_untouched() &&
               i + 1 < ranges_.size() && ranges_[i + 1].is_untouched() &&
               range.version <= stored_version_ && range.end <= schedule_.end() &&
               !schedule_.reaches_into(offsets)) {
      folded_.emplace(range.end, StoredRange{offsets, range.state, range.count});
      folded_offsets_ += range.size();
      ranges_[kept - 1].end = ranges_[++i].end;
      continue;
    }
    if (kept++ != i) ranges_[kept - 1] = std::move(range);
  }
  ranges_.resize(kept);
}

void Deliveries::clear_schedule() {
  const std::array all{Span{{start_, kNoEnd}}};
  unfold<Span>(all);
  schedule_ = {};
}

template <class Item, class Change>
void Deliveries::split_ranges(std::span<const Item> items, Change change) {
  std::vector<Range> changed;
  changed.reserve(ranges_.size() + 2);
  auto item = items.begin();
  for (Range& rest : ranges_) {
    while (rest.first < rest.end) {
      while (item != items.end() && item->offsets.end <= rest.first) ++item;
      Range& part = changed.emplace_back(rest);
      if (item != items.end() && item->offsets.first > rest.first) {
        part.end = std::min(rest.end, item->offsets.first);
      } else if (item != items.end()) {
        part.end = std::min(rest.end, item->offsets.end);
        change(part, *item);
      }
      rest.first = part.end;
    }
  }
  ranges_ = std::move(changed);
}

Acquisition Deliveries::acquire(const Stretch& stretch, const AcquireTerms& terms) {
  const std::optional<base::Offset> from = next_offset(stretch.offsets.first);
  if (!from || !stretch.offsets.contains(*from)) return {};
  if (*from < terms.from) return {.ranges = {}, .batches = {}, .complete = true};
  Picker picker(*this, stretch, terms, *from);
  const base::Offset upto = stretch.offsets.end;
  for (const Unfinished& ready : plan_.ready) {
    if (!picker.offer(ready.offsets, ready.count)) break;
  }
  bool more = !rules_.is_scheduled();
  for (auto range = ranges_.begin(); more && range != ranges_.end(); ++range) {
    if (range->state != State::kAvailable || range->awaited || range->backs_off()) continue;
    more = picker.offer({range->first, range->end}, range->count);
  }
  if (more) picker.offer({end(), upto}, 0);
  if (picker.picks.empty()) return std::move(picker.acquisition);
  if (end() < upto) ranges_.push_back({end(), upto});
  change_ranges<Picker::Pick>(picker.picks, [&](Range& range, const Picker::Pick& pick) {
    // A gap may reach beyond the offsets that were offered.
    if (range.state != State::kAvailable || range.awaited) return;
    range.awaited = pick.awaited;
    if (!pick.delivers) return settle(range, pick.awaited ? State::kAvailable : State::kArchived);
    range.count = static_cast<std::int16_t>(std::min(range.count, kCountMax) + 1);
    range.state = State::kAcquired;
    range.holder = terms.holder;
    if (rules_.ordered) range.version = ++version_;
  });
  return std::move(picker.acquisition);
}

void Deliveries::learn(const Outline& outline, std::size_t runs_max) {
  if (!plan_.unknown || !outline.offsets.contains(*plan_.unknown)) return;
  const Offsets unknown{*plan_.unknown, outline.offsets.end};
  // These come first, or a plan would take them for offsets without a record.
  for (const Offsets& awaited : outline.awaited) await(awaited);
  schedule_.learn(outline, unfinished_among(unknown), rules_, time_, runs_max);
  tidy();
}

void Deliveries::forget_outlines() {
  clear_schedule();
  tidy();
}

bool Deliveries::set_time(base::Timestamp time) {
  const bool went_back = time < std::exchange(time_, time);
  const bool is_due = plan_.next_due && *plan_.next_due <= time;
  if (went_back || is_due) tidy();
  return is_due;
}

std::optional<std::uint64_t> Deliveries::fence() const {
  if (base::planted(base::PlantedBug::kOrderNotFenced)) return std::nullopt;
  if (!rules_.ordered || stored_version_ == version_) return std::nullopt;
  return version_;
}

bool Deliveries::deliver(const Holder& holder, std::span<const Acquired> ranges,
                         base::Instant now) {
  std::int64_t missing = 0;
  for (const Acquired& acquired : ranges) missing += acquired.offsets.size();
  for (const Range& range : ranges_) {
    if (range.is_reserved_for(holder)) missing -= range.size();
  }
  if (missing != 0) return false;
  now_ = now;
  for (Range& range : ranges_) {
    if (!range.is_reserved_for(holder)) continue;
    range.deadline = now + rules_.lock_duration;
    if (base::planted(base::PlantedBug::kLockedTwice) && range.count == 2) {
      settle(range, State::kAvailable);
    }
  }
  tidy();
  return true;
}

void Deliveries::give_back(const Holder& holder) {
  for (Range& range : ranges_) {
    if (!range.is_reserved_for(holder)) continue;
    base::planted(base::PlantedBug::kUnsentDeliveryCounts) ? unlock(range, {}) : range.give_back();
  }
  tidy();
}

std::expected<void, Refusal> Deliveries::check(std::string_view member,
                                               std::span<const Acknowledgement> runs) const {
  // What lies below is settled, whoever has done that.
  const base::Offset floor = std::max(start_, log_start_);
  base::Offset checked = floor;
  auto range = ranges_.begin();
  for (const Acknowledgement& run : runs) {
    if (run.offsets.end <= floor) continue;
    if (ranges_.empty()) return in_wrong_state("No record of the partition is acquired.");
    if (run.offsets.end > end()) {
      return std::unexpected(Refusal{wire::ErrorCode::kInvalidRequest,
                                     "The offsets reach beyond the records that were acquired."});
    }
    base::Offset at = std::max(run.offsets.first, floor);
    if (at < checked) return in_wrong_state("The request acknowledges an offset twice.");
    for (checked = run.offsets.end; at < checked; at = range->end) {
      while (range->end <= at) ++range;
      if (range->has_no_record()) continue;
      if (range->state != State::kAcquired || range->is_reserved()) {
        return in_wrong_state("A record is not acquired. Its lock may have expired.");
      }
      if (range->holder->member != member && range->holder != earlier_holder()) {
        return in_wrong_state("Another member has acquired a record. Its lock may have expired.");
      }
    }
    if (run.type == AckType::kRenew && !rules_.renews) {
      return in_wrong_state("The group has share.renew.acknowledge.enable=false.");
    }
  }
  return {};
}

std::expected<void, Refusal> Deliveries::acknowledge(std::string_view member,
                                                     std::span<const Acknowledgement> runs,
                                                     base::Instant now) {
  if (const auto checked = check(member, runs); !checked) return checked;
  change_ranges(runs, [&](Range& range, const Acknowledgement& run) {
    if (range.state != State::kAcquired) return;  // no record is there
    switch (run.type) {
      case AckType::kGap:
        return settle(range, State::kArchived);
      case AckType::kAccept:
        return settle(range, State::kAcknowledged);
      case AckType::kRelease:
        if (base::planted(base::PlantedBug::kReleaseAccepts)) {
          return settle(range, State::kAcknowledged);
        }
        return unlock(range, now);
      case AckType::kReject:
        if (base::planted(base::PlantedBug::kDeadLetterSkipped)) {
          return settle(range, State::kArchived);
        }
        range.rejected = true;
        return settle(range, rules_.dead_letters ? State::kArchiving : State::kArchived);
      case AckType::kRenew:
        range.deadline = now + rules_.lock_duration;
    }
  });
  return {};
}

void Deliveries::settle(Range& range, State state) {
  if (is_settled(state) && !is_settled(range.state)) schedule_.finish({range.first, range.end});
  range.state = state;
  range.version = ++version_;
  range.holder = nullptr;
  range.deadline = base::kNever;
}

void Deliveries::begin_backoff(Range& range, base::Instant now) const {
  const base::Milliseconds64 wait = rules_.backoff_after(range.count);
  if (range.state == State::kAvailable && wait.count() > 0) range.deadline = now + wait;
}

void Deliveries::unlock(Range& range, base::Instant now) {
  if (range.count < rules_.delivery_count_limit) {
    settle(range, State::kAvailable);
    return begin_backoff(range, now);
  }
  tally_.at_limit += range.size();
  range.rejected = false;
  const bool has_letter = rules_.dead_letters || rules_.letters_at_limit;
  settle(range, has_letter ? State::kArchiving : State::kArchived);
}

void Deliveries::release(std::uint64_t session, base::Instant now) {
  for (Range& range : ranges_) {
    if (range.holder == nullptr || range.holder->session != session) continue;
    range.is_reserved() ? range.give_back() : unlock(range, now);
  }
  tidy();
}

bool Deliveries::expire(base::Instant now) {
  now_ = now;
  if (now < wake_at_) return false;
  for (Range& range : ranges_) {
    if (range.deadline > now) continue;
    if (range.holder == earlier_holder()) range.give_back();
    if (range.state == State::kAvailable) {
      range.deadline = base::kNever;
      continue;
    }
    tally_.expired += range.size();
    unlock(range, now);
  }
  tidy();
  return true;
}

void Deliveries::pass_log_start(base::Offset log_start) {
  if (log_start <= std::max(start_, log_start_)) return;
  log_start_ = log_start;
  if (end() < log_start) ranges_.push_back({end(), log_start});
  const std::array gone{Span{{start_, log_start}}};
  change_ranges<Span>(gone, [this](Range& range, const Span&) {
    range.awaited = false;
    // A dead letter is still due, if only to say that its record has failed.
    if (is_settled(range.state)) return;
    if (tally_.deleted == 0) tally_.deleted_among.first = range.first;
    tally_.deleted += range.size();
    tally_.deleted_among.end = range.end;
    settle(range, State::kArchived);
  });
}

void Deliveries::await(Offsets offsets) {
  if (offsets.end <= start_) return;
  if (end() < offsets.end) ranges_.push_back({end(), offsets.end});
  const std::array lacking{Span{offsets}};
  change_ranges<Span>(lacking, [](Range& range, const Span&) {
    if (range.state == State::kAcquired) {
      range.give_back();
      range.deadline = base::kNever;
    }
    range.awaited = range.state == State::kAvailable || range.state == State::kArchiving;
  });
}

bool Deliveries::stop_awaiting(base::Offset from) {
  if (awaited_upto_ <= from) return false;
  clear_schedule();
  const std::array decided{Span{{from, awaited_upto_}}};
  change_ranges<Span>(decided, [](Range& range, const Span&) { range.awaited = false; });
  touch();
  return true;
}

std::vector<DeadLetters> Deliveries::dead_letters(std::int64_t offsets_max) const {
  std::vector<DeadLetters> letters;
  if (archiving_ == 0) return letters;
  for (const Range& range : ranges_) {
    if (range.state != State::kArchiving || range.awaited || range.version > stored_version_)
      continue;
    const std::int64_t size = std::min(range.size(), offsets_max);
    letters.push_back({{range.first, range.first + size}, range.count, range.rejected});
    offsets_max -= size;
    if (offsets_max == 0) break;
  }
  return letters;
}

void Deliveries::archive(std::span<const DeadLetters> letters) {
  change_ranges(letters, [this](Range& range, const DeadLetters&) {
    if (range.state == State::kArchiving && !range.awaited) settle(range, State::kArchived);
  });
}

Stored Deliveries::unstored() const {
  Stored stored{.start = start_, .complete = 0, .ranges = {}};
  std::int64_t complete = folded_offsets_;
  for (const Range& range : ranges_) {
    if (is_complete(range.state)) complete += range.size();
    if (range.version <= stored_version_) continue;
    if (base::planted(base::PlantedBug::kAcceptNotStored) && range.state == State::kAcknowledged) {
      continue;
    }
    StoredRange changed{{range.first, range.end}, range.state, range.count};
    // Without an order it is here because it was released, and has been acquired again since.
    if (range.state == State::kAcquired) {
      if (!rules_.ordered) changed.state = State::kAvailable;
      --changed.count;
    }
    if (!changed.is_end_mark()) stored.ranges.push_back(changed);
  }
  stored.ranges.push_back({{end(), end() + 1}});
  stored.complete = static_cast<std::int32_t>(
      std::min<std::int64_t>(complete, std::numeric_limits<std::int32_t>::max()));
  return stored;
}

void Deliveries::stored(std::uint64_t version) {
  ASSERT(version <= version_);
  stored_version_ = std::max(stored_version_, version);
}

bool Deliveries::is_behind(const Stored& stored) const {
  if (stored.start > start_) return true;
  auto own = ranges_.begin();
  for (const StoredRange& range : disjoint_ranges(stored)) {
    if (!is_settled(range.state)) continue;
    if (range.offsets.end > end()) return true;
    for (base::Offset at = std::max(range.offsets.first, start_); at < range.offsets.end;) {
      while (own->end <= at) ++own;
      const auto folded = folded_.upper_bound(at);
      const bool is_folded = folded != folded_.end() && folded->second.offsets.contains(at);
      if (!is_folded && !is_settled(own->state)) return true;
      at = is_folded ? folded->first : own->end;
    }
  }
  return false;
}

Tally Deliveries::take_tally() { return std::exchange(tally_, {}); }

void Deliveries::count(const Range& range) {
  if (range.awaited) {
    awaited_upto_ = range.end;
  } else if (range.backs_off()) {
    backing_off_ += range.size();
  } else if (range.state == State::kAvailable && !first_available_) {
    first_available_ = range.first;
  }
  if (range.state == State::kAvailable && rules_.backoff_after(range.count).count() > 0) {
    has_retries_ = true;
  }
  if (range.state == State::kAcquired) locked_ += range.size();
  if (range.state == State::kArchiving) archiving_ += range.size();
  wake_at_ = std::min(wake_at_, range.deadline);
}

std::vector<Unfinished> Deliveries::unfinished_among(Offsets offsets) const {
  using enum Unfinished::Kind;
  std::vector<Unfinished> unfinished;
  unfinished.reserve(ranges_.size() + 1);
  const auto add = [&](const Range& range, Unfinished::Kind kind) {
    const Offsets part{std::max(range.first, offsets.first), std::min(range.end, offsets.end)};
    if (part.first < part.end) unfinished.push_back({part, range.count, kind});
  };
  const base::Instant just_now = now_ + (rules_.lock_duration - kJustAcquiredTime);
  for (const Range& range : ranges_) {
    if (range.state == State::kAcquired) {
      add(range, range.deadline > just_now ? kJustAcquired : kBusy);
    } else if (range.state == State::kAvailable) {
      add(range, range.awaited ? kAwaited : (range.backs_off() ? kBusy : kAvailable));
    }
  }
  add({end(), kNoEnd}, kAvailable);
  return unfinished;
}

void Deliveries::make_plan() {
  plan_ = {};
  if (!rules_.is_scheduled()) return;
  const std::vector<Unfinished> unfinished = unfinished_among({start_, horizon_.value_or(kNoEnd)});
  plan_ = schedule_.plan(unfinished, rules_.locks_max - locked_, rules_, time_);
  const auto is_just_acquired = [](const Unfinished& part) {
    return part.kind == Unfinished::Kind::kJustAcquired;
  };
  if (plan_.paced && std::ranges::any_of(unfinished, is_just_acquired)) {
    wake_at_ = std::min(wake_at_, now_ + kJustAcquiredTime);
  }
}

// Letters that wait count too, since they are what may have piled up.
void Deliveries::find_horizon() {
  horizon_.reset();
  has_too_many_ranges_ =
      stored_ranges_ + (has_too_many_ranges_ ? kRangesToEndHorizon : 0) >= kStoredRangesMax;
  if (!has_too_many_ranges_ && !short_of_memory_) return;
  std::int64_t room = rules_.locks_max;
  for (const Range& range : ranges_) {
    if (is_complete(range.state) || range.awaited) continue;
    if (range.size() >= room) {
      horizon_ = range.first + room;
      return;
    }
    room -= range.size();
  }
  horizon_ = end() + room;
}

void Deliveries::join_ranges() {
  first_available_.reset();
  locked_ = archiving_ = backing_off_ = 0;
  has_retries_ = false;
  awaited_upto_ = base::Offset(0);
  wake_at_ = base::kNever;
  const base::Offset folded_end = folded_.empty() ? start_ : folded_.rbegin()->first;
  while (!ranges_.empty() && ranges_.back().is_untouched() && ranges_.back().first >= folded_end) {
    ranges_.pop_back();
  }
  std::size_t kept = 0;
  stored_ranges_ = folded_.size();
  for (Range& range : ranges_) {
    if (kept == 0 && is_complete(range.state)) {
      start_ = range.end;
      continue;
    }
    count(range);
    // A record may wait, and a replica be away, for days. The coordinator keeps the higher count
    // and state, so it joins these ranges too.
    if (is_complete(range.state) && is_complete(ranges_[kept - 1].state)) {
      Range& before = ranges_[kept - 1];
      range.state = before.state = std::max(range.state, before.state);
      range.count = before.count = std::max(range.count, before.count);
    }
    if (kept > 0 && range.continues(ranges_[kept - 1])) {
      ranges_[kept - 1].end = range.end;
      ranges_[kept - 1].version = std::max(ranges_[kept - 1].version, range.version);
      continue;
    }
    if (range.state != State::kAvailable || range.count > 0) ++stored_ranges_;
    if (&range != &ranges_[kept++]) ranges_[kept - 1] = std::move(range);
  }
  ranges_.resize(kept);
}

void Deliveries::tidy() {
  for (;;) {
    join_ranges();
    fold();
    find_horizon();
    make_plan();
    if (plan_.empty.empty()) return;
    std::vector<Span> gaps;
    gaps.reserve(plan_.empty.size());
    for (const Offsets& offsets : plan_.empty) gaps.push_back({offsets});
    if (end() < gaps.back().offsets.end) ranges_.push_back({end(), gaps.back().offsets.end});
    unfold<Span>(gaps);
    split_ranges<Span>(gaps, [this](Range& range, const Span&) {
      if (range.state == State::kAvailable) settle(range, State::kArchived);
    });
  }
}

}  // namespace moldau::share
