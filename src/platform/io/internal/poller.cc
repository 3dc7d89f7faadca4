#include "io/internal/poller.h"

#include "base/assert.h"
#include "base/result.h"

namespace moldau::io::internal {

Poller::Poller(std::size_t loop, const Epoll& epoll) : loop_(loop), epoll_(&epoll) {
  ASSERT(loop_ < Epoll::kWakeName >> (kSlotBits + kSerialBits));
}

std::uint64_t Poller::name_of(std::uint32_t slot) const {
  return (((loop_ << kSlotBits) | slot) << kSerialBits) | (slots_[slot].serial & kSerialMask);
}

std::uint32_t Poller::slot_of(int descriptor, const Watch& watch) const {
  const Slot& slot = slots_[watch.poller_slot_];
  ASSERT(slot.watch == &watch && slot.descriptor == descriptor);
  return watch.poller_slot_;
}

rt::IoResult<void> Poller::control(int operation, std::uint32_t slot) const {
  return epoll_->control(operation, slots_[slot].descriptor, slots_[slot].events, name_of(slot));
}

rt::IoResult<void> Poller::add(int descriptor, Watch& watch, std::uint32_t events) {
  if (free_slots_.empty()) {
    ASSERT(slots_.size() <= kSlotMask);
    free_slots_.push_back(static_cast<std::uint32_t>(slots_.size()));
    slots_.emplace_back();
  }
  const std::uint32_t index = free_slots_.back();
  Slot& slot = slots_[index];
  slot.descriptor = descriptor;
  slot.events = events;
  TRY(control(EPOLL_CTL_ADD, index));
  free_slots_.pop_back();
  slot.watch = &watch;
  slot.registered = true;
  watch.poller_slot_ = index;
  return {};
}

void Poller::change(int descriptor, Watch& watch, std::uint32_t events) {
  const std::uint32_t index = slot_of(descriptor, watch);
  slots_[index].events = events;
  if (!slots_[index].registered) return;
  const auto changed = control(EPOLL_CTL_MOD, index);
  ASSERT(changed.has_value());
}

void Poller::unregister(std::uint32_t slot) {
  if (!slots_[slot].registered) return;
  const auto removed = control(EPOLL_CTL_DEL, slot);
  ASSERT(removed.has_value());
  slots_[slot].registered = false;
  ++slots_[slot].serial;
}

void Poller::remove(int descriptor, Watch& watch) {
  const std::uint32_t index = slot_of(descriptor, watch);
  unregister(index);
  slots_[index].watch = nullptr;
  free_slots_.push_back(index);
}

rt::IoResult<void> Poller::move_to(const Epoll& epoll) {
  for (std::uint32_t slot = 0; slot < slots_.size(); ++slot) unregister(slot);
  epoll_ = &epoll;
  return register_missing();
}

// The kernel reports a descriptor that is ready when it is added, so no edge is lost.
rt::IoResult<void> Poller::register_missing() {
  for (std::uint32_t slot = 0; slot < slots_.size(); ++slot) {
    if (slots_[slot].watch == nullptr || slots_[slot].registered) continue;
    TRY(control(EPOLL_CTL_ADD, slot));
    slots_[slot].registered = true;
  }
  return {};
}

void Poller::dispatch(std::span<const epoll_event> events) {
  for (const epoll_event& event : events) {
    const std::uint64_t name = event.data.u64;
    const auto slot = static_cast<std::uint32_t>((name >> kSerialBits) & kSlotMask);
    if (name == name_of(slot)) slots_[slot].watch->on_ready(event.events);
  }
}

}  // namespace moldau::io::internal
