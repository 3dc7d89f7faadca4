// DirectoryLoss looks for signs that data directories hold less than the node left in them,
// although they have kept their ids: they were wiped, or restored from a backup. Their logs look
// intact then, so the broker must report the loss when it registers. A start destroys the signs,
// because it removes the clean-shutdown markers and fetches metadata. So the file
// moldau.unregistered keeps the findings until the broker has registered. Use on the storage's
// first loop.
#pragma once

#include <expected>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "rt/loop.h"
#include "rt/task.h"
#include "storage/storage.h"

namespace moldau::storage {

class DirectoryLoss {
 public:
  struct Options {
    std::vector<std::string> log_dirs;
    LogSync sync = LogSync::kAck;
    JournalEvidence evidence;
    base::Offset metadata_end{0};  // the end of the metadata log as found on the disk
    bool sole_voter = false;
  };
  struct Findings {
    bool may_lack_records = false;
    std::set<base::DirectoryId> rolled_back;  // wiped, or restored from a backup
    // The end offset of the metadata log at the first start since the last registration. kNoOffset
    // if the metadata log was removed and partitions remain.
    base::Offset metadata_end = base::kNoOffset;
    friend bool operator==(const Findings&, const Findings&) = default;
  };

  DirectoryLoss(rt::Loop& loop, const Storage& storage, Options options)
      : loop_(&loop), storage_(&storage), options_(std::move(options)) {}

  // Call the first before Storage::recover() and the second after it, both before the node fetches
  // metadata.
  rt::Task<> inspect_before_recovery();
  rt::Task<> inspect_after_recovery();
  // Removes moldau.unregistered durably. Call it once the controller has the findings, and before
  // any replica fetches.
  [[nodiscard]] rt::Task<std::expected<void, std::string>> settle();

  [[nodiscard]] const Findings& findings() const [[clang::lifetimebound]] { return findings_; }
  [[nodiscard]] bool settled() const { return settled_; }

 private:
  [[nodiscard]] std::string path() const;
  [[nodiscard]] bool has_partitions() const;
  [[nodiscard]] bool may_have_been_used(const DataDirectory& directory) const;
  rt::Task<> inspect(const DataDirectory* directory);
  void note(const DataDirectory& directory, std::string_view sign);
  rt::Task<> store();

  rt::Loop* loop_;
  const Storage* storage_;
  Options options_;
  Findings findings_;
  std::optional<Findings> stored_;
  bool may_have_file_ = false;
  bool settled_ = false;
};

}  // namespace moldau::storage
