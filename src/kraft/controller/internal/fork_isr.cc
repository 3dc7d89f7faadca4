// Checks a fork's ticket and receipts against the registered brokers.
#include "controller/internal/fork_isr.h"

#include <algorithm>
#include <map>
#include <string>
#include <string_view>

#include "base/text.h"

namespace moldau::controller {
namespace {

// Why each of these brokers may have lost its staged files.
std::map<base::BrokerId, std::string_view> void_receipts(const View& view, const Context& context,
                                                         const ForkEvidence& evidence) {
  std::map<base::BrokerId, std::string_view> reasons;
  for (const wire::ForkReceipt& receipt : evidence.receipts) {
    const metadata::BrokerRegistration* broker = view.image().broker(receipt.broker);
    if (broker == nullptr) continue;
    if (broker->epoch != receipt.epoch) {
      reasons[receipt.broker] = "has restarted since it staged the records";
    } else if (context.wall_now >= receipt.expires) {
      reasons[receipt.broker] = "staged the records too long ago, or its clock is behind";
    }
  }
  return reasons;
}

}  // namespace

ApiError narrow_fork_isr(const View& view, const Context& context, const ForkEvidence& evidence,
                         const metadata::Minimum& minimum, std::vector<Assignment>& assignments) {
  for (const auto& [partition, broker] : evidence.ticket.lacking) {
    const auto index = static_cast<std::size_t>(partition.value());
    if (index < assignments.size()) std::erase(assignments[index].isr, broker);
  }
  const auto reasons = void_receipts(view, context, evidence);
  const metadata::RackOf racks = metadata::racks_in(view.image());
  for (std::size_t index = 0; index < assignments.size(); ++index) {
    Assignment& assignment = assignments[index];
    std::erase_if(assignment.isr, [&](base::BrokerId id) { return reasons.contains(id); });
    const metadata::Minimum needed = minimum.capped_at(assignment.replicas.size());
    if (metadata::can_commit(metadata::spread_of(assignment.isr, racks), needed)) continue;
    const std::string shortage = metadata::rack_shortage(assignment.isr, racks, needed);
    std::string message = "Partition " + std::to_string(index) + " of the fork would have " +
                          base::counted(assignment.isr.size(), "in-sync replica");
    message += shortage.empty() ? ", and needs " + std::to_string(needed.replicas) +
                                      " by its min.insync.replicas."
                                : " " + shortage + ".";
    for (const base::BrokerId id : assignment.replicas) {
      if (std::ranges::count(assignment.isr, id) > 0) continue;
      message += " Broker " + std::to_string(id.value()) + " ";
      message += reasons.contains(id) ? reasons.at(id) : "is down, or lacks the records";
      message += ".";
    }
    return {.code = wire::ErrorCode::kNotEnoughReplicas,
            .message = message + " Fork again when the source's replicas are in sync"};
  }
  return {};
}

}  // namespace moldau::controller
