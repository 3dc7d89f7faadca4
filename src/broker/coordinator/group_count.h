// GroupCount knows how many groups the coordinators of a node keep, all loops together, against
// moldau.groups.max, and their memory against moldau.groups.bytes. Any loop: loops that make groups
// at the same moment may go over the limit by one each.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <vector>

#include "base/pool_reserve.h"

namespace moldau::broker {

class GroupHost;

class GroupCount {
 public:
  GroupCount(std::size_t count_max, std::size_t bytes_max)
      : count_max_(count_max), bytes_max_(bytes_max) {}

  // One for each loop. They are added before any loop serves.
  void add_host(GroupHost& host) { hosts_.push_back(&host); }
  [[nodiscard]] const std::vector<GroupHost*>& hosts() const { return hosts_; }
  // Finished groups make way from here on, so that they cause neither a refusal nor an alert.
  [[nodiscard]] bool crowded() const {
    return count() > count_max_ / 2 || bytes() > bytes_max_ / 2;
  }

  // The part of the nearer limit that the groups take.
  [[nodiscard]] double fill() const {
    const auto part = [](std::size_t used, std::size_t max) {
      return static_cast<double>(used) / static_cast<double>(std::max<std::size_t>(max, 1));
    };
    return std::max(part(count(), count_max_), part(bytes(), bytes_max_));
  }

  [[nodiscard]] std::size_t count() const { return count_.load(std::memory_order_relaxed); }
  [[nodiscard]] std::size_t count_max() const { return count_max_; }
  // Nearer to moldau.groups.max than to the bytes that new groups may have.
  [[nodiscard]] bool full() const {
    return count() >= count_max_ || (count() > base::PoolLevel{0, count_max_}.reserve_from() &&
                                     bytes_left() > bytes_max_ / 8);
  }
  [[nodiscard]] std::size_t bytes() const { return bytes_.load(std::memory_order_relaxed); }
  [[nodiscard]] std::size_t bytes_max() const { return bytes_max_; }
  // New members and offsets leave an eighth to the members that are in already.
  [[nodiscard]] std::size_t bytes_left() const { return left_of(bytes_max_ / 8 * 7); }
  [[nodiscard]] std::size_t reserve_bytes() const {
    return std::min(left_of(bytes_max_), bytes_max_ / 8);
  }
  // Members have a quarter in any case: offsets, which may have been stored under a larger limit,
  // must not keep a consumer that restarts from its group.
  [[nodiscard]] std::size_t assured_bytes() const {
    const std::size_t quarter = bytes_max_ / 4;
    return quarter - std::min(member_bytes_.load(std::memory_order_relaxed), quarter);
  }
  void note_refusal(base::Instant now) {
    (full() ? group_reserve_ : byte_reserve_).note_refusal(now);
  }
  [[nodiscard]] std::vector<base::LimitUse> limit_uses() const {
    return {group_reserve_.use("moldau.groups.max", {count(), count_max_}),
            byte_reserve_.use("moldau.groups.bytes", {bytes(), bytes_max_ / 8 * 7})};
  }
  // What an owner may add, and what it has added.
  struct Amount {
    std::size_t groups = 0;
    std::size_t bytes = 0;
  };
  [[nodiscard]] Amount room(base::PoolOwner owner) {
    return {group_reserve_.room(owner, {count(), count_max_}),
            byte_reserve_.room(owner, {bytes(), bytes_max_ / 8 * 7})};
  }
  // Before change() and change_bytes().
  void took(base::PoolOwner owner, Amount amount) {
    group_reserve_.took(owner, amount.groups, {count(), count_max_});
    byte_reserve_.took(owner, amount.bytes, {bytes(), bytes_max_ / 8 * 7});
  }
  void gave_back(base::PoolOwner owner, Amount amount) {
    group_reserve_.gave_back(owner, amount.groups);
    byte_reserve_.gave_back(owner, amount.bytes);
  }
  void change_member_bytes(std::size_t before, std::size_t now) {
    member_bytes_.fetch_add(now - before, std::memory_order_relaxed);
  }
  void change_bytes(std::size_t before, std::size_t now) {
    bytes_.fetch_add(now - before, std::memory_order_relaxed);
  }

  // A coordinator that had `before` groups has `now`.
  void change(std::size_t before, std::size_t now) {
    // Unsigned numbers wrap round, so this subtracts too.
    count_.fetch_add(now - before, std::memory_order_relaxed);
  }

 private:
  [[nodiscard]] std::size_t left_of(std::size_t max) const { return max - std::min(bytes(), max); }

  const std::size_t count_max_;
  const std::size_t bytes_max_;
  std::atomic<std::size_t> count_ = 0;
  std::atomic<std::size_t> bytes_ = 0;
  std::atomic<std::size_t> member_bytes_ = 0;  // of bytes_
  std::vector<GroupHost*> hosts_;
  base::PoolReserve group_reserve_;
  base::PoolReserve byte_reserve_;
};

}  // namespace moldau::broker
