// When a broker whose disk hangs is fenced. The controller decides, because only it knows whether
// the other brokers are any better off.
#include <algorithm>
#include <cstddef>
#include <set>

#include "controller/internal/decisions.h"

namespace moldau::controller {
namespace {

bool has_successor_among(const View& view, base::BrokerId broker,
                         const std::set<base::BrokerId>& others) {
  const auto is_other = [&](base::BrokerId id) { return others.contains(id); };
  for (const auto& [id, topic] : view.image().topics()) {
    for (const auto& [index, partition] : topic->partitions) {
      if (!partition.replicas.contains(broker)) continue;
      if (std::ranges::any_of(partition.isr, is_other) ||
          std::ranges::any_of(partition.eligible_leader_replicas, is_other)) {
        return true;
      }
    }
  }
  return false;
}

}  // namespace

bool is_fenced_for_disk(const View& view, const metadata::BrokerRegistration& broker) {
  const Sessions::Session* own = view.sessions.find(broker.id);
  if (own == nullptr || own->disk_stall < view.sessions.disk_stall_max()) return false;
  const base::Instant now = own->last_contact;
  std::set<base::BrokerId> active;
  std::set<base::BrokerId> well;
  std::size_t slow = 0;
  for (const auto& [id, other] : view.image().brokers()) {
    if (id == broker.id) continue;
    if (other.active()) active.insert(id);
    const Sessions::Session* session = view.sessions.find(id);
    if (session == nullptr || !session->heard) continue;
    if (now < session->slow_until) {
      ++slow;
    } else if (other.active() &&
               now - session->last_contact < view.sessions.timeout_of(*session) / 2) {
      well.insert(id);
    }
  }
  if (broker.fenced) return has_successor_among(view, broker.id, active);
  return well.size() > slow && has_successor_among(view, broker.id, well);
}

}  // namespace moldau::controller
