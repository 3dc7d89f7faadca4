// LinkKeys are the keys of moldau.links.key.file. They encrypt all credentials of a link as one
// text, which is bound to the link's name, id and source. docs/formats.md has the format. Pure; any
// loop.
#pragma once

#include <expected>
#include <string>
#include <string_view>
#include <vector>

#include "base/secret.h"
#include "links/link_spec.h"

namespace moldau::links {

// The id of the key that has encrypted the link's credentials; empty when they are not encrypted.
[[nodiscard]] std::string_view key_id_of(const LinkSpec& link [[clang::lifetimebound]]);
[[nodiscard]] bool has_credentials(const LinkSpec& link);

// Errors are clauses about the file, without a secret.
class LinkKeys {
 public:
  // One key on each line, as 32 bytes in Base64. Empty lines and lines with # are passed over.
  [[nodiscard]] static std::expected<LinkKeys, std::string> parse(std::string_view text);

  // Of the first key, which is the one that encrypts.
  [[nodiscard]] const std::string& current_id() const { return keys_.front().id; }
  // `link` is not encrypted, and has its id. One without credentials stays as it is.
  [[nodiscard]] LinkSpec encrypted(LinkSpec link, std::string_view nonce) const;
  // One that is not encrypted stays as it is.
  [[nodiscard]] std::expected<LinkSpec, std::string> decrypted(LinkSpec link) const;

 private:
  struct Key {
    std::string id;
    base::Secret bytes;
  };

  std::vector<Key> keys_;
};

}  // namespace moldau::links
