// Feeds arbitrary bytes to the decoders of what balancing adds to heartbeats.
#include <cstddef>
#include <cstdint>
#include <span>

#include "balancer/usage.h"
#include "base/assert.h"
#include "wire/balance_status.h"
#include "wire/balancing_tags.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace moldau;
  const auto bytes = base::SharedBytes::copy_of(std::as_bytes(std::span(data, size)));
  const wire::UnknownTags tags{{.tag = wire::kBalancingTag, .bytes = bytes},
                               {.tag = wire::kUsageTag, .bytes = bytes},
                               {.tag = wire::kBalanceStatusTag, .bytes = bytes},
                               {.tag = wire::kDirectoriesTag, .bytes = bytes}};
  const auto request = balancer::usage_request_in(tags);
  ASSERT(balancer::usage_request_in({balancer::balancing_tag(request)}) == request);
  if (const auto usage = balancer::usage_in(tags)) {
    ASSERT(balancer::usage_in(balancer::usage_tags(*usage)) == usage);
  }
  // A broker passes on whatever it could read.
  if (const auto status = wire::balance_status_in(tags)) {
    ASSERT(!wire::to_string(status->state).empty());
    ASSERT(wire::balance_status_in({wire::balance_status_tag(*status)}).has_value());
  }
  return 0;
}
