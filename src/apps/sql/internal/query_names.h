// Collects the field names and strings that a query mentions, so that the decoder of records knows
// which fields the query wants. Pure.
#pragma once

#include "serde/reading.h"
#include "sql/internal/syntax.h"

namespace moldau::sql::internal {

[[nodiscard]] serde::Reading reading_for(const syntax::Tree& tree);

}  // namespace moldau::sql::internal
