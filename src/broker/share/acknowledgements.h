// The acknowledgement batches of a request, checked and cut into runs of one type. Pure.
// Source: KafkaApis.scala (validateAcknowledgementBatches, 4.4).
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "base/ids.h"
#include "share/offsets.h"

namespace moldau::share {

// Kafka's numbers (frozen).
enum class AckType : std::int8_t { kGap = 0, kAccept = 1, kRelease = 2, kReject = 3, kRenew = 4 };
inline constexpr std::size_t kAckTypes = 5;

struct Acknowledgement {
  Offsets offsets;
  AckType type = AckType::kAccept;

  friend bool operator==(const Acknowledgement&, const Acknowledgement&) = default;
};

// Appends the runs of a batch, which has one type for all offsets or one for each. False when it is
// malformed or out of order: INVALID_REQUEST.
[[nodiscard]] bool add_batch(std::vector<Acknowledgement>& runs, base::Offset first,
                             base::Offset last, std::span<const std::int8_t> types, bool may_renew);

}  // namespace moldau::share
