// Histograms: percentiles within the width of a bucket, whatever the size.
#include "base/histogram.h"

#include <gtest/gtest.h>

namespace moldau::base {
namespace {

using namespace std::chrono_literals;

TEST(Histogram, GivesPercentilesWithinItsBuckets) {
  Histogram<6, 36> low;
  Histogram<6, 36> high;
  for (int i = 1; i <= 500; ++i) low.add(std::chrono::milliseconds(i));
  for (int i = 501; i <= 1000; ++i) high.add(std::chrono::milliseconds(i));
  low.merge(high);
  EXPECT_EQ(low.count(), 1000U);
  EXPECT_EQ(low.max(), 1000ms);
  EXPECT_EQ(low.mean(), 500500us);
  for (const int per_mille : {1, 10, 500, 990, 999}) {
    const auto found = low.percentile(static_cast<std::uint64_t>(per_mille));
    EXPECT_GE(found, std::chrono::milliseconds(per_mille));
    EXPECT_LE(found, std::chrono::microseconds(per_mille * 1020));
  }
  EXPECT_EQ(low.percentile(1000), 1000ms);
}

TEST(Histogram, CountsWhatIsBelowAPowerOfTwo) {
  Histogram<2, 8> small;  // up to 512 us
  for (const auto time : {-1us, 0us, 3us, 4us, 63us, 64us, 127us, 128us, 511us, 512us}) {
    small.add(time);
  }
  small.add(1h);
  EXPECT_EQ(small.below_power(2), 3U);
  EXPECT_EQ(small.below_power(6), 5U);
  EXPECT_EQ(small.below_power(7), 7U);
  EXPECT_EQ(small.below_power(8), 8U);
  EXPECT_EQ(small.below_power(9), small.count()) << "the last bucket holds the rest";
  EXPECT_EQ(small.percentile(1000), 1h);
  EXPECT_EQ(small.total(), 3600s + 1412us);
}

TEST(Histogram, TellsWhatCameSince) {
  Histogram<2, 25> times;
  for (int i = 0; i < 100; ++i) times.add(1s);
  const auto earlier = times;
  for (int i = 0; i < 10; ++i) times.add(1ms);
  times.subtract(earlier);
  EXPECT_EQ(times.count(), 10U);
  EXPECT_EQ(times.total(), 10ms);
  EXPECT_LT(times.percentile(1000), 2ms);
}

}  // namespace
}  // namespace moldau::base
