// Holds names against a regular expression off the loop, a slice at a time. Each slice compiles the
// expression anew: so a request that waits keeps no program in memory, and an expensive expression
// delays the others by one slice. Called on any loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "pattern/pattern.h"
#include "rt/loop.h"
#include "rt/task.h"
#include "rt/turns.h"

namespace moldau::broker {

// What one slice looks at.
inline constexpr std::size_t kNamesInSliceMax = 1'024;

struct NameQuestion {
  std::string_view expression;
  pattern::Origin origin = pattern::Origin::kClient;
  std::span<const std::string_view> names;
  rt::Turns* turns = nullptr;  // those who share it have one slice under way at a time
  rt::StopToken stop = {};
};

// The indexes of the names that match, ascending. The error is a clause that says what is wrong
// with the expression, also when there are no names. What the question points to outlives the call.
rt::Task<std::expected<std::vector<std::size_t>, std::string>> match_names(rt::Loop* loop,
                                                                           NameQuestion question);

}  // namespace moldau::broker
