// LookUpKeys: the newest committed records of keys, from the leaders of a topic's partitions.
#pragma once

#include <memory>

#include "apis/feature.h"

namespace moldau::broker {

[[nodiscard]] std::unique_ptr<Feature> make_key_lookups(const BrokerServices& broker);

}  // namespace moldau::broker
