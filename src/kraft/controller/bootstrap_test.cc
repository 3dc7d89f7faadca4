#include "controller/internal/controller_fixture.h"

namespace moldau::controller {
namespace {

TEST(Bootstrap, DefaultsToOurLevel) {
  const auto options = bootstrap_options(std::nullopt, {});
  ASSERT_TRUE(options);
  const auto records = bootstrap_records(*options);
  ASSERT_EQ(records.size(), 6u);
  EXPECT_EQ(bootstrap_level(records, metadata::kElrFeature), 1);
  EXPECT_EQ(bootstrap_level(records, "metadata.version"), 33);
  EXPECT_EQ(bootstrap_level(records, "share.version"), 2);
  EXPECT_EQ(bootstrap_level(records, "streams.version"), 1);
  EXPECT_EQ(bootstrap_level(records, "group.version"), 1);
  EXPECT_EQ(bootstrap_level(records, "transaction.version"), 2);
}

TEST(Bootstrap, TakesReleasesAndRefusesWhatIsNotServed) {
  EXPECT_EQ(bootstrap_options("4.0", {})->metadata_version.level(), 25);
  EXPECT_EQ(bootstrap_options(std::nullopt, {{"metadata.version", 21}})->metadata_version.level(),
            21);
  EXPECT_FALSE(bootstrap_options("4.5", {}));
  EXPECT_FALSE(bootstrap_options("nonsense", {}));
  EXPECT_FALSE(bootstrap_options("4.0", {{"metadata.version", 21}}));
  EXPECT_TRUE(bootstrap_options(std::nullopt, {{"group.version", 0}}));
  const std::string refusal = bootstrap_options(std::nullopt, {{"share.version", 3}}).error();
  EXPECT_TRUE(refusal.starts_with("Feature share.version at level 3 is not served.")) << refusal;
  EXPECT_TRUE(refusal.contains("share.version 0 to 2, streams.version 0 to 1")) << refusal;
}

TEST(Bootstrap, ShareAndStreamsGroupsFollowTheRelease) {
  const auto levels = [](std::string_view release) {
    const auto records = bootstrap_records(*bootstrap_options(release, {}));
    return std::pair<int, int>(bootstrap_level(records, metadata::kShareFeature),
                               bootstrap_level(records, metadata::kStreamsFeature));
  };
  EXPECT_EQ(levels("4.1"), std::pair(0, 0));
  EXPECT_EQ(levels("4.2-IV0"), std::pair(1, 0));
  EXPECT_EQ(levels("4.3"), std::pair(1, 1));
  EXPECT_EQ(levels("4.4-IV0"), std::pair(2, 1));
  EXPECT_TRUE(bootstrap_options("4.1", {{"share.version", 2}}));
}

TEST(Bootstrap, EligibleLeaderReplicasFollowTheRelease) {
  const std::string elr(metadata::kElrFeature);
  EXPECT_TRUE(bootstrap_options("4.1", {})->features.contains(elr));
  EXPECT_FALSE(bootstrap_options("4.1", {{elr, 0}})->features.contains(elr));
  EXPECT_FALSE(bootstrap_options("4.0", {})->features.contains(elr));
  EXPECT_TRUE(bootstrap_options("4.0", {{elr, 1}})->features.contains(elr));
  EXPECT_FALSE(bootstrap_options("3.9", {{elr, 1}}));
}

TEST(Bootstrap, GroupsAndTransactionsFollowTheRelease) {
  using Levels = std::map<std::string, std::int16_t>;
  EXPECT_EQ(bootstrap_options("3.9", {})->features, Levels());
  EXPECT_EQ(bootstrap_options("4.0-IV0", {})->features, (Levels{{"group.version", 1}}));
  EXPECT_EQ(bootstrap_options("4.0", {})->features,
            (Levels{{"group.version", 1}, {"transaction.version", 2}}));
  EXPECT_EQ(bootstrap_options("4.0", {{"group.version", 0}, {"transaction.version", 1}})->features,
            (Levels{{"transaction.version", 1}}));
}

}  // namespace
}  // namespace moldau::controller
