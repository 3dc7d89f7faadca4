// Remembers the verdict for each pair of a reader's and a writer's type, so that shared types are
// compared once and cycles end.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "serde/internal/errors.h"

namespace moldau::serde::errors {

using Errors = std::vector<Error>;

// Adds as many as are reported, each after `place` has lengthened its path.
template <class Place>
void add_all(Errors& to, Errors more, Place place) {
  for (Error& one : more) {
    if (to.size() >= kReportedMax) return;
    place(to.emplace_back(std::move(one)));
  }
}

inline void add_all(Errors& to, Errors more) {
  add_all(to, std::move(more), [](Error&) {});
}

inline Error too_complex() {
  return error(
      "The schemas are too complex to compare. Simplify them, or set the subject's "
      "compatibility to NONE.");
}

template <class Reader, class Writer = Reader>
class Verdicts {
 public:
  // Takes what it spends off `steps`.
  explicit Verdicts(std::int64_t& steps) : steps_(steps) {}

  // A pair that is met again within its own comparison counts as compatible. If the comparison
  // then fails, all that may rest on that guess is forgotten.
  template <class Compare>
  Errors of(const Reader& reader, const Writer& writer, Compare compare) {
    if (depth_ == kNestingMax) steps_ = -1;
    if (!spend(kStepsPerPair)) return {too_complex()};
    const auto [entry, is_new] = known_.try_emplace({&reader, &writer});
    if (is_new) {
      const std::size_t mark = hopeful_.size();
      ++depth_;
      entry->second = compare();
      --depth_;
      if (entry->second.empty()) {
        hopeful_.push_back(entry);
      } else {
        for (; hopeful_.size() > mark; hopeful_.pop_back()) known_.erase(hopeful_.back());
      }
    }
    spend(kStepsPerPair * 4 * entry->second.size());
    return entry->second;
  }

  // False once the steps are used up.
  bool spend(std::size_t steps) { return (steps_ -= static_cast<std::int64_t>(steps)) >= 0; }
  [[nodiscard]] std::int64_t& steps() { return steps_; }

  // What was found after the steps ran out is not to be trusted.
  [[nodiscard]] Errors finish(Errors found) const {
    return steps_ < 0 ? Errors{too_complex()} : std::move(found);
  }

 private:
  using Known = std::map<std::pair<const Reader*, const Writer*>, Errors>;
  static constexpr std::size_t kNestingMax = 4 * kDepthMax;
  static constexpr std::size_t kStepsPerPair = 8;

  Known known_;
  std::vector<typename Known::iterator> hopeful_;
  std::int64_t& steps_;
  std::size_t depth_ = 0;
};

}  // namespace moldau::serde::errors
