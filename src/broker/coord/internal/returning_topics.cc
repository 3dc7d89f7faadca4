#include "coord/internal/returning_topics.h"

#include <algorithm>
#include <chrono>

#include "coord/internal/present_topic.h"

namespace moldau::coord {
namespace {

// Clients send a heartbeat every 3 seconds by default.
constexpr base::Duration kDoubtedSession = std::chrono::seconds(5);

}  // namespace

bool returns_with_topic(const Shard& shard, const base::GroupId& group,
                        const base::TopicPartition& partition, base::Offset copied) {
  if (!shard.copied(partition.topic.view()).returning) return false;
  const auto* here = present_offset(shard, group, partition.topic, partition.partition);
  return here == nullptr || here->offset <= copied;
}

void doubt_members(Shard& shard, const base::GroupId& group, base::Instant now) {
  ClassicGroup* live = shard.live.find(group);
  if (live == nullptr) return;
  for (auto& [id, member] : live->members()) {
    if (member.join || member.sync) continue;
    member.doubted = true;
    live->set_session_end(member, std::min(member.session_end, now + kDoubtedSession));
  }
  shard.touched(group);
}

void doubt_static_members(Shard& shard, const metadata::Image& next) {
  if (next.configs().same_as(shard.image->configs())) return;
  const auto takes_step = [&](std::string_view topic) {
    const auto step = shard.copied(topic).step;
    return step &&
           step != shard.settings.copied_topic(next.configs(metadata::ResourceType::kTopic, topic))
                       .step;
  };
  shard.live.for_each([&](ClassicGroup& group) {
    const auto& topics = group.subscribed();
    if (!group.has_static_members() || !topics || std::ranges::none_of(topics->names(), takes_step))
      return;
    for (auto& [id, member] : group.members()) {
      if (!member.join && !member.sync) member.doubted = true;
    }
  });
}

}  // namespace moldau::coord
