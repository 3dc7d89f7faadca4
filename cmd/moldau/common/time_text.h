// Times as people write them on a command line. Pure.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>

#include "base/time.h"

namespace moldau::cmd {

// Accepts ISO 8601 from the date alone down to fractions of a second, with a T or a space, and with
// Z or an offset (UTC without one); "now"; and a time ago, such as -90s or -1h30m. The error is a
// clause, and is empty when the text is in none of these forms.
[[nodiscard]] std::expected<base::Timestamp, std::string> parse_time(std::string_view text,
                                                                     base::Timestamp now);

// What `what`, an option or a parameter, says where only a time makes sense: those forms, and a
// number of milliseconds with or without an @. The error is a sentence.
[[nodiscard]] std::expected<base::Timestamp, std::string> parse_instant(std::string_view what,
                                                                        std::string_view text,
                                                                        base::Timestamp now);

// Fails for a count of milliseconds since 1970 that is clearly one of seconds. The error is a
// sentence that begins with `prefix` and the number.
[[nodiscard]] std::expected<void, std::string> check_milliseconds(std::string_view prefix,
                                                                  std::int64_t number);

// If the digits of this number read as a time between 2001 and 2099 (20260131, 20260131120000,
// seconds or milliseconds since 1970), that time.
[[nodiscard]] std::optional<base::Timestamp> number_as_time(std::int64_t number);

}  // namespace moldau::cmd
