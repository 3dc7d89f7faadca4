#include "links/deletions.h"

#include <set>

namespace moldau::links {

std::vector<config::DeletionNote> deletions_of(const metadata::Image& image,
                                               std::string_view topic) {
  return config::deletion_notes_of(
      image.configs(static_cast<metadata::ResourceType>(config::kDeletionResourceType), topic));
}

std::expected<std::vector<Change>, std::string> plan_undeletion(
    const metadata::Image& image, const LinkSpec& link,
    const std::vector<base::TopicName>& topics) {
  if (link.merges()) {
    return std::unexpected("The link " + link.name +
                           " merges, and creates no topics. Name a link that mirrors.");
  }
  if (topics.empty()) return std::unexpected("Name the topics to bring back with --topic.");
  std::vector<Change> changes;
  for (const base::TopicName& name : std::set(topics.begin(), topics.end())) {
    if (image.topic(name.view()) != nullptr) {
      return std::unexpected("This cluster has a topic " + name.value() +
                             ". A deleted topic comes back only under a name that is free.");
    }
    if (deletions_of(image, name.view()).empty()) {
      return std::unexpected("This cluster has no note that a linked topic " + name.value() +
                             " was deleted. If it is not copied, moldau link describe " +
                             link.name + " says why.");
    }
    changes.emplace_back().name = name.value();
    changes.back().drops_deletion_notes = true;
  }
  return changes;
}

}  // namespace moldau::links
