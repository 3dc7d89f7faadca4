// Parses the settings moldau.tier.url and moldau.tier.s3.*. Any loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <string>
#include <variant>

#include "base/secret.h"
#include "config/broker_config.h"
#include "objects/store.h"
#include "rt/net.h"

namespace moldau::objects {

inline constexpr const char* kGoogleUnsupported =
    "Google Cloud Storage is not supported, because its writes take no conditions on ETags: name "
    "another store in moldau.tier.url";

struct Server {
  rt::Endpoint endpoint;
  bool tls = false;

  // Returns the value of the Host header, which omits the scheme's default port.
  [[nodiscard]] std::string host() const;
  [[nodiscard]] std::string url() const { return (tls ? "https://" : "http://") + host(); }
};

struct AccessKey {
  base::Secret id;
  base::Secret secret;
  base::Secret session_token;
};
struct WebIdentity {
  Server sts;
  std::string token_file;
  std::string role;
};
// Credentials from a task role of ECS, or from Pod Identity of EKS.
struct ContainerRole {
  Server agent;
  // The path and the query of the request to the agent.
  base::Secret target;
  base::Secret token;
  // If this file is set, its content is used in place of `token`.
  std::string token_file;
};
struct InstanceRole {
  Server metadata;
};

struct S3Settings {
  std::string url;
  // The host name includes the bucket, unless `bucket_in_path` is set.
  Server server;
  bool bucket_in_path = false;
  // True for S3 at AWS, also through a FIPS, dual-stack or private endpoint.
  bool at_aws = false;
  std::string bucket;
  // The prefix of all keys in the bucket. It is empty, or ends with '/'.
  std::string prefix;
  std::string region;
  std::string ca_file;
  std::variant<AccessKey, WebIdentity, ContainerRole, InstanceRole> credentials;
  // The part sizes of multipart uploads and copies. No setting changes them; tests make them small.
  std::size_t part_bytes = kPieceBytes;
  std::uint64_t copy_part_bytes = std::uint64_t{256} << 20;
};

struct DirectorySettings {
  std::string path;
  std::uint64_t reserve_bytes = 0;
};

using StoreSettings = std::variant<DirectorySettings, S3Settings>;

// Returns moldau.tier.url, or its default. The URL is not validated.
[[nodiscard]] std::string store_url(const config::BrokerConfig& config);
// Parses the store's settings. The error is a sentence that names the wrong setting, without a full
// stop.
[[nodiscard]] std::expected<StoreSettings, std::string> read_settings(
    const config::BrokerConfig& config);

}  // namespace moldau::objects
