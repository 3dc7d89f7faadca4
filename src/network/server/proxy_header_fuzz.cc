// Feeds arbitrary bytes to the reader of PROXY headers. What it says of them must not depend on how
// they arrive, nor on what follows the header.
#include <cstddef>
#include <cstdint>

#include "base/assert.h"
#include "server/proxy_header.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace moldau;
  const base::Bytes bytes = std::as_bytes(std::span(data, size));
  if (const auto subnet = broker::Subnet::parse(base::as_text(bytes))) {
    const std::string_view text = base::as_text(bytes);
    ASSERT(subnet->contains(std::string(text.substr(0, text.find('/')))));
  }
  const broker::ProxyHeaderRead read = broker::read_proxy_header(bytes);
  if (!read) return 0;
  const std::optional<broker::ProxyHeader>& header = *read;
  if (!header) {
    ASSERT(size < broker::kProxyHeaderBytesMax);
    return 0;
  }
  ASSERT(header->size <= size && header->size <= broker::kProxyHeaderBytesMax);
  ASSERT(!header->client || !header->client->host.empty());
  const auto alone = broker::read_proxy_header(bytes.first(header->size)).value_or(std::nullopt);
  ASSERT(alone && alone->size == header->size && alone->client == header->client);
  for (std::size_t cut = 0; cut < header->size; ++cut) {
    const broker::ProxyHeaderRead part = broker::read_proxy_header(bytes.first(cut));
    ASSERT(part && !*part);
  }
  return 0;
}
