// Checks that a node's metadata log is where its settings say. A node that has run before, and
// starts with an empty log, has forgotten its votes and what it knew to be committed. In a dynamic
// quorum it also has another directory id, and is not a voter any more. The checks rely on Kafka's
// own files, so they work for directories that Kafka or an older release wrote. The code runs on
// one loop.
#pragma once

#include <expected>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "config/broker_config.h"
#include "rt/loop.h"
#include "rt/task.h"

namespace moldau::broker {

// What was found in one log directory. All flags are false if the directory does not exist.
struct DirectorySigns {
  std::string path;
  bool unreadable = false;
  bool formatted = false;
  // The directory has a metadata log with a file that formatting does not create.
  bool has_log = false;
  // The directory has partitions, an offset checkpoint, a journal, or a clean shutdown marker.
  bool has_run = false;
  bool has_files = false;    // The directory has a file that formatting does not write.
  bool has_offsets = false;  // The directory has the file replication-offset-checkpoint.
  bool names_log = false;    // That checkpoint has an entry for the metadata log.
};

// Inspects each of the node's directories. The metadata directory is first in the result.
[[nodiscard]] rt::Task<std::vector<DirectorySigns>> read_directory_signs(
    rt::Loop* loop, const config::BrokerConfig* config);

// Returns why the node must not start if a directory other than the configured one has a metadata
// log, and nullopt otherwise. This function and the next two are pure, and take the result of
// read_directory_signs().
[[nodiscard]] std::optional<std::string> misplaced_metadata_log(
    std::span<const DirectorySigns> directories);
// Returns why the node must not start: its metadata log is misplaced, or the node has run before
// and no directory has the log. Returns nullopt if it may start.
[[nodiscard]] std::optional<std::string> metadata_log_problem(
    std::span<const DirectorySigns> directories);
// Returns whether the node has run before but starts with a new metadata log, because the operator
// has discarded the old one. Call it only for a node that may start.
[[nodiscard]] bool gave_up_metadata_log(std::span<const DirectorySigns> directories);

// Creates the metadata log's folder in `directory`, with the file that flags a restored voter
// (kRestoredVoterFile). Without that file, two voters with new logs would not notice each other's
// loss, and would start the cluster again from empty metadata.
[[nodiscard]] rt::Task<std::expected<void, std::string>> mark_new_metadata_log(
    rt::Loop* loop, std::string directory);

}  // namespace moldau::broker
