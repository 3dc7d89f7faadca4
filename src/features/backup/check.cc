// `moldau tier check`: holds the manifests of this cluster's topics against the store. Leaders go
// on meanwhile, so a fault counts only if the manifest still names the object afterwards.
#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include <fmt/core.h>

#include "apis/forward.h"
#include "backup/copies.h"
#include "backup/job.h"
#include "backup/tiered.h"
#include "base/result.h"
#include "tier/names.h"

namespace moldau::backup {
namespace {

// Unless the request asks for all.
constexpr std::uint64_t kCheckedBytesMax = std::uint64_t{1} << 30;
// An object that is younger may be about to be committed.
constexpr std::int64_t kYoungObjectMs = 600'000;
// Each holds a chunk, or a partition's list of objects.
constexpr std::size_t kChecksAtOnce = 4;

using ErrorKind = objects::Error::Kind;

struct Fault {
  std::string_view kind;
  std::string text;
};

Fault fault_of(const objects::Error& error) {
  if (error.kind == ErrorKind::kAbsent) return {word::kMissing, error.message};
  return {error.kind == ErrorKind::kRefused ? word::kDamaged : word::kNotRead, error.message};
}

class Check {
 public:
  explicit Check(Job* job) : job_(job) {}
  rt::Task<Outcome<void>> run();

 private:
  using Listed = std::map<std::string, objects::Entry>;

  rt::Task<> check_nth(std::size_t index);
  rt::Task<objects::Result<void>> check_partition(base::TopicIdPartition id, const Goal* goal);
  rt::Task<objects::Result<void>> list_into(std::string prefix, Listed* listed);
  rt::Task<std::optional<Fault>> check_size(const Listed* listed, std::string key,
                                            std::uint64_t size);
  rt::Task<std::optional<Fault>> check_segment(const tiering::Archive* archive,
                                               const Listed* listed, tier::Segment segment);
  rt::Task<objects::Result<void>> tell_orphans(const tiering::Archive* archive, std::string name,
                                               tier::Manifest manifest, Listed listed);
  rt::Task<Outcome<void>> check_other_folders();

  Job* job_;
  std::vector<std::pair<base::TopicIdPartition, Goal>> partitions_;
  std::uint64_t read_bytes_ = 0;
  std::uint64_t unread_bytes_ = 0;
  std::size_t unread_segments_ = 0;
};

rt::Task<objects::Result<void>> Check::list_into(std::string prefix, Listed* listed) {
  auto page = co_await list_all(job_->store(), std::move(prefix), true, job_->limit());
  if (!page) co_return std::unexpected(objects::Error{.message = std::move(page.error())});
  for (objects::Entry& entry : page->entries) (*listed)[entry.key] = entry;
  co_return objects::Result<void>();
}

rt::Task<std::optional<Fault>> Check::check_size(const Listed* listed, std::string key,
                                                 std::uint64_t size) {
  const auto at = listed->find(key);
  objects::Result<std::uint64_t> found = at == listed->end() ? 0 : at->second.size;
  if (at == listed->end()) found = co_await job_->store()->size(key, job_->limit());
  if (!found && found.error().kind == ErrorKind::kAbsent) {
    co_return Fault{word::kMissing, key + " is not in the store"};
  }
  if (!found) co_return Fault{word::kNotRead, found.error().message};
  if (*found == size) co_return std::nullopt;
  co_return Fault{word::kDamaged, fmt::format("{} has {} bytes instead of {}", key, *found, size)};
}

rt::Task<std::optional<Fault>> Check::check_segment(const tiering::Archive* archive,
                                                    const Listed* listed, tier::Segment segment) {
  const std::string& prefix = archive->prefix();
  auto fault = co_await check_size(
      listed, tier::object_key(prefix, segment.id, tier::kBatchesSuffix), segment.bytes());
  if (fault) co_return fault;
  fault = co_await check_size(listed, tier::object_key(prefix, segment.id, tier::kIndexSuffix),
                              segment.index_bytes);
  if (fault) co_return fault;
  if (!job_->request().read_all && read_bytes_ + segment.bytes() > kCheckedBytesMax) {
    unread_bytes_ += segment.bytes();
    ++unread_segments_;
    co_return std::nullopt;
  }
  read_bytes_ += segment.bytes();
  if (auto index = co_await archive->read_index(segment); !index) co_return fault_of(index.error());
  for (std::size_t chunk = 0; chunk < segment.chunks.size(); ++chunk) {
    const auto bytes = co_await archive->read_chunk(segment, chunk);
    if (!bytes) co_return fault_of(bytes.error());
  }
  co_return std::nullopt;
}

rt::Task<objects::Result<void>> Check::tell_orphans(const tiering::Archive* archive,
                                                    std::string name, tier::Manifest manifest,
                                                    Listed listed) {
  const std::string& prefix = archive->prefix();
  const auto named = [&](const tier::ObjectId& id) {
    for (const auto suffix : {tier::kBatchesSuffix, tier::kIndexSuffix, tier::kPageSuffix}) {
      listed.erase(tier::object_key(prefix, id, suffix));
    }
  };
  listed.erase(tier::manifest_key(prefix));
  for (const tier::Segment& segment : manifest.segments) named(segment.id);
  for (const tier::Garbage& garbage : manifest.garbage) {
    named(garbage.id);
    if (garbage.kind != tier::Garbage::Kind::kPageAndSegments) continue;
    job_->remark(word::kNotRead, name, "no orphans were looked for, because it is deleting pages");
    co_return objects::Result<void>();
  }
  for (const tier::PageRef& page : manifest.pages) {
    named(page.id);
    const tier::Page read = CO_TRY(co_await archive->read_page(page));
    for (const tier::Segment& segment : read.segments) named(segment.id);
  }
  const base::Timestamp young = job_->loop().wall_now() - kYoungObjectMs;
  for (const auto& [key, entry] : listed) {
    if (!key.starts_with(prefix)) continue;
    job_->count("orphaned_bytes", entry.size);
    job_->remark(word::kOrphaned, name,
                 fmt::format("the manifest does not name {} ({} bytes){}", key, entry.size,
                             entry.modified > young ? "; it is new, and may be named soon" : ""));
  }
  co_return objects::Result<void>();
}

rt::Task<objects::Result<void>> Check::check_partition(base::TopicIdPartition id,
                                                       const Goal* goal) {
  const tiering::Archive archive =
      job_->archive(tier::partition_prefix(job_->node()->cluster_id(), id));
  const tiering::Stored first = CO_TRY(co_await archive.load());
  if (!first.version) {
    job_->alarm(word::kMissing, goal->name,
                tier::manifest_key(archive.prefix()) + " is not in the store");
    co_return objects::Result<void>();
  }
  if (first.manifest.state == tier::State::kTakenOver) {
    job_->alarm(word::kStore, goal->name, "cluster " + first.manifest.heir + " has taken it over");
  }
  const auto segments = CO_TRY(co_await archive.all_segments(first.manifest));
  std::set<std::string> homes = {archive.prefix()};
  for (const tier::Segment& segment : segments) {
    if (!segment.id.home.empty()) homes.insert(segment.id.home);
  }
  Listed listed;
  for (const std::string& home : homes) CO_TRY(co_await list_into(home, &listed));
  std::vector<std::pair<tier::Segment, Fault>> faults;
  for (const tier::Segment& segment : segments) {
    if (job_->stopped()) co_return objects::Result<void>();
    auto fault = co_await check_segment(&archive, &listed, segment);
    job_->count("segments");
    job_->count("bytes", segment.bytes());
    // A store that is away would take its time for each segment.
    if (fault && fault->kind == word::kNotRead) {
      co_return std::unexpected(objects::Error{.message = std::move(fault->text)});
    }
    if (fault) faults.emplace_back(segment, std::move(*fault));
  }
  tiering::Stored last = CO_TRY(co_await archive.load());
  std::set<std::uint64_t> still_named;
  if (!faults.empty()) {
    for (const tier::Segment& segment : CO_TRY(co_await archive.all_segments(last.manifest))) {
      still_named.insert(segment.id.nonce);
    }
  }
  for (const auto& [segment, fault] : faults) {
    if (!still_named.contains(segment.id.nonce)) continue;
    job_->alarm(fault.kind, goal->name,
                fmt::format("offsets {} to {}: {}", segment.id.base.value(),
                            segment.end().value() - 1, fault.text));
  }
  co_return co_await tell_orphans(&archive, goal->name, std::move(last.manifest),
                                  std::move(listed));
}

rt::Task<> Check::check_nth(std::size_t index) {
  const auto& [id, goal] = partitions_[index];
  const auto checked = co_await check_partition(id, &goal);
  job_->count("partitions");
  job_->step();
  if (checked || job_->node()->image()->topic(id.topic_id) == nullptr) co_return;
  const Fault fault = fault_of(checked.error());
  job_->alarm(fault.kind, goal.name, "its check ended early: " + fault.text);
}

rt::Task<Outcome<void>> Check::check_other_folders() {
  const std::string prefix = tier::cluster_prefix(job_->node()->cluster_id());
  const objects::Page all = CO_TRY(co_await list_all(job_->store(), prefix, true, job_->limit()));
  for (const std::string& folder : all.folders) {
    const auto uuid = base::Uuid::parse(folder_name(folder));
    if (!uuid || job_->node()->image()->topic(base::TopicId(*uuid)) != nullptr) continue;
    const auto stored = co_await job_->archive(folder + "0/").load();
    if (stored && stored->manifest.state == tier::State::kTakenOver) continue;
    const objects::Page page =
        CO_TRY(outcome_of(co_await job_->store()->list({.prefix = folder}, job_->limit())));
    const bool has_records = std::ranges::any_of(
        page.entries, [](const auto& entry) { return !entry.key.ends_with("/manifest"); });
    if (!has_records) continue;
    if (stored && stored->version && stored->manifest.leader_epoch >= base::LeaderEpoch(0)) {
      job_->remark(
          word::kOrphaned, folder,
          fmt::format("it has records of a topic {} whose id this cluster does not have: "
                      "a deleted one, or one of an earlier cluster with this id. To have "
                      "them deleted, create the empty object {}{}",
                      stored->manifest.topic.view(),
                      tier::deletions_prefix(job_->node()->cluster_id()), uuid->to_string()));
      continue;
    }
    job_->remark(word::kOrphaned, folder,
                 "it belongs to no topic of this cluster: to one that is being deleted, to a fork "
                 "or restore that has not ended, or to an earlier cluster with this id");
  }
  co_return Outcome<void>();
}

rt::Task<Outcome<void>> Check::run() {
  Shelf shelf = job_->shelf(job_->node()->cluster_id());
  CO_TRY(co_await shelf.list());
  const NewestBackup backup = CO_TRY(co_await own_backup(job_->node(), &shelf));
  for (const std::string& damage : backup.damaged) job_->alarm(word::kDamaged, "backup", damage);
  const Goals all = tiered_partitions(*job_);
  if (!backup.backup && !all.empty()) {
    job_->alarm(word::kMissing, "backup", "the store has no backup of this cluster's metadata");
  }
  partitions_.assign(all.begin(), all.end());
  for (const std::string_view name : {"partitions", "segments", "bytes"}) job_->count(name, 0);
  job_->begin_phase("checking partitions", partitions_.size());
  co_await for_each_index(job_, partitions_.size(), kChecksAtOnce, this, &Check::check_nth);
  job_->count("read_bytes", read_bytes_);
  if (unread_segments_ > 0) {
    job_->remark(word::kNotRead, "records",
                 fmt::format("of {} segments with {} bytes only the names and sizes were checked; "
                             "--read-all reads them, too",
                             unread_segments_, unread_bytes_));
  }
  if (!job_->request().topics.empty()) co_return Outcome<void>();
  co_return co_await check_other_folders();
}

}  // namespace

rt::Task<Outcome<void>> check_objects(Job* job) {
  Check check(job);
  co_return co_await check.run();
}

}  // namespace moldau::backup
