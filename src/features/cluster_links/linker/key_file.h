// Reads a broker's moldau.links.key.file, and encrypts and decrypts link credentials with its keys.
// The file is read on every use, so a new key needs no restart. Error messages name the broker and
// the file, and never contain a secret. These functions may run on any event loop.
#pragma once

#include <expected>
#include <string>

#include "config/broker_config.h"
#include "links/link_keys.h"
#include "rt/loop.h"
#include "rt/task.h"

namespace moldau::linker {

rt::Task<std::expected<links::LinkKeys, std::string>> read_link_keys(
    rt::Loop* loop, const config::BrokerConfig* node);

// Returns `link` with its credentials decrypted. The key file is not read if the link is not
// encrypted.
rt::Task<std::expected<links::LinkSpec, std::string>> decrypt_link(rt::Loop* loop,
                                                                   const config::BrokerConfig* node,
                                                                   links::LinkSpec link);
// Returns `link` with its credentials encrypted. The key file is not read if the link has no
// credentials.
rt::Task<std::expected<links::LinkSpec, std::string>> encrypt_link(rt::Loop* loop,
                                                                   const config::BrokerConfig* node,
                                                                   links::LinkSpec link);

}  // namespace moldau::linker
