// Records who has set each of a share group's two dead-letter settings (config/letter_keys.h), as
// "PRINCIPAL@ADDRESS". This author is not stored as a setting of the group, since older controllers
// and standby clusters refuse a key that they do not know. For a setting without an author,
// nobody's rights are checked. Pure; any loop.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "metadata/image.h"
#include "wire/login_tags.h"

namespace moldau::metadata {

// The resource type of the ConfigRecords that hold the authors (frozen). The resource name is the
// group's name, and the key is that of the dead-letter setting.
inline constexpr std::int8_t kLetterAuthorsResourceType = 114;

[[nodiscard]] inline ConfigValues letter_authors(const Image& image, std::string_view group) {
  return image.configs(static_cast<ResourceType>(kLetterAuthorsResourceType), group);
}

[[nodiscard]] inline wire::UnknownTags letter_author_tags(std::string_view author) {
  if (author.empty()) return {};
  return {{.tag = wire::kLetterAuthorTag, .bytes = base::SharedBytes::copy_of(author)}};
}

[[nodiscard]] inline std::string letter_author_in(const wire::UnknownTags& tags) {
  return std::string(wire::tag_content(tags, wire::kLetterAuthorTag).text());
}

}  // namespace moldau::metadata
