#include "pattern/pattern.h"

#include <gtest/gtest.h>

namespace moldau::pattern {
namespace {

std::string times(int count, std::string_view text) {
  std::string all;
  for (int i = 0; i < count; ++i) all += text;
  return all;
}

std::string error_of(std::string_view text) {
  const auto compiled = Pattern::compile(text);
  return compiled ? "" : compiled.error();
}

TEST(Pattern, MatchesWholeNames) {
  const Pattern orders = *Pattern::compile("orders-(?<region>[a-z]+)");
  EXPECT_TRUE(orders.matches("orders-west"));
  EXPECT_FALSE(orders.matches("orders-west2"));
  EXPECT_FALSE(orders.matches("old-orders-west"));
  EXPECT_GT(orders.steps("orders-west"), orders.steps("o"));
}

TEST(Pattern, OnlyAGroupsNameIsRewritten) {
  EXPECT_EQ(with_re2_groups("(?<a>x)[]](?<b>y)(?P<c>z)"), "(?P<a>x)[]](?P<b>y)(?P<c>z)");
  for (const char* text :
       {R"(\(?<a>)", "[(?<a>]", "[^](?<a>]", "[[:alpha:](?<a>]", R"([\](?<a>])", R"(\Q(?<a>\E)",
        R"(\Q(?<a>)", "(?<=a)", "(?<!a)", "[", "[^", "\\", "[\\"}) {
    EXPECT_EQ(with_re2_groups(text), text);
  }
}

TEST(Pattern, WhatWouldTakeMuchMemoryIsRefused) {
  EXPECT_EQ(error_of("[a"), "missing ]");
  EXPECT_EQ(error_of(times(40'000, "a")), "it has more than 32767 bytes");
  EXPECT_EQ(error_of(times(5'000, R"([\PL])")), "it has more than 100 Unicode classes");
  EXPECT_EQ(error_of(times(3'000, "a{0,1000}")),
            "its counts of repetitions add up to more than 100000");
  for (const char* text : {R"(\pL{100})", R"(\pL{1000})"}) {
    EXPECT_EQ(error_of(text), "it compiles to more than 100000 instructions");
  }
}

TEST(Pattern, ALongListOfNamesIsTaken) {
  std::string list = "none";
  for (int i = 0; i < 1'000; ++i) list += "|" + std::to_string(i * 7'919) + R"(\.orders\.events)";
  const auto compiled = Pattern::compile(list);
  ASSERT_TRUE(compiled) << compiled.error();
  EXPECT_TRUE(compiled->matches("7919.orders.events"));
}

TEST(Pattern, AStoredLinkKeepsItsWiderLimits) {
  const std::string text = times(120, R"(\pL?)");
  ASSERT_NE(error_of(text), "");
  EXPECT_TRUE(Pattern::compile(text, Origin::kStoredLink).value().matches("orders"));
}

}  // namespace
}  // namespace moldau::pattern
