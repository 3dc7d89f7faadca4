// Limits the concurrent calls to a directory store, over all loops together. A call to a file
// system that hangs occupies one of the node's disk threads, which the logs need too. Nothing can
// interrupt such a call, so it runs detached from its caller, which abandons it soon after the
// timeout or a stop request.
#pragma once

#include <atomic>
#include <cstddef>
#include <memory>

#include "objects/store.h"
#include "rt/loop.h"

namespace moldau::objects {

inline constexpr std::size_t kRationedCallsMax = 6;

// Wraps the store so that at most kRationedCallsMax calls run at once. `calls` counts the calls in
// flight, and must be shared by all loops. A further call waits for its turn, and fails with
// kUnavailable at its timeout.
[[nodiscard]] std::unique_ptr<Store> ration(rt::Loop& loop, std::unique_ptr<Store> store,
                                            std::shared_ptr<std::atomic<std::size_t>> calls);

}  // namespace moldau::objects
