// NewestMetadata confirms errors that only the true leader may give. A client may have used a new
// leader through one entry, and then land on an entry that still takes the old one for the leader.
// That one lacks the newest records: its OFFSET_OUT_OF_RANGE would make a consumer reset itself,
// and its OUT_OF_ORDER_SEQUENCE_NUMBER would end a producer. One for each loop, used only there.
#pragma once

#include <cstdint>

#include "base/ids.h"
#include "metadata/image.h"
#include "replication/replication_services.h"
#include "rt/sync.h"
#include "rt/task.h"

namespace moldau::broker {
class ApiContext;
}

namespace moldau::broker::gateway {

class NewestMetadata {
 public:
  explicit NewestMetadata(ApiContext& shard);

  // An image with all that the controller had committed at the call; null when this node cannot be
  // sure of that. Callers that wait together share one request to the controller.
  rt::Task<ImagePtr> image();

 private:
  ApiContext* shard_;
  rt::Mutex asking_;
  std::uint64_t rounds_begun_ = 0;
  bool last_caught_up_ = false;
};

// Whether `node`, which was chosen by the image `routed`, still leads in that epoch in `newest`.
[[nodiscard]] bool still_leads(base::BrokerId node, const base::TopicIdPartition& id,
                               const metadata::Image& routed, const ImagePtr& newest);

}  // namespace moldau::broker::gateway
