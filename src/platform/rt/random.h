// Values made of 128 unpredictable bits of a loop. Any loop.
#pragma once

#include "base/sip_hash.h"
#include "base/uuid.h"
#include "rt/loop.h"

namespace moldau::rt {

// An id of version 4, in the form of Uuid::random(). For ids that must differ between nodes.
[[nodiscard]] base::Uuid random_uuid(Loop& loop);
// All 128 bits are random. For an id that gives its holder a right.
[[nodiscard]] base::Uuid random_secret(Loop& loop);
// For a hash table whose keys clients choose.
[[nodiscard]] base::SipKey random_key(Loop& loop);

}  // namespace moldau::rt
