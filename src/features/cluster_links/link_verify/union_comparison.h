// Compares one partition of a merged topic without compaction with that of another region. The two
// logs interleave the records of the regions differently, but each has those of one origin in the
// order of their offsets there, but for records that came late after a trim or a loss. The code
// does no I/O and runs on any loop.
#pragma once

#include <array>
#include <cstddef>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "link_verify/comparison.h"

namespace moldau::link_verify {

// When so many records of each side wait for the other side's, an origin is left for another pass.
inline constexpr std::size_t kUnmatchedMax = 100'000;

struct UnionTerms {
  base::ProducerId source_origin;
  base::ProducerId own_origin;
  // The other origins whose newest records may still be on their way to either side.
  std::set<base::ProducerId> arriving;
  // For a region that a promoted standby has replaced, the standby's origin.
  std::map<base::ProducerId, base::ProducerId> same_as;
  // Retention may have removed an older record from any place of the order of its origin.
  base::Timestamp expired_before{-1};
  // Where the comparison ends. The source's end must be the one that was asked for later.
  base::Offset source_end{0};
  base::Offset copy_end{0};
  // The source offset that the link had reached before `copy_end` was asked for.
  base::Offset copied{-1};
  // An open transaction hides the copy's newest records.
  bool copy_hides = false;
  std::size_t unmatched_max = kUnmatchedMax;
};

class UnionComparison {
 public:
  explicit UnionComparison(UnionTerms terms) : terms_(std::move(terms)) {}

  // Returns the side to read next, or nothing at the end of a pass.
  [[nodiscard]] std::optional<Side> next() const;
  // Adds the next committed records of one side, as for LogComparison::add().
  void add(Side side, const std::vector<Digest>& digests, Extent read);
  // Call it at the end of a pass. If it returns true, read both sides again from their start.
  [[nodiscard]] bool needs_another_pass();
  [[nodiscard]] const Outcome& outcome() const { return outcome_; }

 private:
  struct Waiting {
    Digest digest;
    // The log has deleted a range since its previous record of this origin, or before its first.
    bool follows_deletion = false;
  };
  struct Queue {
    std::deque<Waiting> waiting;
    int deletions = 0;          // of its log, when it last got a record
    base::Offset kept_from{0};  // the origin offset of its first record behind the last deletion
    Lack lack;
  };
  enum class Verdict : std::uint8_t { kIgnored, kOnItsWay, kDeleted, kLacking };
  // A record that the side `lacking` does not have at its place in the order of its origin.
  struct Unmatched {
    Digest digest;
    Side lacking = Side::kCopy;
    Verdict verdict = Verdict::kLacking;
  };
  struct Origin {
    std::array<Queue, 2> sides;
    // By origin offset and content. They count at the end, since the other side may have them
    // later.
    std::map<std::pair<base::Offset, std::uint64_t>, Unmatched> unmatched;
    Outcome counts;
  };
  struct Log {
    Extent read;
    int deletions = 0;
    // The time of the first record behind the last deleted range, which had no newer ones.
    std::optional<base::Timestamp> kept_since;
  };

  [[nodiscard]] bool is_read(Side side) const;
  [[nodiscard]] std::size_t waiting(Side side) const;
  [[nodiscard]] bool has_expired(const Digest& record) const;
  void match(base::ProducerId id, Origin& origin) const;
  // Judges and removes the first waiting record of the side other than `lacking`.
  void judge(base::ProducerId id, Origin& origin, Side lacking) const;
  [[nodiscard]] Verdict verdict_on(base::ProducerId id, const Digest& record, const Queue& queue,
                                   Side lacking) const;
  static void count(base::ProducerId id, Origin& origin, const Unmatched& record);

  UnionTerms terms_;
  std::array<Log, 2> logs_;
  std::map<base::ProducerId, Origin> origins_;
  std::set<base::ProducerId> postponed_;
  std::set<base::ProducerId> finished_;
  Outcome outcome_;
};

}  // namespace moldau::link_verify
