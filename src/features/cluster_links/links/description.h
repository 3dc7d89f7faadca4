// Builds the DescribeLinks and DescribeResidency responses from the metadata and the brokers'
// reports. It reads no credentials. The code does no I/O and runs on any loop.
#pragma once

#include <map>
#include <string_view>

#include "link_state/linked_topic.h"
#include "links/link_spec.h"
#include "wire/describe_links_response.h"
#include "wire/describe_residency_response.h"

namespace moldau::links {

using EndsByTopic = std::map<base::TopicName, Offsets>;

// Returns the topics that the link mirrors or merges into, and those that it mirrored before their
// promotion.
[[nodiscard]] std::vector<LocalTopic> topics_of_link(const metadata::Image& image
                                                     [[clang::lifetimebound]],
                                                     std::string_view link);

// Returns the link's entry in a DescribeLinks response. `fresh` has end offsets that were just
// fetched from the source, with -1 where it gave none. A `link` without settings stands for one
// that was deleted.
[[nodiscard]] wire::DescribeLinksResponse::Link describe_link(const metadata::Image& image,
                                                              const LinkSpec& link,
                                                              const Reports& reports,
                                                              const EndsByTopic& fresh);

// Returns the mirror topics whose link was deleted.
[[nodiscard]] std::vector<wire::DescribeLinksResponse::UnlinkedMirror> unlinked_mirrors(
    const metadata::Image& image);

[[nodiscard]] std::vector<wire::DescribeResidencyResponse::Topic> describe_copies(
    const metadata::Image& image, bool all_topics);

// Returns the message that the source's ACLs, quotas or users are not all copied. `kind` is the
// word that --copy uses for them.
[[nodiscard]] std::string access_trouble(const std::string& kind, const std::string& problem);

// Marks the topic as stopped in the status `note`, with an explanation, if the mirror gets no new
// records because its source, or a topic further upstream, rejects writes: another cluster is
// taking that topic over, or has done so.
void report_if_stale(TopicNote& note, const LocalTopic& mirror);

}  // namespace moldau::links
