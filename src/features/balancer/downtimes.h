// Downtimes remembers since when each broker has been down or active, and since when each log
// directory has been offline. It is kept only in the active controller's memory, so no time counts
// from before that controller became active. Pure.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "base/ids.h"
#include "base/time.h"
#include "metadata/image.h"

namespace moldau::balancer {

class Downtimes {
 public:
  struct Broker {
    bool active = false;
    base::BrokerEpoch epoch{-1};
    base::Instant since;
  };
  using Directory = std::pair<base::BrokerId, base::DirectoryId>;

  void observe_brokers(const metadata::Image& image, base::Instant now);
  // Like observe_brokers(), but also reads every partition, since only partitions name lost
  // directories and unregistered brokers. A lost directory does not count while its broker
  // `copies_again` what it held.
  void observe_all(const metadata::Image& image, base::Instant now,
                   const std::function<bool(base::BrokerId)>& copies_again);

  [[nodiscard]] const std::map<base::BrokerId, Broker>& brokers() const { return brokers_; }
  [[nodiscard]] const std::map<Directory, base::Instant>& offline_since() const { return offline_; }

 private:
  void discount_outage(const std::set<base::BrokerId>& holders, base::Instant now);

  std::map<base::BrokerId, Broker> brokers_;
  std::map<Directory, base::Instant> offline_;
  std::optional<base::Instant> outage_since_;
};

}  // namespace moldau::balancer
