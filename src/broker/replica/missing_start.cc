#include "replica/missing_start.h"

#include <algorithm>

#include "wire/tag_content.h"

namespace moldau::replica {

bool MissingStart::overlaps(base::Offset start, base::Offset end) const {
  return std::max(from, start) < std::min(upto, end);
}

wire::UnknownTag missing_start_tag(const MissingStart& missing) {
  wire::Writer out;
  out.i64(missing.from.value());
  out.i64(missing.upto.value());
  return wire::finish_tag(kMissingStartTag, out);
}

MissingStart missing_start_in(const wire::UnknownTags& tags) {
  const base::SharedBytes content = wire::tag_content(tags, kMissingStartTag);
  if (content.size() < 2 * sizeof(std::int64_t)) return {};
  wire::Reader in(content);
  const MissingStart missing{.from = base::Offset(in.i64()), .upto = base::Offset(in.i64())};
  return missing.from < base::Offset(0) ? MissingStart() : missing;
}

}  // namespace moldau::replica
