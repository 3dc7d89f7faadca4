// Records deletions that the object store or an offline broker has yet to carry out (see
// metadata/deletion_debts.h). The notes are added to the very records that delete a topic or turn
// its tiered storage off.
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
