// Any bytes as a cursor, as a Cookie header, and as the tagged field of activity.
#include <cstddef>
#include <cstdint>

#include "apis/activity.h"
#include "base/assert.h"
#include "web/internal/record_scan.h"
#include "web/internal/sessions.h"
#include "wire/admin_tags.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace moldau;
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  if (const auto cursor = web::parse_cursor(text)) {
    ASSERT(web::parse_cursor(web::cursor_text(*cursor)) == cursor);
  }
  ASSERT(!web::cookie_value(text, "a").value_or("").contains(';'));
  const wire::UnknownTags tags{
      {.tag = wire::kActivityTag, .bytes = base::SharedBytes::copy_of(text)}};
  const broker::Activity activity = broker::Activity::in(tags);
  ASSERT(broker::Activity::in({activity.to_tag()}) == activity);
  const auto wish = broker::ActivityWish::in(tags);
  ASSERT(wish && broker::ActivityWish::in({wish->to_tag()}) == wish);
  return 0;
}
