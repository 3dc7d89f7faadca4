// A point in time that is written as in ISO 8601. It points into its text, and allocates nothing.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace moldau::base {

struct IsoTime {
  // Flags for the spellings that of() accepts in addition to 2026-01-31T12:00:00Z. Any fraction of
  // a second and a zone like +01:00 are always accepted.
  enum Form : unsigned {
    kNoSeconds = 1U << 0,  // also a bare date
    kNoMinutes = 1U << 1,
    kLeapSecond = 1U << 2,  // :60 counts for the next minute
    kNoZone = 1U << 3,
    kRelaxed = 1U << 4,    // a space for the T, and +0100
    kLoose = 1U << 5,      // a decimal comma, a space before the zone, +01 and UTC
    kBarePoint = 1U << 6,  // a decimal point with no digit behind it
    kZoneName = 1U << 7,   // Java's +01:00[Europe/Prague]
  };

  std::int64_t seconds = 0;   // since 1970
  std::string_view fraction;  // the digits after the point, without trailing zeros
  std::string_view day;       // the date part of the text
  bool has_time = false;      // false for a bare date, which means its midnight
  bool shifted = false;       // the zone differs from UTC; a time without a zone is in UTC
  bool has_zone = false;

  [[nodiscard]] static std::optional<IsoTime> of(std::string_view text, unsigned forms);
  // Returns the first `places` digits of the fraction as an integer: microseconds for 6.
  [[nodiscard]] std::int64_t ticks(std::size_t places) const;
};

}  // namespace moldau::base
