#include "balancer/downtimes.h"

#include <set>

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

void Downtimes::observe_all(const metadata::Image& image, base::Instant now) {
  observe_brokers(image, now);
  std::set<base::BrokerId> unregistered;
  std::set<Directory> offline;
  for (const auto& [topic_id, topic] : image.topics()) {
    for (const auto& [index, partition] : topic->partitions) {
      for (const base::BrokerId id : partition.replicas) {
        const metadata::BrokerRegistration* broker = image.broker(id);
        const base::DirectoryId directory = partition.directory_of(id);
        if (broker == nullptr) {
          unregistered.insert(id);
        } else if (metadata::place_of(*broker, directory) == metadata::Place::kLost) {
          offline.emplace(id, directory);
        }
      }
    }
  }
  std::erase_if(brokers_, [&](const auto& entry) {
    return image.broker(entry.first) == nullptr && !unregistered.contains(entry.first);
  });
  for (const base::BrokerId id : unregistered) brokers_.try_emplace(id, Broker{.since = now});
  std::erase_if(offline_, [&](const auto& entry) { return !offline.contains(entry.first); });
  for (const Directory& directory : offline) offline_.try_emplace(directory, now);
}

}  // namespace moldau::balancer
