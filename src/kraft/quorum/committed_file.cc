#include "quorum/committed_file.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "base/crc32c.h"
#include "base/endian.h"
#include "base/result.h"
#include "rt/sleep.h"

namespace moldau::broker {
namespace {

constexpr base::Duration kCommittedSyncDelay = std::chrono::seconds(1);

// Where the fields start, after the checksum. They lie in one sector, and are written in place.
constexpr std::size_t kNoteVersion = 4;
constexpr std::size_t kNoteOffset = 8;
constexpr std::size_t kNoteEpoch = 16;
constexpr std::size_t kNoteFounded = 20;
constexpr std::size_t kNoteBytes = 28;
// The history follows with a checksum of its own. Its bytes change only when the log is trimmed.
constexpr std::size_t kNoteSpanCount = 32;
constexpr std::size_t kNoteSpans = 36;
// The voters' progress has a checksum too. It changes with each commit, and lies in the last
// sector.
constexpr std::size_t kNoteWitnessed = kNoteSpans + (raft::kEpochSpansMax * raft::kEpochSpanBytes);
constexpr std::size_t kNoteTestimony = kNoteWitnessed + 4;
static_assert(kNoteTestimony + raft::kTestimonyHeadBytes +
                  (raft::kWitnessedVotersMax * raft::kTestimonyVoterBytes) <=
              rt::kDirectBlockBytes);
constexpr std::uint32_t kCommittedFileVersion = 1;

std::vector<std::byte> encode_end_and_history(const raft::Committed& committed) {
  std::vector<std::byte> bytes(kNoteBytes);
  base::store_be(bytes.data() + kNoteVersion, kCommittedFileVersion);
  base::store_be(bytes.data() + kNoteOffset, committed.end.offset.value());
  base::store_be(bytes.data() + kNoteEpoch, committed.end.epoch.value());
  base::store_be(bytes.data() + kNoteFounded,
                 committed.founded.value_or(base::Timestamp(-1)).value());
  base::store_be(bytes.data(), base::crc32c(base::Bytes(bytes).subspan(kNoteVersion)));
  if (committed.trimmed.empty()) return bytes;
  bytes.resize(kNoteSpans);
  base::store_be(bytes.data() + kNoteSpanCount,
                 static_cast<std::uint32_t>(committed.trimmed.size()));
  raft::append_history(bytes, committed.trimmed);
  base::store_be(bytes.data() + kNoteBytes,
                 base::crc32c(base::Bytes(bytes).subspan(kNoteSpanCount)));
  return bytes;
}

std::vector<std::byte> encode_committed(const raft::Committed& committed) {
  std::vector<std::byte> bytes = encode_end_and_history(committed);
  const std::vector<std::byte> witnessed = raft::encode_progress_report({committed.witnessed});
  bytes.resize(kNoteTestimony);
  base::store_be(bytes.data() + kNoteWitnessed, base::crc32c(base::Bytes(witnessed)));
  bytes.insert(bytes.end(), witnessed.begin(), witnessed.end());
  return bytes;
}

raft::VoterProgress decode_witnessed(base::Bytes bytes) {
  if (bytes.size() < kNoteTestimony) return {};
  const auto found = raft::decode_progress_report(bytes.subspan(kNoteTestimony));
  if (!found) return {};
  const std::vector<std::byte> again = raft::encode_progress_report(*found);
  const auto checksum = base::load_be<std::uint32_t>(bytes.data() + kNoteWitnessed);
  return checksum == base::crc32c(base::Bytes(again)) ? found->witnessed : raft::VoterProgress{};
}

raft::EpochHistory decode_trimmed(base::Bytes bytes) {
  if (bytes.size() < kNoteSpans) return {};
  const std::size_t count = base::load_be<std::uint32_t>(bytes.data() + kNoteSpanCount);
  const std::size_t size = kNoteSpans + (count * raft::kEpochSpanBytes);
  if (bytes.size() < size || base::load_be<std::uint32_t>(bytes.data() + kNoteBytes) !=
                                 base::crc32c(bytes.first(size).subspan(kNoteSpanCount))) {
    return {};
  }
  return raft::decode_history(bytes.first(size).subspan(kNoteSpans));
}

std::optional<raft::Committed> decode_committed(base::Bytes bytes) {
  const std::byte* const in = bytes.data();
  if (bytes.size() < kNoteBytes ||
      base::load_be<std::uint32_t>(in) !=
          base::crc32c(bytes.first(kNoteBytes).subspan(kNoteVersion)) ||
      base::load_be<std::uint32_t>(in + kNoteVersion) != kCommittedFileVersion) {
    return std::nullopt;
  }
  raft::Committed committed;
  committed.end = {.offset = base::Offset(base::load_be<std::int64_t>(in + kNoteOffset)),
                   .epoch = base::LeaderEpoch(base::load_be<std::int32_t>(in + kNoteEpoch))};
  if (const auto founded = base::load_be<std::int64_t>(in + kNoteFounded); founded >= 0) {
    committed.founded = base::Timestamp(founded);
  }
  committed.trimmed = decode_trimmed(bytes);
  committed.witnessed = decode_witnessed(bytes);
  return committed;
}

}  // namespace

CommittedFile::CommittedFile(rt::Loop& loop, std::string directory)
    : loop_(&loop),
      directory_(std::move(directory)),
      path_(directory_ + "/moldau.committed"),
      changed_(loop) {}

rt::Task<raft::Committed> CommittedFile::read() {
  const auto content = co_await rt::read_file(loop_->disk(), path_, rt::kDirectBlockBytes);
  if (const auto found = content ? decode_committed(content->span()) : std::nullopt) {
    noted_ = *found;
  } else if (content || content.error().code != rt::IoErrorCode::kNotFound) {
    LOG_INFO(loop_->log(), "raft", "{path} cannot be read, and will be written again", path_);
  }
  co_return noted_;
}

void CommittedFile::note(const raft::Committed& committed) {
  if (committed == noted_) return;
  noted_ = committed;
  unwritten_ = true;
  changed_.notify_all();
}

rt::Task<> CommittedFile::keep_written(rt::StopToken token) {
  while (unwritten_ || !token.stop_requested()) {
    if (!std::exchange(unwritten_, false)) {
      co_await changed_.wait(token);
    } else if (const auto written = co_await write(); !written) {
      warn(written.error());
    }
  }
}

rt::Task<rt::IoResult<void>> CommittedFile::write() {
  if (file_ == nullptr) file_ = CO_TRY(co_await loop_->disk().open(path_, rt::OpenMode::kCreate));
  const auto bytes = encode_committed(noted_);
  CO_TRY(co_await loop_->disk().write_at(file_, 0, base::Bytes(bytes)));
  unsynced_ = true;
  changed_.notify_all();
  co_return {};
}

rt::Task<> CommittedFile::keep_synced(rt::StopToken token) {
  bool name_synced = false;
  while (unsynced_ || !token.stop_requested()) {
    if (!unsynced_) {
      co_await changed_.wait(token);
      continue;
    }
    co_await rt::sleep_for(*loop_, kCommittedSyncDelay, token);
    unsynced_ = false;
    if (const auto synced = co_await loop_->disk().sync(file_); !synced) warn(synced.error());
    if (!name_synced) name_synced = (co_await loop_->disk().sync_directory(directory_)).has_value();
  }
}

void CommittedFile::warn(const rt::IoError& error) {
  if (std::exchange(warned_, true)) return;
  LOG_WARN(loop_->log(), "raft", "cannot write {path}: {error}; the next commit tries again", path_,
           error.to_string());
}

}  // namespace moldau::broker
