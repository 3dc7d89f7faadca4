// CommittedFile keeps raft::Committed in the file moldau.committed beside the metadata log, so that
// a replica knows after a restart what it must not truncate, and how far each voter's log had
// reached. No commit waits for the file: it is written right after each commit, and synced within a
// second. A file that is outdated, missing or damaged only gives less protection, so I/O errors on
// it never stop the node. An instance is used on one loop.
#pragma once

#include <string>

#include "raft/log_identity.h"
#include "rt/disk.h"
#include "rt/loop.h"
#include "rt/stop.h"
#include "rt/sync.h"
#include "rt/task.h"

namespace moldau::broker {

class CommittedFile {
 public:
  CommittedFile(rt::Loop& loop, std::string directory);

  // Loads the stored state, and changes no file. Call it once, before any other method.
  [[nodiscard]] rt::Task<raft::Committed> read();
  [[nodiscard]] const raft::Committed& noted() const { return noted_; }
  void note(const raft::Committed& committed);

  // These two tasks write and sync the file after note(). Run both concurrently; they end when
  // `token` is stopped.
  [[nodiscard]] rt::Task<> keep_written(rt::StopToken token);
  [[nodiscard]] rt::Task<> keep_synced(rt::StopToken token);

 private:
  rt::Task<rt::IoResult<void>> write();
  void warn(const rt::IoError& error);

  rt::Loop* loop_;
  std::string directory_;
  std::string path_;
  rt::FileRef file_;
  raft::Committed noted_;
  bool unwritten_ = false;
  bool unsynced_ = false;
  bool warned_ = false;
  rt::Signal changed_;
};

}  // namespace moldau::broker
