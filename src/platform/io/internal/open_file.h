// OpenFile is rt::File: a descriptor and the path it was opened by. Closing may take long (blocks
// of a removed file are freed then), so it happens on a pool thread, unless the file was only read
// and is still there. All files are gone before the runtime is. FileLocks remembers which files
// this process has locked: POSIX locks neither exclude within a process nor survive the closing of
// any other descriptor of the file, so a second lock is refused here and such a closing is put off.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <sys/types.h>
#include <utility>
#include <vector>

#include "io/internal/descriptor.h"
#include "io/internal/direct_writer.h"
#include "rt/disk.h"

namespace moldau::io::internal {

class ThreadPool;

// Any thread.
class FileLocks {
 public:
  // Blocks: off the loops.
  [[nodiscard]] rt::IoResult<std::unique_ptr<rt::FileLock>> lock(const std::string& path);
  // Closes, or keeps open until the lock on the same file is released.
  void close(Descriptor descriptor);

 private:
  struct Identity {
    dev_t device = 0;
    ino_t inode = 0;
    friend bool operator==(const Identity&, const Identity&) = default;
  };
  struct Held {
    Identity file;
    Descriptor descriptor;
    std::vector<Descriptor> put_off;
  };
  class Lock;

  [[nodiscard]] bool holds(const Identity& file) const;
  void release(const Identity& file);

  std::mutex mutex_;
  std::vector<Held> held_;
  std::atomic<std::size_t> count_{0};
};

struct OpenedFile {
  Descriptor descriptor;
  bool is_directory = false;
  bool only_read = false;
  bool syncs_together = false;  // sync_together.h
};

class OpenFile final : public rt::File {
 public:
  OpenFile(std::string path, OpenedFile opened, DirectBuffers& buffers, FileLocks& locks,
           ThreadPool& closer)
      : path_(std::move(path)),
        is_directory_(opened.is_directory),
        only_read_(opened.only_read),
        syncs_together_(opened.syncs_together),
        descriptor_(std::move(opened.descriptor)),
        buffers_(&buffers),
        locks_(&locks),
        closer_(&closer) {}
  ~OpenFile() override;

  [[nodiscard]] const std::string& path() const override { return path_; }
  [[nodiscard]] int descriptor() const { return descriptor_.get(); }
  // Names in a directory are no data: fdatasync() may leave them out.
  [[nodiscard]] bool is_directory() const { return is_directory_; }
  [[nodiscard]] bool syncs_together() const { return syncs_together_; }
  // Of its file system; nothing when it cannot be looked at. Blocks at first: off the loops.
  [[nodiscard]] std::optional<dev_t> device();
  // Does the file system answer reads of cached pages without waiting? Known after the first try.
  [[nodiscard]] bool reads_cached() const { return reads_cached_.load(std::memory_order_relaxed); }
  void reads_cached(bool can) { reads_cached_.store(can, std::memory_order_relaxed); }

  // For direct writes; null when the file system cannot. Blocks: off the loops.
  [[nodiscard]] DirectWriter* direct_writer();
  // It cannot after all.
  void give_up_direct() { direct_refused_.store(true, std::memory_order_relaxed); }
  // Before its bytes change in any other way than by a direct write. Of what another OpenFile of
  // the path does nothing is known here: who truncates through one goes on in another block, or
  // writes through the page cache first.
  void note_change() { changes_.fetch_add(1, std::memory_order_relaxed); }
  [[nodiscard]] std::uint64_t changes() const { return changes_.load(std::memory_order_relaxed); }

 private:
  // Without a wait: nothing of it is to be written or freed, and its file system is a local one.
  [[nodiscard]] bool closes_at_once() const;

  std::string path_;
  bool is_directory_;
  bool only_read_;
  bool syncs_together_;
  Descriptor descriptor_;
  std::atomic<dev_t> device_{0};  // no file system has 0
  std::atomic<bool> reads_cached_{true};
  std::atomic<bool> direct_refused_{false};
  std::atomic<std::uint64_t> changes_{0};
  std::mutex direct_mutex_;
  std::unique_ptr<DirectWriter> direct_;
  DirectBuffers* buffers_;
  FileLocks* locks_;
  ThreadPool* closer_;
};

[[nodiscard]] inline int descriptor_for(const rt::DiskOperation& operation) {
  return static_cast<const OpenFile&>(*operation.file).descriptor();
}

}  // namespace moldau::io::internal
