// What follows in the groups when the records of a step are committed, or not. Pure; one loop.
// Source: GroupMetadataManager.java, the append futures (4.4).
#pragma once

#include <cstdint>

#include "coord/internal/step.h"
#include "wire/error_code.h"

namespace moldau::coord {

struct Shard;

enum class Fate : std::uint8_t {
  kCommitted,
  kRefused,   // not in the log; the durable state is what it was before
  kTimedOut,  // in the log, and not committed for too long: it may still be
};

struct AppendOutcome {
  Fate fate = Fate::kCommitted;
  wire::ErrorCode error = wire::ErrorCode::kNone;  // the log's
};

// May come twice for one sequel: after kTimedOut the last word follows.
void follow(Shard& shard, Step& step, Sequel& sequel, const AppendOutcome& outcome);

}  // namespace moldau::coord
