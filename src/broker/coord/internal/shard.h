// The state of a GroupCoordinator, for the flows that change it: what the log says, what lives
// beside it, and the appends under way. One owner; one loop.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "base/rng.h"
#include "coord/group_coordinator.h"
#include "coord/internal/appends.h"
#include "coord/internal/copy_readers.h"
#include "coord/internal/durable_state.h"
#include "coord/internal/live_consumers.h"
#include "coord/internal/live_groups.h"
#include "coord/internal/streams_live.h"
#include "coord/internal/upkeep.h"
#include "metadata/image.h"

namespace moldau::coord {

struct Totals {
  std::uint64_t rebalances_completed = 0;
  std::uint64_t consumer_rebalances = 0;
  std::uint64_t streams_rebalances = 0;
  std::uint64_t share_rebalances = 0;
  std::uint64_t offset_commits = 0;
  std::uint64_t offset_expirations = 0;
  std::uint64_t offset_deletions = 0;
};

struct Shard {
  GroupSettings settings;
  base::Rng chance;
  DurableState durable;
  LiveGroups live;
  LiveConsumers consumers;
  LiveStreamsGroups streams;
  LiveConsumers shares;
  std::shared_ptr<const metadata::Image> image = std::make_shared<const metadata::Image>();
  // The ids of the first image. They stand in for those that loaded offsets lack.
  std::optional<metadata::PersistentMap<std::string, base::TopicId>> topics_at_load;
  std::uint64_t topics_version = 1;  // rises when any topic of the image changes
  std::uint64_t names_version = 1;   // rises when topics or ACLs come or go
  Appends appends;
  CopyReaders copy_readers;
  Upkeep upkeep;
  Totals totals;
  std::shared_ptr<std::size_t> member_bytes =
      std::make_shared<std::size_t>(0);  // of Member::charge
  bool active = false;

  [[nodiscard]] CopiedTopic copied(std::string_view topic) const {
    return settings.copied_topic(image->configs(metadata::ResourceType::kTopic, topic));
  }
  // To be called when a step has changed a group's soft state: queues its timers, or drops the
  // state when the log says all of it.
  void touched(const base::GroupId& id);
};

}  // namespace moldau::coord
