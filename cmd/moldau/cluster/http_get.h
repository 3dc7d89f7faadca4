// Gets one page of a node's HTTP side.
#pragma once

#include <expected>
#include <string>

#include "base/secret.h"
#include "rt/loop.h"
#include "rt/net.h"
#include "rt/task.h"

namespace moldau::cmd {

inline constexpr std::size_t kPageBytesMax = std::size_t{64} << 20;

// The body of a 200; the error is a whole sentence.
[[nodiscard]] rt::Task<std::expected<std::string, std::string>> http_get(
    rt::Loop& loop, rt::Endpoint server, std::string path, base::Duration timeout,
    rt::TlsContextRef tls, base::Secret authorization);

}  // namespace moldau::cmd
