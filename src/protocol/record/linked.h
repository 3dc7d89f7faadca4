// What links between clusters write into batch headers. Both uses take producer ids from a range
// that no cluster hands out and no client may use, so every Kafka reads such logs. Any loop.
#pragma once

#include <cstdint>
#include <optional>

#include "base/ids.h"
#include "base/time.h"
#include "record/batch.h"

namespace moldau::record {

// The upper 16 bits of each reserved id (frozen).
inline constexpr std::int64_t kReservedProducerBase = std::int64_t{0x7F4D} << 48;
inline constexpr std::int64_t kOriginMask = (std::int64_t{1} << 48) - 1;
// Its commit marker ends what the log knows of all producers before it. Two clusters may hand out
// the same producer ids, and a new batch must not be taken for the repetition of a copied one.
inline constexpr base::ProducerId kResetProducerId{kReservedProducerBase};
// With this epoch the marker concerns only the producers of transactions (frozen).
inline constexpr base::ProducerEpoch kResetOfTransactions{1};
// With this epoch a promotion has written it, and the new writer inherits the producers (frozen).
inline constexpr base::ProducerEpoch kResetByPromotion{2};

// Apache Kafka counts its producer ids from 0, as new clusters did before release 0.9.0. So another
// cluster may have given such an id to another producer.
[[nodiscard]] constexpr bool is_counted(base::ProducerId id) {
  return id.value() < (std::int64_t{1} << 40);
}

[[nodiscard]] constexpr bool is_reserved(base::ProducerId id) {
  return (id.value() & ~kOriginMask) == kReservedProducerBase;
}

// The header is enough: compaction may take the record.
[[nodiscard]] constexpr bool is_producer_reset(const BatchHeader& header) {
  return header.producer_id == kResetProducerId && header.attributes.control();
}

// Where a batch of a merged topic was written first. It stands in the place of producer id, epoch
// and sequence, so a log's producer state tells how far each origin has been imported.
struct Origin {
  base::ProducerId id;
  base::Offset end;  // of the batch there; 46 bits

  [[nodiscard]] static constexpr Origin of(base::ProducerId id, base::ProducerEpoch epoch,
                                           base::Sequence sequence) {
    return {.id = id, .end = base::Offset((std::int64_t{epoch.value()} << 31) | sequence.value())};
  }
  // Nothing for a batch that was written here.
  [[nodiscard]] static constexpr std::optional<Origin> of(const BatchHeader& header) {
    if (!is_reserved(header.producer_id) || header.attributes.control()) return std::nullopt;
    return of(header.producer_id, header.producer_epoch, header.base_sequence);
  }
  // The checksum has to be computed anew.
  constexpr void write_to(BatchHeader& header) const {
    header.producer_id = id;
    header.producer_epoch =
        base::ProducerEpoch(static_cast<std::int16_t>((end.value() >> 31) & 0x7FFF));
    header.base_sequence = base::Sequence(static_cast<std::int32_t>(end.value() & 0x7FFFFFFF));
    header.attributes.bits &= static_cast<std::uint16_t>(~BatchAttributes::kTransactionalBit);
  }
};

}  // namespace moldau::record
