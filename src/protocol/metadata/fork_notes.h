// The controller notes of which topics a fork is made, so that an erasure finds it. The note is no
// setting of the fork, since older controllers refuse a key that they do not know. It outlasts the
// fork, whose files and objects go later. Pure; any loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "metadata/image.h"
#include "wire/config_record.h"

namespace moldau::metadata {

// The resource type of the ConfigRecords. The resource name is the fork's id, the key is `of`, and
// the value is TIME;NAME;SOURCE,SOURCE. All that is frozen.
inline constexpr std::int8_t kForkNoteResourceType = 115;
// Among the sources: one of them is a fork without a note.
inline constexpr std::string_view kUnknownSource = "?";
inline constexpr std::size_t kForkSourcesMax = 100;
// Each new fork drops the notes of deleted forks beyond the newest so many.
inline constexpr std::size_t kDeletedForkNotesMax = 100;

struct ForkNote {
  base::TopicId id;
  base::Timestamp time{0};
  std::string name;
  std::vector<std::string> sources;  // by name: its source, that one's source, and so on
};

// Also those of deleted forks.
[[nodiscard]] std::vector<ForkNote> fork_notes(const Image& image);

// The leader epoch below which a topic with these settings has the batches of another; 0 unless it
// is a fork, or was restored from one.
[[nodiscard]] base::LeaderEpoch inherited_below(const ConfigValues& settings);

// The records that note `fork`, whose `sources` they fill in.
[[nodiscard]] std::vector<wire::ConfigRecord> note_new_fork(const Image& image, const Topic& source,
                                                            ForkNote fork);

}  // namespace moldau::metadata
