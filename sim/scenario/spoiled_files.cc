#include "sim/scenario/spoiled_files.h"

#include <algorithm>
#include <charconv>
#include <limits>

#include "base/crc32c.h"
#include "record/batch.h"
#include "rt/disk.h"
#include "sim/scenario/scenario.h"
#include "sim_runtime/file_system.h"
#include "sim_runtime/run_task.h"
#include "sim_runtime/simulation.h"
#include "storage/data_directory.h"

namespace moldau::sim {
namespace {

constexpr std::string_view kSegmentSuffix = ".log";
constexpr std::string_view kSegmentKind = "segment";

// What is between two parts of a text; empty when one of them is missing.
std::string_view between(std::string_view text, std::string_view before, std::string_view after) {
  const std::size_t begin = text.find(before);
  if (begin == std::string_view::npos) return {};
  text.remove_prefix(begin + before.size());
  return text.substr(0, std::min(text.find(after), text.size()));
}

std::int64_t number_in(std::string_view text) {
  std::int64_t number = -1;
  std::from_chars(text.data(), text.data() + text.size(), number);
  return number;
}

std::string directory_of(std::string_view path) {
  return std::string(path.substr(0, path.rfind('/')));
}

// Files whose damage may refuse a start: without them a node cannot know whose the directory is, or
// what the cluster has decided; or acknowledged records may be there alone.
struct FileKind {
  std::string_view part;  // of the path
  std::string_view name;
  bool may_refuse = false;
};
constexpr FileKind kFileKinds[] = {
    {.part = "/meta.properties", .name = "meta.properties", .may_refuse = true},
    {.part = "/moldau.journal", .name = "journal", .may_refuse = true},
    {.part = "/moldau.reserve", .name = "reserve"},
    {.part = "/bootstrap.checkpoint", .name = "bootstrap checkpoint"},
    {.part = "/.kafka_cleanshutdown", .name = "clean-shutdown marker"},
    {.part = "-offset-checkpoint", .name = "offset checkpoint"},
    {.part = "/quorum-state", .name = "quorum-state", .may_refuse = true},
    {.part = "/__cluster_metadata-0/", .name = "metadata log", .may_refuse = true},
    {.part = "/__consumer_offsets-", .name = "log of committed offsets"},
    {.part = "/leader-epoch-checkpoint", .name = "leader epochs"},
    {.part = "/partition.metadata", .name = "partition.metadata"},
    {.part = ".snapshot", .name = "producer snapshot"},
    {.part = kSegmentSuffix, .name = kSegmentKind},
    {.part = "", .name = "other"},
};

const FileKind& file_kind(std::string_view path) {
  return *std::ranges::find_if(kFileKinds,
                               [path](const FileKind& kind) { return path.contains(kind.part); });
}

// An empty lock, and logs that are on their way out.
bool may_be_spoiled(std::string_view path) {
  return !path.ends_with("/.lock") && !path.contains("-delete/");
}

}  // namespace

std::optional<LostRecords> lost_records_in(std::string_view log_line) {
  constexpr std::string_view kLost = " records are lost, from offset ";
  const std::string_view first = between(log_line, kLost, " on; ");
  if (first.empty()) return std::nullopt;
  const std::string_view before = log_line.substr(0, log_line.find(kLost));
  const std::string_view count = before.substr(before.rfind(' ') + 1);
  LostRecords lost;
  lost.file = between(log_line, " storage: ", " is damaged from byte ");
  lost.kept = between(log_line, "the damaged bytes are kept in ", ". Everything else is served");
  const std::string directory = directory_of(lost.file);
  const auto name = storage::parse_directory_name(directory.substr(directory.rfind('/') + 1));
  if (!name) return std::nullopt;
  lost.partition = name->partition;
  lost.from = base::Offset(number_in(first));
  lost.upto = lost.from + number_in(count);
  return lost;
}

// A third of the time a segment, else each kind as often as the others.
std::string SpoiledFiles::choose(base::Rng& rng) const {
  std::map<std::string_view, std::vector<std::string>> kinds;
  for (std::string& path : server_->files(kDataDirectory)) {
    if (may_be_spoiled(path)) kinds[file_kind(path).name].push_back(std::move(path));
  }
  const auto drawn = std::next(kinds.begin(), static_cast<std::ptrdiff_t>(rng.below(kinds.size())));
  const std::vector<std::string>& paths = rng.chance(1, 3) ? kinds[kSegmentKind] : drawn->second;
  return paths[rng.below(paths.size())];
}

base::SharedBytes SpoiledFiles::content(const std::string& path) const {
  const auto inode = server_->file_system().find(path);
  if (!inode) return {};
  const std::size_t size = (*inode)->content.size();
  base::ByteBuffer bytes(size);
  bytes.shrink((*inode)->content.read(0, bytes.extend(size)));
  return bytes.freeze();
}

void SpoiledFiles::spoil_one(base::Rng& rng) {
  // What an earlier journal lacked has been told.
  std::erase_if(hit_, [](const auto& hit) { return !hit.first.ends_with(kSegmentSuffix); });
  std::optional<std::uint64_t> position;
  const Damage how = rng.chance(1, 2) ? Damage::kFlippedBit : Damage::kCut;
  while (!position) {  // An empty file stays as it is.
    path_ = choose(rng);
    if (file_kind(path_).may_refuse || path_.ends_with(kSegmentSuffix)) before_ = content(path_);
    position = server_->damage(path_, how);
  }
  if (path_.ends_with(kSegmentSuffix)) note_batches_hit(before_, *position, how);
  if (path_.ends_with("/moldau.journal")) note_batches_in_journal();
  if (file_kind(path_).may_refuse) found_ = all_files();
}

std::string_view SpoiledFiles::kind() const { return file_kind(path_).name; }

void SpoiledFiles::note_batches_hit(const base::SharedBytes& before, std::uint64_t position,
                                    Damage how) {
  // What a crash left behind the last whole batch was not promised, or the journal has it.
  record::BatchIterator batches(before);
  Offsets hit;
  for (;;) {
    const auto batch = batches.next();
    if (!batch || !batch->has_value()) break;
    const record::BatchHeader& header = (*batch)->header();
    hit = {.from = header.base_offset, .upto = header.next_offset()};
    if (batches.position() > position) break;
    hit.from = hit.upto;
  }
  if (how == Damage::kCut) hit.upto = base::Offset(std::numeric_limits<std::int64_t>::max());
  hit_[path_].push_back(hit);
}

// Of each log, what lies behind the first batch that its segments do not have.
void SpoiledFiles::note_batches_in_journal() {
  std::map<std::string, base::Offset> ends;
  for (const std::string& path : server_->files(kDataDirectory)) {
    if (!path.ends_with(kSegmentSuffix)) continue;
    const auto [end, first] = ends.try_emplace(directory_of(path), -1);
    record::BatchIterator batches(content(path));
    for (;;) {
      const auto batch = batches.next();
      if (!batch || !batch->has_value() || !(*batch)->check_crc()) break;
      const record::BatchHeader& header = (*batch)->header();
      if (end->second >= base::Offset(0) && header.base_offset != end->second) break;
      end->second = header.next_offset();
    }
  }
  for (const auto& [directory, end] : ends) {
    hit_[directory].push_back({.from = std::max(end, base::Offset(0)),
                               .upto = base::Offset(std::numeric_limits<std::int64_t>::max())});
  }
}

// --- A start that is refused --------------------------------------------------------------------

std::map<std::string, std::uint32_t> SpoiledFiles::all_files() const {
  std::map<std::string, std::uint32_t> files;
  for (const std::string& path : server_->files(kDataDirectory)) {
    if (path.ends_with("/moldau.reserve") || path.ends_with("/.lock")) continue;
    files[path] = base::crc32c(content(path).span());
  }
  return files;
}

void SpoiledFiles::mend_after(const std::string& refusal) {
  if (!file_kind(path_).may_refuse) {
    problems_->add("a start was refused because of " + path_ + ": " + refusal);
  } else if (!refusal.contains(path_) || !refusal.contains("estore")) {
    problems_->add("a refused start does not say to restore " + path_ + ": " + refusal);
  }
  const auto now = all_files();
  for (const auto& [path, checksum] : found_) {
    const auto at = now.find(path);
    if (at == now.end() || at->second != checksum) {
      problems_->add("a refused start has changed " + path + ": " + refusal);
    }
  }
  if (now.size() > found_.size()) problems_->add("a refused start has left files: " + refusal);
  const auto written = run_task(server_->simulation(), server_->loop(0),
                                rt::write_file_atomically(server_->disk(), path_, before_));
  if (!written) problems_->add("cannot restore " + path_);
}

// --- What the node says -------------------------------------------------------------------------

void SpoiledFiles::judge(const LostRecords& lost) {
  const auto was_hit = [&](const std::string& path) {
    const auto at = hit_.find(path);
    return at != hit_.end() && std::ranges::any_of(at->second, [&](const Offsets& hit) {
             return hit.from <= lost.from && lost.upto <= hit.upto;
           });
  };
  const std::string directory = directory_of(lost.file);
  // Of a log without a segment the journal had all there was.
  const bool was_in_journal = path_.ends_with("/moldau.journal") && !hit_.contains(directory);
  const bool justified = was_hit(lost.file) || was_hit(directory) || was_in_journal;
  if (!justified) {
    problems_->add(lost.file + ": " + std::to_string(lost.upto - lost.from) +
                   " records were given up from offset " + std::to_string(lost.from.value()) +
                   " on, where nothing was damaged");
  }
  if (!lost.kept.empty()) kept_.push_back(lost.kept);
}

void SpoiledFiles::check_kept() {
  const std::vector<std::string> files = server_->files(kDataDirectory);
  for (const std::string& path : kept_) {
    if (std::ranges::count(files, path) == 0) problems_->add(path + " is not there");
  }
}

}  // namespace moldau::sim
