// A call of a file system that hangs keeps one of the node's disk threads, which the logs need too.
// So the stores of all loops together have only a few calls in a directory at one time.
// Nothing can interrupt such a call, so it runs apart from its caller, who gives it up soon after
// the timeout or a stop.
#pragma once

#include <atomic>
#include <cstddef>
#include <memory>

#include "objects/store.h"
#include "rt/loop.h"

namespace moldau::objects {

inline constexpr std::size_t kRationedCallsMax = 6;

// `calls` counts those in flight, and is the same for all loops. A further call waits until its
// timeout, and then is kUnavailable.
[[nodiscard]] std::unique_ptr<Store> ration(rt::Loop& loop, std::unique_ptr<Store> store,
                                            std::shared_ptr<std::atomic<std::size_t>> calls);

}  // namespace moldau::objects
