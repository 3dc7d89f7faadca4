// A copy whose target this core will not read: its stores go past the processor's caches, so that
// they neither fetch what they overwrite nor push anything out. Where the processor has no such
// stores it is a plain copy. Any thread.
#pragma once

#include <cstddef>

#include "base/bytes.h"

namespace moldau::base {

// The two must not overlap.
void streaming_copy(Bytes from, std::byte* to);
// These stores are not ordered as others are: the thread that made them calls this before another
// one, or a device, may read them.
void finish_streaming_copies();

}  // namespace moldau::base
