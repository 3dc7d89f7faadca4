// A broker's moldau.links.key.file. It is read for each use, so a new key needs no restart. Errors
// are sentences that name the broker and the file, and no secret. Any loop.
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

// No file is read for a link that is not encrypted.
rt::Task<std::expected<links::LinkSpec, std::string>> decrypt_link(rt::Loop* loop,
                                                                   const config::BrokerConfig* node,
                                                                   links::LinkSpec link);
// No file is read for a link without credentials.
rt::Task<std::expected<links::LinkSpec, std::string>> encrypt_link(rt::Loop* loop,
                                                                   const config::BrokerConfig* node,
                                                                   links::LinkSpec link);

}  // namespace moldau::linker
