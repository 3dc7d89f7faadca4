// A point in time that is written as in ISO 8601. It points into its text, and allocates nothing.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace moldau::base {

struct IsoTime {
  // What a caller accepts beside 2026-01-31T12:00:00Z, with any fraction and a zone like +01:00.
  enum Form : unsigned {
    kNoSeconds = 1U << 0,  // also a bare date
    kNoMinutes = 1U << 1,
    kLeapSecond = 1U << 2,  // :60 counts for the next minute
    kNoZone = 1U << 3,
    kRelaxed = 1U << 4,    // a space for the T, and +0100
    kLoose = 1U << 5,      // a decimal comma, a space before the zone, +01 and UTC
    kBarePoint = 1U << 6,  // with no digit behind it
    kZoneName = 1U << 7,   // Java's +01:00[Europe/Prague]
  };

  std::int64_t seconds = 0;   // since 1970
  std::string_view fraction;  // its digits, without zeros at the end
  std::string_view day;       // as it is written
  bool has_time = false;      // a bare date is its midnight
  bool shifted = false;       // from UTC, which is also the zone of a time that names none
  bool has_zone = false;

  [[nodiscard]] static std::optional<IsoTime> of(std::string_view text, unsigned forms);
  // The first so many digits of the fraction: microseconds for 6.
  [[nodiscard]] std::int64_t ticks(std::size_t places) const;
};

}  // namespace moldau::base
