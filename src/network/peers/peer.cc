// Finds brokers in the metadata.
#include "peers/peer.h"

#include "metadata/node_kind.h"

namespace moldau::broker {

std::optional<Peer> locate_broker(const metadata::Image& image, base::BrokerId id,
                                  std::string_view listener) {
  const metadata::BrokerRegistration* broker = image.broker(id);
  if (broker == nullptr || broker->fenced) return std::nullopt;
  const metadata::Endpoint* found = broker->endpoint(listener);
  if (found == nullptr) return std::nullopt;
  return Peer{.id = id,
              .endpoint = {.host = found->host, .port = found->port},
              .epoch = broker->epoch.value(),
              .kafka = metadata::runs_kafka(broker->features)};
}

}  // namespace moldau::broker
