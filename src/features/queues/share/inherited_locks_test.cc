// A leader loads the state of an ordered group, in which a member holds the first of two records.
#include <array>
#include <chrono>

#include <gtest/gtest.h>

#include "share/deliveries.h"

namespace moldau::share {
namespace {

class InheritedLocks : public testing::Test {
 protected:
  static constexpr Offsets kHeld{base::Offset(0), base::Offset(1)};

  Deliveries load() const {
    const Stored stored{base::Offset(0), 0, {{kHeld, State::kAcquired, 0}}};
    Deliveries deliveries(stored, rules_, now_);
    deliveries.inherit_locks(stored, now_);
    return deliveries;
  }

  Rules rules_{.lock_duration = std::chrono::seconds(30),
               .delivery_count_limit = 2,
               .locks_max = 100,
               .ordered = true};
  base::Instant now_;
};

TEST_F(InheritedLocks, LastOneLockDurationAndCountNoDelivery) {
  Deliveries deliveries = load();
  deliveries.release(0, now_);
  deliveries.expire(now_ + std::chrono::seconds(29));
  EXPECT_EQ(deliveries.locked(), 1);
  deliveries.expire(now_ + std::chrono::seconds(30));
  EXPECT_EQ(deliveries.locked(), 0);
  EXPECT_EQ(deliveries.start(), kHeld.first);
  EXPECT_EQ(deliveries.version(), 0U);
}

TEST_F(InheritedLocks, TakeTheHoldersAcknowledgement) {
  Deliveries accepted = load();
  ASSERT_TRUE(
      accepted.acknowledge("a", std::array{Acknowledgement{kHeld, AckType::kAccept}}, now_));
  EXPECT_EQ(accepted.start(), kHeld.end);
  Deliveries released = load();
  ASSERT_TRUE(
      released.acknowledge("a", std::array{Acknowledgement{kHeld, AckType::kRelease}}, now_));
  EXPECT_EQ(released.unstored().ranges.at(0), (StoredRange{kHeld, State::kAvailable, 1}));
}

TEST_F(InheritedLocks, NeedAnOrder) {
  rules_.ordered = false;
  EXPECT_EQ(load().locked(), 0);
}

}  // namespace
}  // namespace moldau::share
