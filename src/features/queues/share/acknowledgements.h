// The acknowledgement batches of a request, checked and cut into runs of one type. Pure.
// Source: KafkaApis.scala (validateAcknowledgementBatches, 4.4).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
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

// Of one partition in one request. Far above the records that a member can have locked.
inline constexpr std::size_t kAckRunsMax = std::size_t{1} << 18;

// As the request has it, where an offset takes a byte. A run takes 24.
struct AckBatch {
  base::Offset first;
  base::Offset last;
  std::span<const std::int8_t> types;
  bool may_renew = false;
};

// Nothing unless add_batch() takes them all.
[[nodiscard]] std::optional<std::vector<Acknowledgement>> runs_of(
    std::span<const AckBatch> batches);

// Appends the runs of a batch, which has one type for all offsets or one for each. False when it is
// malformed, out of order or beyond kAckRunsMax: INVALID_REQUEST.
[[nodiscard]] bool add_batch(std::vector<Acknowledgement>& runs, base::Offset first,
                             base::Offset last, std::span<const std::int8_t> types, bool may_renew);

}  // namespace moldau::share
