// Sessions are what the active controller remembers about brokers' heartbeats: when each was last
// heard and how far it has read the metadata log. Soft state: it starts anew with each leadership,
// and every broker that is not fenced gets a whole session then. Bounded by the number of
// registered brokers. One owner, one loop. Source: BrokerHeartbeatManager.java,
// BrokerHeartbeatTracker.java (4.4).
#pragma once

#include <algorithm>
#include <map>
#include <optional>
#include <span>

#include "base/ids.h"
#include "base/time.h"

namespace moldau::controller {

class Sessions {
 public:
  struct Session {
    base::BrokerEpoch epoch{-1};
    base::Instant last_contact;
    base::Offset metadata_offset{-1};
    bool heard = false;     // not just assumed at the start of a leadership
    bool stopping = false;  // it wants to shut down
    bool own = false;       // it runs in this process, and lives as long as the controller does
    bool kafka = false;     // it runs Apache Kafka
    bool died = false;
    bool spared = false;    // since it was last heard
    bool extended = false;  // likewise
    base::Duration disk_stall{};
    base::Instant slow_until{};  // its disk counts as slow
  };

  Sessions(base::Duration timeout, base::Duration kafka_timeout)
      : timeout_(timeout), kafka_timeout_(kafka_timeout) {}

  void touch(base::BrokerId broker, const Session& heard);
  // Gives a broker that was never heard a whole session.
  void assume(base::BrokerId broker, base::BrokerEpoch epoch, bool kafka, base::Instant now);
  // Ends the session of this incarnation before its time.
  void end(base::BrokerId broker, base::BrokerEpoch epoch);
  // Leaves each session at least half the timeout, once between two heartbeats: a controller that
  // stalls again and again must still fence the dead.
  void spare(base::Instant now);
  // When most of these brokers are late together, the cause is likely one that they share, and
  // fencing would leave nobody to lead. Their sessions last three timeouts then.
  void extend_if_most_are_late(std::span<const base::BrokerId> unfenced, base::Instant now);
  void forget(base::BrokerId broker) { sessions_.erase(broker); }
  void clear() { sessions_.clear(); }

  [[nodiscard]] const Session* find(base::BrokerId broker) const [[clang::lifetimebound]];
  // Whether this incarnation was heard, or assumed to live, within the timeout.
  [[nodiscard]] bool valid(base::BrokerId broker, base::BrokerEpoch epoch, base::Instant now) const;
  [[nodiscard]] base::Instant expires_at(base::BrokerId broker) const;
  [[nodiscard]] base::Duration timeout_of(const Session& session) const {
    return session.kafka ? kafka_timeout_ : timeout_;
  }
  // A disk that stalls for so long hangs. From half of it on the disk is slow.
  [[nodiscard]] base::Duration disk_stall_max() const {
    return std::max<base::Duration>(timeout_, std::chrono::seconds(5));
  }

 private:
  base::Duration timeout_;
  base::Duration kafka_timeout_;
  std::map<base::BrokerId, Session> sessions_;
};

}  // namespace moldau::controller
