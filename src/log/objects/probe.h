// Some stores accept conditional writes but ignore the condition, or check it without a lock. On
// such a store two leaders could both commit a partition's manifest, so a node probes the store
// before it writes.
#pragma once

#include <expected>
#include <string>
#include <string_view>

#include "objects/store.h"
#include "rt/loop.h"

namespace moldau::objects {

// Returns the kRefused error for a store that was seen to violate the condition of a write.
[[nodiscard]] std::unexpected<Error> unsafe(const Store& store, std::string_view what);

// Returns a random key under the prefix.
[[nodiscard]] std::string probe_key(rt::Loop& loop, const std::string& prefix);

// Tests whether the store honours conditional writes. It first calls Store::learn_conditions().
// Then it races creations and replacements of an object with a random name under the prefix (which
// ends with '/'), and removes that object. It fails with kRefused if more than one writer wins a
// race, or if a write with a stale version succeeds. Any other error means that the test has
// reached no verdict.
[[nodiscard]] rt::Task<Result<void>> probe_conditions(rt::Loop* loop, Store* store,
                                                      std::string prefix, Limit limit);

}  // namespace moldau::objects
