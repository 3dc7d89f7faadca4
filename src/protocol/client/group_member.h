// GroupMember is a consumer's place in a group of the classic protocol: it joins, learns which
// partitions are its own, keeps its place by heartbeats, commits and reads offsets, and leaves. It
// reads no records. Its user works in rounds:
//
//   while (member.must_join()) co_await member.join();
//   // Read partitions(), those that were added() from their committed() offsets on; commit; look
//   at
//   // must_join() often.
//
// With Rebalancing::kEager every partition is given up by join(): stop reading and commit before.
// With kCooperative the member keeps them meanwhile; after a join the user stops reading those that
// are not in partitions() any more, and joins again, which must_join() says: then somebody else
// gets them. Who is too slow to join within `rebalance_timeout`, or silent for `session_timeout`,
// loses its place: commits are refused, and the next join() makes a new member. A static member
// (KIP-345) that comes back in time finds its partitions; when another process has taken its
// instance id, join() fails for good.
//
// One loop. close() is awaited before destruction; the Cluster outlives it. Source:
// clients/.../consumer/internals/{Abstract,Consumer}Coordinator.java (4.4); KIP-62, 394, 429, 559.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "client/client_error.h"
#include "client/cluster.h"
#include "client/group_assignment.h"
#include "rt/scope.h"
#include "rt/task.h"
#include "wire/join_group_response.h"

namespace moldau::client {

namespace internal {
class CoordinatorLink;
}

enum class Rebalancing : std::uint8_t {
  kEager,        // assignor "range"
  kCooperative,  // assignor "cooperative-sticky"
};

struct GroupMemberOptions {
  base::GroupId group;
  std::vector<base::TopicName> topics;
  std::optional<std::string> instance_id;  // group.instance.id: a static member
  Rebalancing rebalancing = Rebalancing::kEager;
  base::Milliseconds32 session_timeout{45'000};     // session.timeout.ms
  base::Milliseconds32 rebalance_timeout{300'000};  // max.poll.interval.ms
  base::Duration heartbeat_interval = std::chrono::seconds(3);
};

struct GroupOffset {
  base::TopicPartition partition;
  base::Offset offset = base::kNoOffset;  // of the next record to read; -1: none was committed
  std::string metadata;
};

class GroupMember {
 public:
  GroupMember(Cluster& cluster, GroupMemberOptions options);
  GroupMember(const GroupMember&) = delete;
  GroupMember& operator=(const GroupMember&) = delete;
  ~GroupMember();

  // Joins, or joins again, and returns with an assignment. Tries again while that can help, at most
  // the cluster's call_timeout without getting on. The other members may take up to the rebalance
  // timeout: `token` ends the wait, and the member can only leave then.
  rt::Task<ClientResult<void>> join(rt::StopToken token = {});
  // Also while join() is under way.
  [[nodiscard]] bool must_join() const { return must_join_; }

  // Empty also after the place was lost.
  [[nodiscard]] const std::vector<base::TopicPartition>& partitions() const { return partitions_; }
  // Those that it did not own before the last join(): they begin at their committed() offsets.
  [[nodiscard]] const std::vector<base::TopicPartition>& added() const { return added_; }
  [[nodiscard]] std::int32_t generation() const { return generation_; }  // -1: none
  [[nodiscard]] const std::string& member_id() const { return member_id_; }

  // One attempt: the next commit says more anyway. The error is the first of any partition. Refused
  // while join() is under way: what was the member's may be somebody else's by then.
  rt::Task<ClientResult<void>> commit(std::vector<GroupOffset> offsets);
  // The group's offsets, in the order asked for; waits for commits that are under way.
  rt::Task<ClientResult<std::vector<GroupOffset>>> committed(
      std::vector<base::TopicPartition> partitions);

  // Lets the others have the partitions at once. A static member stays until its session ends.
  rt::Task<ClientResult<void>> leave();
  rt::Task<> close();

 private:
  rt::Task<ClientResult<void>> join_once();
  rt::Task<ClientResult<wire::JoinGroupResponse>> ask_to_join();
  rt::Task<ClientResult<GroupAssignment>> assign(wire::JoinGroupResponse joined);
  rt::Task<ClientResult<void>> sync(wire::JoinGroupResponse joined, GroupAssignment assignment);
  rt::Task<ClientResult<std::vector<GroupOffset>>> ask_committed(
      std::vector<base::TopicPartition> partitions);
  rt::Task<> keep_place();
  rt::Task<> watch_topics();
  // What the coordinator's answer to a request of this generation says about the member's place.
  void take(wire::ErrorCode code);
  void lose_place();
  [[nodiscard]] base::SharedBytes subscription() const;
  [[nodiscard]] ClientError refused(std::string_view what, wire::ErrorCode code) const;

  rt::Loop* loop_;
  Cluster* cluster_;
  GroupMemberOptions options_;
  // A JoinGroup is answered when all have joined: the rest does not wait behind it.
  std::unique_ptr<internal::CoordinatorLink> joins_;
  std::unique_ptr<internal::CoordinatorLink> calls_;
  std::string member_id_;
  std::int32_t generation_ = -1;
  std::vector<base::TopicPartition> partitions_;
  std::vector<base::TopicPartition> added_;
  bool must_join_ = true;
  enum class Stage : std::uint8_t {
    kJoining,  // or out of the group
    kSyncing,  // of a new generation, and without its assignment
    kSettled,
  };
  Stage stage_ = Stage::kJoining;
  PartitionCounts assigned_topics_;  // of the leader: what its assignment was made for
  // Of the leader: until when a member must have given up what another one waits for.
  std::optional<base::Instant> handed_over_by_;
  std::optional<ClientError> fenced_by_;  // another process has our instance id
  rt::Scope scope_;                       // last: its frames use the members above
};

}  // namespace moldau::client
