// What a source has finished with is no gap. These rules tell such a range from a loss, which stops
// the link (docs/reference/links.md#gaps). Pure; any loop.
#pragma once

#include <string_view>

#include "links/stored_cut.h"

namespace moldau::links {

// Kafka Streams deletes from such a topic what it has processed. Its own tools go by the name too.
[[nodiscard]] bool is_repartition_topic(std::string_view topic);
// The id of a Streams application names its group, and begins the names of its internal topics.
[[nodiscard]] bool is_application_of(std::string_view topic, const base::GroupId& group);

// Whether a failover at the cut would have the application read below `purged_upto`, where the
// mirror has passed over records.
[[nodiscard]] bool reads_purged_records(const TopicCut& cut, std::string_view topic,
                                        std::size_t partition, base::Offset purged_upto);

// -1 stands for a retention without a limit, and for what is not known.
struct ExpiryFacts {
  std::int64_t retention_ms = -1;  // here
  std::int64_t retention_bytes = -1;
  std::int64_t source_retention_ms = -1;
  std::int64_t behind_ms = -1;     // the age of the oldest record that the link can lack
  std::int64_t first_age_ms = -1;  // of the source's first batch
  std::int64_t source_bytes = -1;
};

// Whether retention would have deleted here what the source has deleted below its first batch.
[[nodiscard]] bool has_expired(const ExpiryFacts& facts);

}  // namespace moldau::links
