#include "replica/missing_start.h"

#include <algorithm>

#include "wire/replication_tags.h"

namespace moldau::replica {

bool MissingStart::overlaps(base::Offset start, base::Offset end) const {
  return std::max(from, start) < std::min(upto, end);
}

wire::UnknownTag missing_start_tag(const MissingStart& missing) {
  return wire::missing_start_body_tag({.from = missing.from, .upto = missing.upto});
}

MissingStart missing_start_in(const wire::UnknownTags& tags) {
  const auto body = wire::missing_start_body_in(tags);
  if (!body || body->from < base::Offset(0)) return {};
  return {.from = body->from, .upto = body->upto};
}

}  // namespace moldau::replica
