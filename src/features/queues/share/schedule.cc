// A plan is one pass over the window. The keys are compared only after the entries have changed.
#include "share/schedule.h"

#include <algorithm>
#include <limits>

#include <boost/unordered/unordered_flat_set.hpp>

#include "base/planted.h"

namespace moldau::share {
namespace {

// Producers choose the timestamps, so the sum may not fit.
base::Timestamp due_time(base::Timestamp stamp, base::Milliseconds64 delay) {
  const base::Timestamp last(std::numeric_limits<std::int64_t>::max() - delay.count());
  return std::min(stamp, last) + delay.count();
}

void add_ready(std::vector<Unfinished>& ready, base::Offset offset, std::int16_t count) {
  if (!ready.empty() && ready.back().offsets.end == offset && ready.back().count == count) {
    ready.back().offsets.end += 1;
  } else {
    ready.push_back({{offset, offset + 1}, count});
  }
}

}  // namespace

void Schedule::learn(const Outline& outline, base::Offset from) {
  entries_.reserve(entries_.size() + outline.records.size());
  for (const RecordOutline& record : outline.records) {
    if (record.offset >= from) entries_.push_back({record});
  }
  end_ = outline.offsets.end;
  linked_ = false;
}

void Schedule::forget(base::Offset from) {
  std::erase_if(entries_, [from](const Entry& entry) { return entry.offset >= from; });
  entries_.shrink_to_fit();
  end_ = std::min(end_, from);
}

void Schedule::keep_only(std::span<const Unfinished> unfinished) {
  auto part = unfinished.begin();
  std::size_t kept = 0;
  for (const Entry& entry : entries_) {
    while (part->offsets.end <= entry.offset) ++part;
    if (part->offsets.contains(entry.offset)) entries_[kept++] = entry;
  }
  linked_ = linked_ && kept == entries_.size();
  entries_.resize(kept);
  if (kept < entries_.capacity() / 4) entries_.shrink_to_fit();
}

void Schedule::link_keys() {
  boost::unordered_flat_set<std::uint64_t> seen(entries_.size());
  for (Entry& entry : entries_) {
    entry.follows = entry.key != kNoKey && !seen.insert(entry.key).second;
  }
  linked_ = true;
}

Plan Schedule::plan(std::span<const Unfinished> unfinished, const Rules& rules,
                    base::Timestamp time) {
  keep_only(unfinished);
  if (rules.ordered && !linked_) link_keys();
  Plan plan;
  std::int64_t room = rules.locks_max;
  auto entry = entries_.begin();
  for (const auto& [offsets, count, kind] : unfinished) {
    const bool available = kind == Unfinished::Kind::kAvailable;
    if (base::planted(base::PlantedBug::kUnknownKeyPassed) && !available && offsets.end > end_) {
      continue;
    }
    if (kind == Unfinished::Kind::kAwaited) {
      if (rules.ordered) return plan;
      continue;
    }
    for (base::Offset at = offsets.first; at < offsets.end; at += 1) {
      if (room-- <= 0) return plan;
      if (at >= end_) {
        plan.unknown = at;
        return plan;
      }
      if (!available) continue;
      while (entry != entries_.end() && entry->offset < at) ++entry;
      // An offset without a record has no entry, and is unfinished if a member held it.
      const bool is_record = entry != entries_.end() && entry->offset == at;
      const base::Timestamp due =
          is_record && rules.delay ? due_time(entry->timestamp, *rules.delay) : time;
      if (due > time) {
        ++plan.waiting.delay;
        plan.next_due = std::min(plan.next_due.value_or(due), due);
      } else if (is_record && rules.ordered && entry->follows) {
        ++plan.waiting.key;
      } else {
        add_ready(plan.ready, at, count);
      }
    }
  }
  return plan;
}

}  // namespace moldau::share
