// Runs lie in the order of their offsets. A heap finds those that become due, a chain for each key
// finds the next run of a finished one, and a bit set finds those that wait for neither.
#include "share/schedule.h"

#include <algorithm>
#include <bit>
#include <limits>

#include "base/assert.h"
#include "base/planted.h"

namespace moldau::share {
namespace {

constexpr std::size_t kWordBits = 64;
// A million records that become due at once must not stop the loop. The next plan takes more.
constexpr int kRunsDueAtOnceMax = 10'000;
// The indexes of a million runs fit no processor cache, and the loop waits while they are built. So
// a slot has the highest bits of its key above the id, which spares a look at other keys' runs, and
// reindex() loads the slots ahead of their use.
constexpr std::uint32_t kIdMask = (1U << 24) - 1;
constexpr int kTagShift = 32;
constexpr std::uint32_t kSlotsAhead = 16;
// Ids stay below twice the number of runs, since drop_finished() renumbers them.
static_assert(2 * kScheduledRunsMax < kIdMask);

// Producers choose the timestamps, so the sum may not fit.
base::Timestamp due_time(base::Timestamp stamp, base::Milliseconds64 delay) {
  const base::Timestamp last(std::numeric_limits<std::int64_t>::max() - delay.count());
  return std::min(stamp, last) + delay.count();
}

bool is_early(base::Timestamp stamp, const Rules& rules, base::Timestamp time) {
  return rules.delay && due_time(stamp, *rules.delay) > time;
}

// Keeps keys that advance together near each other. Otherwise those with fewer records would run
// ahead, and each response would need ever more batches. A pack is the records in motion within
// `width` unfinished records of its first. What lies just beyond is left for a later round, unless
// the pack would need more than kRounds to get there.
class Packs {
 public:
  explicit Packs(std::int64_t width) : width_(width) {}

  // `place` ascends, and counts unfinished records.
  bool admit(std::int64_t place, std::int64_t records) {
    constexpr std::int64_t kRounds = 16;
    if (records_ == 0 || place >= first_ + width_ + (kRounds * records_)) {
      first_ = place;
      records_ = 0;
    }
    if (place >= first_ + width_) return false;
    records_ += records;
    return true;
  }

 private:
  std::int64_t width_;
  std::int64_t first_ = 0;
  std::int64_t records_ = 0;
};

}  // namespace

// Walks the unfinished ranges and the free runs side by side.
class Schedule::Planner {
 public:
  Planner(Schedule& schedule, std::int64_t room, const Rules& rules, base::Timestamp time)
      : schedule_(&schedule),
        rules_(&rules),
        time_(time),
        room_(room),
        packs_(rules.locks_max),
        at_(schedule.dropped_),
        free_(schedule.dropped_) {}

  // False when nothing behind it can be ready.
  bool offer(const Unfinished& part) {
    using enum Unfinished::Kind;
    const base::Offset known_end = schedule_->end_;
    if (part.kind == kAwaited) return !rules_->ordered;
    const Offsets known{part.offsets.first, std::min(part.offsets.end, known_end)};
    if (known.size() > 0) {
      if (part.kind == kJustAcquired) packs_.admit(passed_, known.size());
      if (part.kind == kAvailable) offer_available(known, part.count);
      passed_ += known.size();
      passed_end_ = known.end;
    }
    if (room_ <= 0) return false;
    if (part.offsets.end > known_end) plan.unknown = std::max(part.offsets.first, known_end);
    return !plan.unknown;
  }

  Plan plan;

 private:
  void offer_available(Offsets offsets, std::int16_t count) {
    const Id end = schedule_->end_id();
    at_ = schedule_->seek(at_, offsets.first);
    const base::Offset record =
        at_ == end ? offsets.end : std::min(offsets.end, schedule_->run(at_).first);
    if (offsets.first < record) plan.empty.push_back({offsets.first, record});
    for (free_ = schedule_->next_free(std::max(free_, at_)); free_ != end && room_ > 0;
         free_ = schedule_->next_free(free_ + 1)) {
      const Run& free = schedule_->run(free_);
      if (free.first >= offsets.end) return;
      if (is_early(free.timestamp, *rules_, time_)) {
        schedule_->postpone(free_);  // the time has gone back, or the delay has grown
      } else if (free.key == kNoKey || passed_end_ <= free.first) {
        take(free, offsets, count);
      }
      if (free.end() > offsets.end) return;
    }
  }

  void take(const Run& free, Offsets offsets, std::int16_t count) {
    const base::Offset first = std::max(free.first, offsets.first);
    const std::int64_t size =
        free.key == kNoKey ? std::min(std::min(free.end(), offsets.end) - first, room_) : 1;
    if (rules_->ordered && !packs_.admit(passed_ + (first - offsets.first), size)) {
      plan.paced = true;
      return;
    }
    room_ -= size;
    std::vector<Unfinished>& ready = plan.ready;
    if (!ready.empty() && ready.back().offsets.end == first && ready.back().count == count) {
      ready.back().offsets.end += size;
    } else {
      ready.push_back({{first, first + size}, count});
    }
  }

  Schedule* schedule_;
  const Rules* rules_;
  base::Timestamp time_;
  std::int64_t room_;
  Packs packs_;
  Id at_;
  Id free_;
  std::int64_t passed_ = 0;  // unfinished offsets before the range that is offered
  base::Offset passed_end_{0};
};

auto Schedule::is_later() const {
  return [this](Id one, Id other) { return run(one).timestamp > run(other).timestamp; };
}

Schedule::Id Schedule::seek(Id id, base::Offset offset) const {
  const auto is_before = [offset](const Run& one) { return one.end() <= offset; };
  // Most searches end near their beginning.
  auto from = runs_.begin() + (id - dropped_);
  std::ptrdiff_t step = 1;
  for (; step < runs_.end() - from && is_before(from[step - 1]); step *= 2) from += step;
  const auto found =
      std::partition_point(from, from + std::min(step, runs_.end() - from), is_before);
  return static_cast<Id>(dropped_ + (found - runs_.begin()));
}

Schedule::Id Schedule::next_free(Id id) const {
  if (id >= end_id()) return end_id();
  const auto word = free_.begin() + static_cast<std::ptrdiff_t>(id / kWordBits);
  if (const std::uint64_t bits = *word >> (id % kWordBits); bits != 0) {
    return id + static_cast<Id>(std::countr_zero(bits));
  }
  const auto next = std::find_if(word + 1, free_.end(), [](auto bits) { return bits != 0; });
  if (next == free_.end()) return end_id();
  return static_cast<Id>(static_cast<std::size_t>(next - free_.begin()) * kWordBits) +
         static_cast<Id>(std::countr_zero(*next));
}

void Schedule::count(const Run& counted, std::int64_t sign) {
  if (counted.early) {
    waiting_.delay += sign * counted.left;
  } else if (counted.key != kNoKey && counted.left > 0) {
    waiting_.key += sign * (counted.follows ? counted.left : counted.left - 1);
  }
}

void Schedule::mark(Id id) {
  const Run& marked = run(id);
  const std::uint64_t bit = std::uint64_t{1} << (id % kWordBits);
  std::uint64_t& word = free_[id / kWordBits];
  word = marked.left > 0 && !marked.follows && !marked.early ? word | bit : word & ~bit;
}

template <class Edit>
void Schedule::change(Id id, Edit edit) {
  count(run(id), -1);
  edit(run(id));
  count(run(id), 1);
  mark(id);
}

void Schedule::link(Id id) {
  Run& added = run(id);
  const std::size_t mask = last_of_key_.size() - 1;
  const auto tag = static_cast<Id>(added.key >> kTagShift) & ~kIdMask;
  std::size_t slot = added.key & mask;
  for (; last_of_key_[slot] != 0; slot = (slot + 1) & mask) {
    if ((last_of_key_[slot] & ~kIdMask) != tag) continue;
    const Id last_id = (last_of_key_[slot] & kIdMask) - 1;
    if (last_id < dropped_ || run(last_id).key != added.key) continue;
    Run& last = run(last_id);
    last.to_next = id - last_id;
    added.follows = last.left > 0 || last.follows;
    break;
  }
  if (last_of_key_[slot] == 0) ++slots_used_;
  ASSERT(id < kIdMask);
  last_of_key_[slot] = tag | (id + 1);
}

void Schedule::index(Id id) {
  Run& added = run(id);
  added.to_next = 0;
  added.follows = false;
  if (added.key != kNoKey) link(id);
  if (added.early) {
    early_.push_back(id);
    std::ranges::push_heap(early_, is_later());
  }
  count(added, 1);
  mark(id);
}

void Schedule::reindex() {
  std::erase_if(runs_, [](const Run& one) { return one.left == 0; });
  dropped_ = 0;
  finished_ = slots_used_ = 0;
  waiting_ = {};
  const bool has_keys =
      std::ranges::any_of(runs_, [](const Run& one) { return one.key != kNoKey; });
  // These free their memory first, so that two tables never exist at once.
  early_ = std::vector<Id>();
  last_of_key_ = std::vector<Id>();
  last_of_key_.resize(has_keys ? std::bit_ceil((runs_.size() * 3 / 2) + 1) : 0);
  free_ = std::vector<std::uint64_t>((runs_.size() / kWordBits) + 1);
  for (Id id = 0; id < end_id(); ++id) {
    if (has_keys && id + kSlotsAhead < end_id()) {
      __builtin_prefetch(&last_of_key_[run(id + kSlotsAhead).key & (last_of_key_.size() - 1)]);
    }
    index(id);
  }
}

void Schedule::learn(const Outline& outline, std::span<const Unfinished> unfinished,
                     const Rules& rules, base::Timestamp time, std::size_t runs_max) {
  const Id first = end_id();
  std::size_t keys = 0;
  auto part = unfinished.begin();
  end_ = outline.offsets.end;
  for (const RecordOutline& record : outline.records) {
    while (part != unfinished.end() && part->offsets.end <= record.offset) ++part;
    if (part == unfinished.end() || record.offset < part->offsets.first) continue;
    const bool has_key = rules.ordered && (!base::planted(base::PlantedBug::kUnknownKeyPassed) ||
                                           part->kind == Unfinished::Kind::kAvailable);
    const Run next{.first = record.offset,
                   .timestamp = rules.delay ? record.timestamp : base::Timestamp(0),
                   .key = has_key ? record.key : kNoKey,
                   .early = is_early(record.timestamp, rules, time)};
    Run* last = end_id() == first ? nullptr : &runs_.back();
    if (last != nullptr && last->end() == next.first && last->key == next.key &&
        last->timestamp == next.timestamp && last->size < UINT8_MAX) {
      last->left = ++last->size;
    } else if (runs_.size() < runs_max) {
      runs_.push_back(next);
      if (next.key != kNoKey) ++keys;
    } else {
      end_ = record.offset;
      break;
    }
  }
  if ((slots_used_ + keys) * 4 > last_of_key_.size() * 3) return reindex();
  free_.resize((end_id() / kWordBits) + 1);
  for (Id id = first; id < end_id(); ++id) index(id);
}

bool Schedule::reaches_into(Offsets finished) const {
  const auto has = [this](base::Offset offset) {
    const Id id = seek(dropped_, offset);
    return id != end_id() && run(id).first <= offset && run(id).left > 0;
  };
  return has(finished.first) || has(finished.end - 1);
}

void Schedule::finish(Offsets offsets) {
  for (Id id = seek(dropped_, offsets.first); id < end_id() && run(id).first < offsets.end; ++id) {
    change(id, [offsets](Run& one) {
      const std::int64_t size =
          std::min(one.end(), offsets.end) - std::max(one.first, offsets.first);
      ASSERT(size <= one.left);
      one.left = static_cast<std::uint8_t>(one.left - size);
    });
    if (run(id).left > 0) continue;
    ++finished_;
    if (run(id).follows) continue;
    for (Id next = id; run(next).left == 0 && run(next).to_next != 0;) {
      next += run(next).to_next;
      change(next, [](Run& one) { one.follows = false; });
    }
  }
}

void Schedule::postpone(Id id) {
  change(id, [](Run& one) { one.early = true; });
  early_.push_back(id);
  std::ranges::push_heap(early_, is_later());
}

std::optional<base::Timestamp> Schedule::next_due(const Rules& rules) const {
  if (early_.empty() || !rules.delay) return std::nullopt;
  return due_time(run(early_.front()).timestamp, *rules.delay);
}

void Schedule::pass_time(const Rules& rules, base::Timestamp time) {
  for (int runs = 0; runs < kRunsDueAtOnceMax && !early_.empty(); ++runs) {
    const Id id = early_.front();
    if (run(id).left > 0 && is_early(run(id).timestamp, rules, time)) return;
    std::ranges::pop_heap(early_, is_later());
    early_.pop_back();
    change(id, [](Run& one) { one.early = false; });
  }
}

// A queue without a stuck record finishes its runs at the front, which needs no new indexes.
void Schedule::drop_finished() {
  for (; !runs_.empty() && runs_.front().left == 0 && !runs_.front().early; --finished_) {
    runs_.pop_front();
    ++dropped_;
  }
  if (finished_ > runs_.size() / 8 || dropped_ > runs_.size()) reindex();
}

Plan Schedule::plan(std::span<const Unfinished> unfinished, std::int64_t room, const Rules& rules,
                    base::Timestamp time) {
  drop_finished();
  pass_time(rules, time);
  Planner planner(*this, room, rules, time);
  for (const Unfinished& part : unfinished) {
    if (!planner.offer(part)) break;
  }
  planner.plan.next_due = next_due(rules);
  return std::move(planner.plan);
}

}  // namespace moldau::share
