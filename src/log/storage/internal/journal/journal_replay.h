// Replaying a journal: what its entries say is written where it belongs in the segment files,
// unless a later entry took it back. Also when reads show it there: after a failed sync that may be
// the page cache alone. Nothing is synced here: the journal's regions stay live until that has
// happened (AdoptedRegions). A second replay does the same again.
//
// A log that an entry does not fit (its files have another batch there, which is whole) is left
// alone from there on: what the journal has of it goes to a file of its own (kRefusedSuffix), and
// with that LogLoader refuses the log. Bytes that are missing before an entry are damage, which
// LogLoader deals with. An entry with a wrong checksum is reported, and those behind it count. A
// region that the disk cannot read ends the start.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "rt/disk.h"
#include "rt/loop.h"
#include "rt/sync.h"
#include "storage/data_directory.h"
#include "storage/error.h"
#include "storage/internal/journal/journal.h"
#include "storage/internal/journal/journal_regions.h"
#include "storage/log_store.h"

namespace moldau::storage::internal {

struct ReplayedLog {
  base::TopicIdPartition key;
  bool created = false;  // its directory was not there
  bool has_id = false;   // the topic's id was written to its directory
  std::optional<base::Offset> log_start;
  std::optional<base::Offset> truncated_to;  // the recovery point is not above
  std::optional<base::Offset> journaled_upto;
};

struct ReplayOutcome {
  AdoptedRegions adopted;
  std::map<base::TopicPartition, ReplayedLog> logs;
  // Directories without a topic id, where a log of their name was removed: they may be that log's.
  std::vector<base::TopicPartition> maybe_removed;
  std::vector<base::TopicPartition> removed;  // a log of the name was
  bool damaged = false;                       // entries are missing
  std::uint64_t entries = 0;                  // that counted
  std::uint64_t bytes = 0;
  std::uint64_t bytes_written = 0;  // were not in the files
  std::uint64_t refused = 0;        // entries that did not fit
};

class JournalReplay {
 public:
  // open_files_max files stay open until the journal syncs them; the replay syncs the others
  // itself.
  JournalReplay(rt::Loop& loop, Journal& journal, const DataDirectory& directory,
                const LogStoreOptions& limits)
      : loop_(&loop),
        journal_(&journal),
        directory_(&directory),
        open_files_max_(limits.open_files_max),
        logs_at_once_max_(limits.logs_at_once_max) {}

  [[nodiscard]] rt::Task<Result<ReplayOutcome>> run();

 private:
  struct LiveEntry {
    std::uint64_t number = 0;
    base::Offset segment_base{0};
    base::Offset base_offset{0};
    base::Offset keep_upto{0};
    std::uint64_t bytes = 0;
    bool in_place = false;
  };
  struct LogEntry {
    EntryHeader header;
    base::SharedBytes body;
  };
  struct Plan {
    std::string topic;
    std::vector<LiveEntry> entries;  // ascending
    std::optional<base::Offset> log_start;
    std::optional<base::Offset> truncated_to;
    bool removed = false;                      // the last word
    bool ghost = false;                        // of an earlier topic of the name
    std::optional<base::Offset> refused_from;  // of the first entry that did not fit
    std::uint64_t refused_bytes = 0;           // kept so far
    bool differs = false;                      // an entry was not in its place
  };

  [[nodiscard]] rt::Task<Result<void>> find_regions();
  [[nodiscard]] rt::Task<Result<void>> rewrite_newest();
  using RegionStep = rt::Task<Result<void>> (JournalReplay::*)(JournalRegion&, const ReadRegion&);
  [[nodiscard]] rt::Task<Result<void>> read_regions(std::size_t from, RegionStep step);
  // The live entries of each log in the region, in their order; the logs side by side: of a node
  // with thousands each has an entry or two, and the disk would wait for one after the other.
  using LogStep = rt::Task<Result<void>> (JournalReplay::*)(std::span<const LogEntry>);
  [[nodiscard]] rt::Task<Result<void>> each_log(const ReadRegion& read, LogStep step);
  [[nodiscard]] static rt::Task<> in_turn(rt::Task<Result<void>> step, rt::Semaphore& turns,
                                          Result<void>& outcome);

  [[nodiscard]] rt::Task<Result<void>> plan_region(JournalRegion& region, const ReadRegion& read);
  void plan_entry(const ParsedEntry& entry);
  // Entries that are not whole, or not there.
  void report_missing(std::uint64_t first, std::uint64_t end);
  // Null when nothing of the entry counts.
  [[nodiscard]] LiveEntry* live_entry(const EntryHeader& header);

  // Writes anew what the files have already.
  [[nodiscard]] rt::Task<Result<void>> rewrite_log(std::span<const LogEntry> entries);
  [[nodiscard]] static std::size_t run_of(std::span<const LogEntry> entries);
  [[nodiscard]] rt::Task<Result<void>> rewrite_run(std::span<const LogEntry> run);
  [[nodiscard]] rt::Task<Result<void>> write(rt::FileRef file, std::uint64_t position,
                                             std::span<const base::Bytes> slices);
  [[nodiscard]] std::size_t first_incomplete() const;

  [[nodiscard]] rt::Task<Result<void>> apply_region(JournalRegion& region, const ReadRegion& read);
  [[nodiscard]] rt::Task<Result<void>> apply_log(std::span<const LogEntry> entries);
  // Yields how many of the first entries it has written: none, unless their file ends before them.
  [[nodiscard]] rt::Task<Result<std::size_t>> append_run(std::span<const LogEntry> entries);
  [[nodiscard]] rt::Task<Result<void>> publish();
  // The topic id in the partition's directory; nothing when there is none. `file` is then open for
  // reading and writing.
  [[nodiscard]] rt::Task<Result<std::optional<base::TopicId>>> id_in_directory(
      base::TopicPartition name, rt::FileRef& file);
  [[nodiscard]] rt::Task<Result<void>> prepare_logs();
  [[nodiscard]] rt::Task<Result<void>> prepare_log(base::TopicIdPartition key, Plan& plan);
  // An earlier start has refused entries of the log.
  [[nodiscard]] rt::Task<Result<bool>> has_refused(std::string directory);
  [[nodiscard]] rt::Task<Result<void>> put_in_place(const EntryHeader& header, Plan& plan,
                                                    base::SharedBytes body);
  [[nodiscard]] rt::Task<Result<void>> keep_refused(const EntryHeader& header, Plan& plan,
                                                    base::SharedBytes body);
  [[nodiscard]] std::string segment_path(const EntryHeader& header) const;
  [[nodiscard]] rt::Task<Result<rt::FileRef>> open_file(std::string path, rt::OpenMode mode);
  [[nodiscard]] rt::Task<Result<void>> sync_unless_kept(rt::FileRef file);
  [[nodiscard]] rt::Task<Result<base::SharedBytes>> read_batch(rt::FileRef file,
                                                               std::uint64_t position,
                                                               std::uint64_t file_bytes,
                                                               base::SharedBytes begin);
  void refuse(Plan& plan, const EntryHeader& header, std::string_view reason);
  [[nodiscard]] base::TopicPartition name_of(const EntryHeader& header, const Plan& plan) const;

  rt::Loop* loop_;
  Journal* journal_;
  const DataDirectory* directory_;
  std::size_t open_files_max_;
  std::size_t logs_at_once_max_;
  std::vector<JournalRegion> regions_;  // ascending
  std::map<base::TopicIdPartition, Plan> plans_;
  std::map<std::string, rt::FileRef> open_files_;
  std::vector<std::string> touched_files_;  // some more than once
  std::vector<std::string> touched_directories_;
  ReplayOutcome outcome_;
};

}  // namespace moldau::storage::internal
