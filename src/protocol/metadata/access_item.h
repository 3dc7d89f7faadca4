// One ACL, one quota, or one user with all its SCRAM credentials, as a link between clusters copies
// it. docs/formats.md has its bytes. Those of a user are a secret. Pure; any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "metadata/acl.h"
#include "metadata/image.h"

namespace moldau::metadata {

// The numbers are sent between clusters (frozen), and are the indexes of AccessItem.
enum class AccessKind : std::int8_t { kAcls = 0, kQuotas = 1, kUsers = 2 };

struct QuotaItem {
  QuotaEntity entity;
  std::string key;
  double value = 0;
};

struct UserItem {
  std::string name;
  std::vector<wire::UserScramCredentialRecord> credentials;  // by mechanism
};

using AccessItem = std::variant<Acl, QuotaItem, UserItem>;

[[nodiscard]] inline AccessKind kind_of(const AccessItem& item) {
  return static_cast<AccessKind>(item.index());
}

[[nodiscard]] std::string encode_item(const AccessItem& item);
// Nothing for bytes that encode_item() does not make.
[[nodiscard]] std::optional<AccessItem> decode_item(std::string_view bytes);
// The same for all values of one quota, and for all passwords of one user.
[[nodiscard]] std::string identity_of(const AccessItem& item);
// "the user alice"; without a secret.
[[nodiscard]] std::string item_text(const AccessItem& item);

[[nodiscard]] std::vector<AccessItem> items_in(const Image& image, AccessKind kind);
// The item with that identity.
[[nodiscard]] std::optional<AccessItem> find_item(const Image& image, const AccessItem& like);

}  // namespace moldau::metadata
