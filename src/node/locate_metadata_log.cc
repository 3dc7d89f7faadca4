#include "node/locate_metadata_log.h"

#include <algorithm>

#include "quorum/operator_files.h"
#include "storage/data_directory.h"
#include "storage/format.h"
#include "storage/snapshot_files.h"

namespace moldau::broker {
namespace {

constexpr std::string_view kOffsetsFile = "replication-offset-checkpoint";

rt::Task<> read_log_signs(rt::Loop* loop, DirectorySigns* signs) {
  const auto files =
      co_await loop->disk().list(signs->path + "/" + std::string(storage::kMetadataLogName));
  const std::string first_snapshot = storage::to_file_name({});
  signs->has_log = !files || std::ranges::any_of(*files, [&](const auto& file) {
    return !file.name.starts_with(first_snapshot);
  });
}

rt::Task<DirectorySigns> signs_of(rt::Loop* loop, std::string path) {
  DirectorySigns signs{.path = path};
  const auto entries = co_await loop->disk().list(path);
  if (!entries) {
    signs.unreadable = entries.error().code != rt::IoErrorCode::kNotFound;
    co_return signs;
  }
  for (const auto& entry : *entries) {
    const std::string_view name = entry.name;
    if (name == storage::kMetadataLogName) {
      co_await read_log_signs(loop, &signs);
      continue;
    }
    signs.formatted |= name == storage::kMetaPropertiesName;
    signs.has_offsets |= name == kOffsetsFile;
    signs.has_run |= name == kOffsetsFile || name == "moldau.journal" ||
                     name == ".kafka_cleanshutdown" ||
                     (entry.is_directory && storage::parse_directory_name(name).has_value());
    signs.has_files |= !name.starts_with('.') && name != "lost+found" &&
                       !name.starts_with(storage::kMetaPropertiesName) &&
                       !name.starts_with(storage::kBootstrapCheckpointName);
  }
  if (signs.has_offsets && !signs.has_log) {
    const auto text = co_await rt::read_file(loop->disk(), path + "/" + std::string(kOffsetsFile));
    signs.names_log = text && text->text().contains("\n__cluster_metadata 0 ");
  }
  co_return signs;
}

}  // namespace

rt::Task<std::vector<DirectorySigns>> read_directory_signs(rt::Loop* loop,
                                                           const config::BrokerConfig* config) {
  std::vector<DirectorySigns> directories;
  directories.push_back(co_await signs_of(loop, config->metadata_log.dir));
  for (const std::string& path : config->log.dirs) {
    if (path != config->metadata_log.dir) directories.push_back(co_await signs_of(loop, path));
  }
  co_return directories;
}

std::optional<std::string> misplaced_metadata_log(std::span<const DirectorySigns> directories) {
  const DirectorySigns& expected = directories.front();
  const auto others = directories.subspan(1);
  const auto holder = std::ranges::find_if(others, &DirectorySigns::has_log);
  if (holder == others.end()) return std::nullopt;
  const std::string log(storage::kMetadataLogName);
  if (expected.has_log) {
    return "both " + expected.path + " and " + holder->path + " hold a metadata log, " + log +
           ". Set metadata.log.dir to the directory whose log the node has used last, and move the "
           "other log out of the data directories";
  }
  return "the metadata log " + log + " is in " + holder->path + ", and the settings expect it in " +
         expected.path + " (metadata.log.dir, or else the first of log.dirs). Set " +
         "metadata.log.dir=" + holder->path + ". Do not move the log alone: a voter is known by " +
         "the id of the directory that holds it";
}

std::optional<std::string> metadata_log_problem(std::span<const DirectorySigns> directories) {
  const DirectorySigns& expected = directories.front();
  if (expected.unreadable) return std::nullopt;  // Opening it gives the disk's error.
  if (auto misplaced = misplaced_metadata_log(directories)) return misplaced;
  // Opening the log compares its end with the checkpoint's entry.
  if (expected.has_log || expected.names_log) return std::nullopt;
  // An operator gives the log up by moving it away together with that checkpoint.
  if (expected.has_files && !expected.has_offsets) return std::nullopt;
  const auto others = directories.subspan(1);
  const auto used = std::ranges::find_if(others, &DirectorySigns::has_run);
  if (!expected.has_offsets && used == others.end()) return std::nullopt;
  return "this node has run before, as " + (expected.has_offsets ? expected.path : used->path) +
         " shows, and its metadata log is not in " + expected.path +
         " (metadata.log.dir, or else the first of log.dirs). Without that log the node would "
         "forget its votes, or stop being a voter. Mount the log's disk, or set metadata.log.dir "
         "to the directory that holds " +
         std::string(storage::kMetadataLogName) +
         ". If the log is lost and the other voters have a leader, run moldau storage format "
         "--new-metadata-log as \"Replace the disk of the metadata log\" in the manual says. A "
         "single node needs its backup";
}

bool gave_up_metadata_log(std::span<const DirectorySigns> directories) {
  const DirectorySigns& expected = directories.front();
  return !expected.has_log && !expected.names_log &&
         (expected.has_files || std::ranges::any_of(directories, &DirectorySigns::has_run));
}

rt::Task<std::expected<void, std::string>> mark_new_metadata_log(rt::Loop* loop,
                                                                 std::string directory) {
  const std::string log = directory + "/" + std::string(storage::kMetadataLogName);
  auto done = co_await loop->disk().make_directories(log);
  if (done) {
    done = co_await rt::write_file_atomically(
        loop->disk(), log + "/" + std::string(kRestoredVoterFile), base::SharedBytes());
  }
  if (done) done = co_await loop->disk().sync_directory(directory);
  if (!done) co_return std::unexpected("cannot create " + log + ": " + done.error().to_string());
  co_return {};
}

}  // namespace moldau::broker
