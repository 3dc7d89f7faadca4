#include "storage/internal/log/note_files.h"

#include <algorithm>

#include "base/assert.h"
#include "base/result.h"
#include "storage/internal/file_names.h"
#include "storage/internal/log/log_files.h"
#include "storage/internal/store_state.h"

namespace moldau::storage::internal {
namespace {

struct NoteFormat {
  NoteKind kind;
  std::string_view suffix;
  bool copied_by_move;
};

constexpr NoteFormat kNoteFormats[] = {
    {.kind = NoteKind::kLost, .suffix = ".lost", .copied_by_move = true},
    {.kind = NoteKind::kWanted, .suffix = ".wanted", .copied_by_move = true},
    {.kind = NoteKind::kGone, .suffix = ".gone", .copied_by_move = true},
    {.kind = NoteKind::kUnshared, .suffix = ".unshared", .copied_by_move = false},
    {.kind = NoteKind::kGeneration, .suffix = ".generation", .copied_by_move = true},
    {.kind = NoteKind::kCompacting, .suffix = ".compacting", .copied_by_move = true},
    {.kind = NoteKind::kPurged, .suffix = ".purged", .copied_by_move = false},
};

// Returns null if the name ends in no note's suffix.
const NoteFormat* note_format_of(std::string_view name) {
  const auto* found = std::ranges::find_if(
      kNoteFormats, [name](const NoteFormat& format) { return name.ends_with(format.suffix); });
  return found == std::end(kNoteFormats) ? nullptr : found;
}

// Parses "OFFSET.EPOCH".
std::optional<Note> parse_unshared_stem(std::string_view stem) {
  const std::size_t dot = stem.find('.');
  if (dot != kOffsetDigits) return std::nullopt;
  const auto offset = offset_of_file(stem, stem.substr(dot));
  const auto epoch = parse_number<std::int32_t>(stem.substr(dot + 1));
  if (!offset || !epoch) return std::nullopt;
  return Note{.kind = NoteKind::kUnshared, .offset = *offset, .epoch = base::LeaderEpoch(*epoch)};
}

}  // namespace

NoteFiles::NoteFiles(LogState& log) : disk_(&disk_of(log)), directory_(log.path), log_(&log) {}

std::string NoteFiles::name_of(const Note& note) {
  const auto* format = std::ranges::find(kNoteFormats, note.kind, &NoteFormat::kind);
  ASSERT(format != std::end(kNoteFormats));
  if (note.kind != NoteKind::kUnshared) return file_name(note.offset, format->suffix);
  return file_name(note.offset, "." + std::to_string(note.epoch.value())).append(format->suffix);
}

std::optional<Note> NoteFiles::parse(std::string_view name) {
  const NoteFormat* format = note_format_of(name);
  if (format == nullptr) return std::nullopt;
  if (format->kind == NoteKind::kUnshared) {
    return parse_unshared_stem(name.substr(0, name.size() - format->suffix.size()));
  }
  const auto offset = offset_of_file(name, format->suffix);
  if (!offset) return std::nullopt;
  return Note{.kind = format->kind, .offset = *offset};
}

bool NoteFiles::is_copied_by_move(std::string_view name) {
  const NoteFormat* format = note_format_of(name);
  return format != nullptr && format->copied_by_move;
}

std::string NoteFiles::path_of(const Note& note) const { return directory_ + "/" + name_of(note); }

rt::Task<Result<std::vector<Note>>> NoteFiles::list() const {
  const auto entries = co_await disk_->list(directory_);
  if (!entries) co_return io_error("list", directory_, entries.error());
  std::vector<Note> notes;
  for (const rt::DirectoryEntry& entry : *entries) {
    if (const auto note = parse(entry.name)) notes.push_back(*note);
  }
  co_return std::move(notes);
}

rt::Task<Result<rt::FileRef>> NoteFiles::create(Note note) const {
  const std::string path = path_of(note);
  auto file = co_await disk_->open(path, rt::OpenMode::kCreate);
  if (!file) co_return io_error("create", path, file.error());
  co_return std::move(*file);
}

rt::Task<Result<void>> NoteFiles::create_durably(Note note) const {
  const rt::FileRef file = CO_TRY(co_await create(note));
  co_return co_await sync();
}

rt::Task<Result<void>> NoteFiles::replace(Note old, Note next) const {
  const std::string old_path = path_of(old);
  const std::string next_path = path_of(next);
  const auto renamed = co_await disk_->rename(old_path, next_path);
  if (renamed) co_return Result<void>();
  if (renamed.error().code != rt::IoErrorCode::kNotFound) {
    co_return io_error("rename", old_path, renamed.error());
  }
  CO_TRY(co_await create(next));
  co_return Result<void>();
}

rt::Task<Result<void>> NoteFiles::remove(Note note) const {
  co_return co_await remove_if_there(*disk_, path_of(note));
}

rt::Task<> NoteFiles::remove_or_warn(Note note) const {
  ASSERT(log_ != nullptr);
  const std::string path = path_of(note);
  tell_if_left(*log_->store->loop, path, co_await disk_->remove(path));
}

rt::Task<Result<void>> NoteFiles::sync() const {
  if (log_ != nullptr) co_return co_await sync_directory_of(*log_);
  const auto synced = co_await disk_->sync_directory(directory_);
  if (!synced) co_return io_error("sync", directory_, synced.error());
  co_return Result<void>();
}

}  // namespace moldau::storage::internal
