// What replication needs of its node. The node implements it, so that no module below the node has
// to know the node's class. Each method says from which loop it may be called.
#pragma once

#include <memory>

#include "base/ids.h"
#include "config/broker_config.h"
#include "metadata/image.h"
#include "peers/controller_channel.h"
#include "peers/peer_security.h"
#include "replication/throttle.h"
#include "rt/loop.h"
#include "rt/published_to_loops.h"
#include "storage/storage.h"

namespace moldau::objects {
class Stores;
}

namespace moldau::broker {

using ImagePtr = std::shared_ptr<const metadata::Image>;

class ReplicationServices {
 public:
  // The following may be called on any loop.
  [[nodiscard]] virtual const config::BrokerConfig& config() const = 0;
  [[nodiscard]] virtual rt::Loops loops() const = 0;
  [[nodiscard]] virtual const rt::PublishedToLoops<metadata::Image>& images() const = 0;
  [[nodiscard]] ImagePtr image() const { return images().load(); }
  [[nodiscard]] virtual ReplicationThrottles& throttles() = 0;
  [[nodiscard]] virtual const PeerSecurity& peer_security() const = 0;
  [[nodiscard]] virtual objects::Stores& object_stores() = 0;
  // May be called once storage is open.
  [[nodiscard]] virtual storage::Storage& storage() const = 0;
  [[nodiscard]] rt::Loop& loop0() const { return *loops().front(); }
  [[nodiscard]] base::BrokerId node_id() const { return config().node_id; }

  // The following may be called on loop 0 only, once the broker has registered.
  [[nodiscard]] virtual base::BrokerEpoch broker_epoch() const = 0;
  [[nodiscard]] virtual ControllerChannel& alter_partition_channel() = 0;
  // Reports to the controller that the replica lies in that directory.
  virtual void assign_directory(const base::TopicIdPartition& id,
                                const base::DirectoryId& directory) = 0;

 protected:
  ~ReplicationServices() = default;
};

}  // namespace moldau::broker
