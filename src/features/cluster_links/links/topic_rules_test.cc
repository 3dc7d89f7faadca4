#include "links/topic_rules.h"

#include <gtest/gtest.h>

namespace moldau::links {
namespace {

TEST(TopicRules, OnlyLinksChangeTheirKeys) {
  using enum metadata::TopicProposal::Author;
  const auto message = [](auto author, const config::Values& before, const config::Values& after) {
    const auto error = check_link_keys({.image = metadata::Image(),
                                        .layers = config::Layers(),
                                        .name = "t",
                                        .kind = metadata::TopicProposal::Kind::kAlter,
                                        .author = author,
                                        .before = {before, 1},
                                        .after = {after, 1}});
    return error ? error->message : "";
  };
  const config::Values mirror{{"moldau.link.state", "mirror"}};
  EXPECT_TRUE(message(kClient, {}, mirror).contains("moldau link"));
  EXPECT_TRUE(message(kClient, mirror, {}).contains("moldau link"));
  EXPECT_EQ(message(kClient, mirror, mirror), "");
  EXPECT_EQ(message(kLink, {}, mirror), "");
  EXPECT_EQ(message(kRestore, {}, mirror), "");
}

}  // namespace
}  // namespace moldau::links
