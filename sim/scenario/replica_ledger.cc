#include "sim/scenario/replica_ledger.h"

#include <iterator>

#include <fmt/core.h>

namespace moldau::sim {
namespace {

std::string held_text(base::BrokerId holder, const HeldBatch& batch) {
  return fmt::format("broker {} has offsets {} to {} of epoch {} with checksum {:08x}",
                     holder.value(), batch.base.value(), batch.next.value() - 1,
                     batch.epoch.value(), batch.crc);
}

}  // namespace

bool ReplicaLedger::leads(base::BrokerId leader, base::LeaderEpoch epoch) {
  const auto [at, fresh] = leaders_.emplace(epoch, leader);
  if (at->second != leader) {
    problem(fmt::format("epoch {} has two leaders, {} and {}", epoch.value(), at->second.value(),
                        leader.value()));
  }
  return fresh && at != leaders_.begin() && std::next(at) == leaders_.end() &&
         std::prev(at)->second != leader;
}

void ReplicaLedger::holds(base::BrokerId replica, std::span<const HeldBatch> committed,
                          bool dense) {
  const HeldBatch* before = nullptr;
  for (const HeldBatch& batch : committed) {
    if (dense && before != nullptr && before->next != batch.base) {
      problem(fmt::format("broker {} has offset {} where {} comes next", replica.value(),
                          batch.base.value(), before->next.value()));
      return;
    }
    before = &batch;
    // The one that begins last below this one's end is the only one that it can overlap last.
    const auto above = committed_.lower_bound(batch.next);
    if (above == committed_.begin() || std::prev(above)->second.batch.next <= batch.base) {
      committed_.emplace_hint(above, batch.base, Known{.batch = batch, .holder = replica});
      continue;
    }
    const Known& known = std::prev(above)->second;
    if (known.batch == batch) continue;
    problem("committed records differ: " + held_text(known.holder, known.batch) + ", " +
            held_text(replica, batch));
    return;
  }
}

void ReplicaLedger::in_sync(base::BrokerId replica, base::Offset durable_end,
                            base::Offset high_watermark) {
  if (durable_end >= high_watermark) return;
  problem(fmt::format("records up to {} are committed, and in-sync replica {} has synced up to {}",
                      high_watermark.value(), replica.value(), durable_end.value()));
}

}  // namespace moldau::sim
