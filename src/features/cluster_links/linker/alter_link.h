// `moldau link alter`, with the key file. Loop 0.
#pragma once

#include <expected>
#include <string>

#include "linker/home.h"
#include "linker/intent.h"
#include "wire/manage_link_request.h"
#include "wire/manage_link_response.h"

namespace moldau::linker {

// Why this cluster cannot do what these settings ask for; empty when it can.
[[nodiscard]] std::string settings_refusal(const Home& home, const config::Values& settings);
// Encrypts the credentials if the cluster does that. `link` is not encrypted, and has its id.
rt::Task<std::expected<links::LinkSpec, std::string>> ready_to_store(Home* home,
                                                                     links::LinkSpec link);

rt::Task<Planned<wire::ManageLinkResponse>> alter_link(Home* home, wire::ManageLinkRequest request);

}  // namespace moldau::linker
