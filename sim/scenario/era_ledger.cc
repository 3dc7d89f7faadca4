#include "sim/scenario/era_ledger.h"

#include <algorithm>
#include <utility>

#include <fmt/core.h>

#include "base/number_text.h"
#include "base/text.h"

namespace moldau::sim {
namespace {

constexpr std::string_view kRecordTagBegin = "<record ";
constexpr std::size_t kRecordsNamedMax = 4;

}  // namespace

std::string record_tag(std::size_t number) { return fmt::format("{}{}>", kRecordTagBegin, number); }

RecordSet records_in(std::string_view bytes) {
  RecordSet found;
  for (auto at = bytes.find(kRecordTagBegin); at != bytes.npos; at = bytes.find(kRecordTagBegin)) {
    bytes.remove_prefix(at + kRecordTagBegin.size());
    const auto number = base::take_integer<std::size_t>(bytes);
    if (number && bytes.starts_with('>')) found.insert(*number);
  }
  return found;
}

RecordSet& operator+=(RecordSet& set, const RecordSet& more) {
  set.insert(more.begin(), more.end());
  return set;
}

RecordSet operator+(RecordSet set, const RecordSet& more) {
  set += more;
  return set;
}

RecordSet operator-(RecordSet set, const RecordSet& less) {
  std::erase_if(set, [&less](std::size_t number) { return less.contains(number); });
  return set;
}

RecordSet operator&(RecordSet set, const RecordSet& other) {
  std::erase_if(set, [&other](std::size_t number) { return !other.contains(number); });
  return set;
}

RecordSet Served::records() const {
  RecordSet found;
  for (const auto& [number, offset] : offsets) found.insert(number);
  return found;
}

std::size_t EraLedger::add(EraRecord record) {
  records_.push_back(std::move(record));
  return records_.size() - 1;
}

RecordSet EraLedger::of_topic(std::string_view topic) const {
  RecordSet found;
  for (std::size_t number = 0; number < records_.size(); ++number) {
    if (records_[number].topic == topic) found.insert(number);
  }
  return found;
}

std::string EraLedger::text_of(const RecordSet& records) const {
  std::string text = base::counted(records.size(), "record");
  std::size_t named = 0;
  for (const std::size_t number : records) {
    if (++named >= kRecordsNamedMax && named < records.size()) continue;
    const EraRecord& one = records_.at(number);
    text += fmt::format(", #{} of {}-{} at {}", number, one.topic, one.partition.value(),
                        one.offset.value());
  }
  return text;
}

void EraLedger::acknowledge(History& history, std::size_t number) {
  at(number).fate = EraRecord::Fate::kAcknowledged;
  acknowledged_.insert(number);
  history.held.insert(number);
}

void EraLedger::give_up(History& history, const RecordSet& records) {
  history.given_up += records;
  ever_given_up_ += records;
  if (history.owns_store) release(records);
}

void EraLedger::erase(History& history, const RecordSet& records) {
  give_up(history, records);
  history.deleted += records;
  history.replaced = history.replaced - records;
  history.held = history.held - records;
}

bool EraLedger::has_successor(std::size_t number, const RecordSet& among) const {
  const EraRecord& old = records_.at(number);
  return std::any_of(among.upper_bound(number), among.end(), [&](std::size_t later) {
    const EraRecord& one = records_.at(later);
    return one.key == old.key && one.partition == old.partition && one.topic == old.topic;
  });
}

void EraLedger::compact(History& history, std::string_view topic) {
  const RecordSet held = history.held & of_topic(topic);
  for (const std::size_t number : held) {
    if (!at(number).compactable || !(at(number).tombstone || has_successor(number, held))) continue;
    give_up(history, {number});
    history.replaced.insert(number);
  }
}

void EraLedger::empty_store(History& history, const std::string& topic) {
  give_up(history, of_topic(topic) & ever_stored);
  if (!history.owns_store) history.emptied.insert(topic);
}

void EraLedger::take_over(History& history) {
  history.owns_store = true;
  for (const std::string& topic : std::exchange(history.emptied, {})) empty_store(history, topic);
  for (const std::string& topic : history.deleted_topics) empty_store(history, topic);
  release(history.given_up);
  // The new owner has to copy these into the store, whatever the former one had deleted.
  synced.deleted = synced.deleted - history.held;
}

std::string EraLedger::wrongly_served(const Served& served, const RecordSet& deleted,
                                      const RecordSet& replaced) const {
  for (const auto& [number, offset] : served.offsets) {
    const EraRecord& one = records_.at(number);
    if (one.fate == EraRecord::Fate::kAborted) return "aborted, and served: " + text_of({number});
    if (served.offsets.count(number) > 1) return "served twice: " + text_of({number});
    if (one.offset != base::kNoOffset && one.offset != offset) {
      return fmt::format("moved to offset {}: {}", offset.value(), text_of({number}));
    }
  }
  const RecordSet all = served.records();
  RecordSet back = all & deleted;
  const RecordSet successors = all + accepted_gaps;
  // Each replica, and the store, is compacted at its own time.
  std::erase_if(back, [&](std::size_t number) {
    return replaced.contains(number) &&
           (records_[number].tombstone || has_successor(number, successors));
  });
  return back.empty() ? "" : "deleted, and back: " + text_of(back);
}

std::string EraLedger::torn(const RecordSet& served, const RecordSet& expected) const {
  std::map<std::size_t, RecordSet> transactions;
  for (const std::size_t number : expected) {
    const EraRecord& one = records_.at(number);
    if (one.transaction && !ever_untiered.contains(one.topic)) {
      transactions[*one.transaction].insert(number);
    }
  }
  for (const auto& [first, records] : transactions) {
    const RecordSet present = records & served;
    const RecordSet absent = records - served - ever_given_up_;
    if (present.empty() || absent.empty()) continue;
    return "a transaction is torn: it has " + text_of(present) + ", and lacks " + text_of(absent);
  }
  return {};
}

std::string EraLedger::observe(History& history, const Served& served, const RecordSet& kept) {
  const RecordSet witnessed = synced.deleted - history.brought - history.held;
  std::string wrong =
      wrongly_served(served, history.deleted + witnessed, history.replaced + synced.replaced);
  if (!wrong.empty()) return wrong;
  for (const auto& [number, offset] : served.offsets) {
    at(number).offset = offset;
    acknowledge(history, number);
  }
  const RecordSet absent = (history.held & acknowledged_) - served.records();
  const RecordSet lost = absent - history.given_up - released_ - kept;
  if (!lost.empty()) return "acknowledged, and nowhere: " + text_of(lost);
  if (!served.obstacle.empty()) return {};
  history.deleted += absent & history.given_up;
  history.held = history.held - absent;
  return {};
}

}  // namespace moldau::sim
