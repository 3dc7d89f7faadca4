#include "objects/settings.h"

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>
#include <vector>

#include "base/result.h"
#include "base/text.h"
#include "security/identity_provider.h"
#include "security/sasl_text.h"

namespace moldau::objects {
namespace {

template <class T>
using Read = std::expected<T, std::string>;

std::string setting_text(const config::Layers& layers, std::string_view key) {
  return std::string(base::trim(layers.get(key).value_or(""), base::kWhitespace));
}

// Without "." and "..", and without a '/' at its end.
std::string plain_path(std::string_view path) {
  std::vector<std::string_view> names;
  for (const std::string_view name : security::split_at(path, '/')) {
    if (name == ".." && !names.empty() && names.back() != "..") {
      names.pop_back();
    } else if (!name.empty() && name != ".") {
      names.push_back(name);
    }
  }
  std::string plain;
  for (const std::string_view name : names) plain.append("/").append(name);
  return path.starts_with('/') || plain.empty() ? plain : plain.substr(1);
}

Read<StoreSettings> read_directory(const config::BrokerConfig& config, std::string_view path) {
  const std::string plain = plain_path(path);
  if (plain.empty()) return std::unexpected("moldau.tier.url must name a directory other than /");
  std::vector<std::string> taken = config.log.dirs;
  taken.push_back(config.metadata_log.dir);
  for (const std::string& each : taken) {
    const std::string data = plain_path(config.log.absolute_path(each));
    if (each.empty() || !(plain + "/").starts_with(data + "/")) continue;
    return std::unexpected("the object store " + plain + " lies in the data directory " + data +
                           ", which may hold only partitions: set moldau.tier.url to a directory "
                           "outside it");
  }
  return DirectorySettings{plain, static_cast<std::uint64_t>(config.log.disk_reserve_bytes)};
}

// The value is not shown, because a malformed URL may hold a password.
Read<Server> read_server(const config::Layers& layers, std::string_view key) {
  using Scheme = security::ProviderUrl::Scheme;
  const auto url = security::parse_provider_url(setting_text(layers, key));
  if (!url || url->scheme == Scheme::kFile || url->path != "/") {
    return std::unexpected(std::string(key) +
                           " must be https://HOST, https://HOST:PORT or the same with http, "
                           "without a user or a path");
  }
  return Server{.endpoint = {.host = url->host, .port = url->port},
                .tls = url->scheme == Scheme::kHttps};
}

struct AwsPartition {
  std::string_view region_prefix;
  std::string_view domain;
  std::string_view dual_stack_domain;  // not of S3
};
// Source: botocore/data/partitions.json. The last one has all other regions.
constexpr std::array<AwsPartition, 7> kAwsPartitions{
    {{"cn-", ".amazonaws.com.cn", ".api.amazonwebservices.com.cn"},
     {"eusc-", ".amazonaws.eu", ".api.amazonwebservices.eu"},
     {"us-iso-", ".c2s.ic.gov", ".api.aws.ic.gov"},
     {"us-isob-", ".sc2s.sgov.gov", ".api.aws.scloud"},
     {"eu-isoe-", ".cloud.adc-e.uk", ".api.cloud-aws.adc-e.uk"},
     {"us-isof-", ".csp.hci.ic.gov", ".api.aws.hci.ic.gov"},
     {"", ".amazonaws.com", ".api.aws"}}};

// Source: the endpoint rules of S3 and STS in botocore.
Server aws_server(const config::Layers& layers, const std::string& service,
                  const std::string& region) {
  const AwsPartition& partition = *std::ranges::find_if(
      kAwsPartitions,
      [&](const AwsPartition& one) { return region.starts_with(one.region_prefix); });
  const auto is_on = [&](std::string_view key) {
    return base::lower(setting_text(layers, key)) == "true";
  };
  const bool is_s3 = service == "s3";
  const bool dual_stack = is_on("moldau.tier.s3.dualstack");
  const bool is_always_fips = !is_s3 && !dual_stack && region.starts_with("us-gov-");
  std::string host = service;
  if (is_on("moldau.tier.s3.fips") && !is_always_fips) host += "-fips";
  if (dual_stack && is_s3) host += ".dualstack";
  host += "." + region;
  host += dual_stack && !is_s3 ? partition.dual_stack_domain : partition.domain;
  return {.endpoint = {.host = std::move(host), .port = 443}, .tls = true};
}

// The domain is not enough: a MinIO on EC2 or behind a load balancer has a name in it, too.
bool is_aws_s3(const Server& server) {
  std::string host = "." + base::lower(server.endpoint.host);
  if (host.ends_with('.')) host.pop_back();
  const auto has_host = [&](const AwsPartition& one) { return host.ends_with(one.domain); };
  return std::ranges::any_of(kAwsPartitions, has_host) && !host.contains(".elb.") &&
         (host.contains(".s3.") || host.contains(".s3-") || host.contains(".s3express-"));
}

// The hosts that AWS's SDKs ask without TLS: loopback, and the agents of ECS and EKS.
bool is_container_agent(const std::string& host) {
  std::array<std::byte, 16> address{};
  const auto size = rt::parse_address(host, address);
  if (!size) return base::lower(host) == "localhost";
  if (*size == 4 && address[0] == std::byte{127}) return true;
  constexpr std::array kAgents{"::1", "169.254.170.2", "169.254.170.23", "fd00:ec2::23"};
  return std::ranges::any_of(kAgents, [&](const char* text) {
    std::array<std::byte, 16> agent{};
    return rt::parse_address(text, agent) == size && agent == address;
  });
}

Read<ContainerRole> read_container_role(const config::Layers& layers) {
  using Scheme = security::ProviderUrl::Scheme;
  const auto url =
      security::parse_provider_url(setting_text(layers, "moldau.tier.s3.container.endpoint"));
  if (!url || url->scheme == Scheme::kFile ||
      (url->scheme == Scheme::kHttp && !is_container_agent(url->host))) {
    return std::unexpected(
        "moldau.tier.s3.container.endpoint or AWS_CONTAINER_CREDENTIALS_FULL_URI must be a URL "
        "with https, or with http to loopback or to the agent of ECS or EKS, since others could "
        "read the key. AWS_CONTAINER_CREDENTIALS_RELATIVE_URI must begin with '/'");
  }
  return ContainerRole{.agent = {.endpoint = {.host = url->host, .port = url->port},
                                 .tls = url->scheme == Scheme::kHttps},
                       .target = url->path,
                       .token = setting_text(layers, "moldau.tier.s3.container.token"),
                       .token_file = setting_text(layers, "moldau.tier.s3.container.token.file")};
}

Read<AccessKey> read_access_key(const config::Layers& layers) {
  AccessKey key{.id = setting_text(layers, "moldau.tier.s3.access.key"),
                .secret = setting_text(layers, "moldau.tier.s3.secret.key"),
                .session_token = setting_text(layers, "moldau.tier.s3.session.token")};
  if (key.id.empty() != key.secret.empty()) {
    return std::unexpected(
        "set both moldau.tier.s3.access.key and moldau.tier.s3.secret.key, or both "
        "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY");
  }
  if (!std::ranges::all_of(key.id.reveal() + key.session_token.reveal(),
                           [](char c) { return c > ' ' && c <= '~'; })) {
    return std::unexpected(
        "moldau.tier.s3.access.key or moldau.tier.s3.session.token has a blank, or a character "
        "that is not ASCII");
  }
  return key;
}

Read<void> read_credentials(const config::Layers& layers, S3Settings& s3) {
  const auto has = [&](std::string_view key) { return !setting_text(layers, key).empty(); };
  AccessKey key = TRY(read_access_key(layers));
  if (!key.id.empty()) {
    s3.credentials = std::move(key);
  } else if (has("moldau.tier.s3.web.identity.token.file")) {
    WebIdentity identity{
        .sts = aws_server(layers, "sts", s3.region),
        .token_file = setting_text(layers, "moldau.tier.s3.web.identity.token.file"),
        .role = setting_text(layers, "moldau.tier.s3.role.arn")};
    if (has("moldau.tier.s3.sts.endpoint")) {
      identity.sts = TRY(read_server(layers, "moldau.tier.s3.sts.endpoint"));
    } else if (!s3.at_aws) {
      // A token for another store must not go to AWS. MinIO and Ceph serve STS themselves.
      identity.sts = TRY(read_server(layers, "moldau.tier.s3.endpoint"));
    }
    const bool has_both_endpoints =
        has("moldau.tier.s3.endpoint") && has("moldau.tier.s3.sts.endpoint");
    if (identity.role.empty() && s3.at_aws && !has_both_endpoints) {
      return std::unexpected(
          "a web identity token needs a role: set moldau.tier.s3.role.arn or AWS_ROLE_ARN");
    }
    s3.credentials = std::move(identity);
  } else if (has("moldau.tier.s3.container.endpoint")) {
    s3.credentials = TRY(read_container_role(layers));
  } else if (has("moldau.tier.s3.instance.endpoint")) {
    s3.credentials = InstanceRole{TRY(read_server(layers, "moldau.tier.s3.instance.endpoint"))};
  } else {
    return std::unexpected(
        "moldau.tier.url names S3, and there are no credentials: set moldau.tier.s3.access.key and "
        "moldau.tier.s3.secret.key, or AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or "
        "moldau.tier.s3.web.identity.token.file, or moldau.tier.s3.instance.endpoint, or give the "
        "task of ECS or the pod of EKS a role");
  }
  return {};
}

Read<StoreSettings> read_s3(const config::Layers& layers, std::string_view place) {
  constexpr std::size_t kPlaceBytesMax = 300;
  if (place.ends_with('/')) place.remove_suffix(1);
  if (!is_key(place) || place.size() > kPlaceBytesMax) {
    return std::unexpected(
        "moldau.tier.url must be s3://BUCKET or s3://BUCKET/PREFIX, with at most 300 characters. "
        "Its names may have letters, digits, '.', '_' and '-', and none may begin with '.'");
  }
  S3Settings s3;
  s3.url = "s3://" + std::string(place);
  s3.bucket = place.substr(0, place.find('/'));
  s3.prefix = (std::string(place) + "/").substr(s3.bucket.size() + 1);
  s3.ca_file = setting_text(layers, "moldau.tier.s3.ca.file");
  s3.region = setting_text(layers, "moldau.tier.s3.region");
  const bool has_endpoint = !setting_text(layers, "moldau.tier.s3.endpoint").empty();
  if (s3.region.empty() && !has_endpoint) {
    return std::unexpected(
        "moldau.tier.url names S3: set moldau.tier.s3.region for a bucket at AWS, or "
        "moldau.tier.s3.endpoint for another server");
  }
  if (s3.region.empty()) s3.region = "us-east-1";
  if (!is_key(s3.region) || s3.region.contains('/') || s3.region.contains('.')) {
    return std::unexpected("moldau.tier.s3.region must be a name such as eu-central-1");
  }
  s3.server = aws_server(layers, "s3", s3.region);
  if (has_endpoint) s3.server = TRY(read_server(layers, "moldau.tier.s3.endpoint"));
  s3.at_aws = is_aws_s3(s3.server);
  if (s3.at_aws && (s3.bucket.ends_with("--x-s3") || s3.bucket.ends_with("--xa-s3"))) {
    return std::unexpected(
        "moldau.tier.url names a directory bucket (S3 Express One Zone), which lists keys in no "
        "order and has sessions of its own: use a general purpose bucket");
  }
  const std::string addressing = setting_text(layers, "moldau.tier.s3.addressing");
  // AWS's certificates do not cover a bucket whose name has a dot.
  s3.bucket_in_path =
      addressing != "virtual" && (addressing == "path" || has_endpoint || s3.bucket.contains('.'));
  std::array<std::byte, 16> address{};
  if (!s3.bucket_in_path && rt::parse_address(s3.server.endpoint.host, address)) {
    return std::unexpected(
        "moldau.tier.s3.addressing=virtual needs a host name in moldau.tier.s3.endpoint, not an "
        "address");
  }
  if (!s3.bucket_in_path) s3.server.endpoint.host.insert(0, s3.bucket + ".");
  TRY(read_credentials(layers, s3));
  return s3;
}

}  // namespace

std::string Server::host() const {
  const std::string text = endpoint.to_string();
  return endpoint.port == (tls ? 443 : 80) ? text.substr(0, text.rfind(':')) : text;
}

std::string store_url(const config::BrokerConfig& config) {
  std::string url = setting_text(config.layers, "moldau.tier.url");
  if (!url.empty()) return url;
  if (config.log.dirs.empty()) return "none";
  return "file://" + plain_path(config.log.absolute_path(config.log.dirs.front())) + "-tier";
}

std::expected<StoreSettings, std::string> read_settings(const config::BrokerConfig& config) {
  const std::string url = store_url(config);
  const bool is_default = setting_text(config.layers, "moldau.tier.url").empty();
  if (url == "none") {
    return std::unexpected(
        "this node has no object store: set moldau.tier.url, or in a container mount a volume at "
        "/var/lib/moldau-tier");
  }
  if (url.starts_with("gs://")) return std::unexpected(kGoogleUnsupported);
  if (url.starts_with("s3://")) return read_s3(config.layers, std::string_view(url).substr(5));
  if (url.starts_with("file:///") || is_default) return read_directory(config, url.substr(7));
  return std::unexpected(
      "moldau.tier.url must be s3://BUCKET/PREFIX, file:///PATH with three slashes, or none");
}

}  // namespace moldau::objects
