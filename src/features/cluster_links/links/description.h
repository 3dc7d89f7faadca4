// What operators are told of links and of residency, put together from the metadata and from the
// brokers' reports. No credential is read here. Pure; any loop.
#pragma once

#include <map>
#include <string_view>

#include "link_state/linked_topic.h"
#include "links/link_spec.h"
#include "wire/describe_links_response.h"
#include "wire/describe_residency_response.h"

namespace moldau::links {

using EndsByTopic = std::map<base::TopicName, Offsets>;

// The topics that the link writes, or has written as a mirror.
[[nodiscard]] std::vector<LocalTopic> topics_of_link(const metadata::Image& image
                                                     [[clang::lifetimebound]],
                                                     std::string_view link);

// `fresh`: the ends that the source has just told; -1 where it has not. A link without settings is
// one that was deleted.
[[nodiscard]] wire::DescribeLinksResponse::Link describe_link(const metadata::Image& image,
                                                              const LinkSpec& link,
                                                              const Reports& reports,
                                                              const EndsByTopic& fresh);

// The mirrors whose link is deleted.
[[nodiscard]] std::vector<wire::DescribeLinksResponse::UnlinkedMirror> unlinked_mirrors(
    const metadata::Image& image);

[[nodiscard]] std::vector<wire::DescribeResidencyResponse::Topic> describe_copies(
    const metadata::Image& image, bool all_topics);

// `kind`: as --copy names it.
[[nodiscard]] std::string access_trouble(const std::string& kind, const std::string& problem);

// Makes the note that of a stopped topic if the mirror is cut off from the writer.
void tell_if_stale(TopicNote& note, const LocalTopic& mirror);

}  // namespace moldau::links
