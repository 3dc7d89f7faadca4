// The partition leader's half of share groups, as a Feature: ShareFetch and ShareAcknowledge.
#pragma once

#include <memory>

#include "apis/feature.h"

namespace moldau::broker {

[[nodiscard]] std::unique_ptr<Feature> make_share_leader(BrokerServices& broker);

}  // namespace moldau::broker
