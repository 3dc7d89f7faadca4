// `moldau tier check`: holds the manifests of this cluster's topics against the store and the
// leaders. These go on meanwhile, so a fault counts only if the manifest still names the object
// afterwards.
#include <algorithm>
#include <utility>

#include <fmt/core.h>

#include "backup/check_debts.h"
#include "backup/copies.h"
#include "backup/coverage.h"
#include "backup/job.h"
#include "backup/lost_records.h"
#include "backup/object_walk.h"
#include "backup/restore_orphans.h"
#include "backup/shortfall.h"
#include "backup/tiered.h"
#include "base/result.h"
#include "base/text.h"
#include "objects/stores.h"
#include "tier/names.h"
#include "tiering/debts.h"

namespace moldau::backup {
namespace {

// Of the store, and as much of the disks, unless the request asks for all.
constexpr std::uint64_t kCheckedBytesMax = std::uint64_t{1} << 30;
// An object that is younger may be about to be committed.
constexpr std::int64_t kYoungObjectMs = 600'000;
// Each holds a manifest, one of its pages, a page of a listing, and a chunk.
constexpr std::size_t kChecksAtOnce = 4;

using ErrorKind = objects::Error::Kind;

struct Fault {
  std::string_view kind;
  std::string text;
};

Fault fault_of(const objects::Error& error) {
  if (error.kind == ErrorKind::kAbsent) return {word::kMissing, error.message};
  return {error.is_damage ? word::kDamaged : word::kNotRead, error.message};
}

class Check {
 public:
  explicit Check(Job* job) : job_(job) {}
  rt::Task<Outcome<void>> run();

 private:
  struct Subject {
    base::TopicIdPartition id;
    std::string name;
    tiering::Archive archive;
    ListedSizes sizes;
    bool lacks_page = false;
    base::Offset start{0};
    base::Offset covered{0};       // a segment that begins above it leaves a gap
    bool beside_given_up = false;  // a gap there is no fault
    Holes holes = {};              // in its objects
  };
  struct Suspect {
    tier::ObjectId id;
    base::Offset end;
    Fault fault;
  };

  void cover(Subject& subject, base::Offset from, base::Offset upto);
  rt::Task<> check_nth(std::size_t index);
  rt::Task<objects::Result<void>> check_partition(Subject* subject, const Goal* goal);
  rt::Task<objects::Result<void>> check_part(Subject* subject, const tier::Manifest* manifest,
                                             std::size_t part);
  rt::Task<std::optional<Fault>> check_size(Subject* subject, std::string key, std::uint64_t size);
  rt::Task<std::optional<Fault>> check_segment(Subject* subject, tier::Segment segment);
  rt::Task<objects::Result<void>> tell_faults(Subject* subject, std::vector<Suspect> suspects);
  rt::Task<objects::Result<void>> tell_orphans(const Subject* subject);
  rt::Task<> tell_further_partitions(base::TopicId id, std::string folder);
  rt::Task<Outcome<void>> check_other_folders();

  Job* job_;
  std::vector<std::pair<base::TopicIdPartition, Goal>> partitions_;
  std::int64_t disk_bytes_left_ = kCheckedBytesMax;
  std::uint64_t read_bytes_ = 0;
  std::uint64_t unread_bytes_ = 0;
  std::size_t unread_segments_ = 0;
};

void Check::cover(Subject& subject, base::Offset from, base::Offset upto) {
  if (!std::exchange(subject.beside_given_up, false) && subject.covered < from) {
    job_->alarm(
        word::kMissing, subject.name,
        fmt::format(
            "offsets {} to {}: a leader lacked them when it copied, so the manifest has no "
            "object for them and readers pass over them. The rescue folder may have them. {}",
            subject.covered.value(), from.value() - 1,
            how_to_give_up(subject.name, subject.covered)));
  }
  subject.covered = std::max(subject.covered, upto);
}

rt::Task<std::optional<Fault>> Check::check_size(Subject* subject, std::string key,
                                                 std::uint64_t size) {
  const auto listed = co_await subject->sizes.of(key);
  if (!listed) co_return Fault{word::kNotRead, listed.error().message};
  objects::Result<std::uint64_t> found = listed->value_or(0);
  if (!listed->has_value()) found = co_await job_->store()->size(key, job_->limit());
  if (!found && found.error().kind == ErrorKind::kAbsent) {
    co_return Fault{word::kMissing, key + " is not in the store"};
  }
  if (!found) co_return Fault{word::kNotRead, found.error().message};
  if (*found == size) co_return std::nullopt;
  co_return Fault{word::kDamaged, fmt::format("{} has {} bytes instead of {}", key, *found, size)};
}

rt::Task<std::optional<Fault>> Check::check_segment(Subject* subject, tier::Segment segment) {
  const tiering::Archive* archive = &subject->archive;
  const std::string& prefix = archive->prefix();
  std::optional<Fault> fault;
  if (segment.inline_index.empty()) {
    fault = co_await check_size(subject, tier::object_key(prefix, segment.id, tier::kIndexSuffix),
                                segment.index_bytes);
  }
  // Of two faults, that of the records tells more.
  if (auto worse = co_await check_size(
          subject, tier::object_key(prefix, segment.id, tier::kBatchesSuffix), segment.bytes())) {
    co_return worse;
  }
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
    if (segment.merges != tier::kGivenUp) add_holes(*bytes, subject->start, subject->holes);
  }
  co_return std::nullopt;
}

// Each page of the listing is held against a manifest that is newer than it.
rt::Task<objects::Result<void>> Check::tell_orphans(const Subject* subject) {
  const std::string& prefix = subject->archive.prefix();
  const auto deletes_pages = [](const tier::Garbage& garbage) {
    return garbage.kind == tier::Garbage::Kind::kPageAndSegments;
  };
  objects::ListRequest request{.prefix = prefix, .shallow = true};
  do {
    objects::Page page = CO_TRY(co_await job_->store()->list(request, job_->limit()));
    const tiering::Stored stored = CO_TRY(co_await subject->archive.load());
    if (subject->lacks_page || std::ranges::any_of(stored.manifest.garbage, deletes_pages)) {
      job_->remark(word::kNotRead, subject->name,
                   std::string("not all orphans were looked for, because ") +
                       (subject->lacks_page ? "a page cannot be read" : "it is deleting pages"));
      break;
    }
    NamedObjects named(&subject->archive, &stored.manifest);
    const base::Timestamp young = job_->loop().wall_now() - kYoungObjectMs;
    for (const objects::Entry& entry : page.entries) {
      if (entry.key == tier::manifest_key(prefix)) continue;
      std::string more = entry.modified > young ? "; it is new, and may be named soon" : "";
      if (const auto id = tier::parse_object_key(entry.key)) {
        if (CO_TRY(co_await named.use_of(*id)) != NamedObjects::Use::kUnnamed) continue;
        if (entry.key.ends_with(tier::kBatchesSuffix)) {
          more += "; " + how_to_restore_orphans(job_->node()->cluster_id());
        }
      }
      job_->count("orphaned_bytes", entry.size);
      job_->remark(
          word::kOrphaned, subject->name,
          fmt::format("the manifest does not name {} ({} bytes){}", entry.key, entry.size, more));
    }
    request.from = std::move(page.next);
  } while (!request.from.empty() && !job_->stopped());
  co_return objects::Result<void>();
}

rt::Task<objects::Result<void>> Check::tell_faults(Subject* subject,
                                                   std::vector<Suspect> suspects) {
  if (suspects.empty()) co_return objects::Result<void>();
  const tiering::Stored stored = CO_TRY(co_await subject->archive.load());
  NamedObjects named(&subject->archive, &stored.manifest);
  for (const Suspect& suspect : suspects) {
    if (CO_TRY(co_await named.use_of(suspect.id)) != NamedObjects::Use::kInUse) continue;
    const auto is_suspect = [&suspect](const tier::PageRef& page) { return page.id == suspect.id; };
    if (std::ranges::any_of(stored.manifest.pages, is_suspect)) subject->lacks_page = true;
    const auto starts = co_await report_loss(job_, subject->id, {suspect.id.base, suspect.end});
    const bool on_disk = std::ranges::any_of(starts, [&](const auto& one) {
      return one.second != base::kNoOffset &&
             one.second <= std::max(suspect.id.base, subject->start);
    });
    job_->alarm(
        suspect.fault.kind, subject->name,
        fmt::format(
            "offsets {} to {}: {}. {}", suspect.id.base.value(), suspect.end.value() - 1,
            suspect.fault.text,
            on_disk
                ? "A replica's disk reaches back to them, so `moldau tier sync` writes them again"
                : "Put the object back. " + how_to_give_up(subject->name, suspect.id.base)));
  }
  co_return objects::Result<void>();
}

rt::Task<objects::Result<void>> Check::check_part(Subject* subject, const tier::Manifest* manifest,
                                                  std::size_t part) {
  std::vector<Suspect> suspects;
  auto segments = co_await segments_of_part(&subject->archive, manifest, part);
  if (!segments) {
    const tier::PageRef& page = manifest->pages.at(part);
    Fault fault = fault_of(segments.error());
    if (fault.kind == word::kNotRead) co_return std::unexpected(std::move(segments.error()));
    cover(*subject, page.id.base, page.end);
    suspects.push_back({.id = page.id, .end = page.end, .fault = std::move(fault)});
    co_return co_await tell_faults(subject, std::move(suspects));
  }
  for (const tier::Segment& segment : *segments) {
    if (job_->stopped()) co_return objects::Result<void>();
    if (segment.merges == tier::kGivenUp) subject->beside_given_up = true;
    cover(*subject, segment.id.base, segment.end());
    subject->beside_given_up = segment.merges == tier::kGivenUp;
    auto fault = co_await check_segment(subject, segment);
    job_->count("segments");
    job_->count("bytes", segment.bytes());
    if (!fault) continue;
    // A store that is away would take its time for each segment.
    if (fault->kind == word::kNotRead) {
      co_return std::unexpected(objects::Error{.message = std::move(fault->text)});
    }
    suspects.push_back({.id = segment.id, .end = segment.end(), .fault = std::move(*fault)});
  }
  co_return co_await tell_faults(subject, std::move(suspects));
}

rt::Task<objects::Result<void>> Check::check_partition(Subject* subject, const Goal* goal) {
  const tiering::Stored stored = CO_TRY(co_await subject->archive.load());
  if (auto shortfall = shortfall_of(*job_, *goal, stored)) job_->add(std::move(*shortfall));
  if (!stored.version) co_return co_await tell_orphans(subject);
  subject->start = std::max(stored.manifest.start, goal->last.start_offset);
  co_await check_uncopied(job_, subject->id, goal, stored.manifest.end, &disk_bytes_left_);
  subject->covered =
      has_gaps_by_design(*job_, stored.manifest) ? stored.manifest.end : subject->start;
  for (std::size_t part = 0; part < parts_of(stored.manifest) && !job_->stopped(); ++part) {
    CO_TRY(co_await check_part(subject, &stored.manifest, part));
  }
  if (!job_->stopped()) cover(*subject, stored.manifest.end, stored.manifest.end);
  report_holes(*job_, subject->name, subject->holes);
  co_return co_await tell_orphans(subject);
}

rt::Task<> Check::check_nth(std::size_t index) {
  const auto& [id, goal] = partitions_[index];
  Subject subject{.id = id,
                  .name = goal.name,
                  .archive = job_->archive(tier::partition_prefix(job_->node()->cluster_id(), id)),
                  .sizes = ListedSizes(job_)};
  const auto checked = co_await check_partition(&subject, &goal);
  job_->count("partitions");
  job_->step();
  if (checked || job_->node()->image()->topic(id.topic_id) == nullptr) co_return;
  const Fault fault = fault_of(checked.error());
  job_->alarm(fault.kind, goal.name, "its check ended early: " + fault.text);
}

rt::Task<> Check::tell_further_partitions(base::TopicId id, std::string folder) {
  const broker::ImagePtr image = job_->node()->image();
  const metadata::Topic& topic = *image->topic(id);
  const std::size_t count = topic.partitions.size();
  const auto stored = co_await job_->archive(folder + std::to_string(count) + "/").load();
  if (!stored || !stored->version || stored->manifest.state != tier::State::kLive) co_return;
  job_->remark(word::kOrphaned, "topic " + topic.name.value(),
               fmt::format("the store has more than its {}, as after a start on older disks; a "
                           "restore into another cluster brings them all back",
                           base::counted(count, "partition")));
}

rt::Task<Outcome<void>> Check::check_other_folders() {
  const std::string prefix = tier::cluster_prefix(job_->node()->cluster_id());
  const objects::Page all = CO_TRY(co_await job_->list(prefix));
  for (const std::string& folder : all.folders) {
    const auto uuid = base::Uuid::parse(folder_name(folder));
    if (!uuid) continue;
    if (job_->node()->image()->topic(base::TopicId(*uuid)) != nullptr) {
      co_await tell_further_partitions(base::TopicId(*uuid), folder);
      continue;
    }
    const auto stored = co_await job_->archive(folder + "0/").load();
    if (stored && stored->manifest.state == tier::State::kTakenOver) continue;
    if (CO_TRY(
            outcome_of(co_await tiering::has_only_manifests(job_->store(), folder, job_->limit()))))
      continue;
    if (stored && stored->version && stored->manifest.leader_epoch >= base::LeaderEpoch(0)) {
      job_->remark(
          word::kOrphaned, folder,
          fmt::format("it has records of a topic {0} whose id this cluster does not have: a "
                      "deleted one, one of another cluster with this id, which may be alive, or "
                      "one that is newer than the disks that this cluster has gone back to. Unless "
                      "it was deleted, `moldau tier restore --from {1} --topic {0}` brings it back",
                      stored->manifest.topic.view(), job_->node()->cluster_id()));
      continue;
    }
    job_->remark(word::kOrphaned, folder,
                 "it belongs to no topic of this cluster: to one that is being deleted, to a fork "
                 "or restore that has not ended, or to an earlier cluster with this id");
  }
  co_return Outcome<void>();
}

rt::Task<Outcome<void>> Check::run() {
  BackupFolder backup_folder = job_->backup_folder(job_->node()->cluster_id());
  CO_TRY(co_await backup_folder.list());
  const NewestBackup backup = CO_TRY(co_await own_backup(job_->node(), &backup_folder));
  for (const std::string& damage : backup.damaged) job_->alarm(word::kDamaged, "backup", damage);
  Goals all = tiered_partitions(*job_);
  if (!backup.backup && !all.empty()) {
    job_->alarm(word::kMissing, "backup",
                "the store has no backup of this cluster's metadata; run moldau tier sync");
  }
  job_->begin_phase("asking the leaders");
  co_await collect_leader_reports(job_, &all);
  check_restorable(*job_, all);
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
  CO_TRY(co_await check_debts(job_));
  if (job_->node()->object_stores().of(job_->loop()).keeps_versions()) {
    job_->remark(word::kNote, "versioning",
                 "the bucket keeps deleted records as older versions, which were not checked. They "
                 "stay until a lifecycle rule expires noncurrent versions");
  }
  if (!job_->request().topics.empty()) co_return Outcome<void>();
  co_return co_await check_other_folders();
}

}  // namespace

rt::Task<Outcome<void>> check_objects(Job* job) {
  if (tier_of(*job->node()).ownership().is_held) {
    job->alarm(word::kOwed, job->store()->url(), tiering::kHeldStore);
  }
  Check check(job);
  co_return co_await check.run();
}

}  // namespace moldau::backup
