// TopicTraffic counts, for each topic, what was written to and read from its partitions on one
// loop. A topic's totals outlast its partitions, because Prometheus takes a counter that falls for
// a restart. It keeps at most twice as many totals as the cluster has had topics. One loop.
#pragma once

#include <cstddef>
#include <map>
#include <memory>

#include "base/ids.h"
#include "metadata/image.h"
#include "server/request_stats.h"

namespace moldau::broker {

class TopicTraffic {
 public:
  using Totals = std::map<base::TopicId, std::shared_ptr<Traffic>>;

  // Returns the totals that a new partition of the topic adds to.
  [[nodiscard]] std::shared_ptr<Traffic> of(const base::TopicId& topic,
                                            const metadata::Image& image) {
    if (totals_.size() >= sweep_at_) {
      std::erase_if(totals_, [&](const auto& each) { return image.topic(each.first) == nullptr; });
      sweep_at_ = 2 * totals_.size();
    }
    std::shared_ptr<Traffic>& totals = totals_[topic];
    if (totals == nullptr) totals = std::make_shared<Traffic>();
    return totals;
  }
  // Some of these topics may have been deleted.
  [[nodiscard]] const Totals& all() const { return totals_; }

 private:
  Totals totals_;
  std::size_t sweep_at_ = 0;
};

}  // namespace moldau::broker
