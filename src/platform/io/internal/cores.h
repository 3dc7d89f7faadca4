// Which cores a process may use and how much of them, from its affinity mask and the texts that
// Linux keeps.
#pragma once

#include <cstddef>
#include <optional>
#include <sched.h>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"

namespace moldau::io::internal {

// Empty when it cannot be read.
[[nodiscard]] std::string file_text(const std::string& path);

// Whole cores of a quota, rounded up; nothing when there is none.
// cgroup v2, cpu.max: "150000 100000" is 2, "max 100000" is none.
[[nodiscard]] std::optional<std::size_t> cores_of_cpu_max(std::string_view text);
// cgroup v1, cpu.cfs_quota_us and cpu.cfs_period_us: -1 is none.
[[nodiscard]] std::optional<std::size_t> cores_of_cfs(std::string_view quota,
                                                      std::string_view period);

// Folders whose quota binds this process, from the text of /proc/self/cgroup: its own cgroup and
// all above, as seen below the usual mount points.
struct CgroupFolders {
  std::vector<std::string> v2;
  std::vector<std::string> v1;
};
[[nodiscard]] CgroupFolders cgroup_folders(std::string_view proc_self_cgroup,
                                           const std::string& controller = "cpu");

// The numbers of the CPUs in the calling thread's affinity mask; none when Linux does not tell.
using AffinityCall = int (*)(pid_t, std::size_t, cpu_set_t*);
[[nodiscard]] std::vector<std::size_t> affinity_cpus(AffinityCall call = &::sched_getaffinity);

// The smallest quota of the cgroups below `root` (a folder in place of /), in whole cores.
[[nodiscard]] std::optional<std::size_t> quota_of(const std::string& root,
                                                  std::string_view proc_self_cgroup);
[[nodiscard]] std::optional<std::size_t> own_quota();
// What those quotas leave of the affinity's cores, at least one.
[[nodiscard]] std::size_t cores_of(const std::string& root, std::string_view proc_self_cgroup,
                                   std::size_t affinity);

// Since the machine started.
struct CpuTimes {
  base::Duration idle{0};
  base::Duration stolen{0};  // the host has kept it from running
  bool operator==(const CpuTimes&) const = default;
};
// Of each of these CPUs, from the text of /proc/stat; zero of those that it does not have.
[[nodiscard]] std::vector<CpuTimes> cpu_times_of(std::span<const std::size_t> cpus,
                                                 const std::string& proc_stat);

}  // namespace moldau::io::internal
