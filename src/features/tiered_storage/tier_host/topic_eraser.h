// TopicEraser deletes the objects of deleted topics from the object store. For each topic it first
// writes a deletion note, an object that says that the topic is deleted, and from then on any
// broker can finish the work. It also deletes the objects of a failed fork (a new topic made from
// another's records), whose objects were copied but whose topic was never created. Loop 0.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "apis/broker_services.h"
#include "objects/store.h"
#include "rt/stop.h"
#include "tier_host/pending_deletions.h"

namespace moldau::broker {

class TopicEraser {
 public:
  TopicEraser(BrokerServices& broker, PendingDeletions& pending, rt::StopToken token)
      : broker_(&broker), pending_(&pending), limit_{.token = token} {}

  // Writes a deletion note for the topics in PendingDeletions, and deletes the objects of all
  // topics that have such a note. Call it only after StoreProof has verified the store. A failure
  // of one topic does not stop the others.
  [[nodiscard]] rt::Task<objects::Result<void>> erase();
  // Deletes some segments of deleted topics in a store that is too full to accept a deletion note
  // or a manifest. Returns true if it has deleted any.
  [[nodiscard]] rt::Task<objects::Result<bool>> make_room();
  [[nodiscard]] bool has_unerased() const { return has_unerased_; }

 private:
  [[nodiscard]] objects::Store& store() const;
  [[nodiscard]] std::string prefix_of(const base::TopicId& topic) const;
  [[nodiscard]] std::string note_of(const base::TopicId& topic) const;
  rt::Task<objects::Result<std::vector<std::string>>> folders_of(base::TopicId topic);
  rt::Task<objects::Result<std::vector<base::TopicId>>> noted();
  rt::Task<objects::Result<void>> note(base::TopicId topic);
  rt::Task<objects::Result<bool>> needs_note(base::TopicId topic);
  rt::Task<objects::Result<void>> note_pending();
  enum class Fork : std::uint8_t { kUnderWay, kMade, kFailed };
  rt::Task<objects::Result<Fork>> judge_fork(base::TopicId topic, base::Timestamp began);
  rt::Task<objects::Result<void>> note_failed_forks();
  rt::Task<objects::Result<void>> erase_topic(base::TopicId topic, bool again);
  rt::Task<objects::Result<bool>> remove_some_segments(std::string folder);

  BrokerServices* broker_;
  PendingDeletions* pending_;
  objects::Limit limit_;
  // When each topic was first erased. A second pass follows, for uploads that arrive late.
  std::map<base::TopicId, base::Instant> erased_;
  bool has_unerased_ = false;
  base::Instant forks_due_;
};

}  // namespace moldau::broker
