// Status is what a replica of a tiered topic reports about its records in the store. Value type.
#pragma once

#include <cstdint>
#include <string>

#include "base/ids.h"
#include "base/time.h"

namespace moldau::tiering {

struct Status {
  // True if this replica leads, and has read a manifest that agrees with its log. Otherwise
  // `copied_upto` and the figures of the store are those that it saw last, if any.
  bool confirmed = false;
  base::Offset log_start{0};
  base::Offset local_start{0};
  base::Offset copied_upto{-1};
  // The last stable offset. Records at or above it are not uploaded yet.
  base::Offset stable_end{0};
  base::Offset high_watermark{0};
  std::uint64_t stored_bytes = 0;
  std::uint64_t stored_segments = 0;
  // An estimate of the bytes still to upload, accurate to one local segment.
  std::uint64_t uncopied_bytes = 0;
  // How far the uploads lag: at most this long ago, the store last had all records below the last
  // stable offset.
  base::Duration uncopied_for{0};
  // The topic's remote.log.copy.disable.
  bool copying_disabled = false;
  // True if the uploads lag more than the settings allow.
  bool overdue = false;
  // The error of the last copy cycle, as a clause. Empty if the cycle succeeded.
  std::string error;
  // The error of the last download, as a clause. Empty if the download succeeded.
  std::string read_error;
  // A clause that says which deleted records the store may still have. Empty if there are none.
  std::string owed;
};

}  // namespace moldau::tiering
