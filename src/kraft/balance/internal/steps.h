// Decides which steps of a rebalance are allowed, and collects the obstacles that explain why one
// is not. A step replaces one replica of a partition, or reorders its replicas.
#pragma once

#include <map>
#include <utility>

#include "balance/internal/draft.h"

namespace moldau::balance {

// Why a step is not allowed. Later values mean that the step came closer to being allowed. Among
// several brokers or partitions, the closest is reported.
enum class Cause : std::uint8_t {
  kOutage,
  kUncleanCancel,
  kNoReplica,
  kExcluded,
  kLacksRecords,
  kNoBroker,
  kTargetDead,
  kSpread,
  kCordoned,
  kFull,
  kCannotCommit,
  kDown,  // This cause and the later ones go away by themselves.
  kMoving,
  kTierBusy,
  kBusy,
  kNone,
};

struct Hindrance {
  Cause cause = Cause::kNoBroker;
  Seat target = kNoSeat;
};

// Returns what keeps the partition from taking any step for `goal`, or kNone.
[[nodiscard]] Cause check_source(const Draft& draft, const Part& part, Reason goal);
// Returns what keeps the broker `to` from replacing `from` as a replica, or kNone.
[[nodiscard]] Cause check_replace(const Draft& draft, const Part& part, Seat from, Seat to,
                                  Reason goal);
// Returns what keeps the broker `to` from getting a further replica of the partition, or kNone.
[[nodiscard]] Cause check_add(const Draft& draft, const Part& part, Seat to);
[[nodiscard]] bool may_reorder(const Draft& draft, const Part& part);

class Obstacles {
 public:
  // Records that a step for `goal` was blocked. `holder` is the broker that has the full disk, or
  // the replica of `part` that is dead or shares a rack.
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

// Evens out the brokers' replicas, bytes and preferred leaders (goals 4 and 5 in README.md).
void even_out(Draft& draft, Obstacles& obstacles);
// Evens out the brokers' bytes with the partitions `movable`, and leaves their counts as even.
void even_bytes(Draft& draft, const std::vector<Part*>& movable);
// Pursues all five goals in order, and returns the resulting plan.
[[nodiscard]] Plan rebalance(Draft& draft);

}  // namespace moldau::balance
