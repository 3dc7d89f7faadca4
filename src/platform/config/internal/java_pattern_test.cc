#include "config/internal/java_pattern.h"

#include <gtest/gtest.h>

namespace moldau::config::internal {
namespace {

// As java.util.regex.Pattern.compile() takes or refuses them.
TEST(JavaPattern, WhatJavaCompilesIsOne) {
  for (const char* text :
       {"",           "a.*", "^a$",    "^*",   "a??",      "a*+",     "(a|b)+",    "(?:a)?",
        "(?<name>a)", "a|",  "[a-z]+", "[]a]", "[^]a]",    "[a[b]]",  "a{2}",      "a{2,}?",
        "a{2,3}{4}",  "{2}", "]",      "}",    R"(\d+\.)", R"([\]])", R"(\Q(*\E)", R"(\Q(*)"}) {
    EXPECT_TRUE(is_java_pattern(text)) << text;
  }
}

TEST(JavaPattern, WhatItRefusesIsNone) {
  for (const char* text : {"*", "+a", "a**", "(*a)", "a|?", "(a", "a)", "()) (", "[a", "[]",
                           "[a[b]", "{", "a{", "a{x}", "a{2", R"(a\)", R"(\y)", R"([\)"}) {
    EXPECT_FALSE(is_java_pattern(text)) << text;
  }
}

}  // namespace
}  // namespace moldau::config::internal
