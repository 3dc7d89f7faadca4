#include "io/memory_limit.h"

#include <algorithm>

#include "base/number_text.h"
#include "io/internal/cores.h"
#include "io/internal/heap.h"

namespace moldau::io {

std::optional<std::int64_t> memory_limit(const std::string& root,
                                         std::string_view proc_self_cgroup) {
  // cgroup v1 writes "no limit" as a number near 2^63.
  constexpr std::int64_t kNoLimitFrom = std::int64_t{1} << 60;
  std::int64_t smallest = kNoLimitFrom;
  // The number follows `label`, which is empty if the file has nothing else.
  const auto read = [&](const std::string& folder, const char* file, std::string_view label = {}) {
    const std::string text = internal::file_text(root + folder + file);
    const std::size_t at = text.find(label);
    if (at == std::string::npos) return;
    const std::int64_t bytes = base::leading_integer(text.substr(at + label.size())).value_or(0);
    if (bytes > 0) smallest = std::min(smallest, bytes);
  };
  const auto folders = internal::cgroup_folders(proc_self_cgroup, "memory");
  for (const std::string& folder : folders.v2) {
    read(folder, "/memory.max");
    read(folder, "/memory.high");
  }
  for (const std::string& folder : folders.v1) {
    read(folder, "/memory.limit_in_bytes");
    // The limit of a parent that the container cannot see, such as a task's on Fargate.
    read(folder, "/memory.stat", "hierarchical_memory_limit ");
  }
  return smallest < kNoLimitFrom ? std::optional(smallest) : std::nullopt;
}

std::optional<std::int64_t> memory_limit() {
  return memory_limit("", internal::file_text("/proc/self/cgroup"));
}

void keep_heap_within(std::int64_t bytes) {
  internal::set_heap_limit(static_cast<std::size_t>(bytes));
}

}  // namespace moldau::io
