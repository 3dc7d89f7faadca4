// Records that a manifest is about to give up may be the only copy of acknowledged ones. They
// become a topic of their own in the cluster's rescue folder, which no broker deletes, and which a
// restore takes for another cluster. The loop of the Tier.
#pragma once

#include "tiering/tier.h"

namespace moldau::tiering {

// Copies the objects with the offsets from `from` on, which lies in the manifest, and yields that
// topic's name. A repeated call goes on where the last one ended. Absent objects are left out.
[[nodiscard]] rt::Task<Result<base::TopicName>> rescue(Tier* tier, base::TopicIdPartition id,
                                                       tier::Manifest manifest, base::Offset from,
                                                       rt::StopToken token);

}  // namespace moldau::tiering
