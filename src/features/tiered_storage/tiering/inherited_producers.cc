#include "tiering/inherited_producers.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/result.h"
#include "record/control.h"
#include "record/linked.h"

namespace moldau::tiering {
namespace {

// By the next epoch a coordinator tells the abort of a restore from the producer's earlier ones.
std::vector<record::StoredBatch> aborts_of(const logstate::ProducerState& producers,
                                           bool restored) {
  std::vector<record::StoredBatch> markers;
  for (const auto& [first, id] : producers.open_transactions()) {
    const logstate::ProducerEntry* producer = producers.find(id);
    const base::ProducerEpoch next(
        static_cast<std::int16_t>(std::min(producer->epoch.value() + 1, INT16_MAX)));
    markers.push_back(
        record::end_txn_batch({.committed = false,
                               .coordinator_epoch = std::max(producer->coordinator_epoch, 0),
                               .producer_id = id,
                               .producer_epoch = restored ? next : producer->epoch,
                               .timestamp = producer->last_timestamp}));
  }
  return markers;
}

bool has_had_transactions(const logstate::ProducerState& producers) {
  return std::ranges::any_of(producers.producers(), [](const auto& one) {
    return one.second.coordinator_epoch >= 0 || one.second.current_txn_first_offset.has_value();
  });
}

}  // namespace

rt::Task<Result<void>> settle_producers(rt::Loop* loop, storage::Log* log, const Facts* facts,
                                        Inheritance inheritance, rt::StopToken token) {
  const base::LeaderEpoch fork_epoch(facts->config->fork_epoch);
  if (fork_epoch <= base::LeaderEpoch(0) && !inheritance.all_in_store) co_return Result<void>();
  CO_TRY(of_log(co_await log->prepare()));
  const std::optional<base::LeaderEpoch> last = log->epoch_for_offset(log->end_offset() - 1);
  if (!last) co_return Result<void>();
  const bool forked = *last < fork_epoch;
  const bool new_era = config::begins_between(facts->era_epoch, *last, facts->epoch);
  // A mirror gets the markers from its source.
  const bool lost_markers = inheritance.all_in_store && (inheritance.just_begun || new_era) &&
                            facts->config->link.state == config::LinkState::kOpen;
  if (!forked && !lost_markers) co_return Result<void>();

  std::vector<record::StoredBatch> markers =
      aborts_of(log->producers(), forked && log->options().fork.inherits());
  if (!markers.empty()) loop->mark("inherited transaction aborted");
  const bool went_back = new_era || (inheritance.just_begun && inheritance.unnoticed);
  // A fork forgets or inherits all producers with its first own batch.
  if (!forked && went_back && has_had_transactions(log->producers())) {
    markers.push_back(record::end_txn_batch({.committed = true,
                                             .producer_id = record::kResetProducerId,
                                             .producer_epoch = record::kResetOfTransactions,
                                             .timestamp = loop->wall_now()}));
  }
  if (markers.empty()) co_return Result<void>();
  // Each replica of a fork writes the same bytes. Elsewhere another replica may have other batches
  // of the last epoch at these offsets.
  base::Offset offset = log->end_offset();
  for (record::StoredBatch& marker : markers) {
    marker.assign(offset, forked ? *last : facts->epoch);
    offset += 1;
  }
  CO_TRY(of_log(log->append_as_follower(std::move(markers))));
  co_return of_log(co_await log->wait_durable(log->end_offset(), token));
}

}  // namespace moldau::tiering
