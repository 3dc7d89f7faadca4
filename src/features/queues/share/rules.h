// What a share group's settings say about its records. They may change at any time. Pure.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "base/time.h"

namespace moldau::share {

struct Rules {
  base::Duration lock_duration{0};
  std::int32_t delivery_count_limit = 0;
  std::int64_t locks_max = 0;
  bool renews = true;
  bool dead_letters = false;        // for rejected records, and at the delivery limit
  base::Milliseconds64 backoff{0};  // at most an hour, as is the next
  base::Milliseconds64 backoff_max{0};
  bool ordered = false;  // by key
  std::optional<base::Milliseconds64> delay{};
  bool letters_at_limit = false;  // also without `dead_letters`

  // Keys or timestamps decide which records may be acquired.
  [[nodiscard]] bool is_scheduled() const { return ordered || delay; }
  [[nodiscard]] bool lets_records_wait() const { return is_scheduled() || backoff.count() > 0; }
  // The wait after so many failed deliveries.
  [[nodiscard]] base::Milliseconds64 backoff_after(std::int16_t count) const {
    constexpr int kDoublingsMax = 32;
    if (count <= 0) return base::Milliseconds64(0);
    return std::min(backoff * (std::int64_t{1} << std::min(count - 1, kDoublingsMax)), backoff_max);
  }

  friend bool operator==(const Rules&, const Rules&) = default;
};

}  // namespace moldau::share
