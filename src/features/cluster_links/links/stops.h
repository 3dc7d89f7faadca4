// A link stops copying a partition when the source has deleted uncopied records or lost copied
// ones. The partition's leader stores such a Stop in the metadata, in a CopyNote. This file reads
// those notes, describes stops to operators, and plans the commands that end a stop. The code does
// no I/O and runs on any loop.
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

// Returns what the partition's leader has stored about its copying (a CopyNote). `source_id` is the
// id of the source topic that the partition currently copies.
[[nodiscard]] StoredNote note_of(const LocalTopic& topic, base::TopicId source_id,
                                 std::size_t partition);
// Returns the stored CopyNote of each partition, for a link that copies, or has copied, into the
// topic.
[[nodiscard]] std::vector<StoredNote> notes_of(const LocalTopic& topic, std::string_view link);

// Returns the offsets at which the mirror began to copy, for TopicState::began. The list is empty
// unless some partition began above offset 0.
[[nodiscard]] Offsets beginnings_of(const LocalTopic& topic);

// Reports whether `found`, the result of a new check of the source, shows that the cause of the
// stop is gone.
[[nodiscard]] bool ends_by_itself(const Stop& stop, Continuity found);
// Returns a message that says what has happened, and which command ends the stop.
[[nodiscard]] std::string stop_text(const Stop& stop, std::string_view link, bool merges);

// Adds the topic's stored stops and skipped ranges to its description `told`. If there is a stop,
// it also sets the state and the problem.
void describe_stops(wire::DescribeLinksResponse::Topic& told, const LocalTopic& topic,
                    std::string_view link);

// Returns the changes that let a stopped link continue. They skip the offset ranges that the source
// deleted before they were copied or, if `rejoins` is true, they resume copying from a source that
// has lost records. They cover the `named` topics, or all topics if the list is empty. It is an
// error if a named topic has no such stop, or no topic has one.
[[nodiscard]] std::expected<std::vector<Change>, std::string> plan_end_of_stops(
    const metadata::Image& image, std::string_view link, const std::vector<base::TopicName>& named,
    bool rejoins);

}  // namespace moldau::links
