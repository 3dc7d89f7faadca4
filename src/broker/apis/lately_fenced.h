// LatelyFenced says which fenced brokers Metadata still lists for librdkafka. From 2.10 on that
// client hangs in send_offsets_to_transaction() when a group's coordinator leaves the list before
// it has asked for the next one. Apache Kafka lists a dead broker until its session ends, which
// leaves time to ask; here a dead broker is fenced within milliseconds. One loop.
#pragma once

#include <chrono>
#include <map>

#include "base/ids.h"
#include "base/time.h"
#include "metadata/image.h"

namespace moldau::broker {

class LatelyFenced {
 public:
  static constexpr base::Duration kListedFor = std::chrono::seconds(10);

  // The time of a broker counts from the first call that finds it fenced.
  void look(const metadata::Image& image, base::Instant now) {
    std::erase_if(since_, [&](const auto& each) {
      const metadata::BrokerRegistration* broker = image.broker(each.first);
      return broker == nullptr || !broker->fenced || broker->epoch != each.second.epoch;
    });
    for (const auto& [id, broker] : image.brokers()) {
      if (broker.fenced) since_.try_emplace(id, broker.epoch, now);
    }
  }
  [[nodiscard]] bool is_listed(base::BrokerId id, base::Instant now) const {
    const auto found = since_.find(id);
    return found != since_.end() && now < found->second.time + kListedFor;
  }

 private:
  struct Since {
    base::BrokerEpoch epoch;
    base::Instant time;
  };
  std::map<base::BrokerId, Since> since_;
};

}  // namespace moldau::broker
