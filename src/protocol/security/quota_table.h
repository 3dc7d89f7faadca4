// QuotaTable keeps something for each owner of a quota, until that says that it has expired().
// Whoever has gone is looked for when there are twice as many owners as the last time, and once in
// a window at most: a look goes through all of them. Owners beyond kQuotaOwnersMax, or beyond
// kQuotaNameBytesMax of names, are not held up until others have been quiet for a while: who comes
// under so many names has a limit for each of them anyway. One owner.
#pragma once

#include <algorithm>
#include <cstddef>
#include <map>
#include <utility>

#include "base/time.h"
#include "security/quota_limits.h"
#include "security/quota_rate.h"

namespace moldau::security {

inline constexpr std::size_t kQuotaOwnersMax = 100'000;
inline constexpr std::size_t kQuotaNameBytesMax = std::size_t{8} << 20;
inline constexpr std::size_t kQuotaOwnersLook = 1'024;

template <class T>
class QuotaTable {
 public:
  // The owner's, made if need be; null when there is no room. Valid until the next call.
  [[nodiscard]] T* find_or_add(const QuotaOwner& owner, const QuotaWindows& windows,
                               base::Instant now) {
    const bool names_full = name_bytes_ + bytes_of(owner) > kQuotaNameBytesMax;
    if ((by_owner_.size() >= look_at_ || names_full) && now >= next_look_) {
      std::erase_if(by_owner_, [&](const auto& entry) {
        const bool expired = entry.second.expired(windows, now);
        if (expired) name_bytes_ -= bytes_of(entry.first);
        return expired;
      });
      look_at_ = std::clamp(2 * by_owner_.size(), kQuotaOwnersLook, kQuotaOwnersMax);
      next_look_ = now + windows.length;
    }
    if (const auto found = by_owner_.find(owner); found != by_owner_.end()) return &found->second;
    if (by_owner_.size() >= kQuotaOwnersMax || name_bytes_ + bytes_of(owner) > kQuotaNameBytesMax) {
      return nullptr;
    }
    name_bytes_ += bytes_of(owner);
    return &by_owner_[owner];
  }
  // The owner's, which leaves the table; a new one when there is none.
  [[nodiscard]] T take(const QuotaOwner& owner) {
    auto taken = by_owner_.extract(owner);
    if (!taken.empty()) name_bytes_ -= bytes_of(owner);
    return taken.empty() ? T{} : std::move(taken.mapped());
  }

 private:
  static std::size_t bytes_of(const QuotaOwner& owner) {
    return owner.user.size() + owner.client_id.size();
  }

  std::map<QuotaOwner, T> by_owner_;
  std::size_t name_bytes_ = 0;
  std::size_t look_at_ = kQuotaOwnersLook;
  base::Instant next_look_;
};

}  // namespace moldau::security
