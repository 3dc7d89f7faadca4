#include "linker/key_file.h"

#include <array>
#include <utility>

#include "base/result.h"
#include "rt/disk.h"
#include "security/cipher.h"

namespace moldau::linker {
namespace {

constexpr std::size_t kKeyFileBytesMax = std::size_t{64} << 10;

std::unexpected<std::string> key_file_error(const config::BrokerConfig& node,
                                            const std::string& why) {
  return std::unexpected("Broker " + std::to_string(node.node_id.value()) +
                         " cannot use moldau.links.key.file " + node.access.link_key_file +
                         " for the link's credentials: " + why + ".");
}

}  // namespace

rt::Task<std::expected<links::LinkKeys, std::string>> read_link_keys(
    rt::Loop* loop, const config::BrokerConfig* node) {
  if (node->access.link_key_file.empty()) {
    co_return std::unexpected("Broker " + std::to_string(node->node_id.value()) +
                              " has no key for the link's credentials. Set moldau.links.key.file "
                              "on every broker, and restart them.");
  }
  const auto bytes =
      co_await rt::read_file(loop->disk(), node->access.link_key_file, kKeyFileBytesMax);
  if (!bytes) co_return key_file_error(*node, bytes.error().to_string());
  auto keys = links::LinkKeys::parse(bytes->text());
  if (!keys) co_return key_file_error(*node, keys.error());
  co_return keys;
}

rt::Task<std::expected<links::LinkSpec, std::string>> decrypt_link(rt::Loop* loop,
                                                                   const config::BrokerConfig* node,
                                                                   links::LinkSpec link) {
  if (links::key_id_of(link).empty()) co_return link;
  const links::LinkKeys keys = CO_TRY(co_await read_link_keys(loop, node));
  auto decrypted = keys.decrypted(std::move(link));
  if (!decrypted) co_return key_file_error(*node, decrypted.error());
  co_return decrypted;
}

rt::Task<std::expected<links::LinkSpec, std::string>> encrypt_link(rt::Loop* loop,
                                                                   const config::BrokerConfig* node,
                                                                   links::LinkSpec link) {
  if (!links::has_credentials(link)) co_return link;
  const links::LinkKeys keys = CO_TRY(co_await read_link_keys(loop, node));
  std::array<std::byte, security::kCipherNonceBytes> nonce{};
  loop->fill_random(nonce);
  co_return keys.encrypted(std::move(link), base::as_text(nonce));
}

}  // namespace moldau::linker
