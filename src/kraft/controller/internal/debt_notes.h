// Records in the metadata the deletions that the object store or an offline broker has yet to carry
// out (see metadata/deletion_debts.h). These "debt notes" are ConfigRecords. They are appended to
// the same list of records that deletes a topic or turns its tiered storage off.
#pragma once

#include <vector>

#include "controller/internal/decisions.h"

namespace moldau::controller {

void add_debt_notes(const View& view, base::Timestamp now, std::vector<metadata::Record>& records);
template <class Response>
[[nodiscard]] Decision<Response> with_debt_notes(const View& view, const Context& context,
                                                 Decision<Response> decision) {
  add_debt_notes(view, context.wall_now, decision.records);
  return decision;
}

}  // namespace moldau::controller
