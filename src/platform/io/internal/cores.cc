#include "io/internal/cores.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <charconv>
#include <fstream>
#include <iterator>
#include <sched.h>
#include <sstream>
#include <unistd.h>

#include "io/runtime.h"

namespace moldau::io::internal {

namespace {

std::optional<std::int64_t> number_in(std::string_view text) {
  std::int64_t value = 0;
  const auto result = std::from_chars(text.data(), text.data() + text.size(), value);
  if (result.ec != std::errc()) return std::nullopt;
  return value;
}

std::optional<std::size_t> quota_cores(std::optional<std::int64_t> quota,
                                       std::optional<std::int64_t> period) {
  if (!quota || !period || *quota <= 0 || *period <= 0) return std::nullopt;
  return static_cast<std::size_t>((*quota - 1) / *period + 1);
}

// The folder and those above it, up to the mount point.
void add_with_parents(std::vector<std::string>& folders, const std::string& mount,
                      std::string_view path) {
  while (path.size() > 1) {
    folders.push_back(mount + std::string(path));
    path = path.substr(0, path.rfind('/'));
  }
  folders.push_back(mount);
}

}  // namespace

std::string file_text(const std::string& path) {
  std::ifstream file(path);
  return std::string(std::istreambuf_iterator<char>(file), {});
}

std::optional<std::size_t> cores_of_cpu_max(std::string_view text) {
  const std::size_t space = text.find(' ');
  if (space == std::string_view::npos) return std::nullopt;
  return quota_cores(number_in(text.substr(0, space)), number_in(text.substr(space + 1)));
}

std::optional<std::size_t> cores_of_cfs(std::string_view quota, std::string_view period) {
  return quota_cores(number_in(quota), number_in(period));
}

std::vector<std::size_t> affinity_cpus(AffinityCall call) {
  constexpr std::size_t kCpusMax = 1 << 20;
  // The kernel refuses a set that is smaller than the one it keeps, whatever is in it.
  for (std::size_t cpus = CPU_SETSIZE; cpus <= kCpusMax; cpus *= 2) {
    const std::size_t size = CPU_ALLOC_SIZE(cpus);
    std::vector<cpu_set_t> sets(size / sizeof(cpu_set_t));
    if (call(0, size, sets.data()) == 0) {
      std::vector<std::size_t> numbers;
      for (std::size_t cpu = 0; cpu < cpus; ++cpu) {
        if (CPU_ISSET_S(cpu, size, sets.data())) numbers.push_back(cpu);
      }
      return numbers;
    }
    if (errno != EINVAL) break;
  }
  return {};
}

std::optional<std::size_t> quota_of(const std::string& root, std::string_view proc_self_cgroup) {
  std::optional<std::size_t> smallest;
  const auto count = [&smallest](std::optional<std::size_t> quota) {
    if (quota) smallest = std::min(*quota, smallest.value_or(*quota));
  };
  const CgroupFolders folders = cgroup_folders(proc_self_cgroup);
  for (const std::string& folder : folders.v2) {
    count(cores_of_cpu_max(file_text(root + folder + "/cpu.max")));
  }
  for (const std::string& folder : folders.v1) {
    count(cores_of_cfs(file_text(root + folder + "/cpu.cfs_quota_us"),
                       file_text(root + folder + "/cpu.cfs_period_us")));
  }
  return smallest;
}

std::optional<std::size_t> own_quota() { return quota_of("", file_text("/proc/self/cgroup")); }

std::size_t cores_of(const std::string& root, std::string_view proc_self_cgroup,
                     std::size_t affinity) {
  const std::size_t quota = quota_of(root, proc_self_cgroup).value_or(affinity);
  return std::max<std::size_t>(1, std::min(affinity, quota));
}

std::vector<CpuTimes> cpu_times_of(std::span<const std::size_t> cpus,
                                   const std::string& proc_stat) {
  const base::Duration tick = base::Duration(std::chrono::seconds(1)) / ::sysconf(_SC_CLK_TCK);
  std::vector<CpuTimes> times(cpus.size());
  std::istringstream lines(proc_stat);
  for (std::string line; std::getline(lines, line) && line.starts_with("cpu");) {
    const auto cpu = number_in(std::string_view(line).substr(3));
    const auto at = cpu ? std::ranges::find(cpus, static_cast<std::size_t>(*cpu)) : cpus.end();
    if (at == cpus.end()) continue;
    enum Column : std::uint8_t { kIdle = 3, kIoWait = 4, kSteal = 7 };
    std::array<std::int64_t, kSteal + 1> ticks{};
    std::istringstream columns(line);
    columns >> line;  // the name
    for (std::int64_t& column : ticks) columns >> column;
    times[static_cast<std::size_t>(at - cpus.begin())] = {
        .idle = tick * (ticks[kIdle] + ticks[kIoWait]), .stolen = tick * ticks[kSteal]};
  }
  return times;
}

CgroupFolders cgroup_folders(std::string_view proc_self_cgroup, const std::string& controller) {
  CgroupFolders folders;
  while (!proc_self_cgroup.empty()) {
    const std::string_view line = proc_self_cgroup.substr(0, proc_self_cgroup.find('\n'));
    proc_self_cgroup.remove_prefix(std::min(line.size() + 1, proc_self_cgroup.size()));
    const std::size_t first = line.find(':');
    const std::size_t second = line.find(':', first + 1);
    if (first == std::string_view::npos || second == std::string_view::npos) continue;
    const std::string_view controllers = line.substr(first + 1, second - first - 1);
    const std::string_view path = line.substr(second + 1);
    if (controllers.empty()) {
      add_with_parents(folders.v2, "/sys/fs/cgroup", path);
      continue;
    }
    if (("," + std::string(controllers) + ",").find("," + controller + ",") == std::string::npos)
      continue;
    add_with_parents(folders.v1, "/sys/fs/cgroup/" + controller, path);
    add_with_parents(folders.v1, "/sys/fs/cgroup/" + std::string(controllers), path);
  }
  return folders;
}

}  // namespace moldau::io::internal

namespace moldau::io {

std::size_t available_cores() {
  return internal::cores_of("", internal::file_text("/proc/self/cgroup"),
                            internal::affinity_cpus().size());
}

}  // namespace moldau::io
