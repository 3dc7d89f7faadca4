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

TEST(Output, JsonIsUtf8AndHasNoControlCharacters) {
  EXPECT_EQ(json_text(boost::json::object{{"caf\xe9", "\xc3\xa9\x1b\xc2\x9b\xe2\x82"}}),
            "{\"caf\xef\xbf\xbd\":\"\xc3\xa9\\u001b\\u009b\xef\xbf\xbd\xef\xbf\xbd\"}");
}

TEST(Output, ACellStaysInItsColumn) {
  Table table({"NAME", "X"});
  table.add({"\x1b[2J\n", "1"});
  table.add({"Z\xc3\xbcrich\\", "2"});
  testing::internal::CaptureStdout();
  table.print();
  EXPECT_TRUE(
      testing::internal::GetCapturedStdout().ends_with("\n\\x1b[2J\\n  1\nZ\xc3\xbcrich\\    2\n"));
}

}  // namespace
}  // namespace moldau::cmd
