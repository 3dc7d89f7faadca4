#include "links/link_keys.h"

#include <algorithm>
#include <utility>

#include "base/base64.h"
#include "base/bytes.h"
#include "base/text.h"
#include "config/link_settings.h"
#include "config/value.h"
#include "security/cipher.h"
#include "security/digest.h"
#include "wire/link_commands.h"

namespace moldau::links {
namespace {

constexpr std::string_view kEncryptionVersion = "1;";
// Stands in for each credential, so that no reader takes the link for one without credentials.
constexpr std::string_view kEncryptedValue = "[encrypted]";
constexpr std::size_t kEncryptedPartBytesMax = 32'000;
constexpr std::size_t kKeyIdBytes = 4;

std::string encrypted_part_name(std::size_t number) {
  return std::string(wire::link_setting::kEncrypted) + "." + std::to_string(number);
}

// Who can change the metadata cannot have the credentials sent elsewhere, or sent without TLS.
std::string encryption_context(const LinkSpec& link) {
  namespace names = wire::link_setting;
  std::string context = link.name;
  for (const std::string_view key : {kLinkIdSetting, names::kSource, names::kTls,
                                     names::kTlsAnyHost, names::kMechanism, names::kMechanisms}) {
    context += "\n" + base::to_base64(link.get(key));
  }
  return context;
}

}  // namespace

std::string_view key_id_of(const LinkSpec& link) {
  const std::string_view header = link.get(wire::link_setting::kEncrypted);
  return header.substr(header.find(';') + 1);
}

bool has_credentials(const LinkSpec& link) {
  return std::ranges::any_of(link.settings, [](const auto& entry) {
    return wire::link_setting::is_credential(entry.first);
  });
}

std::expected<LinkKeys, std::string> LinkKeys::parse(std::string_view text) {
  LinkKeys keys;
  int number = 0;
  for (std::string_view line : config::fields_of(text, '\n')) {
    ++number;
    line = base::trim(line);
    if (line.empty() || line.starts_with('#')) continue;
    std::string bytes = base::from_base64(line).value_or("");
    if (bytes.size() != security::kCipherKeyBytes) {
      return std::unexpected(
          "line " + std::to_string(number) +
          " is not 32 bytes in Base64; make a key with: openssl rand -base64 32");
    }
    const std::string hash = security::hmac_of(security::Digest::kSha256, bytes, "key id");
    keys.keys_.push_back(
        {.id = base::to_hex(base::as_bytes(hash).first(kKeyIdBytes)), .bytes = std::move(bytes)});
  }
  if (keys.keys_.empty()) {
    return std::unexpected("it has no key; make one with: openssl rand -base64 32");
  }
  return keys;
}

LinkSpec LinkKeys::encrypted(LinkSpec link, std::string_view nonce) const {
  std::string lines;
  for (auto& [key, value] : link.settings) {
    if (!wire::link_setting::is_credential(key)) continue;
    lines += key + " " + base::to_base64(std::exchange(value, std::string(kEncryptedValue))) + "\n";
  }
  if (lines.empty()) return link;
  const std::string text = base::to_base64(
      security::encrypt(keys_.front().bytes, nonce, encryption_context(link), std::move(lines)));
  for (std::size_t part = 0; part * kEncryptedPartBytesMax < text.size(); ++part) {
    link.settings[encrypted_part_name(part)] =
        text.substr(part * kEncryptedPartBytesMax, kEncryptedPartBytesMax);
  }
  link.settings[std::string(wire::link_setting::kEncrypted)] =
      std::string(kEncryptionVersion) + current_id();
  return link;
}

std::expected<LinkSpec, std::string> LinkKeys::decrypted(LinkSpec link) const {
  const std::string id(key_id_of(link));
  if (id.empty()) return link;
  if (!link.get(wire::link_setting::kEncrypted).starts_with(kEncryptionVersion)) {
    return std::unexpected("a newer release has encrypted the credentials");
  }
  const auto key = std::ranges::find(keys_, id, &Key::id);
  if (key == keys_.end()) {
    return std::unexpected("it lacks the key " + id + "; add that key from another broker's file");
  }
  std::string text;
  for (std::size_t part = 0; link.settings.contains(encrypted_part_name(part)); ++part) {
    text += link.get(encrypted_part_name(part));
  }
  const auto lines =
      security::decrypt(key->bytes, encryption_context(link), base::from_base64(text).value_or(""));
  if (!lines) {
    return std::unexpected("the link was changed after the key " + id +
                           " had encrypted it; give them again with moldau link alter");
  }
  std::erase_if(link.settings, [](const auto& entry) {
    return entry.first == wire::link_setting::kEncrypted ||
           wire::link_setting::is_credential(entry.first);
  });
  for (const std::string_view line : config::fields_of(lines->reveal(), '\n')) {
    const std::size_t blank = line.find(' ');
    link.settings[std::string(line.substr(0, blank))] =
        base::from_base64(line.substr(blank + 1)).value_or("");
  }
  return link;
}

}  // namespace moldau::links
