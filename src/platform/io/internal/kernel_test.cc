#include "io/internal/kernel.h"

#include <gtest/gtest.h>

namespace moldau::io::internal {
namespace {

constexpr char kPlain[] = "#1 SMP PREEMPT_DYNAMIC";

TEST(Kernel, SyncsSizesFrom67On) {
  EXPECT_TRUE(kernel_syncs_sizes("6.7.0", kPlain));
  EXPECT_TRUE(kernel_syncs_sizes("6.12.9-arch1-1", kPlain));
  EXPECT_TRUE(kernel_syncs_sizes("6.18-rc1", kPlain));
  EXPECT_TRUE(kernel_syncs_sizes("10.0.1", kPlain));
  EXPECT_FALSE(kernel_syncs_sizes("6.6.99", kPlain));
  EXPECT_FALSE(kernel_syncs_sizes("5.15.170", kPlain));
}

TEST(Kernel, SyncsSizesInTheLongTermSeriesFrom6169On) {
  EXPECT_TRUE(kernel_syncs_sizes("6.1.69", kPlain));
  EXPECT_TRUE(kernel_syncs_sizes("6.1.119-129.201.amzn2023.x86_64", kPlain));
  EXPECT_FALSE(kernel_syncs_sizes("6.1.68", kPlain));
  EXPECT_FALSE(kernel_syncs_sizes("6.1", kPlain));
}

// The release of all of these begins with 6.1.0.
TEST(Kernel, DebianSaysWhich61ItIsInItsVersion) {
  const auto debian = [](const char* version) {
    return kernel_syncs_sizes("6.1.0-18-amd64", version);
  };
  EXPECT_TRUE(debian("#1 SMP PREEMPT_DYNAMIC Debian 6.1.69-1 (2023-12-30)"));
  EXPECT_TRUE(debian("#1 SMP PREEMPT_DYNAMIC Debian 6.1.176-1 (2026-06-27)"));
  EXPECT_FALSE(debian("#1 SMP PREEMPT_DYNAMIC Debian 6.1.67-1 (2023-12-12)"));
  EXPECT_FALSE(debian("#1 SMP PREEMPT_DYNAMIC Debian"));
  EXPECT_FALSE(debian(kPlain));
}

TEST(Kernel, Debian13IsNewEnough) {
  EXPECT_TRUE(kernel_syncs_sizes("6.12.48+deb13-amd64",
                                 "#1 SMP PREEMPT_DYNAMIC Debian 6.12.48-1 (2025-09-20)"));
}

TEST(Kernel, WhatCannotBeReadIsAnOldOne) {
  EXPECT_FALSE(kernel_syncs_sizes("", ""));
  EXPECT_FALSE(kernel_syncs_sizes("linux", " Debian linux"));
  EXPECT_FALSE(kernel_syncs_sizes("99999999999.1", kPlain));
}

}  // namespace
}  // namespace moldau::io::internal
