// Implements rt::Keytab with MIT's Kerberos library. The keys and the replay cache are in memory,
// so no login fails while the keytab file is being replaced, and the process needs no folder to
// write to.
#pragma once

#include <cstddef>
#include <expected>
#include <memory>
#include <string>

#include "io/internal/detached_threads.h"
#include "rt/keytab.h"

namespace moldau::io::internal {

// The size limit of the replay cache. Only the part in use takes memory. A login takes 16 bytes,
// for as long as the allowed clock skew.
inline constexpr std::size_t kReplayCacheBytesMax = std::size_t{64} << 20;

// Implements rt::Net::load_keytab().
[[nodiscard]] rt::Task<std::expected<std::shared_ptr<const rt::Keytab>, std::string>>
load_service_keys(rt::Loop* loop, DetachedThreads* threads, std::string path, std::string principal,
                  rt::StopToken token);

}  // namespace moldau::io::internal
