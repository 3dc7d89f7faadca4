// moldau.tier.url and moldau.tier.s3.* as values. Any loop.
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

  // As the field Host has it: without the usual port.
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
// A task role of ECS, or Pod Identity of EKS.
struct ContainerRole {
  Server agent;
  base::Secret target;  // the path and the query
  base::Secret token;
  std::string token_file;  // beats `token`
};
struct InstanceRole {
  Server metadata;
};

struct S3Settings {
  std::string url;
  Server server;  // with the bucket in its name, unless `bucket_in_path`
  bool bucket_in_path = false;
  bool at_aws = false;  // also through a FIPS, dual-stack or private endpoint
  std::string bucket;
  std::string prefix;  // empty, or ends with '/'
  std::string region;
  std::string ca_file;
  std::variant<AccessKey, WebIdentity, ContainerRole, InstanceRole> credentials;
  // No setting names these; tests make them small.
  std::size_t part_bytes = kPieceBytes;
  std::uint64_t copy_part_bytes = std::uint64_t{256} << 20;
};

struct DirectorySettings {
  std::string path;
  std::uint64_t reserve_bytes = 0;
};

using StoreSettings = std::variant<DirectorySettings, S3Settings>;

// moldau.tier.url, or its default. It may be malformed.
[[nodiscard]] std::string store_url(const config::BrokerConfig& config);
// The error is a sentence that names the setting, without a full stop.
[[nodiscard]] std::expected<StoreSettings, std::string> read_settings(
    const config::BrokerConfig& config);

// An error of read_settings(). Releases before 0.11.0 started with such a bucket and served from
// their disks, so it stops no start.
inline constexpr const char* kDirectoryBucketUnsupported =
    "moldau.tier.url names a directory bucket (S3 Express One Zone), which lists keys in no "
    "order and has sessions of its own: use a general purpose bucket";

}  // namespace moldau::objects
