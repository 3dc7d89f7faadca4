// Overwrites deleted records in the journal. Only free slots get zeros: both headers say durably
// that nothing counts in them, so a power loss may come at any moment. The debt needs no record,
// because each start owes a wipe of all that it finds.
#include <algorithm>
#include <array>
#include <chrono>
#include <cstring>
#include <vector>

#include "base/result.h"
#include "rt/sleep.h"
#include "storage/internal/journal/journal.h"

namespace moldau::storage::internal {
namespace {

// A wipe begins after half of file.delete.delay.ms, within these bounds. It serves all deletions
// until then, and meanwhile appends may overwrite the slots for nothing.
constexpr base::Milliseconds64 kWipeWaitMin{1'000};
constexpr base::Milliseconds64 kWipeWaitMax{30'000};
// The node opens its logs first.
constexpr base::Milliseconds64 kInheritedDeleteDelay{6'000};
constexpr base::Duration kWipeLateAfter = std::chrono::seconds(30);
// On the disk a round waits behind one such write at most.
constexpr std::size_t kWipedBytesAtOnce = std::size_t{256} << 10;
// After each write, and again after a whole wipe, the disk is left alone so many times as long.
constexpr int kWipeRestFactor = 3;

}  // namespace

void Journal::inherit_slots() {
  written_.assign(slot_count_, {.zeros_from = header_.region_bytes, .inherited = true});
  owe_wipe(kInheritedDeleteDelay);
}

bool Journal::is_blank() const {
  return std::ranges::all_of(written_, [](const Written& slot) { return slot.zeros_from == 0; });
}

void Journal::owe_wipe(base::Milliseconds64 delete_delay) {
  if (is_blank()) return;
  base::Instant due = loop_->now() + std::clamp(delete_delay / 2, kWipeWaitMin, kWipeWaitMax);
  if (next_wipe_) due = std::min(due, next_wipe_->due);
  next_wipe_ = {.upto = next_region_, .due = due};
  wipe_late_at_ = std::min(wipe_late_at_.load(), due + kWipeLateAfter);
  wipe_owed_.notify_all();
}

std::uint64_t Journal::hurry_wipe() {
  next_wipe_ = {.upto = next_region_, .due = loop_->now()};
  wipe_owed_.notify_all();
  return wipes_begun_ + 1;
}

rt::Task<> Journal::keep_wiping() {
  while (!scope_.stop_requested() && !failed_ && !closing_) {
    const base::Instant began = loop_->now();
    if (!next_wipe_ || began < next_wipe_->due) {
      co_await wipe_owed_.wait(next_wipe_ ? next_wipe_->due : base::kNever, scope_.token());
      continue;
    }
    const std::uint64_t upto = next_wipe_->upto;
    next_wipe_.reset();
    ++wipes_begun_;
    if (!co_await wipe(upto)) {
      // Each attempt closes a region, and a log that cannot be synced keeps them all.
      owe_wipe(2 * kWipeWaitMax);
      continue;
    }
    loop_->mark("journal wiped");
    last_wipe_ = wipes_begun_;
    has_deleted_ = next_wipe_.has_value();
    wipe_late_at_ = next_wipe_ ? next_wipe_->due + kWipeLateAfter : base::kNever;
    const base::Duration rest = kWipeRestFactor * (loop_->now() - began);
    co_await rt::sleep_for(*loop_, std::min<base::Duration>(rest, kWipeWaitMax / 2),
                           scope_.token());
  }
}

rt::Task<bool> Journal::wipe(std::uint64_t upto) {
  // Direct writes through one descriptor wait for each other, and no round may wait for these.
  const auto file = co_await loop_->disk().open(path(), rt::OpenMode::kReadWrite);
  if (!file) co_return false;
  const auto old_from = [&](std::size_t slot) {
    return written_[slot].region >= upto ? written_[slot].used : 0;
  };
  std::vector<bool> wiped(written_.size(), false);
  const auto owes = [&](std::size_t slot) {
    return slot < wiped.size() && !wiped[slot] && old_from(slot) < written_[slot].zeros_from;
  };
  while (!failed_ && !closing_) {
    const auto next = std::ranges::find_if(free_slots_, owes);
    if (next == free_slots_.end()) {
      if (std::ranges::none_of(live_, owes, &Region::slot)) co_return true;
      if (!co_await free_all_regions()) co_return false;
      continue;
    }
    const std::size_t slot = *next;
    free_slots_.erase(next);
    update_ready();
    const auto done = co_await wipe_slot(*file, slot, old_from(slot));
    wiped[slot] = true;
    // In front, so that rounds do not take the slots that are still to be wiped.
    free_slots_.push_front(slot);
    update_ready();
    if (!done) fail(done.error());
  }
  co_return false;
}

rt::Task<bool> Journal::free_all_regions() {
  // If the closed ones cannot be freed, closing one more would only take the room of notes.
  if (!co_await free_closed_regions()) co_return false;
  {
    // A round may still be writing into the region, which nobody may free until then.
    const auto guard = co_await free_mutex_.lock();
    region_open_ = false;
    update_ready();
    const std::uint64_t begun = rounds_begun_;
    while (rounds_ended_ < begun) co_await finished_.wait();
  }
  co_return !failed_ && co_await free_closed_regions();
}

rt::Task<Result<void>> Journal::wipe_slot(rt::FileRef file, std::size_t slot, std::size_t from) {
  ASSERT(std::ranges::count(live_, slot, &Region::slot) == 0);
  rt::Disk& disk = loop_->disk();
  const Written before = written_[slot];
  from -= from % rt::kDirectBlockBytes;
  const std::vector<std::byte> zeros(std::min(kWipedBytesAtOnce, before.zeros_from - from));
  std::vector<std::byte> found(before.inherited ? zeros.size() : 0);
  for (std::size_t at = from; at < before.zeros_from; at += zeros.size()) {
    const std::uint64_t position = slot_position(slot) + at;
    const std::size_t size = std::min(zeros.size(), before.zeros_from - at);
    if (before.inherited) {
      const auto count = co_await disk.read_at(file, position, std::span(found).first(size));
      if (count == size && std::memcmp(found.data(), zeros.data(), size) == 0) continue;
    }
    const base::Instant began = loop_->now();
    const std::array slices = {base::Bytes(zeros).first(size)};
    const auto done = header_.region_bytes % rt::kDirectBlockBytes == 0
                          ? co_await disk.write_directly(file, position, slices)
                          : co_await disk.write_and_sync(file, position, slices);
    if (!done) co_return io_error("wipe", path(), done.error());
    const base::Duration rest = kWipeRestFactor * (loop_->now() - began);
    co_await rt::sleep_for(*loop_, std::min<base::Duration>(rest, kWipeWaitMin), scope_.token());
  }
  if (before.inherited) co_await disk.forget(file, slot_position(slot), header_.region_bytes);
  written_[slot] = {.region = before.region, .used = from, .zeros_from = from};
  co_return Result<void>();
}

// The disks of a node that has stopped are what a backup copies.
rt::Task<> Journal::wipe_sealed() {
  for (const std::size_t slot : free_slots_) {
    const auto done = co_await wipe_slot(file_, slot, 0);
    if (done) continue;
    LOG_WARN(loop_->log(), "storage", "{error}; it may hold deleted records until the next start",
             done.error().message);
    co_return;
  }
}

}  // namespace moldau::storage::internal
