// Feeds arbitrary bytes to the decoders of what leaders and followers tell each other of their
// logs.
#include <cstddef>
#include <cstdint>

#include "base/assert.h"
#include "replica/log_claim.h"
#include "replica/missing_start.h"
#include "wire/replication_tags.h"

using namespace moldau;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const auto bytes = base::SharedBytes::copy_of(std::as_bytes(std::span(data, size)));
  if (const auto claim = replica::claim_in({{.tag = wire::kLogClaimTag, .bytes = bytes}})) {
    ASSERT(claim->deleted_below <= claim->end);
    ASSERT(replica::claim_in({replica::claim_tag(*claim)}) == claim);
  }
  const auto missing = replica::missing_start_in({{.tag = wire::kMissingStartTag, .bytes = bytes}});
  ASSERT(missing.from >= base::Offset(0));
  return 0;
}
