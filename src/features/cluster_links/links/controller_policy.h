// The links' part in the controller's decisions. It notes the deletion of a linked topic, so that
// no link brings the topic back, and notes its forks and the end of its compaction. Pure; any
// thread.
#pragma once

#include <cstddef>
#include <string_view>
#include <vector>

#include "controller/link_policy.h"

namespace moldau::links {

// Beyond each of these, the oldest entries go.
inline constexpr std::size_t kDeletionNotesMax = 10'000;
inline constexpr std::size_t kDeletionNotesOfNameMax = 8;
inline constexpr std::size_t kDeletedMirrorsBytesMax = 32'000;
// Each costs every broker a connection to each broker of its source, for each core.
inline constexpr std::size_t kLinksInClusterMax = 100;

[[nodiscard]] const controller::LinkPolicy& controller_policy();

// The names of the link's mirrors that were deleted, and which it may therefore create again.
[[nodiscard]] std::vector<std::string_view> deleted_mirrors(const metadata::Image& image
                                                            [[clang::lifetimebound]],
                                                            std::string_view link);

}  // namespace moldau::links
