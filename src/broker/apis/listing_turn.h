// A small request may ask for a list of all that is stored. Such a response is charged only when it
// is encoded, so the requests of a loop take turns to make theirs. On the loop of the connection.
#pragma once

#include <cstddef>

#include "rt/sync.h"
#include "rt/task.h"

namespace moldau::broker {

class ApiContext;

// Waits for earlier listings, and until clients have read enough responses or this one has gone.
// The handler keeps the guard until it returns. `turns`: null for the loop's long_answers().
rt::Task<rt::Mutex::Guard> listing_turn(ApiContext* shard, rt::StopToken peer_gone,
                                        rt::Mutex* turns = nullptr);

// What the responses to the repeated entries of one request may take. Kafka responds to each entry,
// so a small request would take any amount of memory. Further entries get INVALID_REQUEST.
[[nodiscard]] std::size_t repeated_bytes_max(const ApiContext& shard);

}  // namespace moldau::broker
