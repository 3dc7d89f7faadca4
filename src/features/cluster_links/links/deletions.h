// The controller records the deletion of a linked topic, so that no link creates it again. These
// functions read and remove those records. The code does no I/O and runs on any loop.
#pragma once

#include <expected>
#include <string>
#include <string_view>
#include <vector>

#include "config/lineage_settings.h"
#include "link_state/linked_topic.h"
#include "links/link_spec.h"

namespace moldau::links {

[[nodiscard]] std::vector<config::DeletionNote> deletions_of(const metadata::Image& image,
                                                             std::string_view topic);

// Returns the changes that let links copy these deleted topics again, or an error message.
[[nodiscard]] std::expected<std::vector<Change>, std::string> plan_undeletion(
    const metadata::Image& image, const LinkSpec& link, const std::vector<base::TopicName>& topics);

}  // namespace moldau::links
