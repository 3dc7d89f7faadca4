// The notes of a topic's partitions, what operators are told of them, and the commands that end a
// stop. Pure; any loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "link_state/linked_topic.h"
#include "links/continuity.h"
#include "links/partition_state.h"
#include "wire/describe_links_response.h"
#include "wire/link_stops.h"

namespace moldau::links {

// `source_id` is the topic that the partition copies now.
[[nodiscard]] StoredNote note_of(const LocalTopic& topic, base::TopicId source_id,
                                 std::size_t partition);
// Of all partitions that the link copies, or has copied, into the topic.
[[nodiscard]] std::vector<StoredNote> notes_of(const LocalTopic& topic, std::string_view link);

// For TopicState::began. Empty unless a partition began above offset 0.
[[nodiscard]] Offsets beginnings_of(const LocalTopic& topic);

// Whether the source has shown that the cause of the stop is gone.
[[nodiscard]] bool ends_by_itself(const Stop& stop, Continuity found);
// What has happened, and the command that ends the stop.
[[nodiscard]] std::string stop_text(const Stop& stop, std::string_view link, bool merges);

// Adds the topic's stored stops and skipped ranges, and gives it the state that follows from them.
void tell_stops(wire::DescribeLinksResponse::Topic& told, const LocalTopic& topic,
                std::string_view link);

// The changes that skip the gaps which stop the link now, or that rejoin where its source has lost
// records. They are for the named topics, or for all; the error says that one has no such stop.
[[nodiscard]] std::expected<std::vector<Change>, std::string> plan_end_of_stops(
    const metadata::Image& image, std::string_view link, const std::vector<base::TopicName>& named,
    bool rejoins);

}  // namespace moldau::links
