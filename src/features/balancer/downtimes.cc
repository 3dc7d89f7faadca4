#include "balancer/downtimes.h"

#include <algorithm>

#include "metadata/replica_status.h"

namespace moldau::balancer {

void Downtimes::observe_brokers(const metadata::Image& image, base::Instant now) {
  for (const auto& [id, registration] : image.brokers()) {
    const Broker seen{.active = registration.active(), .epoch = registration.epoch, .since = now};
    Broker& known = brokers_.try_emplace(id, seen).first->second;
    // A broker that crashes in each start registers again and again, and stays down.
    if (seen.active != known.active || (seen.active && seen.epoch != known.epoch)) known = seen;
  }
  for (auto& [id, known] : brokers_) {
    if (known.active && image.broker(id) == nullptr) known = {.since = now};
  }
}

void Downtimes::observe_all(const metadata::Image& image, base::Instant now,
                            const std::function<bool(base::BrokerId)>& copies_again) {
  observe_brokers(image, now);
  std::set<base::BrokerId> holders;
  std::set<Directory> offline;
  for (const auto& [topic_id, topic] : image.topics()) {
    for (const auto& [index, partition] : topic->partitions) {
      for (const base::BrokerId id : partition.replicas) {
        const metadata::BrokerRegistration* broker = image.broker(id);
        const base::DirectoryId directory = partition.directory_of(id);
        holders.insert(id);
        if (broker != nullptr && metadata::place_of(*broker, directory) == metadata::Place::kLost) {
          offline.emplace(id, directory);
        }
      }
    }
  }
  std::erase_if(brokers_, [&](const auto& entry) {
    return image.broker(entry.first) == nullptr && !holders.contains(entry.first);
  });
  for (const base::BrokerId id : holders) brokers_.try_emplace(id, Broker{.since = now});
  discount_outage(holders, now);
  std::erase_if(offline, [&](const Directory& lost) { return copies_again(lost.first); });
  std::erase_if(offline_, [&](const auto& entry) { return !offline.contains(entry.first); });
  for (const Directory& directory : offline) offline_.try_emplace(directory, now);
}

// Brokers return from a large outage one by one. If its time counted, the later half would be dead
// as soon as the first half is back.
void Downtimes::discount_outage(const std::set<base::BrokerId>& holders, base::Instant now) {
  const auto down =
      std::ranges::count_if(holders, [this](base::BrokerId id) { return !brokers_.at(id).active; });
  if (down > 0 && down * 2 >= std::ssize(holders)) {
    outage_since_ = outage_since_.value_or(now);
  } else if (const auto began = std::exchange(outage_since_, std::nullopt)) {
    for (auto& [id, known] : brokers_) {
      if (!known.active) known.since = known.since + (now - std::max(known.since, *began));
    }
  }
}

}  // namespace moldau::balancer
