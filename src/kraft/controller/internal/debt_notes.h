// Writes the notes of metadata/deletion_debts.h, in the decision that deletes.
#pragma once

#include <vector>

#include "controller/internal/decisions.h"

namespace moldau::controller {

void add_debt_notes(const View& view, std::vector<metadata::Record>& records);
template <class Response>
[[nodiscard]] Decision<Response> with_debt_notes(const View& view, Decision<Response> decision) {
  add_debt_notes(view, decision.records);
  return decision;
}

}  // namespace moldau::controller
