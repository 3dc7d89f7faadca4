#include "tiering/precious_objects.h"

#include <utility>

#include "base/result.h"
#include "tier/names.h"

namespace moldau::tiering {

rt::Task<Result<void>> check_has_no_objects(objects::Store* store, std::string prefix,
                                            base::Offset from, objects::Limit limit) {
  objects::ListRequest request{.prefix = prefix};
  do {
    objects::Page page = CO_TRY(co_await store->list(request, limit));
    for (const objects::Entry& entry : page.entries) {
      const auto id = tier::parse_object_key(entry.key);
      if (!id || id->base < from) continue;
      co_return refusal(
          "the store has objects in " + prefix +
          " but no manifest. Put the manifest back. If no copy of it is left, `moldau tier "
          "give-up` with --offset 0 shows how the partition would go on");
    }
    request.from = std::move(page.next);
  } while (!request.from.empty());
  co_return Result<void>();
}

bool has_lost_part_of(const storage::Log& log, const tier::Manifest& stored) {
  return stored.start < stored.end && log.lost_from().value_or(stored.end) < stored.end;
}

bool is_backup(const storage::Log& log) {
  return log.options().cleanup_compact && log.log_start_offset() == log.local_log_start_offset();
}

bool is_worse_than_backup(const storage::Log& log, const tier::Manifest& stored) {
  return is_backup(log) && has_lost_part_of(log, stored);
}

rt::Task<Result<void>> read_below(const Archive* archive, const tier::Manifest* stored,
                                  base::Offset upto) {
  const std::vector<tier::Segment> segments = CO_TRY(co_await archive->all_segments(*stored));
  for (const tier::Segment& segment : segments) {
    if (segment.id.base >= upto) break;
    for (std::size_t chunk = 0; chunk < segment.chunks.size(); ++chunk) {
      CO_TRY(co_await archive->read_chunk(segment, chunk));
    }
  }
  co_return Result<void>();
}

bool is_lasting(const objects::Error& error) {
  return error.kind == objects::Error::Kind::kAbsent ||
         error.kind == objects::Error::Kind::kRefused;
}

}  // namespace moldau::tiering
