// The rules for the answer of a lookup.
#include "sim/scenario/lookup_ledger.h"

#include <fmt/core.h>

namespace moldau::sim {

std::size_t LookupLedger::write(std::size_t key, Version version) {
  keys_[key].push_back(version);
  return keys_[key].size() - 1;
}

void LookupLedger::commit(std::size_t key, std::size_t number) {
  Version& one = version(key, number);
  if (one.fate == Fate::kCommitted) return;
  one.fate = Fate::kCommitted;
  one.known_since = ++tick_;
}

// Some are large, so that the index knows the places of the records in their batches.
std::string LookupLedger::value_of(std::size_t key, std::size_t number) {
  const std::size_t filler = (key + number) % 13 == 0 ? 4200 : number * 7 % 90;
  return fmt::format("{}:{}:{}", key, number, std::string(filler, 'v'));
}

std::string LookupLedger::check(std::size_t key, const Question& question,
                                const std::optional<Seen>& seen, bool may_lack) {
  const std::vector<Version>& all = keys_[key];
  std::optional<std::size_t> least;
  for (std::size_t i = 0; i < all.size(); ++i) {
    const Version& one = all[i];
    const bool known = one.fate == Fate::kCommitted && one.known_since <= question.tick;
    const bool below =
        !question.below || (one.offset >= base::Offset(0) && one.offset < *question.below);
    if (known && below && one.time <= question.at.value_or(one.time)) least = i;
  }
  if (!seen) {
    return least && !may_lack ? fmt::format("a lookup misses version {} of key {}", *least, key)
                              : "";
  }
  const std::string what = fmt::format("a lookup gives version {} of key {}", seen->number, key);
  if (seen->number >= all.size()) return what + ", which nobody wrote";
  const Version& one = all[seen->number];
  if (one.fate == Fate::kOpen || one.fate == Fate::kAborted)
    return what + ", which is not committed";
  if (least && seen->number < *least) return fmt::format("{}, and misses version {}", what, *least);
  if (one.time > question.at.value_or(one.time) ||
      (question.below && seen->offset >= *question.below)) {
    return what + ", which came later";
  }
  const auto wanted = one.tombstone ? std::nullopt : std::optional(value_of(key, seen->number));
  if (seen->value != wanted) return what + " with another value";
  if (one.offset >= base::Offset(0) && one.offset != seen->offset)
    return what + " at another offset";
  commit(key, seen->number);
  return {};
}

}  // namespace moldau::sim
