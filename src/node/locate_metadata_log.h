// Whether a node's metadata log is where its settings say. A node that has run, and starts with an
// empty log, has forgotten its votes and what it knew to be committed. In a dynamic quorum it also
// has another directory id, and is no voter any more. The signs are Kafka's own files, so that they
// hold for directories that Kafka or an older release wrote. One loop.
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

// What a data directory holds. All false for one that does not exist.
struct DirectorySigns {
  std::string path;
  bool unreadable = false;
  bool formatted = false;
  bool has_log = false;      // a metadata log, and more of it than a format writes
  bool has_run = false;      // partitions, offsets, a journal, or the marker of a clean stop
  bool has_files = false;    // any that a format does not write
  bool has_offsets = false;  // replication-offset-checkpoint
  bool names_log = false;    // that checkpoint has an entry for the metadata log
};

// The metadata directory comes first.
[[nodiscard]] rt::Task<std::vector<DirectorySigns>> read_directory_signs(
    rt::Loop* loop, const config::BrokerConfig* config);

// Pure. These take what read_directory_signs() yields, and yield why the node must not start.
// The log is in another data directory.
[[nodiscard]] std::optional<std::string> misplaced_metadata_log(
    std::span<const DirectorySigns> directories);
// That, or the node has run and no directory has the log.
[[nodiscard]] std::optional<std::string> metadata_log_problem(
    std::span<const DirectorySigns> directories);
// The node may start, and does so with a new log although it has run.
[[nodiscard]] bool gave_up_metadata_log(std::span<const DirectorySigns> directories);

// Makes the log's folder in that metadata directory, with the mark of a restored voter. Two voters
// with new logs have no witness in each other, and would found the cluster again.
[[nodiscard]] rt::Task<std::expected<void, std::string>> mark_new_metadata_log(
    rt::Loop* loop, std::string directory);

}  // namespace moldau::broker
