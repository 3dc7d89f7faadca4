// The part of Puller that finds the open transactions of a mirror which compaction has removed from
// its source. A marker stays as long as a batch of its transaction, so only theirs can be missing.
#include <algorithm>
#include <utility>

#include "linker/puller.h"

namespace moldau::linker {
namespace {

constexpr std::int32_t kPurgedSearchBytes = 1 << 20;

// Whether the source has a batch of the producer, from the request's offset on and below `upto`.
// Nothing on any trouble.
rt::Task<std::optional<bool>> has_batch_of(std::shared_ptr<client::Channel> channel,
                                           wire::FetchRequest request, std::int16_t version,
                                           base::ProducerId producer, base::Offset upto) {
  base::Offset& from = request.topics.front().partitions.front().fetch_offset;
  while (from < upto) {
    const auto batches = batches_in(
        co_await channel->call<wire::FetchResponse>(wire::FetchRequest(request), version));
    if (!batches || batches->empty() || batches->back().header().next_offset() <= from) {
      co_return std::nullopt;
    }
    for (const record::BatchView& batch : *batches) {
      if (batch.header().base_offset >= upto) break;
      // A placeholder does not count: whatever it has replaced, it keeps no marker at the source.
      if (batch.header().producer_id == producer) co_return true;
    }
    from = batches->back().header().next_offset();
  }
  co_return false;
}

}  // namespace

// The source is asked after the fetch: a marker that it still needs now was there then.
rt::Task<std::optional<std::set<base::ProducerId>>> Puller::find_purged(
    PullRef pull, const links::Batches* batches, base::Offset source_start) {
  std::set<base::ProducerId> purged;
  const base::Offset end = pull->cursor;
  if (end >= pull->target.stored.note.compaction_accepted().to ||
      !links::has_holes(*batches, end)) {
    co_return purged;
  }
  const broker::Partition* partition = writable(*pull);
  const std::shared_ptr<client::Channel> channel = pull->channel.lock();
  if (partition == nullptr || channel == nullptr) co_return std::nullopt;
  // A skipped gap aborts them all.
  if (partition->log()->end_offset() != end) co_return purged;
  const std::int16_t newest =
      pull->target.source_id.is_zero() ? kFetchByNameVersion : wire::FetchRequest::kStableVersion;
  const std::int16_t version =
      channel->common_version(wire::ApiKey::kFetch, wire::FetchRequest::kMinVersion, newest)
          .value_or(newest);
  wire::FetchRequest request = request_for({pull}, *channel, version);
  auto& asked = request.topics.front().partitions.front();
  asked.last_fetched_epoch = base::kNoLeaderEpoch;
  asked.partition_max_bytes = kPurgedSearchBytes;
  const auto open = partition->log()->producers().open_transactions();
  for (const auto& [began, producer] : open) {
    asked.fetch_offset = std::max(began, source_start);
    const std::optional<bool> has = co_await has_batch_of(channel, request, version, producer, end);
    if (!has) co_return std::nullopt;
    if (!*has) purged.insert(producer);
  }
  if (pull->cursor != end || link_.paused()) co_return std::nullopt;
  co_return purged;
}

}  // namespace moldau::linker
