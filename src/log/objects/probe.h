// Some stores accept conditional writes and ignore the condition, or check it without a lock. On
// such a store two leaders could both commit a manifest, so a node probes it before it writes.
#pragma once

#include <expected>
#include <string>
#include <string_view>

#include "objects/store.h"
#include "rt/loop.h"

namespace moldau::objects {

// The kRefused of a store that was seen to break a condition.
[[nodiscard]] std::unexpected<Error> unsafe(const Store& store, std::string_view what);
[[nodiscard]] bool is_unsafe(const Error& error);

// A random name under the prefix.
[[nodiscard]] std::string probe_key(rt::Loop& loop, const std::string& prefix);

// Lets the store learn the form of its conditions. Then it races creations and replacements of an
// object with a random name under the prefix (which ends with '/'), and removes it. kRefused when
// more than one writer of a race wins, or a stale version does. Any other error means that the
// store has not been judged.
[[nodiscard]] rt::Task<Result<void>> probe_conditions(rt::Loop* loop, Store* store,
                                                      std::string prefix, Limit limit);

}  // namespace moldau::objects
