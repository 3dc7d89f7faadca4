#include "io/process_stats.h"

#include <ctime>
#include <filesystem>
#include <fstream>
#include <string>
#include <sys/resource.h>
#include <unistd.h>

#include "io/internal/clock.h"
#include "io/internal/heap.h"

namespace moldau::io {
namespace {

std::uint64_t resident_pages() {
  std::ifstream file("/proc/self/statm");
  std::uint64_t size = 0;
  std::uint64_t resident = 0;
  file >> size >> resident;
  return resident;
}

std::uint64_t count_open_files() {
  std::error_code none;
  std::uint64_t count = 0;
  for (std::filesystem::directory_iterator at("/proc/self/fd", none), end; !none && at != end;
       at.increment(none)) {
    ++count;
  }
  return count;
}

// In ticks since the machine started: the 20th number behind the name, which may hold anything.
std::uint64_t start_ticks() {
  std::ifstream file("/proc/self/stat");
  std::string text;
  std::getline(file, text);
  std::size_t at = text.rfind(')');
  for (int i = 0; i < 20 && at != std::string::npos; ++i) at = text.find(' ', at + 1);
  return at == std::string::npos ? 0 : std::strtoull(text.c_str() + at, nullptr, 10);
}

base::Timestamp started() {
  timespec since_boot{};
  ::clock_gettime(CLOCK_BOOTTIME, &since_boot);
  const auto ticks = static_cast<std::int64_t>(start_ticks());
  const std::int64_t age_ms =
      static_cast<std::int64_t>(since_boot.tv_sec) * 1000 - ticks * 1000 / ::sysconf(_SC_CLK_TCK);
  return internal::wall_clock_now() - age_ms;
}

base::Duration time_of(const timeval& time) {
  return std::chrono::seconds(time.tv_sec) + std::chrono::microseconds(time.tv_usec);
}

}  // namespace

rt::ProcessStats process_stats() {
  rt::ProcessStats stats;
  stats.started = started();
  rusage usage{};
  ::getrusage(RUSAGE_SELF, &usage);
  stats.cpu = time_of(usage.ru_utime) + time_of(usage.ru_stime);
  constexpr std::uint64_t kBlockBytes = 512;  // of getrusage, whatever the disk has
  stats.disk_read_bytes = static_cast<std::uint64_t>(usage.ru_inblock) * kBlockBytes;
  stats.disk_written_bytes = static_cast<std::uint64_t>(usage.ru_oublock) * kBlockBytes;
  stats.resident_bytes = resident_pages() * static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
  const internal::HeapUse heap = internal::heap_use();
  stats.heap_used_bytes = heap.used_bytes;
  stats.heap_free_bytes = heap.free_bytes;
  stats.open_files = count_open_files();
  rlimit files{};
  ::getrlimit(RLIMIT_NOFILE, &files);
  stats.open_files_max = files.rlim_cur;
  return stats;
}

}  // namespace moldau::io
