// PendingDeletions has the deleted topics that the store has not been told of. That the metadata
// lacks a topic proves no deletion: it also lacks the topics of an earlier cluster with this id,
// which a restore needs. It has notes of only the newest deletions, and of none under an older
// controller, so the ids are also kept in a file. Loop 0.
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

  // The first call adds the topics of the file. After a failure, the next call tries again.
  rt::Task<> save();

 private:
  rt::Task<rt::IoResult<void>> load();
  rt::Task<rt::IoResult<void>> write();

  rt::Loop* loop_;
  std::string path_;
  std::set<base::TopicId> topics_;
  bool loaded_ = false;
  bool changed_ = false;  // since the last write began
  bool failing_ = false;
  bool overflowed_ = false;
  rt::Mutex saving_;
};

}  // namespace moldau::broker
