// Stamps marker requests, and judges the stamps of others.
#include "peers/marker_fence.h"

#include <algorithm>
#include <array>

#include "base/endian.h"

namespace moldau::broker {
namespace {

constexpr std::size_t kStampFieldBytes = sizeof(std::uint64_t);

}  // namespace

std::optional<MarkerStamp> marker_stamp_in(const wire::UnknownTags& tags) {
  const auto found = std::ranges::find(tags, kMarkerStampTag, &wire::UnknownTag::tag);
  if (found == tags.end() || found->bytes.size() != 2 * kStampFieldBytes) return std::nullopt;
  const std::byte* bytes = found->bytes.data();
  return MarkerStamp{.sender = base::load_be<std::uint64_t>(bytes),
                     .given_up = base::load_be<std::uint64_t>(bytes + kStampFieldBytes)};
}

wire::UnknownTag MarkerFence::stamp(base::BrokerId leader) {
  std::array<std::byte, 2 * kStampFieldBytes> bytes{};
  base::store_be(bytes.data(), sender_);
  base::store_be(bytes.data() + kStampFieldBytes, given_up_[leader]);
  return {.tag = kMarkerStampTag, .bytes = base::SharedBytes::copy_of(bytes)};
}

bool MarkerFence::admit(const MarkerStamp& stamp) {
  const auto found = highest_.find(stamp.sender);
  const std::uint64_t highest = found == highest_.end() ? 0 : found->second;
  if (stamp.given_up <= highest) return stamp.given_up == highest;
  if (found != highest_.end()) std::erase(senders_, stamp.sender);
  highest_[stamp.sender] = stamp.given_up;
  senders_.push_back(stamp.sender);
  if (senders_.size() > kSendersMax) {
    highest_.erase(senders_.front());
    senders_.pop_front();
  }
  return true;
}

}  // namespace moldau::broker
