// PendingDeletions holds the ids of deleted topics whose deletion is not recorded in the store yet.
// A topic's absence from the metadata does not prove a deletion: the metadata also lacks the topics
// of an earlier cluster with this id, which a restore needs. The metadata lists only the newest
// deletions, so the ids are also kept in a file. Loop 0.
#pragma once

#include <cstddef>
#include <set>
#include <string>

#include "base/ids.h"
#include "rt/io_error.h"
#include "rt/loop.h"
#include "rt/sync.h"
#include "rt/task.h"

namespace moldau::broker {

inline constexpr std::size_t kPendingDeletionsMax = 100'000;

class PendingDeletions {
 public:
  PendingDeletions(rt::Loop& loop, const std::string& directory);

  [[nodiscard]] const std::set<base::TopicId>& topics() const { return topics_; }
  void add(const base::TopicId& topic);
  void remove(const base::TopicId& topic);

  // Writes the ids to the file if they have changed. The first call first adds the ids that the
  // file has. After a failure, the next call tries again.
  rt::Task<> save();

 private:
  rt::Task<rt::IoResult<void>> load();
  rt::Task<rt::IoResult<void>> write();

  rt::Loop* loop_;
  std::string path_;
  std::set<base::TopicId> topics_;
  bool loaded_ = false;
  // True if `topics_` has changed since the last write began.
  bool changed_ = false;
  bool failing_ = false;
  bool overflowed_ = false;
  rt::Mutex saving_;
};

}  // namespace moldau::broker
