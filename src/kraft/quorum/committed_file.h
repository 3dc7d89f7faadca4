// CommittedFile keeps raft::Committed in the file moldau.committed beside the metadata log, so that
// a replica knows after a restart what it must not truncate, and how far each voter had come. No
// commit waits for the file: it is written right after each, and synced within a second. A file
// that is behind, missing or damaged only protects less, so its errors stop nothing. One loop.
#pragma once

#include <string>

#include "raft/lineage.h"
#include "rt/disk.h"
#include "rt/loop.h"
#include "rt/stop.h"
#include "rt/sync.h"
#include "rt/task.h"

namespace moldau::broker {

class CommittedFile {
 public:
  CommittedFile(rt::Loop& loop, std::string directory);

  // Once, before anything else. Changes no file.
  [[nodiscard]] rt::Task<raft::Committed> read();
  [[nodiscard]] const raft::Committed& noted() const { return noted_; }
  void note(const raft::Committed& committed);

  // Both run side by side until the token stops.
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
