// Tells an error of a continuous query from that of a record, where the error itself does not: a
// query that works for no record near the one that failed is wrong.
#pragma once

#include "sql/internal/output.h"

namespace moldau::sql::internal {

enum class Blame : std::uint8_t {
  kRecords,  // the query makes a row of some record, so it need not be tried again
  kThisRecord,
  kQuery,
};

// Runs the query over a sample of its stream, into `scratch`.
[[nodiscard]] Result<Blame> blame_for(const Row& failed, Source& source, Query& query,
                                      Output& scratch);

}  // namespace moldau::sql::internal
