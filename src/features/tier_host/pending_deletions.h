// PendingDeletions has the deleted topics that the store has not been told of. Only a broker that
// has seen a topic go knows that it was deleted: the metadata also lacks the topics of an earlier
// cluster with this id, which a restore needs. A snapshot of the metadata forgets the deletion, so
// the ids are kept in a file. Loop 0.
#pragma once

#include <cstddef>
#include <set>
#include <string>

#include "base/ids.h"
#include "metadata/image.h"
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
  // Those of `before` that may have objects, and that `after` lacks.
  void add_between(const metadata::Image& before, const metadata::Image& after);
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
