#include "cmd/moldau/common/time_text.h"

#include <gtest/gtest.h>

#include "base/rng.h"
#include "cmd/moldau/common/output.h"

namespace moldau::cmd {
namespace {

constexpr base::Timestamp kNoon{1'769'860'800'000};  // 2026-01-31T12:00:00Z

std::string time_or_error(std::string_view text) {
  const auto time = parse_time(text, kNoon);
  return time ? iso_time(*time) : time.error();
}

TEST(TimeText, ReadsTheFormsThatPeopleAndToolsWrite) {
  for (const char* noon :
       {"2026-01-31T12:00:00Z", "2026-01-31T12:00:00", "2026-01-31T12:00", "2026-01-31 12:00:00",
        "2026-01-31T13:00:00+01:00", "2026-01-31T13:00:00.000+01:00", "2026-01-31 17:30:00 +0530",
        "2026-01-31T04:00-08", "2026-02-01T01:00+13:00", "2026-1-31t12:0:0z", "now", "-0s"}) {
    EXPECT_EQ(time_or_error(noon), "2026-01-31T12:00:00.000Z") << noon;
  }
  EXPECT_EQ(time_or_error("2024-02-29"), "2024-02-29T00:00:00.000Z");
  EXPECT_EQ(time_or_error("2026-01-31 12:00:00,123456"), "2026-01-31T12:00:00.123Z");
  EXPECT_EQ(time_or_error("-1h"), "2026-01-31T11:00:00.000Z");
  EXPECT_EQ(time_or_error("-1d1h30m5ms"), "2026-01-30T10:29:59.995Z");
  EXPECT_EQ(time_or_error("-999999999w999999999w"), "1970-01-01T00:00:00.000Z");
}

TEST(TimeText, RejectsWhatCannotBe) {
  for (const char* text : {"2026-02-30", "2025-02-29", "2026-31-01", "2026-00-10"}) {
    EXPECT_TRUE(time_or_error(text).starts_with("there is no such day")) << text;
  }
  EXPECT_EQ(time_or_error("26-01-31"), "write the year first, with four digits");
  EXPECT_EQ(time_or_error("31-01-2026"), "write the year first, with four digits");
  EXPECT_EQ(time_or_error("2026-01-31T24:10"), "there is no such time of day");
  EXPECT_EQ(time_or_error("2026-01-31T12:00+25:00"), "there is no such offset from UTC");
  EXPECT_EQ(time_or_error("1970-01-01T00:00+01:00"), "Kafka's timestamps begin in 1970");
  for (const char* text : {"", "-", "-1", "-1y", "1h", "2026-01", "2026-01-31T12:00x"}) {
    EXPECT_EQ(time_or_error(text), "") << text;
  }
}

TEST(TimeText, KnowsNumbersThatLookLikeTimes) {
  for (const std::int64_t number : {1'769'860'800'000, 1'769'860'800L, 20'260'131'120'000}) {
    EXPECT_EQ(number_as_time(number), kNoon) << number;
  }
  EXPECT_EQ(number_as_time(20'260'131), base::Timestamp(kNoon.value() - 43'200'000));
  for (const std::int64_t number : {0L, 12'000L, 20'000'000L, 99'999'999L, 9'999'999'999}) {
    EXPECT_EQ(number_as_time(number), std::nullopt) << number;
  }
}

TEST(TimeText, WhateverItAcceptsIsATimeThatReadsBack) {
  base::Rng rng(1);
  constexpr std::string_view kTimeLetters = "0123456789-+:.,TZ hms\xff";
  int accepted = 0;
  for (int round = 0; round < 5000; ++round) {
    std::string text = round % 2 == 0 ? "2026-01-31T12:00:00.123+01:00" : "-12h30m";
    const std::size_t at = rng.below(text.size());
    text.replace(at, rng.below(3), rng.below(3), kTimeLetters[rng.below(kTimeLetters.size())]);
    const auto time = parse_time(text, kNoon);
    if (!time) continue;
    ++accepted;
    EXPECT_EQ(parse_time(iso_time(*time), kNoon), *time) << text;
  }
  EXPECT_GT(accepted, 500);
}

}  // namespace
}  // namespace moldau::cmd
