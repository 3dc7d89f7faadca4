#include <algorithm>
#include <limits>
#include <utility>

#include "config/era.h"
#include "controller/internal/decisions.h"
#include "controller/internal/eras.h"
#include "wire/tier_commands.h"

namespace moldau::controller {
namespace {

// No clock takes the ids much further, so half of them are left for counting.
constexpr std::int64_t kClockedIdMax = std::int64_t{1} << 62;
// In microseconds: two years, and two minutes.
constexpr std::int64_t kClockedIdStride = std::int64_t{1} << 46;
constexpr std::int64_t kClockedIdLeadMax = 120'000'000;

// Ids that a wrong clock has taken ahead would only count on, and a restore would repeat them. So
// they follow the clock again, by whole strides ahead of it.
std::int64_t producer_id_by_clock(base::Timestamp time, std::int64_t next) {
  if (time <= base::Timestamp(0) || next >= kClockedIdMax) return 0;
  const std::int64_t id =
      std::min(time.value(), kClockedIdMax / kProducerIdBlock) * kProducerIdBlock;
  const std::int64_t lead = next - id - kClockedIdLeadMax;
  return lead <= 0 ? id : id + (((lead / kClockedIdStride) + 1) * kClockedIdStride);
}

}  // namespace

using wire::ErrorCode;

Decision<wire::AllocateProducerIdsResponse> allocate_producer_ids(
    const View& view, const wire::AllocateProducerIdsRequest& request, base::Timestamp floor) {
  Decision<wire::AllocateProducerIdsResponse> decision;
  const ApiError stale = view.check_broker_epoch(request.broker_id, request.broker_epoch);
  if (stale.failed()) {
    decision.response.error_code = stale.code;
    return decision;
  }
  const auto era =
      std::ranges::find(request.unknown_tags, config::kEraChangeTag, &wire::UnknownTag::tag);
  if (era != request.unknown_tags.end()) {
    decision.response.error_code = change_era(view, era->bytes.text(), decision.records);
    return decision;
  }
  const std::int64_t next = view.image().producer_ids().next.value();
  const std::int64_t first =
      std::max<std::int64_t>({next, producer_id_by_clock(floor, next),
                              wire::lowest_producer_id_in(request.unknown_tags).value(), 0});
  if (first > std::numeric_limits<std::int64_t>::max() - kProducerIdBlock) {
    decision.response.error_code = ErrorCode::kUnknownServerError;
    return decision;
  }
  wire::ProducerIdsRecord record;
  record.broker_id = request.broker_id;
  record.broker_epoch = request.broker_epoch;
  record.next_producer_id = base::ProducerId(first + kProducerIdBlock);
  decision.records.push_back(view.record(std::move(record)));
  decision.response.producer_id_start = base::ProducerId(first);
  decision.response.producer_id_len = static_cast<std::int32_t>(kProducerIdBlock);
  return decision;
}

}  // namespace moldau::controller
