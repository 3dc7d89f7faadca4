#include "cmd/moldau/common/profiles.h"

#include <gtest/gtest.h>

namespace moldau::cmd {
namespace {

TEST(Profiles, EachSectionHoldsSettingsOfKafkasClients) {
  const auto profiles = parse_profiles(
      "# clusters\n"
      "[default]\n"
      "bootstrap.servers=127.0.0.1:9092\n"
      "\n"
      "[ production ]\n"
      "bootstrap.servers = kafka1:9092,\\\n"
      "  kafka2:9092\n"
      "request.timeout.ms: 60000\n");
  ASSERT_TRUE(profiles.has_value()) << profiles.error();
  ASSERT_EQ(profiles->size(), 2u);
  EXPECT_EQ(profiles->at("default").get("bootstrap.servers"), "127.0.0.1:9092");
  EXPECT_EQ(profiles->at("production").get("bootstrap.servers"), "kafka1:9092,kafka2:9092");
  EXPECT_EQ(profiles->at("production").get("request.timeout.ms"), "60000");
}

TEST(Profiles, AHeadingIsNeverTakenForASetting) {
  const auto profiles = parse_profiles(
      "\xef\xbb\xbf[dev]\r\n"
      "bootstrap.servers=dev:1,\\\r\n"
      "  [::1]:2\r\n"
      "# C:\\\r\n"
      "[prod] # careful [sic]\r\n"
      "bootstrap.servers=prod:1\r\n");
  ASSERT_TRUE(profiles.has_value()) << profiles.error();
  EXPECT_EQ(profiles->at("dev").get("bootstrap.servers"), "dev:1,[::1]:2");
  EXPECT_EQ(profiles->at("prod").get("bootstrap.servers"), "prod:1");
  EXPECT_EQ(parse_profiles("[dev]\n[prod\n").error(), "line 2: write a heading as [name]");
  EXPECT_EQ(parse_profiles("[dev]\n[prod] careful\n").error(), "line 2: write a heading as [name]");
}

TEST(Profiles, AnErrorNamesTheLine) {
  EXPECT_EQ(parse_profiles("bootstrap.servers=a:1\n[x]\n").error(),
            "line 1: settings belong under a [name]");
  EXPECT_EQ(parse_profiles("[x]\na=1\n[ ]\n").error(), "line 3: a profile needs a name");
  const auto escape = parse_profiles("[x]\na=1\n[y]\n\nb=\\u12\n");
  ASSERT_FALSE(escape.has_value());
  EXPECT_TRUE(escape.error().starts_with("line 5: ")) << escape.error();
}

}  // namespace
}  // namespace moldau::cmd
