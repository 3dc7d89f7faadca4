#include "storage/internal/log/tail_cache.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/assert.h"

namespace moldau::storage::internal {

namespace {

// Frames may pin this much more than four times the cached bytes before slices are copied.
constexpr std::size_t kPinnedSlackBytes = std::size_t{4} << 20;
constexpr std::size_t kPinnedFactor = 4;
constexpr std::size_t kPassingBytesMin = std::size_t{128} << 10;
// Runs of batches of one log that are remembered; beyond it the oldest go although there is room.
constexpr std::size_t kArrivalsMax = std::size_t{1} << 20;

std::size_t cost(const TailBatch& batch) { return batch.size() + sizeof(TailBatch); }

}  // namespace

void TailCache::add(TailOwner& owner, record::StoredBatch batch, std::uint32_t position) {
  std::array<std::byte, record::kBatchHeaderBytes> header;
  record::write_header(batch.header, header.data());
  TailBatch entry{.base_offset = batch.header.base_offset,
                  .last_offset = batch.header.last_offset(),
                  .position = position,
                  .pinned = 0,
                  .staged = 0,
                  .header = headers_.copy_of(header),
                  .body = std::move(batch.body)};
  if (entry.body.block() != last_block_) {
    const std::size_t pinned = entry.body.pinned();
    // Without readers large batches go soon, with the rest of their frame: a copy frees nothing.
    const bool passes = !has_readers() && entry.size() >= kPassingBytesMin;
    const std::size_t held =
        std::max(bytes_ - held_bytes_ + cost(entry), passes ? pending_bytes_max_ : 0);
    if (pinned_bytes_ + pinned > kPinnedFactor * held + kPinnedSlackBytes) {
      entry.body = entry.body.compacted();
    }
    last_block_ = entry.body.block();
    entry.pinned =
        static_cast<std::uint32_t>(std::min<std::size_t>(entry.body.pinned(), UINT32_MAX));
  }
  bytes_ += cost(entry);
  added_since_read_ += cost(entry);
  if (recent_) recent_->add(cost(entry));
  pinned_bytes_ += entry.pinned;
  owner.tail_.push_back(std::move(entry));
  note_arrival(owner);
}

void TailCache::detach(TailBatch& batch) {
  if (batch.body.block() == last_block_) last_block_ = nullptr;
  pinned_bytes_ -= std::exchange(batch.pinned, 0);
  base::ByteBuffer buffer(batch.size());
  buffer.append(batch.header.span());
  buffer.append(batch.body.span());
  const base::SharedBytes copy = buffer.freeze();
  batch.body = copy.slice(batch.header.size());
  batch.header = copy.slice(0, batch.header.size());
}

void TailCache::detach_beside_held(TailOwner& owner, base::Offset offset,
                                   std::uint64_t end_number) {
  if (held_bytes_ == 0) return;
  for (std::uint64_t number = end_number; number > owner.tail_.begin_number(); --number) {
    TailBatch& batch = owner.tail_.at(number - 1);
    if (batch.last_offset < offset) return;
    detach(batch);
  }
}

std::size_t TailCache::hold(TailBatch& batch) {
  detach(batch);
  held_bytes_ += cost(batch);
  return cost(batch);
}

std::size_t TailCache::release(const TailBatch& batch) {
  held_bytes_ -= cost(batch);
  return cost(batch);
}

void TailCache::note_arrival(TailOwner& owner) {
  if (owner.place_ == TailOwner::kNoPlace) {
    if (free_places_.empty()) {
      free_places_.push_back(static_cast<std::uint32_t>(places_.size()));
      places_.emplace_back();
    }
    owner.place_ = free_places_.back();
    free_places_.pop_back();
    places_[owner.place_] = {.owner = &owner, .arrivals = 0};
  }
  if (gives_way(owner)) {
    ++places_[owner.place_].passed;
    return;
  }
  if (!arrivals_.empty() && arrivals_.back().place == owner.place_) {
    ++arrivals_.back().count;
    return;
  }
  arrivals_.push_back({.place = owner.place_, .count = 1});
  ++places_[owner.place_].arrivals;
}

void TailCache::end_arrival() {
  const std::uint32_t place = arrivals_.front().place;
  arrivals_.pop_front();
  --places_[place].arrivals;
  free_place_if_unused(place);
}

void TailCache::free_place_if_unused(std::uint32_t place) {
  Place& at = places_[place];
  if (at.arrivals > 0 || at.passed > 0) return;
  if (at.owner != nullptr) at.owner->place_ = TailOwner::kNoPlace;
  at.owner = nullptr;
  free_places_.push_back(place);
}

void TailCache::forget(const TailBatch& batch) {
  // The block may be freed, and the next frame come to its address.
  if (batch.body.block() == last_block_) last_block_ = nullptr;
  bytes_ -= cost(batch);
  pinned_bytes_ -= batch.pinned;
}

void TailCache::drop_from(TailOwner& owner, base::Offset offset) {
  while (!owner.tail_.empty() && owner.tail_.back().last_offset >= offset) {
    forget(owner.tail_.back());
    owner.tail_.pop_back();
  }
  last_block_ = nullptr;
}

void TailCache::drop_below(TailOwner& owner, base::Offset offset) {
  offset = std::min(offset, owner.evictable_below_);
  while (!owner.tail_.empty() && owner.tail_.front().last_offset < offset) {
    forget(owner.tail_.front());
    owner.tail_.pop_front();
  }
}

void TailCache::drop_all(TailOwner& owner) {
  while (!owner.tail_.empty()) {
    forget(owner.tail_.front());
    owner.tail_.pop_front();
  }
  last_block_ = nullptr;
  if (owner.place_ == TailOwner::kNoPlace) return;
  const std::uint32_t place = std::exchange(owner.place_, TailOwner::kNoPlace);
  places_[place].owner = nullptr;
  places_[place].passed = 0;
  free_place_if_unused(place);
}

void TailCache::note_read(const TailOwner& owner, base::Instant now) {
  if (owner.follows) last_read_of_following_ = now;
  note_reader(now);
}

void TailCache::note_reader(base::Instant now) {
  last_read_ = now;
  added_since_read_ = 0;
}

void TailCache::reader_left(base::Instant now) {
  ASSERT(readers_ > 0);
  --readers_;
  note_reader(now);
}

// A follower that misses the cache reads from the disk, and sends the log's next writes through the
// page cache. acks=all keeps these bytes in the budget of requests anyway.
bool TailCache::keeps_for_followers(const TailOwner& owner) const {
  return owner.awaited_from && owner.tail_.front().last_offset >= *owner.awaited_from &&
         bytes_ <= pending_bytes_max_ + held_bytes_ && arrivals_.size() <= kArrivalsMax;
}

// Two of three replicas follow, and their batches would push out those that followers wait for.
// All of them give way or none: they share their frames, and a few that stayed would keep these.
bool TailCache::gives_way(const TailOwner& owner) const {
  return owner.follows && last_kept_for_followers_ && !last_read_of_following_;
}

void TailCache::reconsider(TailOwner& owner) {
  if (owner.place_ == TailOwner::kNoPlace) return;
  Place& at = places_[owner.place_];
  if (gives_way(owner)) {
    drop_below(owner, owner.evictable_below_);
    at.passed = static_cast<std::uint32_t>(std::min<std::size_t>(at.passed, owner.tail_.size()));
    return free_place_if_unused(owner.place_);
  }
  if (at.passed == 0) return;
  arrivals_.push_front({.place = owner.place_, .count = std::exchange(at.passed, 0)});
  ++at.arrivals;
}

void TailCache::trim(base::Instant now) {
  for (auto* last : {&last_read_, &last_read_of_following_, &last_kept_for_followers_}) {
    if (now - last->value_or(now) > kUnreadAfter) last->reset();
  }
  const std::size_t most = recent_ ? recent_->budget(now) : bytes_max_;
  const std::size_t budget = !has_readers() && added_since_read_ > most ? 0 : most;
  const auto full = [&] {
    return bytes_ > budget + held_bytes_ || arrivals_.size() > kArrivalsMax;
  };
  while (full() && !arrivals_.empty()) {
    Arrival& oldest = arrivals_.front();
    Place& at = places_[oldest.place];
    while (at.owner != nullptr && oldest.count > 0 && !at.owner->tail_.empty() && full() &&
           at.owner->tail_.front().last_offset < at.owner->evictable_below_) {
      if (keeps_for_followers(*at.owner)) {
        last_kept_for_followers_ = now;
        return;
      }
      forget(at.owner->tail_.front());
      at.owner->tail_.pop_front();
      --oldest.count;
    }
    const bool gone = at.owner == nullptr || at.owner->tail_.empty();
    if (!gone && oldest.count > 0 && !full()) return;
    // A log whose sync lasts must not keep what arrived after it.
    if (!gone) at.passed += oldest.count;
    end_arrival();
  }
}

}  // namespace moldau::storage::internal
