// Computes a link's settings after `moldau link alter`, and the change that stores them. Errors are
// sentences for the operator, and never contain a secret. The code does no I/O and runs on any
// loop.
#pragma once

#include <expected>
#include <string>

#include "link_state/linked_topic.h"
#include "links/link_spec.h"

namespace moldau::links {

// Reports whether the settings replace the source's address, the TLS settings or the login.
[[nodiscard]] bool alters_connection(const config::Values& given);

// Returns `link` with the settings in `given` applied. An empty value removes a setting. The
// trusted certificates, the link's own certificate and its login are each replaced entirely if
// `given` has one of their settings. If alters_connection(given), the caller must pass `link`
// decrypted, or say in `locked` why that is impossible; the result is then not encrypted.
[[nodiscard]] std::expected<LinkSpec, std::string> altered_link(LinkSpec link,
                                                                const config::Values& given,
                                                                const std::string& locked = {});

// Returns the change from `stored` to `wanted`. The controller applies it only if the link still
// equals `stored`, so one of two concurrent commands cannot overwrite the other.
[[nodiscard]] Change link_replacement(const LinkSpec& stored, const LinkSpec& wanted);

}  // namespace moldau::links
