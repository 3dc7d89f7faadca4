// An AccessItem is what a cluster link copies as a unit: one ACL, one quota, or one user with all
// its SCRAM credentials. docs/formats.md describes the encoding. An encoded user is a secret. The
// functions are pure, and run on any thread.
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

// The numbers are the indexes of the variant AccessItem. They are sent between clusters, and are
// frozen.
enum class AccessKind : std::int8_t { kAcls = 0, kQuotas = 1, kUsers = 2 };

struct QuotaItem {
  QuotaEntity entity;
  std::string key;
  double value = 0;
};

struct UserItem {
  std::string name;
  // The credentials are sorted by mechanism.
  std::vector<wire::UserScramCredentialRecord> credentials;
};

using AccessItem = std::variant<Acl, QuotaItem, UserItem>;

[[nodiscard]] inline AccessKind kind_of(const AccessItem& item) {
  return static_cast<AccessKind>(item.index());
}

[[nodiscard]] std::string encode_item(const AccessItem& item);
// Returns nullopt for bytes that encode_item() could not have produced.
[[nodiscard]] std::optional<AccessItem> decode_item(std::string_view bytes);
// Returns a key that identifies the item. It is the same for all values of one quota, and for all
// passwords of one user.
[[nodiscard]] std::string identity_of(const AccessItem& item);
// Describes the item without revealing a secret, such as "the user alice".
[[nodiscard]] std::string item_text(const AccessItem& item);

[[nodiscard]] std::vector<AccessItem> items_in(const Image& image, AccessKind kind);
// Returns the item in `image` that has the same identity_of() as `like`, or nullopt.
[[nodiscard]] std::optional<AccessItem> find_item(const Image& image, const AccessItem& like);

}  // namespace moldau::metadata
