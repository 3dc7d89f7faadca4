#include "backup/lost_records.h"

#include <algorithm>

#include <fmt/core.h>

#include "apis/on_partition.h"
#include "backup/shortfall.h"
#include "record/placeholder.h"
#include "rt/call.h"
#include "storage/tier_access.h"
#include "tier_host/loop_tier.h"
#include "tiering/tiered_log.h"

namespace moldau::backup {
namespace {

// For one request.
constexpr std::size_t kScannedBytesMax = std::size_t{2} << 20;

void add_hole(Holes& holes, base::Offset from, base::Offset upto) {
  if (from >= upto) return;
  if (!holes.empty() && holes.back().upto == from) {
    holes.back().upto = upto;
  } else if (holes.size() < kFindingsMax) {
    holes.push_back({.from = from, .upto = upto});
  }
}

rt::Task<wire::ReportTierResponse> scan_on_loop(broker::ApiContext* shard,
                                                base::TopicIdPartition id, base::Offset from,
                                                bool with_batches) {
  const auto found = co_await broker::prepared_partition(*shard, id, base::kNoLeaderEpoch);
  if (!found) co_return {.error_code = found.error()};
  broker::Partition* partition = *found;
  const broker::Partition::Use use(*partition);
  storage::Log* log = partition->log();
  from = std::max(from, log->local_log_start_offset());
  const base::Offset upto = log->high_watermark();
  if (partition->remote_log() == nullptr || from >= upto) co_return {.scanned_upto = upto};
  const storage::TierAccess access(*log);
  const auto part =
      co_await access.read({.from = from, .upto = upto, .bytes_max = kScannedBytesMax});
  if (!part) co_return {.error_code = wire::ErrorCode::kKafkaStorageError};
  wire::ReportTierResponse response{
      .error_code = partition->check_read(base::kNoLeaderEpoch),
      .scanned_upto = part->batches.empty() ? upto : part->next_offset,
      .scanned_bytes = static_cast<std::int64_t>(part->batches.size())};
  if (response.error_code != wire::ErrorCode::kNone) co_return response;
  add_holes(part->batches.flatten(), from, response.holes);
  if (with_batches) response.scanned_batches = part->batches.flatten();
  // Another replica is about to lead, or to give the records back.
  if (!response.holes.empty() && log->lost_from() && !partition->replica()->is_sole()) {
    response.error_code = wire::ErrorCode::kKafkaStorageError;
  }
  co_return response;
}

rt::Task<wire::ReportTierResponse> note_loss(broker::ApiContext* shard, base::TopicIdPartition id,
                                             storage::OffsetRange range) {
  broker::Partition* partition = shard->partitions().find(id);
  tiering::TieredLog* tiered = partition == nullptr ? nullptr : broker::find_tiered_log(*partition);
  if (tiered == nullptr) co_return {.error_code = wire::ErrorCode::kReplicaNotAvailable};
  if (range.from < range.upto) tiered->schedule_repair(range);
  co_return {.partitions = {{.local_start_offset = tiered->status().local_start}}};
}

}  // namespace

void add_holes(const base::SharedBytes& batches, base::Offset from, Holes& holes) {
  record::BatchIterator iterator(batches);
  while (const auto batch = iterator.next().value_or(std::nullopt)) {
    const record::BatchHeader& header = batch->header();
    if (!record::is_placeholder(header)) continue;
    const bool replaces_marker = header.producer_id != base::kNoProducerId;
    add_hole(holes, std::max(from, header.base_offset + (replaces_marker ? 1 : 0)),
             header.next_offset());
  }
}

void report_holes(Job& job, const std::string& partition, const Holes& holes) {
  for (const auto& hole : holes) {
    job.alarm(word::kMissing, partition,
              fmt::format("offsets {} to {}: damage took them from a leader's disk, and the "
                          "manifest has no copy of them. Start the replicas that are down, and run "
                          "`moldau tier sync`. {}",
                          hole.from.value(), hole.upto.value() - 1,
                          how_to_give_up(partition, hole.from)));
  }
}

rt::Task<wire::ReportTierResponse> scan_log(broker::ApiContext* shard,
                                            wire::ReportTierRequest request) {
  const base::TopicIdPartition id{request.scan_topic, request.scan_partition};
  const broker::ImagePtr image = shard->image();
  const auto at = broker::locate(*shard, image->topic(id.topic_id),
                                 wire::ErrorCode::kUnknownTopicId, id.partition);
  if (!at) co_return {.error_code = at.error()};
  co_return co_await rt::call(
      shard->loop(), at->shard->loop(),
      request.lost_upto == base::kNoOffset
          ? scan_on_loop(at->shard, id, request.scan_from, request.with_batches)
          : note_loss(at->shard, id, {request.scan_from, request.lost_upto}));
}

rt::Task<std::map<base::BrokerId, base::Offset>> report_loss(Job* job, base::TopicIdPartition id,
                                                             storage::OffsetRange range) {
  std::map<base::BrokerId, base::Offset> starts;
  const broker::ImagePtr image = job->node()->image();
  const metadata::Partition* partition = image->partition(id);
  if (partition == nullptr) co_return starts;
  for (const base::BrokerId replica : partition->replicas) {
    starts[replica] = base::kNoOffset;
    const auto* known = image->broker(replica);
    if (known == nullptr || known->fenced) continue;
    const auto told = co_await ask_broker(job->node(), replica,
                                          {.scan_topic = id.topic_id,
                                           .scan_partition = id.partition,
                                           .scan_from = range.from,
                                           .lost_upto = range.upto});
    if (!told.partitions.empty()) starts[replica] = told.partitions.front().local_start_offset;
  }
  co_return starts;
}

rt::Task<> check_uncopied(Job* job, base::TopicIdPartition id, const Goal* goal, base::Offset from,
                          std::int64_t* bytes_left) {
  const PartitionReport& last = goal->last;
  // find_shortfall() tells of a partition that nobody serves.
  if (!last.known && last.local_start_offset == base::kNoOffset) co_return;
  from = std::max(from, last.start_offset);
  const auto unread = [&](std::string_view why) {
    return fmt::format("offsets {} to {} are not in the store, and were not read from the disk: {}",
                       from.value(), last.end_offset.value() - 1, why);
  };
  Holes holes;
  base::Instant deadline = job->loop().now() + job->patience();
  while (from < last.end_offset && !job->stopped()) {
    if (*bytes_left <= 0 && !job->request().read_all) {
      job->remark(word::kNotRead, goal->name, unread("--read-all reads them, too"));
      break;
    }
    const broker::ImagePtr image = job->node()->image();
    const metadata::Partition* partition = image->partition(id);
    if (partition == nullptr) co_return;
    wire::ReportTierResponse told{.error_code = wire::ErrorCode::kLeaderNotAvailable};
    if (partition->leader.value() >= 0) {
      told = co_await ask_broker(
          job->node(), partition->leader,
          {.scan_topic = id.topic_id, .scan_partition = id.partition, .scan_from = from});
    }
    const bool responded = told.error_code == wire::ErrorCode::kNone;
    if (responded && told.scanned_upto > from) {
      for (const auto& hole : told.holes) add_hole(holes, hole.from, hole.upto);
      from = told.scanned_upto;
      *bytes_left -= told.scanned_bytes;
      deadline = job->loop().now() + job->patience();
    } else if (!co_await job->pause(deadline)) {
      const std::string why =
          responded ? "its leader lacks them" : wire::to_string(told.error_code);
      job->alarm(word::kUnknown, goal->name, unread(why + "; see `moldau check`"));
      break;
    }
  }
  report_holes(*job, goal->name, holes);
}

}  // namespace moldau::backup
