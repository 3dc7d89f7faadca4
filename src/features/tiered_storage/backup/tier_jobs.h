// Creates the broker feature behind `moldau tier`. It serves the ManageTier and ReportTier
// requests, and writes the backups.
#pragma once

#include <memory>

#include "apis/feature.h"
#include "cuts/cuts.h"

namespace moldau::broker {

[[nodiscard]] std::unique_ptr<Feature> make_tier_jobs(BrokerServices& broker, cuts::Cuts& cuts);

}  // namespace moldau::broker
