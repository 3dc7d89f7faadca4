// What a GroupCoordinator is asked about a share group, and what it wants of the share coordinators
// in return. Plain values; any loop.
//
// The state of a group's partitions lies with the share coordinators, so a change of it takes three
// steps: a request stores the intent, its driver does the ShareWork, and ShareWorkDone stores the
// result. A group has one such work at a time.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/ids.h"
#include "wire/error_code.h"
#include "wire/share_group_heartbeat_request.h"
#include "wire/share_group_heartbeat_response.h"

namespace moldau::coord {

struct ShareStart {
  base::TopicIdPartition place;
  base::Offset offset{-1};  // -1: as share.auto.offset.reset says

  friend bool operator==(const ShareStart&, const ShareStart&) = default;
};

struct ShareWork {
  std::uint64_t ticket = 0;
  std::int32_t state_epoch = 0;
  std::vector<ShareStart> to_initialize;
  std::vector<base::TopicIdPartition> to_delete;

  [[nodiscard]] bool empty() const { return to_initialize.empty() && to_delete.empty(); }
};

// AlterShareGroupOffsets. It makes the group if there is none.
struct ShareReset {
  std::vector<ShareStart> starts;  // of partitions that exist, each once
  bool by_link = false;            // the group may have members
};
// DeleteShareGroupOffsets, or what comes before a DeleteGroups.
struct ShareRemoval {
  std::optional<std::vector<base::TopicId>> topics;  // nothing: all
};
struct ShareWorkDone {
  ShareWork work;
  std::vector<base::TopicId> failed;  // topics of which a partition has failed
};

struct ShareRequest {
  base::GroupId group_id;
  std::variant<wire::ShareGroupHeartbeatRequest, ShareReset, ShareRemoval, ShareWorkDone> what;
};

// With an error, only the message counts.
struct ShareOutcome {
  wire::ErrorCode error_code = wire::ErrorCode::kNone;
  std::optional<std::string> error_message;
  wire::ShareGroupHeartbeatResponse heartbeat;
  ShareWork work;
};

}  // namespace moldau::coord
