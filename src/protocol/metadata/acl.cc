// Filters, names and hosts of ACLs.
#include "metadata/acl.h"

#include <algorithm>
#include <cstddef>
#include <span>
#include <vector>

#include "base/number_text.h"
#include "base/text.h"

namespace moldau::metadata {
namespace {

using AclNames = std::span<const std::string_view>;

// Each list begins with number 1.
constexpr std::string_view kAclResourceNames[] = {
    "any", "topic", "group", "cluster", "transactional-id", "delegation-token", "user"};
constexpr std::string_view kAclPatternNames[] = {"any", "match", "literal", "prefixed"};
constexpr std::string_view kAclPermissionNames[] = {"any", "deny", "allow"};
constexpr std::string_view kAclOperationNames[] = {"any",
                                                   "all",
                                                   "read",
                                                   "write",
                                                   "create",
                                                   "delete",
                                                   "alter",
                                                   "describe",
                                                   "cluster-action",
                                                   "describe-configs",
                                                   "alter-configs",
                                                   "idempotent-write",
                                                   "create-tokens",
                                                   "describe-tokens",
                                                   "two-phase-commit"};

std::string_view acl_name(AclNames names, int number) {
  const bool known = number >= 1 && static_cast<std::size_t>(number) <= names.size();
  return known ? names[static_cast<std::size_t>(number - 1)] : std::string_view();
}

std::string acl_letters(std::string_view text) {
  std::string letters;
  for (const char c : text) {
    if (c == '-' || c == '_') continue;
    letters += base::lower(c);
  }
  return letters;
}

template <class Enum>
std::optional<Enum> acl_number(AclNames names, std::string_view text) {
  const std::string letters = acl_letters(text);
  for (std::size_t i = 0; i < names.size(); ++i) {
    if (acl_letters(names[i]) == letters) return static_cast<Enum>(i + 1);
  }
  return std::nullopt;
}

using AclAddress = std::vector<std::uint8_t>;  // 4 or 16 bytes

template <int kRadix>
std::optional<unsigned> acl_digits(std::string_view text, std::size_t digits_max) {
  return text.size() <= digits_max ? base::parse_integer<unsigned, kRadix>(text) : std::nullopt;
}

bool add_ipv4(std::string_view text, AclAddress& out) {
  for (int part = 0; part < 4; ++part) {
    const std::size_t dot = text.find('.');
    const auto value = acl_digits<10>(text.substr(0, dot), 3);
    if (!value || *value > 255 || (part == 3) != (dot == std::string_view::npos)) return false;
    out.push_back(static_cast<std::uint8_t>(*value));
    text.remove_prefix(part == 3 ? text.size() : dot + 1);
  }
  return true;
}

bool add_ipv6_groups(std::string_view text, AclAddress& out) {
  while (!text.empty()) {
    const std::size_t colon = text.find(':');
    if (colon == std::string_view::npos && text.contains('.')) return add_ipv4(text, out);
    const auto value = acl_digits<16>(text.substr(0, colon), 4);
    if (!value || colon == text.size() - 1) return false;
    out.push_back(static_cast<std::uint8_t>(*value >> 8));
    out.push_back(static_cast<std::uint8_t>(*value));
    text.remove_prefix(colon == std::string_view::npos ? text.size() : colon + 1);
  }
  return true;
}

// Empty when the text is no address.
AclAddress acl_address(std::string_view text) {
  constexpr std::size_t kBytes = 16;
  AclAddress head;
  if (!text.contains(':')) return add_ipv4(text, head) ? head : AclAddress();
  text = text.substr(0, text.find('%'));  // the interface of a link-local address
  const std::size_t gap = text.find("::");
  if (!add_ipv6_groups(text.substr(0, gap), head)) return {};
  if (gap == std::string_view::npos) return head.size() == kBytes ? head : AclAddress();
  AclAddress tail;
  if (!add_ipv6_groups(text.substr(gap + 2), tail) || head.size() + tail.size() >= kBytes)
    return {};
  head.resize(kBytes - tail.size());
  head.insert(head.end(), tail.begin(), tail.end());
  return head;
}

struct AclNetwork {
  AclAddress address;
  std::size_t bits = 0;
};

std::optional<AclNetwork> acl_network(std::string_view host) {
  const std::size_t slash = host.find('/');
  AclNetwork network{.address = acl_address(host.substr(0, slash))};
  network.bits = 8 * network.address.size();
  if (network.address.empty()) return std::nullopt;
  if (slash == std::string_view::npos) return network;
  const auto bits = acl_digits<10>(host.substr(slash + 1), 3);
  if (!bits || *bits > network.bits) return std::nullopt;
  network.bits = *bits;
  return network;
}

}  // namespace

bool AclFilter::matches(const AclTarget& target) const {
  if (type != AclResource::kAny && type != target.type) return false;
  if (pattern != AclPattern::kMatch) {
    return (pattern == AclPattern::kAny || pattern == target.pattern) &&
           (!name || *name == target.name);
  }
  if (!name) return true;
  if (target.pattern == AclPattern::kPrefixed) return name->starts_with(target.name);
  return *name == target.name || target.name == kAclWildcard;
}

bool AclFilter::matches(const AclEntry& entry) const {
  return (!principal || *principal == entry.principal) && (!host || *host == entry.host) &&
         (operation == AclOperation::kAny || operation == entry.operation) &&
         (permission == AclPermission::kAny || permission == entry.permission);
}

std::string_view name_of(AclResource type) {
  return acl_name(kAclResourceNames, static_cast<int>(type));
}
std::string_view name_of(AclPattern pattern) {
  return acl_name(kAclPatternNames, static_cast<int>(pattern));
}
std::string_view name_of(AclOperation operation) {
  return acl_name(kAclOperationNames, static_cast<int>(operation));
}
std::string_view name_of(AclPermission permission) {
  return acl_name(kAclPermissionNames, static_cast<int>(permission));
}

std::optional<AclResource> acl_resource_named(std::string_view text) {
  return acl_number<AclResource>(kAclResourceNames, text);
}
std::optional<AclOperation> acl_operation_named(std::string_view text) {
  return acl_number<AclOperation>(kAclOperationNames, text);
}

std::string to_text(const AclTarget& target) {
  const bool prefixed = target.pattern == AclPattern::kPrefixed;
  std::string text(name_of(target.type));
  if (target.type == AclResource::kCluster && target.name == kAclCluster && !prefixed) return text;
  return text + ":" + target.name + (prefixed ? "*" : "");
}

std::string to_text(const Acl& acl) {
  const AclEntry& entry = acl.entry;
  return std::string(name_of(entry.permission)) + " " + entry.principal + " " +
         std::string(name_of(entry.operation)) + " on " + to_text(acl.target) +
         (entry.host == kAclWildcard ? "" : " from " + entry.host);
}

bool acl_host_matches(std::string_view host, std::string_view address) {
  if (host == kAclWildcard || host == address) return true;
  if (!host.contains(':') && !host.contains('/')) return false;
  const auto network = acl_network(host);
  const AclAddress client = acl_address(address);
  if (!network || client.size() != network->address.size()) return false;
  for (std::size_t at = 0; 8 * at < network->bits; ++at) {
    const std::size_t free_bits = 8 - std::min<std::size_t>(8, network->bits - 8 * at);
    if ((client[at] ^ network->address[at]) >> free_bits != 0) return false;
  }
  return true;
}

bool is_acl_host(std::string_view host) {
  return host == kAclWildcard || acl_network(host).has_value();
}

}  // namespace moldau::metadata
