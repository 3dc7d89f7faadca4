// Warns of settings that the controller accepts, but that do not fit the brokers as they are now.
#pragma once

#include <string>
#include <vector>

#include "client/settings_admin.h"

namespace moldau::cmd {

// Warns if `changes` raise a minimum beyond what the ISRs have, or name leader racks without a
// broker. `topic` is empty for the defaults of all brokers. A cluster that does not respond gets no
// warning.
rt::Task<> warn_of_rack_settings(client::Cluster* cluster, std::string topic,
                                 std::vector<client::SettingChange> changes);

}  // namespace moldau::cmd
