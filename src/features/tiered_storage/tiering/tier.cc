#include "tiering/tier.h"

#include <algorithm>
#include <utility>

#include "base/planted.h"
#include "config/memory_budget.h"
#include "tier/names.h"
#include "tiering/era_gate.h"

namespace moldau::tiering {
namespace {

constexpr std::size_t kMiB = std::size_t{1} << 20;
// Partitions of a loop that use the store at one time, apart from reads.
constexpr std::size_t kVisitsAtOnce = 16;

}  // namespace

// A copy holds its batches twice for a moment.
Memory memory_for(const config::Layers& layers, std::size_t loops) {
  constexpr std::size_t kLoopBytesMax = 64 * kMiB;
  const auto share_of = [&](config::MemoryUse use) {
    const auto most = static_cast<std::int64_t>(kLoopBytesMax * loops);
    return static_cast<std::size_t>(config::limit_for(layers, use, most)) / loops;
  };
  const std::size_t share = share_of(config::MemoryUse::kTierCopies);
  const std::size_t copies = share < 16 * kMiB ? 1 : 2;
  return {.cache_bytes = std::max(share_of(config::MemoryUse::kTierDownloads), 3 * kMiB),
          .segment_bytes = std::clamp(share / 2 / copies, kMiB, tier::kSegmentBytes),
          .copies_at_once = copies};
}

Tier::Tier(rt::Loop& loop, Parts parts)
    : loop_(&loop),
      parts_(std::move(parts)),
      judged_(loop),
      visits_(loop, kVisitsAtOnce),
      copies_(loop, parts_.memory.copies_at_once),
      downloads_(loop, parts_.memory.cache_bytes, *parts_.fetch_pace) {
  trouble_.judged = parts_.store == nullptr;
  trouble_.reading = trouble_.judged
                         ? "this broker's tier is off: give it remote.log.storage.system.enable="
                           "true and the moldau.tier.* settings of the other brokers"
                         : "this broker has not reached the store yet";
  trouble_.writing = trouble_.reading;
  trouble_.ownership.barred = trouble_.reading;
  if (parts_.store != nullptr) gate_ = std::make_unique<EraGate>(*this, *parts_.store);
}

objects::Store& Tier::store() const {
  ASSERT(gate_ != nullptr);
  return *gate_;
}

Archive Tier::archive(const base::TopicIdPartition& id, objects::Limit limit) const {
  return {*loop_, store(), tier::partition_prefix(parts_.cluster_id, id), limit, trouble_.marker};
}

rt::Task<> Tier::wait_judged(base::Instant deadline, rt::StopToken token) {
  while (!trouble_.judged && loop_->now() < deadline && co_await judged_.wait(deadline, token)) {
  }
}

void Tier::update(config::TierSettings settings, Trouble trouble) {
  parts_.settings = std::move(settings);
  trouble_ = std::move(trouble);
  if (base::planted(base::PlantedBug::kCopyChangesStore) && trouble_.ownership.is_copy) {
    trouble_.writing = trouble_.reading;
  }
  has_compared_ = has_compared_ || (trouble_.reading.empty() && !trouble_.ownership.is_unread &&
                                    !trouble_.ownership.is_parting);
  judged_.notify_all();
}

}  // namespace moldau::tiering
