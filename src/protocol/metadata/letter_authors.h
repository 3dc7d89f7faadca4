// Who has set each of the two settings that order a group's dead letters, as "PRINCIPAL@ADDRESS".
// That is no setting of the group, since older controllers and standbys refuse a key that they do
// not know. A setting without an author needs nobody's rights. Pure; any loop.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "metadata/image.h"
#include "wire/login_tags.h"

namespace moldau::metadata {

// Of ConfigRecords with the group's name and the setting's key (frozen).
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
