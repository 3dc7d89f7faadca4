// Which steps of a rebalance are allowed, and the obstacles that name why one is not.
#pragma once

#include <map>
#include <utility>

#include "balance/internal/draft.h"

namespace moldau::balance {

// Ordered by how near a step came: of several brokers or partitions, the nearest is reported.
enum class Cause : std::uint8_t {
  kOutage,
  kUncleanCancel,
  kNoReplica,
  kExcluded,
  kNoBroker,
  kTargetDead,
  kSpread,
  kCordoned,
  kFull,
  kCannotCommit,
  kDown,  // This cause and the later ones pass by themselves.
  kMoving,
  kTierBusy,
  kBusy,
  kNone,
};

struct Hindrance {
  Cause cause = Cause::kNoBroker;
  Seat target = kNoSeat;
};

// What keeps the partition from any step for this goal.
[[nodiscard]] Cause check_source(const Draft& draft, const Part& part, Reason goal);
// What keeps `to` from taking the place of `from`.
[[nodiscard]] Cause check_replace(const Draft& draft, const Part& part, Seat from, Seat to,
                                  Reason goal);
[[nodiscard]] bool may_reorder(const Draft& draft, const Part& part);

class Obstacles {
 public:
  // `holder` has the dead or crowded replica of `part`, or the full disk.
  void note(Reason goal, Hindrance hindrance, const Part* part, Seat holder);
  void forget(Reason goal);
  [[nodiscard]] std::vector<Obstacle> list(const Draft& draft) const;

 private:
  struct Example {
    const Part* part = nullptr;
    Seat holder = kNoSeat;
    Seat target = kNoSeat;
    int cases = 0;
  };
  std::map<std::pair<Reason, Cause>, Example> noted_;
};

// Goals 4 and 5.
void even_out(Draft& draft, Obstacles& obstacles);
// All goals.
[[nodiscard]] Plan rebalance(Draft& draft);

}  // namespace moldau::balance
