#include "metadata/access_item.h"

#include <array>
#include <bit>
#include <set>
#include <span>
#include <utility>

#include "base/endian.h"
#include "base/text.h"

namespace moldau::metadata {
namespace {

using ItemFields = std::span<const std::string_view>;

// What a string of a metadata record holds.
constexpr std::size_t kItemFieldBytesMax = 32'767;
constexpr std::array<std::int8_t, 2> kScramMechanismNumbers = {1, 2};

template <class Number>
std::string number_field(Number number) {
  std::array<std::byte, sizeof number> bytes{};
  base::store_be(bytes.data(), number);
  return std::string(base::as_text(bytes));
}

// A field of another size yields 0, and so fails the comparison in decode_item().
template <class Number>
Number number_in(std::string_view field) {
  return field.size() == sizeof(Number) ? base::load_be<Number>(base::as_bytes(field).data()) : 0;
}

void add_field(std::string& bytes, std::string_view field) {
  bytes += number_field(static_cast<std::uint32_t>(field.size()));
  bytes += field;
}

void add_fields(std::string& bytes, const Acl& acl) {
  add_field(bytes, number_field(std::to_underlying(acl.target.type)));
  add_field(bytes, number_field(std::to_underlying(acl.target.pattern)));
  add_field(bytes, acl.target.name);
  add_field(bytes, acl.entry.principal);
  add_field(bytes, acl.entry.host);
  add_field(bytes, number_field(std::to_underlying(acl.entry.operation)));
  add_field(bytes, number_field(std::to_underlying(acl.entry.permission)));
}

void add_fields(std::string& bytes, const QuotaItem& quota) {
  add_field(bytes, quota.key);
  add_field(bytes, number_field(std::bit_cast<std::uint64_t>(quota.value)));
  for (const auto& [type, name] : quota.entity) {
    add_field(bytes, type);
    add_field(bytes, name.value_or(""));
  }
}

void add_fields(std::string& bytes, const UserItem& user) {
  add_field(bytes, user.name);
  for (const auto& credential : user.credentials) {
    add_field(bytes, number_field(credential.mechanism));
    add_field(bytes, number_field(credential.iterations));
    add_field(bytes, credential.salt.text());
    add_field(bytes, credential.stored_key.text());
    add_field(bytes, credential.server_key.text());
  }
}

Acl acl_in(ItemFields fields) {
  return {.target = {.type = AclResource{number_in<std::int8_t>(fields[0])},
                     .pattern = AclPattern{number_in<std::int8_t>(fields[1])},
                     .name = std::string(fields[2])},
          .entry = {.principal = std::string(fields[3]),
                    .host = std::string(fields[4]),
                    .operation = AclOperation{number_in<std::int8_t>(fields[5])},
                    .permission = AclPermission{number_in<std::int8_t>(fields[6])}}};
}

QuotaItem quota_in(ItemFields fields) {
  QuotaItem quota{.entity = {},
                  .key = std::string(fields[0]),
                  .value = std::bit_cast<double>(number_in<std::uint64_t>(fields[1]))};
  for (fields = fields.subspan(2); fields.size() >= 2; fields = fields.subspan(2)) {
    std::optional<std::string>& name = quota.entity[std::string(fields[0])];
    if (!fields[1].empty()) name = fields[1];
  }
  return quota;
}

UserItem user_in(ItemFields fields) {
  UserItem user{.name = std::string(fields[0]), .credentials = {}};
  for (fields = fields.subspan(1); fields.size() >= 5; fields = fields.subspan(5)) {
    const auto mechanism = number_in<std::int8_t>(fields[0]);
    if (!user.credentials.empty() && mechanism <= user.credentials.back().mechanism) break;
    auto& credential = user.credentials.emplace_back();
    credential.name = user.name;
    credential.mechanism = mechanism;
    credential.iterations = number_in<std::int32_t>(fields[1]);
    credential.salt = base::SharedBytes::copy_of(fields[2]);
    credential.stored_key = base::SharedBytes::copy_of(fields[3]);
    credential.server_key = base::SharedBytes::copy_of(fields[4]);
  }
  return user;
}

UserItem stored_user(const Image& image, const std::string& name) {
  UserItem user{.name = name, .credentials = {}};
  for (const std::int8_t mechanism : kScramMechanismNumbers) {
    const auto* credential = image.scram().find(ScramKey{.mechanism = mechanism, .user = name});
    if (credential != nullptr) user.credentials.push_back(*credential);
  }
  return user;
}

}  // namespace

std::string encode_item(const AccessItem& item) {
  std::string bytes = number_field(std::to_underlying(kind_of(item)));
  std::visit([&bytes](const auto& typed) { add_fields(bytes, typed); }, item);
  return bytes;
}

std::optional<AccessItem> decode_item(std::string_view bytes) {
  if (bytes.empty()) return std::nullopt;
  std::vector<std::string_view> fields;
  for (std::string_view rest = bytes.substr(1); !rest.empty();) {
    const std::size_t size = number_in<std::uint32_t>(rest.substr(0, 4));
    if (size > kItemFieldBytesMax || rest.size() < 4 + size) return std::nullopt;
    fields.push_back(rest.substr(4, size));
    rest.remove_prefix(4 + size);
  }
  const AccessKind kind{number_in<std::int8_t>(bytes.substr(0, 1))};
  std::optional<AccessItem> item;
  if (kind == AccessKind::kAcls && fields.size() == 7) item = acl_in(fields);
  if (kind == AccessKind::kQuotas && fields.size() >= 2) item = quota_in(fields);
  if (kind == AccessKind::kUsers && fields.size() >= 6) item = user_in(fields);
  if (item && encode_item(*item) != bytes) return std::nullopt;
  return item;
}

std::string identity_of(const AccessItem& item) {
  AccessItem bare = item;
  if (auto* quota = std::get_if<QuotaItem>(&bare)) quota->value = 0;
  if (auto* user = std::get_if<UserItem>(&bare)) user->credentials.clear();
  return encode_item(bare);
}

std::string item_text(const AccessItem& item) {
  if (const auto* acl = std::get_if<Acl>(&item)) return "the ACL '" + to_text(*acl) + "'";
  if (const auto* user = std::get_if<UserItem>(&item)) return "the user " + user->name;
  const auto& quota = std::get<QuotaItem>(item);
  std::string owner;
  for (const auto& [type, name] : quota.entity) {
    base::append_listed(owner, type + " " + name.value_or("(default)"));
  }
  return "the quota " + quota.key + " of " + owner;
}

std::vector<AccessItem> items_in(const Image& image, AccessKind kind) {
  std::vector<AccessItem> items;
  if (kind == AccessKind::kAcls) {
    for (const auto& [id, record] : image.acls()) items.emplace_back(acl_of(record));
  } else if (kind == AccessKind::kQuotas) {
    for (const auto& [entity, quotas] : image.quotas()) {
      for (const auto& [key, value] : quotas) {
        items.emplace_back(QuotaItem{.entity = entity, .key = key, .value = value});
      }
    }
  } else {
    std::set<std::string> names;
    for (const auto& [key, credential] : image.scram()) names.insert(key.user);
    for (const std::string& name : names) items.emplace_back(stored_user(image, name));
  }
  return items;
}

std::optional<AccessItem> find_item(const Image& image, const AccessItem& like) {
  if (const auto* acl = std::get_if<Acl>(&like)) {
    return image.acl_set().contains(*acl) ? std::optional(like) : std::nullopt;
  }
  if (const auto* user = std::get_if<UserItem>(&like)) {
    UserItem stored = stored_user(image, user->name);
    if (stored.credentials.empty()) return std::nullopt;
    return stored;
  }
  QuotaItem quota = std::get<QuotaItem>(like);
  const Quotas* quotas = image.quotas().find(quota.entity);
  if (quotas == nullptr || !quotas->contains(quota.key)) return std::nullopt;
  quota.value = quotas->at(quota.key);
  return quota;
}

}  // namespace moldau::metadata
