// Reads any value as log lines, and searches it for the input's first line. What Boost.JSON takes
// is JSON here too, with the same strings, and a search finds each of them.
#include <cstddef>
#include <cstdint>

#include <boost/json.hpp>

#include "base/assert.h"
#include "logformat/field_filter.h"
#include "logformat/log_line.h"
#include "logformat/search.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace moldau::logformat;
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  const std::string wanted(input.substr(0, input.substr(0, 64).find('\n')).substr(0, 64));
  const std::string_view value = input.substr(std::min(size, wanted.size() + 1));
  const auto holds = [&wanted](std::string_view text) { return text.contains(wanted); };
  ASSERT(TextSearch(wanted).is_in(value) || !holds(value));
  ASSERT(WholeMatch(wanted, WholeMatch::Stars::kAreStars).matches(value) || wanted != value);
  FieldFilter filter;
  const bool filters = filter.add(wanted).has_value();
  visit_log_lines(value, [&](const LogLine& line) {
    ASSERT(find_in_line(line, holds, true) || !holds(line.source));
    std::string time;
    append_time(time, line.time.value_or(0));
    ASSERT(filter.passes(line.source) || filters);
  });
  boost::json::error_code error;
  const boost::json::value document = boost::json::parse(value, error);
  if (error) return 0;
  ASSERT(boost::json::parse(mended_json(value, kJsonDepthMax), error) == document);
  std::size_t searches = 0;
  ASSERT(visit_json(value, [&](const JsonField& field) {
    if (field.kind != JsonField::Kind::kString) return;
    ASSERT(!field.path.empty() || document.get_string() == field.text);
    if (++searches < 8) ASSERT(TextSearch(std::string(field.text)).is_in(value));
  }));
  return 0;
}
