// A link's settings after `moldau link alter`, and the change that stores them. Errors are
// sentences without a secret. Pure; any loop.
#pragma once

#include <expected>
#include <string>

#include "link_state/linked_topic.h"
#include "links/link_spec.h"

namespace moldau::links {

// Whether these settings replace the source's address, TLS or the login.
[[nodiscard]] bool alters_connection(const config::Values& given);

// An empty value removes a setting. The trusted certificates, the link's own certificate and its
// login are each replaced as a whole when `given` names one of their settings. If
// alters_connection(), `link` is decrypted, or `locked` says why it cannot be; the result is then
// not encrypted.
[[nodiscard]] std::expected<LinkSpec, std::string> altered_link(LinkSpec link,
                                                                const config::Values& given,
                                                                const std::string& locked = {});

// It holds only while the link is as `stored`, so of two commands at once neither is lost.
[[nodiscard]] Change link_replacement(const LinkSpec& stored, const LinkSpec& wanted);

// Why `what` has to wait for an upgrade; empty when all brokers have this release.
[[nodiscard]] std::string older_broker_refusal(const metadata::Image& image, std::string_view what);

}  // namespace moldau::links
