// What a link does when the log start offset of a source partition moves. A range that was deleted
// before it was copied is a gap. The link skips a gap if the source had finished with those records
// (links/gaps.h), and stops at any other. It also repeats on the mirror the purges that Kafka
// Streams makes at the source. The code runs on the partitions' event loop.
#pragma once

#include "linker/pull.h"

namespace moldau::linker {

// Asks the source for the facts that may explain the gaps of `pulls`, and stores them in each
// partition's PendingCheck. A few requests cover all the partitions.
rt::Task<> ask_about_gaps(client::Cluster* source, std::string own_cluster_id,
                          std::vector<PullRef> pulls);
// Decides what a partition does at a gap, a range that the source deleted before it was copied. If
// records were lost, the result has a links::Stop, which stops the copying. Otherwise the result
// makes the partition retry; if the gap may be skipped, the retry begins after it.
rt::Task<PullError> meet_gap(client::Cluster* source, PullRef pull, storage::Log* log);

// Returns whether the source may have records below the offset at which the link began to copy, as
// can happen after a restore. Such records cannot be inserted before those already copied. They
// count as skipped, so that no command claims that this cluster has them.
[[nodiscard]] bool may_lack_oldest(const Pull& pull);
// Call it if may_lack_oldest(). It fetches from the source to see whether that really has records
// below the offset at which the link began to copy. If so, it adds their range to the skipped
// ranges in the partition's links::CopyNote.
rt::Task<Pulled<>> note_oldest(client::Cluster* source, PullRef pull);

// Periodically advances the log start offsets of mirrored Kafka Streams repartition topics to those
// of the source, but never beyond an offset that a group has committed here. It runs until `token`
// is stopped.
rt::Task<> follow_purges(PullContext* context, const Pulls* pulls, rt::StopToken token);

}  // namespace moldau::linker
