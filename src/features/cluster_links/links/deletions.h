// What the controller's notes of deleted topics mean for a link. Pure; any loop.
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

// Lets links copy these topics again, or says why not.
[[nodiscard]] std::expected<std::vector<Change>, std::string> plan_undeletion(
    const metadata::Image& image, const LinkSpec& link, const std::vector<base::TopicName>& topics);

}  // namespace moldau::links
