#include "cmd/moldau/common/output.h"

#include <chrono>
#include <cmath>

#include <gtest/gtest.h>

namespace moldau::cmd {
namespace {

using namespace std::chrono_literals;

TEST(Output, ADurationHasTheUnitsThatFitIt) {
  EXPECT_EQ(human_duration(12us), "12 us");
  EXPECT_EQ(human_duration(1250us), "1.25 ms");
  EXPECT_EQ(human_duration(59'900ms), "59.90 s");
  EXPECT_EQ(human_duration(1min), "1m 0s");
  EXPECT_EQ(human_duration(90'999ms), "1m 30s");
  EXPECT_EQ(human_duration(1h - 1ms), "59m 59s");
  EXPECT_EQ(human_duration(std::chrono::hours(2) + 5min + std::chrono::seconds(59)), "2h 5m");
  EXPECT_EQ(human_duration(24h - 1ms), "23h 59m");
  EXPECT_EQ(human_duration(72h), "3d 0h");
  EXPECT_EQ(human_duration(10 * 24h + 23h + 59min), "10d 23h");
}

TEST(Output, JsonIsAsPeopleWriteIt) {
  const std::string_view text =
      R"({"seconds":17.522,"none":0,"a \"name\"":[1,null,"[",["{",{"inner":true}],[],{}]})";
  EXPECT_EQ(json_text(boost::json::parse(text)), text);
  EXPECT_EQ(json_text(boost::json::value(0.0)), "0");
  EXPECT_EQ(json_text(boost::json::value(std::nan(""))), "null");
}

}  // namespace
}  // namespace moldau::cmd
