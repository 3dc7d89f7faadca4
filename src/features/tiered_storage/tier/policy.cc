#include "tier/policy.h"

#include <algorithm>
#include <utility>

namespace moldau::tier {
namespace {

// Two logs that have a batch of one epoch at one offset are equal up to there.
base::Offset end_by_epochs(const Manifest& manifest, std::span<const logstate::EpochEntry> epochs,
                           base::Offset log_end) {
  base::Offset stored_end = manifest.end;
  for (auto at = manifest.epochs.rbegin(); at != manifest.epochs.rend(); ++at) {
    const auto own = std::ranges::find(epochs, at->epoch, &logstate::EpochEntry::epoch);
    if (own != epochs.end()) {
      return std::min(stored_end, own + 1 == epochs.end() ? log_end : (own + 1)->start_offset);
    }
    stored_end = at->start_offset;
  }
  const bool comparable = !epochs.empty() && !manifest.epochs.empty();
  return std::min(manifest.end, comparable ? epochs.front().start_offset : log_end);
}

}  // namespace

base::Offset common_end(const Manifest& manifest, std::span<const logstate::EpochEntry> epochs,
                        base::Offset log_end) {
  const base::Offset common = end_by_epochs(manifest, epochs, log_end);
  if (manifest.segments.empty()) return common;
  // A give-up fills a gap without knowing its epochs. The placeholders have no time, and they end
  // the transactions that were open before the gap, so no leader may cut them off.
  const Segment& last = manifest.segments.back();
  const bool is_filler = last.merges == kGivenUp && last.max_timestamp() < base::Timestamp(0);
  return is_filler && common >= last.id.base ? std::min(manifest.end, log_end) : common;
}

bool is_last_copy(const ObjectId& orphan, std::span<const logstate::EpochEntry> epochs,
                  base::Offset log_end) {
  const auto later =
      std::ranges::upper_bound(epochs, orphan.writer, {}, &logstate::EpochEntry::epoch);
  return orphan.base >= (later == epochs.end() ? log_end : later->start_offset);
}

CopyPlan plan_copy(const CopyRules& rules, const CopyFacts& facts) {
  const CopyPlan all{.all_upto = facts.stable, .full_upto = facts.stable};
  const bool lags = rules.lag_ms > 0 && rules.lag_bytes > 0;
  if (facts.wanted > facts.copied) return all;
  if (lags) {
    const bool reached = facts.behind_ms >= rules.lag_ms ||
                         std::cmp_greater_equal(facts.uncopied_bytes, rules.lag_bytes);
    return reached ? all : CopyPlan{.all_upto = facts.copied, .full_upto = facts.copied};
  }
  // A clock that was set back must not stop the copying.
  if (facts.since_synced_ms >= rules.sync_ms || facts.since_synced_ms < 0) return all;
  const base::Offset closed =
      facts.closed <= facts.stable ? std::max(facts.closed, facts.copied) : facts.copied;
  const bool fills = facts.uncopied_bytes >= rules.segment_bytes;
  return {.all_upto = closed, .full_upto = fills ? facts.stable : closed};
}

std::size_t segments_to_merge(const Manifest& manifest, std::size_t segment_bytes,
                              std::int64_t span_ms) {
  if (manifest.segments.size() < kMergedSegments || manifest.garbage.size() >= kGarbageMax) {
    return 0;
  }
  const auto last = std::span(manifest.segments).last(kMergedSegments);
  std::uint64_t bytes = 0;
  for (const Segment& segment : last) {
    if (segment.merges != last.back().merges || segment.merges == kGivenUp) return 0;
    bytes += segment.bytes();
  }
  const bool close = last.back().last_copied - last.front().first_copied <= span_ms;
  return close && bytes <= segment_bytes ? kMergedSegments : 0;
}

Expiry::Expiry(const Manifest& manifest, const Terms& terms)
    : terms_(terms),
      start_(std::max(manifest.start, terms.log_start)),
      kept_bytes_(manifest.bytes() + terms.uncopied_bytes) {}

bool Expiry::is_expired(const Extent& extent) const {
  if (extent.end <= start_) return true;
  if (extent.end > terms_.high_watermark) return false;
  const bool too_old = terms_.retention_ms >= 0 && extent.time < terms_.now - terms_.retention_ms;
  const bool too_much = terms_.retention_bytes >= 0 && kept_bytes_ >= extent.bytes &&
                        std::cmp_greater_equal(kept_bytes_ - extent.bytes, terms_.retention_bytes);
  return too_old || too_much;
}

bool Expiry::take(const Extent& extent) {
  if (!is_expired(extent)) return false;
  start_ = std::max(start_, extent.end);
  kept_bytes_ -= std::min(kept_bytes_, extent.bytes);
  return true;
}

bool Expiry::needs_page(const Manifest& manifest) const {
  return manifest.garbage.size() < kGarbageMax && !manifest.pages.empty() &&
         is_expired(manifest.pages.front().oldest);
}

bool Expiry::is_due(const Manifest& manifest) const {
  if (start_ > manifest.start || needs_page(manifest)) return true;
  return manifest.garbage.size() < kGarbageMax && manifest.pages.empty() &&
         !manifest.segments.empty() && is_expired(extent_of(manifest.segments.front()));
}

void Expiry::drop_from_page(Manifest& manifest, const Page& page) {
  PageRef& ref = manifest.pages.front();
  std::uint32_t dropped = ref.dropped;
  while (dropped < page.segments.size() && take(extent_of(page.segments[dropped]))) ++dropped;
  if (dropped >= page.segments.size()) {
    manifest.garbage.emplace_back(Garbage::Kind::kPageAndSegments, ref.id, terms_.garbage_due);
    manifest.pages.erase(manifest.pages.begin());
    return;
  }
  for (std::size_t i = ref.dropped; i < dropped; ++i) {
    manifest.garbage.emplace_back(Garbage::Kind::kSegment, page.segments[i].id, terms_.garbage_due);
  }
  ref = page_ref(ref.id, page, dropped);
}

void Expiry::finish(Manifest& manifest) {
  auto kept = manifest.segments.begin();
  while (manifest.pages.empty() && manifest.garbage.size() < kGarbageMax &&
         kept != manifest.segments.end() && take(extent_of(*kept))) {
    manifest.garbage.emplace_back(Garbage::Kind::kSegment, kept->id, terms_.garbage_due);
    ++kept;
  }
  manifest.segments.erase(manifest.segments.begin(), kept);
  manifest.start = start_;
  if (start_ > manifest.end) discard_all(manifest, start_, terms_.garbage_due);
  std::erase_if(manifest.late_aborts, [this](const auto& txn) { return txn.last_offset < start_; });
  while (manifest.epochs.size() > 1 && manifest.epochs[1].start_offset <= start_) {
    manifest.epochs.erase(manifest.epochs.begin());
  }
}

void discard_all(Manifest& manifest, base::Offset offset, base::Timestamp garbage_due) {
  for (const PageRef& page : manifest.pages) {
    manifest.garbage.emplace_back(Garbage::Kind::kPageAndSegments, page.id, garbage_due);
  }
  for (const Segment& segment : manifest.segments) {
    manifest.garbage.emplace_back(Garbage::Kind::kSegment, segment.id, garbage_due);
  }
  manifest.pages.clear();
  manifest.segments.clear();
  manifest.epochs.clear();
  manifest.open.clear();
  manifest.late_aborts.clear();
  manifest.start = offset;
  manifest.end = offset;
  manifest.was_cut = false;
}

}  // namespace moldau::tier
