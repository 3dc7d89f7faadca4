// `moldau tier give-up`: lets readers pass over offsets that neither the store nor a replica has.
#include <algorithm>
#include <utility>

#include <fmt/core.h>

#include "backup/job.h"
#include "backup/lost_records.h"
#include "backup/reports.h"
#include "backup/restore_orphans.h"
#include "base/result.h"
#include "config/protection.h"
#include "metadata/deletion_debts.h"
#include "tier/names.h"
#include "tiering/debts.h"
#include "tiering/lost_objects.h"

namespace moldau::backup {
namespace {

struct LostPlace {
  base::TopicIdPartition id;
  base::BrokerId leader;
  std::string name;
};

constexpr const char* kNothingLost =
    "the store has lost nothing at that offset; see `moldau tier check`";

void tell_given_up(Job& job, const LostPlace& place, storage::OffsetRange range) {
  const std::string offsets =
      fmt::format("offsets {} to {}", range.from.value(), range.upto.value() - 1);
  if (job.request().execute) job.audit("gave up the " + offsets + " of " + place.name);
  job.remark(word::kGiveUp, place.name,
             offsets +
                 ". Without them, a key whose last record was there has its older value again, and "
                 "a transaction can lack records");
}

rt::Task<Outcome<tiering::LocalTail>> read_local_tail(Job* job, LostPlace place,
                                                      storage::OffsetRange range) {
  base::ByteChain batches;
  for (base::Offset from = range.from; from < range.upto;) {
    auto told = co_await ask_broker(job->node(), place.leader,
                                    {.scan_topic = place.id.topic_id,
                                     .scan_partition = place.id.partition,
                                     .scan_from = from,
                                     .with_batches = true});
    if (told.error_code != wire::ErrorCode::kNone || told.scanned_upto <= from) {
      co_return std::unexpected("the leader cannot read its part of them; see `moldau check`");
    }
    batches.append(std::move(told.scanned_batches));
    from = told.scanned_upto;
  }
  tiering::LocalTail tail{.batches = batches.flatten()};
  // After a trim, a log can start inside a batch.
  if (const auto first = record::BatchView::parse(tail.batches))
    tail.from = first->header().base_offset;
  co_return tail;
}

// Yields the leader's local start, unless a replica may have records of the range that would go.
rt::Task<Outcome<base::Offset>> ask_replicas(Job* job, LostPlace place,
                                             storage::OffsetRange range) {
  const auto starts = co_await report_loss(job, place.id, range);
  if (!starts.contains(place.leader)) co_return std::unexpected("it has no leader");
  const base::Offset local = starts.at(place.leader);
  for (const auto& [replica, start] : starts) {
    if (start == base::kNoOffset) {
      co_return std::unexpected(
          fmt::format("broker {} may have the records, and is down. Start it or move its replica",
                      replica.value()));
    }
    if (range.from < range.upto && (start <= range.from || start < std::min(local, range.upto))) {
      co_return std::unexpected(fmt::format(
          "broker {} has the offsets from {} on. Let it lead, and run `moldau tier sync`",
          replica.value(), start.value()));
    }
  }
  co_return local;
}

// Readers already pass over a gap, and over what damage has taken before the copy. A mark on the
// nearest segment ends the alarm, and changes no record. False after a race with the leader.
rt::Task<Outcome<bool>> accept_skipped(Job* job, LostPlace place, const tiering::Archive* archive,
                                       tiering::Stored stored, base::Offset at) {
  tier::Manifest& manifest = stored.manifest;
  if (manifest.segments.empty() || at >= manifest.end) co_return false;
  tier::Segment segment = CO_TRY(outcome_of(co_await archive->segment_at(&manifest, at)))
                              .value_or(manifest.segments.back());
  Holes holes;
  if (at < segment.id.base) holes.push_back({.from = at, .upto = segment.id.base});
  if (at >= segment.end()) holes.push_back({.from = at, .upto = manifest.end});
  for (std::size_t i = 0; i < segment.chunks.size(); ++i) {
    add_holes(CO_TRY(outcome_of(co_await archive->read_chunk(segment, i))), manifest.start, holes);
  }
  if (holes.empty()) co_return std::unexpected(kNothingLost);
  if (job->request().execute) {
    segment.merges = tier::kGivenUp;
    CO_TRY(outcome_of(co_await archive->replace(&manifest, segment, base::Timestamp(0))));
    auto done = co_await archive->commit(std::move(stored));
    if (!done && done.error().kind == objects::Error::Kind::kConditionFailed) co_return false;
    CO_TRY(outcome_of(std::move(done)));
  }
  for (const auto& hole : holes) tell_given_up(*job, place, {hole.from, hole.upto});
  co_return true;
}

// Replaces the manifest by one that names no object, and starts at the offset.
rt::Task<Outcome<tiering::Stored>> commit_empty(Job* job, LostPlace place,
                                                const tiering::Archive* archive,
                                                tiering::Stored stored, base::Offset start) {
  const broker::ImagePtr image = job->node()->image();
  const metadata::Topic* topic = image->topic(place.id.topic_id);
  if (topic == nullptr) co_return std::unexpected("its topic is deleted");
  stored.manifest = {.leader_epoch = image->partition(place.id)->leader_epoch,
                     .topic = topic->name,
                     .partitions = static_cast<std::int32_t>(topic->partitions.size()),
                     .start = start,
                     .end = start};
  tiering::raise_switches(stored.manifest,
                          metadata::tier_switches(*image, place.id.topic_id).value_or(0));
  co_return outcome_of(co_await archive->commit(std::move(stored)));
}

// No leader replaces a manifest that is lost, because it may be put back. The new one begins where
// the leader's disk does, and the leader then deletes the orphans below that.
rt::Task<Outcome<bool>> replace_manifest(Job* job, LostPlace place, const tiering::Archive* archive,
                                         tiering::Stored stored, base::Offset local) {
  CO_TRY(co_await ask_replicas(job, place, {base::Offset(0), local}));
  if (job->request().execute) {
    CO_TRY(co_await gather_own_orphans(job, place.id));
    CO_TRY(co_await commit_empty(job, place, archive, std::move(stored), local));
    job->audit("gave up the manifest of " + place.name);
  }
  job->remark(
      word::kGiveUp, place.name,
      fmt::format(
          "its manifest. The partition keeps only what its leader's disk has, from offset {} on, "
          "and gives out any later offsets again. First --execute copies the records of all its "
          "objects to the rescue folder, from which `moldau tier restore --from {}` makes a topic",
          local.value(), tier::rescue_folder(job->node()->cluster_id())));
  co_return true;
}

// The store has gone back to before the tier was turned off and on, so the manifest in use is lost.
// The objects of the earlier one may have records that the topic has kept. They become orphans
// first, so that the rescue folder gets those.
rt::Task<Outcome<bool>> replace_earlier_tier(Job* job, LostPlace place,
                                             const tiering::Archive* archive,
                                             tiering::Stored stored, base::Offset local) {
  PartitionReports leaders = co_await ask_leaders(job->node(), {place.id.topic_id}, false);
  const base::Offset start = leaders[place.id].start_offset;
  if (start < base::Offset(0)) co_return std::unexpected("it has no leader");
  if (start >= local) co_return std::unexpected(kNothingLost);
  CO_TRY(co_await ask_replicas(job, place, {base::Offset(0), local}));
  if (job->request().execute) {
    stored = CO_TRY(co_await commit_empty(job, place, archive, std::move(stored), start));
  }
  co_return co_await replace_manifest(job, place, archive, std::move(stored), local);
}

// Such a topic refuses every trim.
bool is_protected(const Job& job, const LostPlace& place) {
  const broker::ImagePtr image = job.node()->image();
  const metadata::Topic* topic = image->topic(place.id.topic_id);
  return topic != nullptr &&
         config::protection_of(image->configs(metadata::ResourceType::kTopic, topic->name.view()))
             .is_protected();
}

// False when the leader has changed the manifest meanwhile.
rt::Task<Outcome<bool>> try_to_give_up(Job* job, LostPlace place) {
  const std::string& cluster = job->node()->cluster_id();
  const tiering::Archive archive = job->archive(tier::partition_prefix(cluster, place.id));
  const base::Offset local = CO_TRY(co_await ask_replicas(job, place, {}));
  const tiering::Stored stored = CO_TRY(outcome_of(co_await load_unless_damaged(job, &archive)));
  const tier::Manifest& manifest = stored.manifest;
  const base::Offset at = std::max(job->request().offset, manifest.start);
  const storage::OffsetRange range{at, at < manifest.end ? manifest.end : local};
  const auto switches = metadata::tier_switches(*job->node()->image(), place.id.topic_id);
  if (manifest.state == tier::State::kOff ||
      (!is_lost(manifest) && tiering::is_of_removed_tier(manifest, switches.value_or(0)))) {
    co_return co_await replace_earlier_tier(job, place, &archive, stored, local);
  }
  if (manifest.state != tier::State::kLive)
    co_return std::unexpected("its manifest is not in use; see `moldau tier check`");
  const bool has_only_orphans =
      manifest.segments.empty() &&
      !CO_TRY(outcome_of(co_await unnamed_segments(&archive, manifest))).empty();
  if (is_lost(manifest) && (stored.version || has_only_orphans ||
                            !CO_TRY(outcome_of(co_await tiering::has_only_manifests(
                                job->store(), archive.prefix(), job->limit()))))) {
    co_return co_await replace_manifest(job, place, &archive, stored, local);
  }
  if (range.from >= range.upto) co_return std::unexpected(kNothingLost);
  if (manifest.segments.empty() && is_protected(*job, place)) {
    co_return co_await replace_manifest(job, place, &archive, stored, local);
  }
  // Only a trim helps here, and that would delete what replicas and orphans have.
  if (manifest.segments.empty())
    CO_TRY(co_await ask_replicas(job, place, {manifest.start, range.upto}));
  if (has_only_orphans) {
    if (!job->request().execute) {
      co_return std::unexpected(
          "its folder has objects that no manifest names. Put the manifest back. Else --execute "
          "must first copy them all to the rescue folder");
    }
    CO_TRY(co_await gather_own_orphans(job, place.id));
    job->remark(word::kOrphaned, place.name, how_to_restore_orphans(cluster));
  }
  auto lost = CO_TRY(outcome_of(co_await tiering::give_up(&archive, range, false)));
  const auto segment = (co_await archive.segment_at(&manifest, at)).value_or(std::nullopt);
  tiering::LocalTail tail;
  if (lost.empty()) {
    if (!segment || co_await archive.read_index(*segment))
      co_return co_await accept_skipped(job, place, &archive, stored, at);
  } else {
    const base::Offset upto = lost.back().upto;
    tail.from = CO_TRY(co_await ask_replicas(job, place, {lost.front().from, upto}));
    if (segment) tail = CO_TRY(co_await read_local_tail(job, place, {tail.from, upto}));
  }
  auto done = co_await tiering::give_up(&archive, range, job->request().execute, std::move(tail));
  if (!done && done.error().kind == objects::Error::Kind::kConditionFailed) co_return false;
  lost = CO_TRY(outcome_of(std::move(done)));
  if (lost.empty())
    job->remark(word::kGiveUp, place.name,
                "no record is lost, and --execute writes the object anew");
  for (const storage::OffsetRange& one : lost) tell_given_up(*job, place, one);
  if (!segment && at < manifest.end) {
    job->remark(word::kOrphaned, place.name,
                "the segments of the lost page may be intact: " + how_to_restore_orphans(cluster) +
                    ". After --execute, run `moldau tier check` again");
  }
  co_return true;
}

}  // namespace

rt::Task<Outcome<void>> give_up_range(Job* job) {
  job->begin_phase("looking for copies of the records");
  CO_TRY(co_await job->check_may_delete());
  const Goals goals = tiered_partitions(*job);
  const auto goal = std::ranges::find(goals, job->request().partition,
                                      [](const auto& one) { return one.first.partition; });
  if (goal == goals.end())
    co_return std::unexpected("the topic is not tiered, or has no such partition");
  const LostPlace place{.id = goal->first,
                        .leader = job->node()->image()->partition(goal->first)->leader,
                        .name = goal->second.name};
  const base::Instant deadline = job->loop().now() + job->patience();
  do {
    const Outcome<bool> done = co_await try_to_give_up(job, place);
    if (!done) job->alarm(word::kStore, place.name, done.error());
    if (done.value_or(true)) co_return Outcome<void>();
  } while (co_await job->pause(deadline));
  co_return std::unexpected(
      "the leader has changed the manifest again and again; repeat the command");
}

}  // namespace moldau::backup
