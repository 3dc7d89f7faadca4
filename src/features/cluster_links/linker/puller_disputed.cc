// The part of Puller that keeps a merge from importing a disputed batch which its log has already.
#include <algorithm>
#include <iterator>
#include <utility>

#include "linker/puller.h"
#include "replication/partition_copies.h"

namespace moldau::linker {

rt::Task<bool> Puller::import_missing(PullRef pull, links::Batches batches) {
  links::Batches disputed;
  std::ranges::copy_if(batches, std::back_inserter(disputed), [&](const record::BatchView& batch) {
    return (pull->target.dispute.touches(batch.header()) ||
            batch.header().base_offset < pull->presumed) &&
           !record::Origin::of(batch.header());
  });
  if (disputed.empty()) {
    if (pull->cursor >= std::max(pull->target.dispute.upto, pull->presumed)) pull->held = {};
    co_return import_all(*pull, batches);
  }
  broker::Partition* partition = writable(*pull);
  ASSERT(partition != nullptr);
  const broker::Partition::Use use(*partition);
  links::HeldBatches held = std::exchange(pull->held, {});
  std::string problem = co_await find_held(pull, partition->log(), &disputed, &held);
  // Another link may bring the same batches, so the rest is read in the turn that appends.
  co_await broker::Partition::Copies(*partition).wait_for_turn(partition->take_append_ticket());
  if (problem.empty()) problem = co_await find_held(pull, partition->log(), &disputed, &held);
  bool imported = false;
  if (problem.empty() && writable(*pull) == partition) {
    std::erase_if(batches, [&](const record::BatchView& batch) { return held.has(batch); });
    pull->held = std::move(held);
    imported = import_all(*pull, batches);
  } else {
    retry(*pull, std::move(problem));
  }
  broker::Partition::Copies(*partition).end_turn();
  co_return imported;
}

// To where the log ends now. Yields the problem, if there is one.
rt::Task<std::string> Puller::find_held(PullRef pull, storage::Log* log,
                                        const links::Batches* wanted, links::HeldBatches* held) {
  const base::Offset end = log->end_offset();
  if (!held->covers(*wanted)) {
    const base::Timestamp since =
        held->begin(*wanted, std::max(pull->target.dispute.end(), pull->presumed));
    if (since > base::Timestamp(0)) {
      const auto found = co_await log->offset_for_timestamp(since, end);
      if (!found) co_return found.error().message;
      held->scan({}, found->value_or(storage::FoundOffset{.offset = end}).offset, *wanted);
    }
  }
  for (base::Offset at = held->scanned_to(); at < end;) {
    const auto batches = co_await read_own(pull, log, &at, end);
    if (!batches) co_return batches.error();
    held->scan(*batches, at, *wanted);
  }
  co_return "";
}

}  // namespace moldau::linker
