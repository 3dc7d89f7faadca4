// Feeds arbitrary text to what reads the hosts of ACLs: a host that is taken contains its own
// address, and one that is not stands only for the same text.
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/assert.h"
#include "metadata/acl.h"

using namespace moldau;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  const std::string_view host = text.substr(0, text.find(' '));
  const std::string_view address = text.substr(text.find(' ') + 1);
  const bool matches = metadata::acl_host_matches(host, address);
  if (metadata::is_acl_host(host)) {
    ASSERT(metadata::acl_host_matches(host, host.substr(0, host.find('/'))));
  } else {
    ASSERT(matches == (host == address));
  }
  return 0;
}
