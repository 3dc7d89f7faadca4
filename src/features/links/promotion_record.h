// How a topic was promoted, as its settings keep it, and what DescribeLinks tells a command that
// promotes. Pure; any loop.
#pragma once

#include <cstddef>
#include <string_view>

#include "links/linked_topic.h"
#include "wire/describe_links_response.h"
#include "wire/link_commands.h"

namespace moldau::links {

// The command's number, the term that it ends, and how many groups kept their own offsets (frozen).
// Release 0.3.0 promotes without it, so it counts only while that term is the topic's parent.
inline constexpr std::string_view kPromotionKey = "moldau.link.promotion";

// `change` seals the topic.
void record_promotion(Change& change, const LocalTopic& topic, wire::LinkCommand command,
                      std::size_t groups_left = 0);

// Completes `told`, which has its state and its partitions. `fresh_ends` may be null.
void tell_promotion(wire::DescribeLinksResponse::Topic& told, const LocalTopic& topic,
                    const TopicNote* note, const Offsets* fresh_ends);

}  // namespace moldau::links
