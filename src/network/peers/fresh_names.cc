#include "peers/fresh_names.h"

#include <algorithm>
#include <cstddef>

#include "rt/sleep.h"

namespace moldau::broker {
namespace {

constexpr base::Duration kNameRefreshInterval = std::chrono::seconds(1);
constexpr std::size_t kVoterNamesOfController = 3;

void refresh_next_name(rt::NameCache& names, const std::set<std::string>& hosts,
                       std::string& last) {
  if (hosts.empty()) return;
  const auto next = hosts.upper_bound(last);
  last = next == hosts.end() ? *hosts.begin() : *next;
  names.refresh_name(last);
}

}  // namespace

rt::Task<> keep_names_fresh(rt::Loop* loop, rt::NameCache* names, std::function<PeerHosts()> hosts,
                            rt::StopToken token) {
  std::string last_voter;
  std::string last_broker;
  while (co_await rt::sleep_for(*loop, kNameRefreshInterval, token)) {
    PeerHosts now = hosts();
    for (const std::string& voter : now.voters) now.brokers.erase(voter);
    const std::size_t voters =
        std::min(now.voters.size(), now.of_controller ? kVoterNamesOfController : 1);
    for (std::size_t i = 0; i < voters; ++i) refresh_next_name(*names, now.voters, last_voter);
    refresh_next_name(*names, now.brokers, last_broker);
  }
}

}  // namespace moldau::broker
