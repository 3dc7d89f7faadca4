// Stamps marker requests, and judges the stamps of others.
#include "peers/marker_fence.h"

#include <algorithm>

namespace moldau::broker {

wire::UnknownTag MarkerFence::stamp(base::BrokerId leader) {
  return wire::marker_stamp_tag({.sender = sender_, .given_up = given_up_[leader]});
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
