// What this machine's Linux does with a write, from what uname() says of it.
#pragma once

#include <string_view>

namespace moldau::io::internal {

// Whether a direct write that makes a file longer is durable, with its new length, when ext4 says
// so (docs/internals/decisions/0006-past-the-page-cache.md): from 6.7 on, and in 6.1 from 6.1.69
// on. Debian's `release` has the number of its interfaces in the third place, 6.1.0-18-amd64;
// which 6.1 it is stands in `version`. What cannot be read is taken for an old one.
[[nodiscard]] bool kernel_syncs_sizes(std::string_view release, std::string_view version);

}  // namespace moldau::io::internal
