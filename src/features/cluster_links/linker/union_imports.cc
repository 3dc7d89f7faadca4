#include "linker/union_imports.h"

#include <algorithm>
#include <utility>

#include "base/planted.h"
#include "base/result.h"
#include "replication/partition_copies.h"
#include "wire/describe_producers_request.h"
#include "wire/describe_producers_response.h"
#include "wire/topic_entry.h"

namespace moldau::linker {
namespace {

constexpr std::size_t kScanBytes = std::size_t{1} << 20;
// A search that is further behind the log's end asks the time index where to go on.
constexpr std::int64_t kSearchGapMax = 10'000;
// The response lists all producers of each.
constexpr std::size_t kOriginQuestionsMax = 100;
// A peer whose last record has not come after so long may be lost, although its link remains.
constexpr std::int64_t kOnItsWayMsMax = 300'000;

// The highest end offset of the origin's batches that the log has ever had. links::take_all() keeps
// that batch, or an empty one in its place, among the origin's last two.
base::Offset reached_by(const logstate::ProducerState& producers, base::ProducerId origin) {
  base::Offset reached(0);
  const logstate::ProducerEntry* entry = producers.find(origin);
  for (std::size_t i = 0; entry != nullptr && i < entry->batch_count(); ++i) {
    const base::Sequence sequence = entry->batch(i).first_sequence();
    reached = std::max(reached, record::Origin::of(origin, entry->epoch, sequence).end);
  }
  return reached;
}

bool is_past_retention(const Pull& pull, const storage::Log& log, base::Timestamp time) {
  const std::int64_t retention = log.options().retention_time.count();
  return log.options().cleanup_delete && retention >= 0 && time >= base::Timestamp(0) &&
         pull.context->loop->time_bounds().earliest - time > retention;
}

bool lacks_former_origin(const Pull& pull, const storage::Log& log,
                         const wire::DescribeProducersResponse::ProducerState& there) {
  const base::ProducerId id = there.producer_id;
  const bool is_on_its_way = std::ranges::count(pull.target.peer_origins, id) > 0 &&
                             there.last_timestamp > pull.context->loop->wall_now() - kOnItsWayMsMax;
  if (!record::is_reserved(id) || id == record::kResetProducerId || id == pull.target.own_origin ||
      is_on_its_way || is_past_retention(pull, log, there.last_timestamp)) {
    return false;
  }
  const base::ProducerEpoch epoch(static_cast<std::int16_t>(there.producer_epoch));
  const logstate::ProducerEntry* entry = log.producers().find(id);
  if (entry != nullptr && entry->epoch == epoch && entry->last_sequence() == there.last_sequence)
    return false;
  // The last sequence is beyond the batch's end by its length, which errs towards reading again.
  return record::Origin::of(id, epoch, there.last_sequence).end > reached_by(log.producers(), id);
}

void take_origins(Pull& pull, const wire::DescribeProducersResponse::PartitionResponse& told) {
  const broker::Partition* partition = pull.writable();
  if (partition == nullptr || told.error_code != wire::ErrorCode::kNone) return;
  // A promoted mirror or a fork has records under two origins, so the ids prove nothing.
  const bool is_shared =
      pull.target.shared_end > base::Offset(0) || pull.target.dispute.fork_epoch > 0;
  const bool lacks = !is_shared && std::ranges::any_of(told.active_producers, [&](const auto& one) {
    return lacks_former_origin(pull, *partition->log(), one);
  });
  pull.origins = lacks ? Origins::kSomeMissing : Origins::kAll;
}

}  // namespace

rt::Task<Pulled<>> UnionImports::append_missing(broker::Partition* partition,
                                                links::Batches batches) {
  if (base::planted(base::PlantedBug::kNothingPassedOn)) {
    std::erase_if(batches, [](const auto& one) { return record::Origin::of(one.header()); });
  }
  const broker::Partition::Use use(*partition);
  storage::Log* log = partition->log();
  // Most of the log is read while clients write, and only the rest while they wait.
  CO_TRY(co_await drop_known(log, &batches));
  if (batches.empty()) co_return {};
  // Another link may bring the same batches meanwhile.
  co_await broker::Partition::Copies(*partition).wait_for_turn(partition->take_append_ticket());
  Pulled<> done = co_await drop_known(log, &batches);
  if (pull_->writable() != partition) done = try_again(kLeaderChanged);
  if (done) {
    std::map<base::ProducerId, base::Offset> reached;
    for (const record::BatchView& batch : batches) {
      const base::ProducerId id = origin_of(batch).id;
      if (!reached.contains(id)) reached[id] = reached_by(log->producers(), id);
    }
    auto taken = links::take_all(batches, pull_->import_parameters(*partition), std::move(reached),
                                 pull_->context->replicas->codec_contexts());
    done = taken ? pull_->append(*partition, std::move(taken->winners)) : halted(taken.error());
  }
  broker::Partition::Copies(*partition).end_turn();
  co_return done;
}

record::Origin UnionImports::origin_of(const record::BatchView& batch) const {
  return links::origin_of(batch.header(), pull_->target.peer_origin());
}

// The log may have such a batch under another origin.
bool UnionImports::is_shared(const record::BatchView& batch) const {
  const links::Dispute& dispute = pull_->target.dispute;
  return origin_of(batch).end <= pull_->target.shared_end ||
         (!record::Origin::of(batch.header()) &&
          batch.header().partition_leader_epoch.value() < dispute.fork_epoch);
}

// The source may have written such a batch in the place of one that it has lost.
bool UnionImports::is_disputed(const record::BatchView& batch) const {
  return !record::Origin::of(batch.header()) && !is_shared(batch) &&
         pull_->target.dispute.touches(batch.header());
}

bool UnionImports::may_have_had(const storage::Log& log, const record::BatchView& batch) const {
  const record::Origin origin = origin_of(batch);
  if (origin.id == pull_->target.own_origin) return true;
  if (base::planted(base::PlantedBug::kImportedTwice) && !record::Origin::of(batch.header()))
    return false;
  const links::Dispute& dispute = pull_->target.dispute;
  // After a rejoin, release 0.21.0 has appended lower offsets without an empty batch.
  return origin.end <= reached_by(log.producers(), origin.id) || is_shared(batch) ||
         (origin.end > dispute.from && origin.end <= dispute.upto) || is_disputed(batch);
}

// Regions delete expired records at different moments. Those must not arrive behind newer ones.
bool UnionImports::has_expired(const storage::Log& log, const record::BatchView& batch) const {
  return is_past_retention(*pull_, log, batch.header().max_timestamp) &&
         origin_of(batch).end <= reached_by(log.producers(), origin_of(batch).id) &&
         !is_disputed(batch);
}

rt::Task<Pulled<>> UnionImports::drop_known(storage::Log* log, links::Batches* batches) {
  if (pull_->writable() == nullptr) co_return try_again(kLeaderChanged);
  std::erase_if(*batches, [&](const record::BatchView& batch) { return has_expired(*log, batch); });
  std::map<base::ProducerId, links::Batches> doubted;
  for (const record::BatchView& batch : *batches) {
    if (may_have_had(*log, batch)) doubted[origin_of(batch).id].push_back(batch);
  }
  std::set<base::Offset> known;
  for (const auto& [id, wanted] : doubted) {
    CO_TRY(co_await search(log, id, &wanted));
    for (const record::BatchView& batch : wanted) {
      bool had = origins_[id].held.has(batch);
      if (!had) had = CO_TRY(co_await was_deleted(log, &batch));
      if (had) known.insert(batch.header().base_offset);
    }
  }
  std::erase_if(*batches,
                [&](const auto& one) { return known.contains(one.header().base_offset); });
  for (record::BatchView& batch : *batches) {
    const base::ProducerId id = origin_of(batch).id;
    if (!doubted.contains(id)) continue;
    auto part = origins_[id].held.lacking_part(batch, pull_->context->replicas->codec_contexts());
    if (!part) co_return halted(std::move(part.error()));
    batch = std::move(*part);
  }
  co_return {};
}

// Until the index has all that is wanted, or has reached the log's end.
rt::Task<Pulled<>> UnionImports::search(storage::Log* log, base::ProducerId id,
                                        const links::Batches* wanted) {
  links::HeldBatches& held = origins_[id].held;
  const bool shared = std::ranges::any_of(*wanted, [&](const auto& one) { return is_shared(one); });
  held.look_for(*wanted, shared ? base::kNoProducerId : id);
  const base::Offset end = log->end_offset();
  base::Timestamp oldest(INT64_MAX);
  for (const record::BatchView& batch : *wanted)
    oldest = std::min(oldest, batch.header().max_timestamp);
  if (end - held.scanned_to() > kSearchGapMax && oldest > base::Timestamp(0)) {
    const auto found = co_await log->offset_for_timestamp(oldest, end);
    if (!found) co_return try_again(found.error().message);
    held.skip_to(found->value_or(storage::FoundOffset{.offset = end}).offset, oldest);
  }
  for (auto missing = wanted->begin(); missing != wanted->end();) {
    if (held.has(*missing)) {
      ++missing;
    } else if (base::Offset at = held.scanned_to(); at < end) {
      const links::Batches read = CO_TRY(co_await read_own(pull_, log, &at, end, false));
      held.scan(read, at, pull_->target.own_origin);
    } else if (!held.rewind_for(*wanted)) {
      break;
    }
  }
  co_return {};
}

// Of a batch that the log lacks. A log deletes each origin's batches in the order of their arrival,
// so a batch behind the origin's first remaining one has never arrived.
rt::Task<Pulled<bool>> UnionImports::was_deleted(storage::Log* log,
                                                 const record::BatchView* batch) {
  const base::Offset start = log->log_start_offset();
  if (start == base::Offset(0) || is_disputed(*batch)) co_return false;
  const record::Origin origin = origin_of(*batch);
  if (origin.id == pull_->target.own_origin && origin.end <= start) co_return true;
  if (origin.end > reached_by(log->producers(), origin.id)) {
    co_return is_shared(*batch) && origin.id != pull_->target.peer_origin();
  }
  const logstate::ProducerEntry* entry = log->producers().find(origin.id);
  if (entry == nullptr || entry->last_batch() == nullptr ||
      entry->last_batch()->last_offset < start) {
    co_return true;
  }
  Origin& known = origins_[origin.id];
  if (known.start != start) CO_TRY(co_await find_deleted(log, origin.id));
  co_return origin.end <= (is_shared(*batch) ? known.first_end : known.deleted_end);
}

rt::Task<Pulled<>> UnionImports::find_deleted(storage::Log* log, base::ProducerId id) {
  const base::Offset start = log->log_start_offset();
  const base::Offset end = log->end_offset();
  // The origin's first batch, and the one behind it: that is empty if the first came late.
  links::Batches first;
  for (base::Offset at = start; first.size() < 2 && at < end;) {
    for (const record::BatchView& one : CO_TRY(co_await read_own(pull_, log, &at, end, false))) {
      if (first.size() == 1 || (first.empty() && one.header().producer_id == id))
        first.push_back(one);
    }
  }
  const auto empty = std::ranges::find_if(first, [&](const record::BatchView& one) {
    return one.header().producer_id == id && one.header().record_count == 0;
  });
  Origin& known = origins_[id];
  known.first_end = first.empty() ? base::Offset(INT64_MAX)
                                  : origin_of(empty == first.end() ? first.front() : *empty).end;
  known.deleted_end = known.first_end;
  // That batch may be the first to have come, from a region that had deleted the earlier ones.
  if (empty == first.end()) {
    const auto before = co_await log->producer_at_start(id);
    if (!before) co_return try_again(before.error().message);
    if (const auto& state = *before) known.deleted_end = reached_by(*state, id);
  }
  known.start = start;
  co_return {};
}

rt::Task<std::string> ask_for_origins(client::Channel* channel, const std::vector<PullRef>* pulls) {
  for (auto next = pulls->begin(); next != pulls->end();) {
    std::map<base::TopicPartition, PullRef> asking;
    wire::DescribeProducersRequest request;
    for (; next != pulls->end() && asking.size() < kOriginQuestionsMax; ++next) {
      if ((*next)->origins != Origins::kUnknown) continue;
      const PullTarget& target = (*next)->target;
      asking[{target.source_name, target.id.partition}] = *next;
      wire::entry_of_topic(request.topics, target.source_name)
          .partition_indexes.push_back(target.id.partition);
    }
    if (asking.empty()) break;
    const auto told = co_await channel->call<wire::DescribeProducersResponse>(std::move(request));
    if (!told) co_return "The source does not respond: " + told.error().message;
    for (const auto& topic : told->topics) {
      for (const auto& partition : topic.partitions) {
        const auto asked = asking.find({topic.name, partition.partition_index});
        if (asked != asking.end()) take_origins(*asked->second, partition);
      }
    }
  }
  co_return "";
}

rt::Task<Pulled<links::Batches>> read_own(const Pull* pull, storage::Log* log, base::Offset* from,
                                          base::Offset end, bool committed) {
  if (pull->writable() == nullptr) co_return try_again(kLeaderChanged);
  const base::Offset first = std::max(*from, log->log_start_offset());
  const std::uint64_t past = log->past_changes();
  const auto read =
      co_await log->read_committed({.from = first, .upto = end, .bytes_max = kScanBytes});
  if (!read) co_return try_again(read.error().message);
  // Only in a sound log does an empty read mean that compaction has taken the rest.
  if (log->failure() != nullptr) co_return try_again(log->failure()->message);
  if (log->past_changes() != past || log->end_offset() < end) co_return try_again(kLogChanged);
  auto batches = links::whole_batches(read->batches);
  if (!batches) co_return try_again("Its log here cannot be read.");
  if (committed) links::keep_committed(*batches, links::aborted_from(read->aborted));
  *from = read->next_offset > first ? read->next_offset : end;
  co_return std::move(*batches);
}

}  // namespace moldau::linker
