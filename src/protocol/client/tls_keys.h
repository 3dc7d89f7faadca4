// Makes rt::TlsSettings of Java's ssl.* keys, as a node's settings and a client.properties have
// them. What cannot be honoured is an error. Any loop. Source: DefaultSslEngineFactory.java (4.4).
#pragma once

#include <expected>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "rt/tls.h"

namespace moldau::client {

struct TlsKey {
  std::string name;  // as it is written, for messages
  std::string value;
};
// Nothing for a key that is not set.
using TlsKeyLookup = std::function<std::optional<TlsKey>(std::string_view key)>;

// The error is a sentence that names the key. No file is read yet.
[[nodiscard]] std::expected<rt::TlsSettings, std::string> tls_settings_of(const TlsKeyLookup& get,
                                                                          rt::TlsRole role);

}  // namespace moldau::client
