// A tagged field of our own. In a StageFork response it says which incarnation of the broker has
// the staged files, and for how long. The client repeats all receipts in its topic of CreateTopics,
// where the controller checks them. Pure; any loop.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/endian.h"
#include "base/ids.h"
#include "base/time.h"
#include "wire/unknown_tag.h"

namespace moldau::wire {

// Frozen, as is the content: an INT32 and two INT64 for each receipt.
inline constexpr std::uint32_t kForkReceiptsTag = 19'845;
inline constexpr std::size_t kForkReceiptBytes = 20;

struct ForkReceipt {
  base::BrokerId broker;
  base::BrokerEpoch epoch;
  base::Timestamp expires;
};

[[nodiscard]] inline UnknownTag fork_receipts_tag(const std::vector<ForkReceipt>& receipts) {
  std::vector<std::byte> bytes(receipts.size() * kForkReceiptBytes);
  std::byte* at = bytes.data();
  for (const ForkReceipt& receipt : receipts) {
    base::store_be<std::int32_t>(at, receipt.broker.value());
    base::store_be<std::int64_t>(at + 4, receipt.epoch.value());
    base::store_be<std::int64_t>(at + 12, receipt.expires.value());
    at += kForkReceiptBytes;
  }
  return {.tag = kForkReceiptsTag, .bytes = base::SharedBytes::copy_of(base::Bytes(bytes))};
}

// Empty when the sender does not know the field.
[[nodiscard]] inline std::vector<ForkReceipt> fork_receipts_in(const UnknownTags& tags) {
  const auto found = std::ranges::find(tags, kForkReceiptsTag, &UnknownTag::tag);
  if (found == tags.end()) return {};
  std::vector<ForkReceipt> receipts(found->bytes.size() / kForkReceiptBytes);
  const std::byte* at = found->bytes.data();
  for (ForkReceipt& receipt : receipts) {
    receipt = {.broker = base::BrokerId(base::load_be<std::int32_t>(at)),
               .epoch = base::BrokerEpoch(base::load_be<std::int64_t>(at + 4)),
               .expires = base::Timestamp(base::load_be<std::int64_t>(at + 12))};
    at += kForkReceiptBytes;
  }
  return receipts;
}

}  // namespace moldau::wire
