#include "cmd/moldau/common/start_position.h"

#include <algorithm>
#include <charconv>

#include "base/result.h"
#include "client/admin.h"
#include "cmd/moldau/common/output.h"
#include "cmd/moldau/common/time_text.h"

namespace moldau::cmd {

std::optional<std::int64_t> parse_number(std::string_view text) {
  std::int64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  const bool whole = error == std::errc() && end == text.data() + text.size();
  return whole ? std::optional(number) : std::nullopt;
}

client::ClientResult<client::StartAt> parse_start(std::string_view option, const std::string& text,
                                                  base::Timestamp now, std::string_view forms) {
  using Kind = client::StartAt::Kind;
  const std::string typed = std::string(option) + " " + text;
  const auto wrong = [&](std::string_view why) {
    return client::fail(client::ClientErrorKind::kUsage, typed + ": " + std::string(why));
  };
  if (text == "beginning" || text == "earliest") return client::StartAt{.kind = Kind::kEarliest};
  if (text == "end" || text == "latest") return client::StartAt{.kind = Kind::kLatest};
  if (text.starts_with('@')) {
    const auto at = parse_number(std::string_view(text).substr(1));
    if (!at || *at < 0) return wrong(forms);
    if (const auto unit = check_milliseconds(std::string(option) + " @", *at); !unit) {
      return client::fail(client::ClientErrorKind::kUsage, unit.error());
    }
    return client::StartAt{.kind = Kind::kTimestamp, .value = *at};
  }
  if (const auto number = parse_number(text.starts_with('-') ? text.substr(1) : text)) {
    if (*number < 0) return wrong(forms);
    const Kind kind = text.starts_with('-') ? Kind::kBeforeEnd : Kind::kOffset;
    return client::StartAt{.kind = kind, .value = *number};
  }
  const auto time = parse_time(text, now);
  if (!time) return wrong(time.error().empty() ? forms : time.error());
  return client::StartAt{.kind = Kind::kTimestamp, .value = time->value()};
}

rt::Task<client::ClientResult<void>> reject_time_as_offset(client::Cluster* cluster,
                                                           client::StartAt start,
                                                           std::vector<base::TopicName> topics) {
  const auto time = number_as_time(start.value);
  if (start.kind != client::StartAt::Kind::kOffset || !time) co_return {};
  client::Admin admin(*cluster);
  base::Offset end(0);
  for (const base::TopicName& name : topics) {
    for (const auto& range : co_await admin.offsets(CO_TRY(co_await cluster->topic(name)))) {
      if (range) end = std::max(end, range->latest);
    }
  }
  if (start.value <= end.value()) co_return {};
  co_return client::fail(client::ClientErrorKind::kUsage,
                         "a bare number is an offset, and " + std::to_string(start.value) +
                             " is beyond the end, " + std::to_string(end.value()) +
                             "; if it is meant as a time, write " + iso_time(*time));
}

}  // namespace moldau::cmd
