// Volume is a disk for real processes that forgets what was not synced: the simulator's file system
// (src/platform/sim_runtime/file_system.h) behind the operations that the kernel asks of libfuse. A
// sync takes kSyncTime, and covers what was written before it began, so that there is always
// something to lose; a write with O_DSYNC makes durable what it writes and nothing else. One
// thread: whoever reads the kernel's requests, and calls advance() before each.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <sys/types.h>

#define FUSE_USE_VERSION 312
#include <fuse3/fuse_lowlevel.h>

#include "base/rng.h"
#include "base/time.h"
#include "rt/io_error.h"
#include "sim_runtime/file_system.h"

namespace moldau::disks {

inline constexpr std::chrono::milliseconds kSyncTime{2};

class Volume {
 public:
  // The seed decides what each loss of power takes.
  explicit Volume(std::uint64_t seed);

  // For a session whose user data is the volume.
  static const fuse_lowlevel_ops kOperations;

  // What time it is; `wall_now` is what files get. Ends the syncs that have taken long enough.
  void advance(base::Instant now, base::Timestamp wall_now);
  [[nodiscard]] bool is_syncing() const { return !syncs_.empty(); }

  // From now on every operation fails, also those under way, and what was not synced is kept, lost
  // or torn. Yields how many changes that were.
  std::size_t lose_power();
  void restore_power() { has_power_ = true; }
  // From now on syncs of files do nothing, and say that all is well.
  void forget_syncs() { forgets_syncs_ = true; }

 private:
  using Done = rt::IoResult<void>;
  // An inode that the kernel knows, and how often it was told of it.
  struct Known {
    sim::InodeRef inode;
    std::uint64_t lookups = 0;
  };
  struct Sync {
    base::Instant end;
    fuse_req_t request = nullptr;
    std::optional<std::size_t> written;  // of a write
    std::move_only_function<void()> make_durable;
  };

  template <auto kOperation, class... Arguments>
  static void serve(fuse_req_t request, Arguments... arguments);
  static void forget(fuse_req_t request, fuse_ino_t ino, std::uint64_t lookups);

  // An operation answers the request, or says why not.
  Done lookup(fuse_req_t request, fuse_ino_t parent, const char* name);
  Done getattr(fuse_req_t request, fuse_ino_t ino, fuse_file_info* file);
  Done setattr(fuse_req_t request, fuse_ino_t ino, struct stat* wanted, int which,
               fuse_file_info* file);
  Done make_directory(fuse_req_t request, fuse_ino_t parent, const char* name, mode_t mode);
  Done remove(fuse_req_t request, fuse_ino_t parent, const char* name);
  Done rename(fuse_req_t request, fuse_ino_t parent, const char* name, fuse_ino_t new_parent,
              const char* new_name, unsigned flags);
  Done open(fuse_req_t request, fuse_ino_t ino, fuse_file_info* file);
  Done create(fuse_req_t request, fuse_ino_t parent, const char* name, mode_t mode,
              fuse_file_info* file);
  Done read(fuse_req_t request, fuse_ino_t ino, std::size_t size, off_t position,
            fuse_file_info* file);
  Done write(fuse_req_t request, fuse_ino_t ino, const char* text, std::size_t size, off_t position,
             fuse_file_info* file);
  Done allocate(fuse_req_t request, fuse_ino_t ino, int mode, off_t position, off_t length,
                fuse_file_info* file);
  Done sync(fuse_req_t request, fuse_ino_t ino, int data_only, fuse_file_info* file);
  Done list(fuse_req_t request, fuse_ino_t ino, std::size_t size, off_t from, fuse_file_info* file);
  Done sync_directory(fuse_req_t request, fuse_ino_t ino, int data_only, fuse_file_info* file);
  Done space(fuse_req_t request, fuse_ino_t ino);

  [[nodiscard]] rt::IoResult<sim::InodeRef> find(fuse_ino_t ino) const;
  [[nodiscard]] rt::IoResult<sim::Place> place(fuse_ino_t parent, const char* name) const;
  fuse_entry_param entry_of(const sim::InodeRef& inode);
  void resize(sim::Inode& inode, std::uint64_t size);
  void begin_sync(fuse_req_t request, std::optional<std::size_t> written,
                  std::move_only_function<void()> make_durable);

  sim::FileSystem files_;
  base::Rng rng_;
  base::Instant now_;
  base::Timestamp wall_now_{0};
  bool has_power_ = true;
  bool forgets_syncs_ = false;
  std::map<fuse_ino_t, Known> known_;
  std::deque<Sync> syncs_;
};

}  // namespace moldau::disks
