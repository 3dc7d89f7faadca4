// What decides whether a journal may be replayed (design.md section 5). A journal's header names
// the writer of its entries: the incarnation id with which that process registers, the epoch of the
// registration before it, and the highest quorum epoch it has seen. On start the broker reads the
// evidence from the metadata log and quorum-state as they lie on disk, before its first election
// and before it registers, and hands it to Storage::recover(). If the evidence shows that anything
// else ran on the directory since (a later registration of this node by somebody else, a higher
// quorum epoch, or a clean-shutdown marker beside a journal that is not sealed), the journal is
// discarded. A directory that was away for some starts is judged by who had it last. The header
// also names the writers before, whose registrations may arrive late in a cluster. From then on the
// header names `incarnation`, which the broker must register with. Value types; any loop.
#pragma once

#include <map>
#include <optional>

#include "base/ids.h"
#include "base/uuid.h"

namespace moldau::storage {

struct Registration {
  base::Uuid incarnation;
  base::BrokerEpoch epoch{-1};

  friend bool operator==(const Registration&, const Registration&) = default;
};

struct JournalEvidence {
  // The newest registration of this node in its copy of the metadata log (committed or not).
  std::optional<Registration> latest_registration;
  // The newest that names the directory. Empty when the latest one names none: it had them all.
  std::map<base::DirectoryId, Registration> by_directory;
  // What quorum-state says; without one, the newest epoch of the metadata log.
  base::LeaderEpoch quorum_epoch{0};
  // Apache Kafka may have raised the quorum's epoch up to this one, but cannot have opened a
  // partition, so these epochs do not count against a journal. 0 excuses none.
  base::LeaderEpoch excused_epoch{0};
  // What this process will register with: fresh for each start.
  base::Uuid incarnation;

  // Null when nobody is known to have had it.
  [[nodiscard]] const Registration* last_owner(const base::DirectoryId& directory) const
      [[clang::lifetimebound]] {
    if (by_directory.empty()) return latest_registration ? &*latest_registration : nullptr;
    const auto found = by_directory.find(directory);
    return found == by_directory.end() ? nullptr : &found->second;
  }
};

}  // namespace moldau::storage
