// The Feature that serves CompactLogs, the broker's part in `moldau topic erase`.
#pragma once

#include <memory>

#include "apis/feature.h"

namespace moldau::broker {

[[nodiscard]] std::unique_ptr<Feature> make_erasure_host(BrokerServices& broker);

}  // namespace moldau::broker
