// Implements `moldau link alter`, and checks and encrypts link settings before they are stored.
// Credentials are encrypted with the keys in moldau.links.key.file. The code runs on event loop 0.
#pragma once

#include <expected>
#include <string>

#include "linker/intent.h"
#include "linker/local_cluster.h"
#include "wire/manage_link_request.h"
#include "wire/manage_link_response.h"

namespace moldau::linker {

// Returns why this cluster cannot support these link settings, or an empty string if it can.
[[nodiscard]] std::string settings_refusal(const LocalCluster& local_cluster,
                                           const config::Values& settings);
// Returns `link` in the form in which it is stored. Its credentials are encrypted if this broker
// has a key file or another link is encrypted. `link` must be unencrypted and must already have its
// id.
rt::Task<std::expected<links::LinkSpec, std::string>> ready_to_store(LocalCluster* local_cluster,
                                                                     links::LinkSpec link);

rt::Task<Planned<wire::ManageLinkResponse>> alter_link(LocalCluster* local_cluster,
                                                       wire::ManageLinkRequest request);

}  // namespace moldau::linker
