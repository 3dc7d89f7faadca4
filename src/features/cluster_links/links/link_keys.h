// LinkKeys holds the keys in moldau.links.key.file. A key encrypts all credentials of a link as one
// text, which is bound to the link's name, id and source. docs/formats.md has the format. The code
// does no I/O and runs on any loop.
#pragma once

#include <expected>
#include <string>
#include <string_view>
#include <vector>

#include "base/secret.h"
#include "links/link_spec.h"

namespace moldau::links {

// Returns the id of the key that encrypted the link's credentials, or an empty string if they are
// not encrypted.
[[nodiscard]] std::string_view key_id_of(const LinkSpec& link [[clang::lifetimebound]]);
[[nodiscard]] bool has_credentials(const LinkSpec& link);

// The keys that encrypt and decrypt links' credentials. Errors are clauses about the key file, for
// use in a longer message, and never contain a secret.
class LinkKeys {
 public:
  // Parses the key file, which has one key on each line, as 32 bytes in Base64. Empty lines and
  // lines that begin with # are ignored.
  [[nodiscard]] static std::expected<LinkKeys, std::string> parse(std::string_view text);

  // Returns the id of the file's first key, which is the one that encrypts.
  [[nodiscard]] const std::string& current_id() const { return keys_.front().id; }
  // Returns `link` with its credentials encrypted. It must have its id, and must not be encrypted
  // yet. A link without credentials is returned unchanged.
  [[nodiscard]] LinkSpec encrypted(LinkSpec link, std::string_view nonce) const;
  // Returns `link` with its credentials decrypted. A link that is not encrypted is returned
  // unchanged.
  [[nodiscard]] std::expected<LinkSpec, std::string> decrypted(LinkSpec link) const;

 private:
  struct Key {
    std::string id;
    base::Secret bytes;
  };

  std::vector<Key> keys_;
};

}  // namespace moldau::links
