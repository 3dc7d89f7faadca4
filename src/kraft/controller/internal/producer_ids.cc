// Two producers with one id lose records: a broker takes the batch of one for a repeat of the
// other's. So ids follow the clock, since a restored log lacks the blocks since its backup. And
// each cluster is ahead of the clock by its own distance, since producers move between linked
// clusters.
#include <algorithm>
#include <limits>
#include <utility>

#include "base/hash.h"
#include "config/era.h"
#include "controller/internal/decisions.h"
#include "controller/internal/eras.h"
#include "wire/membership_tags.h"

namespace moldau::controller {
namespace {

// No clock takes the ids much further, so half of them are left for counting.
constexpr std::int64_t kClockedIdMax = std::int64_t{1} << 62;
// In microseconds: two years, and two minutes.
constexpr std::int64_t kClockedIdStride = std::int64_t{1} << 46;
constexpr std::int64_t kClockedIdLeadMax = 120'000'000;
// With these the ids stay below 2^53, which readers of JSON keep exact, for 80 years.
constexpr std::uint64_t kFirstStridesMax = 64;

std::int64_t id_phase_of(std::string_view cluster_id) {
  base::Fnv64 hash;
  hash.add(cluster_id);
  return static_cast<std::int64_t>(hash.value() %
                                   std::uint64_t{kClockedIdStride / kProducerIdBlock}) *
         kProducerIdBlock;
}

// Ids that a wrong clock has taken ahead would only count on, and a restore would repeat them. So
// they follow the clock again, by whole strides ahead of it.
std::int64_t producer_id_by_clock(const View& view, const Context& context, std::int64_t next) {
  const base::Timestamp time = context.stamp_time();
  if (time <= base::Timestamp(0) || next >= kClockedIdMax) return 0;
  const std::int64_t id = std::min(
      kClockedIdMax, (std::min(time.value(), kClockedIdMax / kProducerIdBlock) * kProducerIdBlock) +
                         id_phase_of(view.settings.cluster_id));
  // Two clusters may have one cluster id.
  if (next == 0) {
    return id +
           (static_cast<std::int64_t>(context.chance.below(kFirstStridesMax)) * kClockedIdStride);
  }
  const std::int64_t lead = next - id - kClockedIdLeadMax;
  return lead <= 0 ? id : id + (((lead / kClockedIdStride) + 1) * kClockedIdStride);
}

}  // namespace

using wire::ErrorCode;

Decision<wire::AllocateProducerIdsResponse> allocate_producer_ids(
    const View& view, const Context& context, const wire::AllocateProducerIdsRequest& request) {
  Decision<wire::AllocateProducerIdsResponse> decision;
  const ApiError stale = view.check_broker_epoch(request.broker_id, request.broker_epoch);
  if (stale.failed()) {
    decision.response.error_code = stale.code;
    return decision;
  }
  const auto era =
      std::ranges::find(request.unknown_tags, wire::kEraChangeTag, &wire::UnknownTag::tag);
  if (era != request.unknown_tags.end()) {
    decision.response.error_code = change_era(view, era->bytes.text(), decision.records);
    return decision;
  }
  const auto lowest = wire::lowest_producer_id_in(request.unknown_tags);
  const std::int64_t next = std::max<std::int64_t>(
      {view.image().producer_ids().next.value(), lowest ? lowest->id.value() : 0, 0});
  const std::int64_t first = std::max(next, producer_id_by_clock(view, context, next));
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
