// How much memory the cgroups of this process allow it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace moldau::io {

// The smallest limit in bytes of the process's cgroup (v2 or v1) and of those above it. Nothing
// when there is none.
[[nodiscard]] std::optional<std::int64_t> memory_limit();
// The same for the text of /proc/self/cgroup, with `root` in place of /.
[[nodiscard]] std::optional<std::int64_t> memory_limit(const std::string& root,
                                                       std::string_view proc_self_cgroup);

// From now on the allocator keeps no free pages while the heap takes more than half of this.
void keep_heap_within(std::int64_t bytes);

}  // namespace moldau::io
