// What a link does when its source deletes the start of a log: it passes over what the source has
// finished with (links/gaps.h), stops at any other gap, and repeats the purges of Kafka Streams.
// The partitions' loop.
#pragma once

#include "linker/pull.h"

namespace moldau::linker {

// Fills in the doubts of partitions that are at a gap, with a few requests for all of them.
rt::Task<> ask_about_gaps(client::Cluster* source, std::string own_cluster_id,
                          std::vector<PullRef> pulls);
// Yields a stop, or has the partition try again behind the gap.
rt::Task<Setback> meet_gap(client::Cluster* source, PullRef pull, storage::Log* log);

// A restore may give the source records below the offset at which the link began. They have no
// place before those that were copied since, so they count as skipped, and no command claims to
// have them.
[[nodiscard]] bool may_lack_oldest(const Pull& pull);
rt::Task<Pulled<>> note_oldest(client::Cluster* source, PullRef pull);

// Until it is stopped, it moves the starts of mirrored repartition topics up to their source's, as
// far as all their groups have committed here.
rt::Task<> follow_purges(PullContext* context, const Pulls* pulls, rt::StopToken token);

}  // namespace moldau::linker
