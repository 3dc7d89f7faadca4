#include "storage/directory_loss.h"

#include <algorithm>

#include "base/crc32c.h"
#include "base/endian.h"
#include "rt/disk.h"
#include "storage/internal/dirs/checkpoint_file.h"
#include "storage/internal/journal/journal_format.h"

namespace moldau::storage {
namespace {

base::BrokerEpoch epoch_of_clean_stop(const DataDirectory& directory) {
  return directory.clean_shutdown().value_or(CleanShutdown()).broker_epoch;
}

// A start removes the marker of a clean stop before it registers with the directory.
bool has_outdated_marker(const Storage& storage, const DataDirectory& directory,
                         const Registration* owner) {
  const base::BrokerEpoch stopped = epoch_of_clean_stop(directory);
  if (owner != nullptr && stopped < owner->epoch) return true;
  // A restored metadata log lacks the later registrations, but no run goes without its directory.
  return &directory == &storage.metadata_directory() &&
         std::ranges::any_of(storage.directories(), [stopped](const auto& other) {
           return stopped < epoch_of_clean_stop(*other);
         });
}

rt::Task<bool> is_absent(rt::Loop* loop, const DataDirectory* directory, std::string_view name) {
  const auto file = co_await loop->disk().info(directory->path() + "/" + std::string(name));
  co_return !file && file.error().code == rt::IoErrorCode::kNotFound;
}

// Where the fields of the file start, after the checksum.
constexpr std::size_t kFindingsLack = 4;
constexpr std::size_t kFindingsMetadataEnd = 8;
constexpr std::size_t kFindingsDirectories = 16;

base::SharedBytes encode_findings(const DirectoryLoss::Findings& findings) {
  std::vector<std::byte> bytes(kFindingsDirectories +
                               (findings.rolled_back.size() * sizeof(base::Uuid)));
  base::store_be(bytes.data() + kFindingsLack, findings.may_lack_records ? 1U : 0U);
  base::store_be(bytes.data() + kFindingsMetadataEnd, findings.metadata_end.value());
  std::byte* out = bytes.data() + kFindingsDirectories;
  for (const base::DirectoryId& directory : findings.rolled_back) {
    base::store_be(out, directory.value().msb);
    base::store_be(out + sizeof(std::uint64_t), directory.value().lsb);
    out += sizeof(base::Uuid);
  }
  base::store_be(bytes.data(), base::crc32c(base::Bytes(bytes).subspan(kFindingsLack)));
  return base::SharedBytes::copy_of(base::Bytes(bytes));
}

std::optional<DirectoryLoss::Findings> decode_findings(base::Bytes bytes) {
  const std::byte* const in = bytes.data();
  if (bytes.size() < kFindingsDirectories ||
      base::load_be<std::uint32_t>(in) != base::crc32c(bytes.subspan(kFindingsLack))) {
    return std::nullopt;
  }
  DirectoryLoss::Findings findings{
      .may_lack_records = base::load_be<std::uint32_t>(in + kFindingsLack) != 0,
      .metadata_end = base::Offset(base::load_be<std::int64_t>(in + kFindingsMetadataEnd))};
  for (std::size_t at = kFindingsDirectories; at + sizeof(base::Uuid) <= bytes.size();
       at += sizeof(base::Uuid)) {
    findings.rolled_back.emplace(
        base::Uuid{.msb = base::load_be<std::uint64_t>(in + at),
                   .lsb = base::load_be<std::uint64_t>(in + at + sizeof(std::uint64_t))});
  }
  return findings;
}

}  // namespace

std::string DirectoryLoss::path() const {
  return storage_->metadata_directory().path() + "/moldau.unregistered";
}

bool DirectoryLoss::has_partitions() const {
  return std::ranges::any_of(storage_->directories(),
                             [](const auto& one) { return !one->partitions().empty(); });
}

// Without the metadata log, a new disk cannot be told from a wiped one. The controller can tell: no
// replica is assigned to the id of a new one.
bool DirectoryLoss::may_have_been_used(const DataDirectory& directory) const {
  return !options_.evidence.latest_registration ||
         options_.evidence.last_owner(directory.id()) != nullptr;
}

rt::Task<> DirectoryLoss::inspect_before_recovery() {
  const auto content = co_await rt::read_file(loop_->disk(), path());
  may_have_file_ = content || content.error().code != rt::IoErrorCode::kNotFound;
  if (content) stored_ = decode_findings(content->span());
  // With all markers in place, either no sign was destroyed or the broker has registered since,
  // perhaps under a release that does not remove the file.
  const bool has_all_markers =
      std::ranges::all_of(options_.log_dirs, [this](const std::string& log_dir) {
        const DataDirectory* directory = storage_->working_directory(log_dir);
        return directory != nullptr && epoch_of_clean_stop(*directory) != base::kNoBrokerEpoch;
      });
  findings_ = Findings{.metadata_end = options_.metadata_end};
  if (may_have_file_ && !has_all_markers) {
    findings_.may_lack_records = true;  // a file that cannot be read may have held a sign
    if (stored_) findings_ = *stored_;
  }
  if (options_.metadata_end == base::Offset(0) && has_partitions()) {
    findings_.metadata_end = base::kNoOffset;
  }
  for (const std::string& log_dir : options_.log_dirs) {
    if (const DataDirectory* directory = storage_->working_directory(log_dir)) {
      co_await inspect(directory);
    }
  }
  co_await store();
}

rt::Task<> DirectoryLoss::inspect(const DataDirectory* directory) {
  const bool stopped_cleanly = epoch_of_clean_stop(*directory) != base::kNoBrokerEpoch;
  // A clean stop leaves this checkpoint, and so does every run without a journal. The marker alone
  // proves nothing: its name begins with a dot, so it outlasts `rm -r DIRECTORY/*`.
  if (directory->partitions().empty() &&
      (stopped_cleanly || (options_.sync != LogSync::kAck && may_have_been_used(*directory))) &&
      co_await is_absent(loop_, directory, internal::kRecoveryPointName)) {
    note(*directory, "has neither partitions nor a checkpoint");
    findings_.rolled_back.insert(directory->id());
    co_return;
  }
  if (stopped_cleanly) {
    if (has_outdated_marker(*storage_, *directory, options_.evidence.last_owner(directory->id()))) {
      note(*directory, "is older than this node's last run on it");
      findings_.rolled_back.insert(directory->id());
    }
    co_return;
  }
  // Without synced writes there is no journal, and the controller trusts only a clean stop.
  if (options_.sync != LogSync::kAck || !may_have_been_used(*directory)) co_return;
  const auto journal =
      co_await loop_->disk().info(directory->path() + "/" + std::string(internal::kJournalName));
  if (journal ? journal->size > 0 : journal.error().code != rt::IoErrorCode::kNotFound) co_return;
  note(*directory, "has neither a journal nor the marker of a clean stop");
  if (!journal && directory->partitions().empty()) findings_.rolled_back.insert(directory->id());
}

rt::Task<> DirectoryLoss::inspect_after_recovery() {
  if (options_.sync != LogSync::kAck) co_return;
  for (const std::string& log_dir : options_.log_dirs) {
    const DataDirectory* directory = storage_->working_directory(log_dir);
    if (directory == nullptr || !directory->left_by_others() || directory->clean_shutdown())
      continue;
    if (may_have_been_used(*directory) || !directory->partitions().empty()) {
      note(*directory, "has no journal of its last run");
    }
  }
  co_await store();
}

void DirectoryLoss::note(const DataDirectory& directory, std::string_view sign) {
  if (std::exchange(findings_.may_lack_records, true)) return;
  if (!options_.evidence.latest_registration && !has_partitions()) return;  // likely a first start
  LOG_INFO(loop_->log(), "storage",
           "{directory} {reason}, so this broker's replicas leave the eligible leader replicas",
           directory.path(), sign);
}

rt::Task<> DirectoryLoss::store() {
  // The controller of a sole voter knows no more than this node's metadata log does.
  const bool matters =
      !options_.sole_voter || (findings_.may_lack_records && options_.evidence.latest_registration);
  if (!matters || stored_ == findings_) co_return;
  may_have_file_ = true;
  const auto written =
      co_await rt::write_file_atomically(loop_->disk(), path(), encode_findings(findings_));
  if (written) {
    stored_ = findings_;
    co_return;
  }
  // A node must start on a full disk, and this run still reports the findings.
  LOG_INFO(loop_->log(), "storage", "cannot write {path}: {error}; the start goes on without it",
           path(), written.error().to_string());
}

rt::Task<std::expected<void, std::string>> DirectoryLoss::settle() {
  if (may_have_file_) {
    auto removed = co_await loop_->disk().remove(path());
    if (removed || removed.error().code == rt::IoErrorCode::kNotFound) {
      removed = co_await loop_->disk().sync_directory(storage_->metadata_directory().path());
    }
    if (!removed) {
      co_return std::unexpected("cannot remove " + path() + ": " + removed.error().to_string() +
                                "; check the disk, and start the node again");
    }
  }
  settled_ = true;
  co_return {};
}

}  // namespace moldau::storage
