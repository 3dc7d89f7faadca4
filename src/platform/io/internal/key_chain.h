// Which certificates of a store go with one of its keys. Slow: not on a loop.
#pragma once

#include <vector>

#include "io/internal/key_store.h"

namespace moldau::io::internal {

// The key's certificate first, then its issuers; empty when the store has none for the key. The
// entry and the store own them.
[[nodiscard]] std::vector<X509*> chain_of(const KeyEntry& entry, const KeyStore& store);

}  // namespace moldau::io::internal
