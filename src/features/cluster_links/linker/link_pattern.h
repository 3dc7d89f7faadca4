// Which names of its source a link's pattern chooses.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "rt/loop.h"
#include "rt/task.h"

namespace moldau::linker {

// For each name whether it matches. The empty pattern matches nothing, and so does one that cannot
// be compiled. What `names` point to outlives the call.
rt::Task<std::vector<bool>> chosen_by(rt::Loop* loop, std::string pattern,
                                      std::vector<std::string_view> names);

}  // namespace moldau::linker
