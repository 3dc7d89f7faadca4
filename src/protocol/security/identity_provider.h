// The URL of an OAuth identity provider, and a request to it. Pure; any loop.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/secret.h"
#include "base/time.h"

namespace moldau::security {

// Of a key set or a token, with what surrounds it.
inline constexpr std::size_t kProviderResponseBytesMax = std::size_t{1} << 20;
// In one fetch of a key set.
inline constexpr int kProviderRedirectsMax = 5;

// Ends the error of a request that may succeed later, such as while the provider is down.
inline constexpr const char* kTemporaryMark = " (this may be temporary)";
[[nodiscard]] inline bool may_be_temporary(std::string_view error) {
  return error.ends_with(kTemporaryMark);
}

struct ProviderUrl {
  enum class Scheme : std::uint8_t { kFile, kHttp, kHttps };
  Scheme scheme = Scheme::kFile;
  std::string host;
  std::uint16_t port = 0;
  std::string path;  // with the query

  // Without the query, which may hold a secret.
  [[nodiscard]] std::string to_string() const;
  friend bool operator==(const ProviderUrl&, const ProviderUrl&) = default;
};
// Nothing for what is not a file:, http: or https: URL.
[[nodiscard]] std::optional<ProviderUrl> parse_provider_url(std::string_view text);

struct ProviderRequest {
  ProviderUrl url;
  std::string form;            // a POST's body; empty for a GET
  base::Secret authorization;  // the header's value, if any
  // ssl.* keys for https, as the options of the login module have them.
  std::map<std::string, base::Secret> tls;
  base::Duration connect_timeout = std::chrono::seconds(10);
  base::Duration read_timeout = std::chrono::seconds(10);

  [[nodiscard]] std::string to_http() const;
  // The request that follows a redirect to `location`. It never leads to a file or from https to
  // http, and takes no credentials to another server. The error is a clause.
  [[nodiscard]] std::expected<ProviderRequest, std::string> redirected(
      std::string_view location) const;
  friend bool operator==(const ProviderRequest&, const ProviderRequest&) = default;
};

}  // namespace moldau::security
