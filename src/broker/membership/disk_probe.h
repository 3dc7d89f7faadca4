// DiskProbe notices a disk that hangs without an error. Once a second it writes and syncs one
// sector of the file moldau.probe in each data directory. Errors are left to storage, which meets
// them in its own files. Lives on loop 0.
#pragma once

#include <list>
#include <string>
#include <vector>

#include "base/time.h"
#include "rt/disk.h"
#include "rt/scope.h"
#include "storage/data_directory.h"

namespace moldau::broker {

inline constexpr base::Duration kDiskProbeTick = std::chrono::milliseconds(250);
// From here on the node reports the disk to its operator.
inline constexpr base::Duration kDiskStallNotice = std::chrono::seconds(3);

class DiskProbe {
 public:
  explicit DiskProbe(rt::Loop& loop) : scope_(loop) {}

  void add(const storage::DataDirectory& directory);
  // Every kDiskProbeTick. Stalls count in ticks, so a paused process does not blame its disk.
  void tick();
  // Waits for the writes in flight.
  rt::Task<> stop();

  // The longer of the write in flight and the one before: a disk is well after a fast write.
  [[nodiscard]] base::Duration stall_of(const storage::DataDirectory& directory) const;
  [[nodiscard]] base::Duration longest_stall() const;
  [[nodiscard]] std::vector<std::string> stalled_paths() const;

 private:
  struct Probed {
    const storage::DataDirectory* directory = nullptr;
    rt::FileRef file;
    bool writing = false;
    bool logged = false;
    base::Duration since_write{};  // since the last one began
    base::Duration last_took{};

    [[nodiscard]] base::Duration stall() const;
  };

  rt::Task<> write(Probed* probed);

  std::list<Probed> probed_;
  rt::Scope scope_;  // last: its frames use the members above
};

}  // namespace moldau::broker
