// What the words of `moldau acl` mean, and which are refused.
#include "survey/acl_words.h"

#include <gtest/gtest.h>

namespace moldau::survey {
namespace {

std::string allowed_by(const AclWords& words) {
  const auto acls = acls_of(words, metadata::AclPermission::kAllow);
  if (!acls) return acls.error();
  std::string text;
  for (const metadata::Acl& acl : *acls) text += to_text(acl) + "\n";
  return text;
}

TEST(AclWords, GiveEachResourceTheOperationsThatItHas) {
  EXPECT_EQ(allowed_by({"alice", "read,Write", {"topic:a-*", "group:*"}, {}, false}),
            "allow User:alice read on topic:a-*\n"
            "allow User:alice write on topic:a-*\n"
            "allow User:alice read on group:*\n");
  EXPECT_EQ(allowed_by({"*", "DESCRIBE_CONFIGS", {"cluster"}, {"10.0.0.7", "::1"}, false}),
            "allow User:* describe-configs on cluster from 10.0.0.7\n"
            "allow User:* describe-configs on cluster from ::1\n");
}

TEST(AclWords, AStarAtTheEndMakesAPrefixUnlessItIsLiteral) {
  using enum metadata::AclPattern;
  constexpr auto kGroup = metadata::AclResource::kGroup;
  EXPECT_EQ(acl_target_of("group:a:b*", false), (metadata::AclTarget{kGroup, kPrefixed, "a:b"}));
  EXPECT_EQ(acl_target_of("group:a*", true), (metadata::AclTarget{kGroup, kLiteral, "a*"}));
  EXPECT_EQ(acl_target_of("group:*", false), (metadata::AclTarget{kGroup, kLiteral, "*"}));
}

TEST(AclWords, WhatCouldNeverMatchIsRefused) {
  const std::pair<AclWords, std::string_view> cases[] = {
      {{"user:alice", "read", {"topic:a"}, {}, false}, "write User:alice"},
      {{"User:", "read", {"topic:a"}, {}, false}, "is not a principal"},
      {{"any", "read", {"topic:a"}, {}, false}, "everybody is '*'"},
      {{"alice", "reed", {"topic:a"}, {}, false}, "choose from all, read, write"},
      {{"alice", "read,", {"topic:a"}, {}, false}, "is not an operation"},
      {{"alice", "read", {"orders"}, {}, false}, "write topic:NAME"},
      {{"alice", "alter", {"cluster:ours"}, {}, false}, "is not a resource"},
      {{"alice", "read", {"topic:*-eu"}, {}, false}, "a star may only end a name"},
      {{"alice", "read", {"topic:**"}, {}, false}, "a star may only end a name"},
      {{"alice", "write", {"topic:a", "group:b"}, {}, false}, "write means nothing for a group"},
      {{"alice", "read,write", {"group:b"}, {}, false}, "write means nothing for a group"},
      {{"alice", "read", {"topic:a"}, {"localhost"}, false}, "look up no names"}};
  for (const auto& [words, told] : cases) {
    EXPECT_TRUE(allowed_by(words).contains(told)) << allowed_by(words);
  }
}

TEST(AclWords, AnySelectsEverythingAndAStarOnlyItself) {
  const auto filters =
      acl_filters_of({"bob", "any", {"any", "topic:*"}, {}, false}, metadata::AclPermission::kAny);
  ASSERT_TRUE(filters.has_value());
  ASSERT_EQ(filters->size(), 2U);
  const metadata::AclTarget orders{.name = "orders"};
  EXPECT_TRUE((*filters)[0].matches(orders));
  EXPECT_FALSE((*filters)[1].matches(orders));
  EXPECT_TRUE((*filters)[1].matches(metadata::AclTarget{.name = "*"}));
  EXPECT_TRUE((*filters)[0].matches(metadata::AclEntry{.principal = "User:bob", .host = "::1"}));
  EXPECT_FALSE((*filters)[0].matches(metadata::AclEntry{.principal = "User:*", .host = "*"}));
}

}  // namespace
}  // namespace moldau::survey
