// What a replica of a tiered topic says about its copy in the store. Value type.
#pragma once

#include <cstdint>
#include <string>

#include "base/ids.h"
#include "base/time.h"

namespace moldau::tiering {

struct Status {
  // This replica leads, and has read a manifest that agrees with its log. Else `copied_upto` and
  // the figures of the store are those that it saw last, if any.
  bool confirmed = false;
  base::Offset log_start{0};
  base::Offset local_start{0};
  base::Offset copied_upto{-1};
  base::Offset stable_end{0};  // nothing from here on is copied yet
  base::Offset high_watermark{0};
  std::uint64_t stored_bytes = 0;
  std::uint64_t stored_segments = 0;
  std::uint64_t uncopied_bytes = 0;  // an estimate within one local segment
  base::Duration uncopied_for{0};    // at most so long ago the store had all below `stable_end`
  bool copying_disabled = false;     // remote.log.copy.disable
  bool has_inline_indexes = false;
  bool overdue = false;    // it copies later than its settings allow
  std::string error;       // of the last attempt, as a clause; empty when that worked
  std::string read_error;  // of the last download, likewise
  std::string owed;        // which deleted records the store may still have, as a clause
};

}  // namespace moldau::tiering
