// A tagged field of our own. In a StageFork response it says which incarnation of the broker has
// the staged files, and for how long. The client repeats all receipts in its topic of CreateTopics,
// where the controller checks them. Pure; any loop.
#pragma once

#include <vector>

#include "wire/admin_tags.h"

namespace moldau::wire {

[[nodiscard]] inline UnknownTag fork_receipts_tag(const std::vector<ForkReceipt>& receipts) {
  return fork_receipts_body_tag({.receipts = receipts});
}

// Empty when the sender does not know the field.
[[nodiscard]] inline std::vector<ForkReceipt> fork_receipts_in(const UnknownTags& tags) {
  return fork_receipts_body_in(tags).value_or(ForkReceiptsBody()).receipts;
}

}  // namespace moldau::wire
