// The links' hooks in the controller. They record the deletion of a linked topic, so that no link
// creates the topic again. They also record when a new topic is created with such a topic's records
// (a fork), and when its compaction is turned off. The code does no I/O and runs on any thread.
#pragma once

#include <cstddef>
#include <string_view>
#include <vector>

#include "controller/link_policy.h"

namespace moldau::links {

// These limit what the metadata remembers of deleted topics: the number of deletions in the
// cluster, their number for one topic name, and the size of a link's list of deleted mirrors. The
// oldest entries are dropped first.
inline constexpr std::size_t kDeletionNotesMax = 10'000;
inline constexpr std::size_t kDeletionNotesOfNameMax = 8;
inline constexpr std::size_t kDeletedMirrorsBytesMax = 32'000;
// The most links that a cluster may have. Each link costs every broker one connection for each core
// to each broker of the source.
inline constexpr std::size_t kLinksInClusterMax = 100;

[[nodiscard]] const controller::LinkPolicy& controller_policy();

// Returns the names of the link's mirror topics that were deleted, and which the link may therefore
// create again.
[[nodiscard]] std::vector<std::string_view> deleted_mirrors(const metadata::Image& image
                                                            [[clang::lifetimebound]],
                                                            std::string_view link);

}  // namespace moldau::links
