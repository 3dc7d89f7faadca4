// DiskProbe: a directory has at most one write in flight.
#include "membership/disk_probe.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <utility>

namespace moldau::broker {
namespace {

constexpr base::Duration kDiskProbeInterval = std::chrono::seconds(1);
constexpr std::array<std::byte, 512> kProbeSector{};

}  // namespace

base::Duration DiskProbe::Probed::stall() const {
  // The partitions of an offline directory have other leaders already.
  if (directory->outage().cause() != nullptr) return {};
  return writing ? std::max(since_write, last_took) : last_took;
}

void DiskProbe::add(const storage::DataDirectory& directory) {
  probed_.emplace_back().directory = &directory;
}

void DiskProbe::tick() {
  for (Probed& probed : probed_) {
    if (probed.directory->outage().cause() != nullptr) {
      if (!probed.writing) probed.file.reset();
      continue;
    }
    probed.since_write += kDiskProbeTick;
    const bool stalled = probed.stall() >= kDiskStallNotice;
    if (stalled && !probed.logged) {
      LOG_WARN(scope_.loop().log(), "storage",
               "the disk of {directory} has kept a small write waiting for seconds; check the disk "
               "(dmesg, iostat -x)",
               probed.directory->path());
    } else if (!stalled && probed.logged) {
      LOG_INFO(scope_.loop().log(), "storage", "the disk of {directory} responds again",
               probed.directory->path());
    }
    probed.logged = stalled;
    if (probed.writing || probed.since_write < kDiskProbeInterval) continue;
    probed.writing = true;
    probed.since_write = {};
    scope_.spawn(write(&probed));
  }
}

rt::Task<> DiskProbe::write(Probed* probed) {
  rt::Disk& disk = scope_.loop().disk();
  if (probed->file == nullptr) {
    auto opened =
        co_await disk.open(probed->directory->path() + "/moldau.probe", rt::OpenMode::kCreate);
    if (opened) probed->file = std::move(*opened);
  }
  if (probed->file != nullptr) {
    const std::array<base::Bytes, 1> slices{base::Bytes(kProbeSector)};
    static_cast<void>(co_await disk.write_and_sync(probed->file, 0, slices));
  }
  probed->last_took = probed->since_write;
  probed->writing = false;
}

rt::Task<> DiskProbe::stop() {
  co_await scope_.stop_and_join();
  probed_.clear();
}

base::Duration DiskProbe::stall_of(const storage::DataDirectory& directory) const {
  const auto found = std::ranges::find(probed_, &directory, &Probed::directory);
  return found == probed_.end() ? base::Duration() : found->stall();
}

base::Duration DiskProbe::longest_stall() const {
  base::Duration longest{};
  for (const Probed& probed : probed_) longest = std::max(longest, probed.stall());
  return longest;
}

std::vector<std::string> DiskProbe::stalled_paths() const {
  std::vector<std::string> paths;
  for (const Probed& probed : probed_) {
    if (probed.stall() >= kDiskStallNotice) paths.push_back(probed.directory->path());
  }
  return paths;
}

}  // namespace moldau::broker
