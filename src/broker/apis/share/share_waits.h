// Why a share group's records wait in partitions that this broker leads. Any loop.
#pragma once

#include <map>

#include "base/ids.h"
#include "rt/task.h"
#include "wire/unknown_tag.h"

namespace moldau::broker {

class ApiContext;

using ShareWaitTags = std::map<base::TopicIdPartition, wire::UnknownTags>;

// The Feature that delivers records is also this. Loop 0.
class ShareWaitSource {
 public:
  virtual rt::Task<> add_share_waits(const base::GroupId* group, ShareWaitTags* places) = 0;

 protected:
  ~ShareWaitSource() = default;
};

// Adds the tagged field ShareWaits to those of the places that have one.
rt::Task<> find_share_waits(ApiContext* shard, base::GroupId group, ShareWaitTags* places);

}  // namespace moldau::broker
