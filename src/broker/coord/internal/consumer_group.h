// What the records of one group of the consumer protocol, or of one share group, add up to, with
// the counts that keep a heartbeat from looking at other members. It changes only by exchange(), in
// any order of records, since compaction keeps none. It decides nothing. One owner; one loop.
// Source: ConsumerGroup.java, ModernGroup.java (4.4).
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/hash.h"
#include "base/ids.h"
#include "base/time.h"
#include "coord/internal/consumer_record.h"

namespace moldau::coord {

// Of a group without records.
inline constexpr std::int32_t kFirstGroupEpoch = 1;
// In a heartbeat: the member leaves; the static member stops and will be back.
inline constexpr std::int32_t kLeavingEpoch = -1;
inline constexpr std::int32_t kAwayEpoch = -2;

enum class ConsumerGroupState : std::uint8_t { kEmpty, kAssigning, kReconciling, kStable };
[[nodiscard]] std::string_view to_string(ConsumerGroupState state);

// Of a member that has said nothing yet.
[[nodiscard]] const Subscription& no_subscription();
// Empty when there is none.
[[nodiscard]] std::string_view regex_of(const Subscription& subscription);
// What they count against moldau.groups.bytes.
[[nodiscard]] std::size_t charged_bytes(const Subscription& subscription);
[[nodiscard]] std::size_t charged_bytes(const std::vector<base::TopicName>& topics);

struct ConsumerMember {
  Stored<Subscription> stored_subscription;
  Stored<Places> stored_target;
  Stored<CurrentAssignment> stored_current;

  [[nodiscard]] const Subscription& subscription() const;
  [[nodiscard]] const Places& target() const;
  [[nodiscard]] const CurrentAssignment& current() const;
  // Null unless the member speaks JoinGroup, SyncGroup and Heartbeat. It has a protocol.
  [[nodiscard]] const Subscription::ClassicMemberMetadata* classic() const;
};

class ConsumerGroup {
 public:
  using Members = std::map<std::string, ConsumerMember, std::less<>>;
  using Matches = std::map<std::string, Stored<MatchedTopics>, std::less<>>;
  using Counts = std::map<std::string, std::size_t, std::less<>>;

  // Returns the value that was there.
  ConsumerValue exchange(const std::string& name, ConsumerValue value);

  [[nodiscard]] std::int32_t epoch() const { return epoch_ ? epoch_->epoch : kFirstGroupEpoch; }
  // Null when the group has none.
  [[nodiscard]] const GroupEpoch* epoch_record() const { return epoch_.get(); }
  [[nodiscard]] std::int64_t topics_hash() const { return epoch_ ? epoch_->metadata_hash : 0; }
  [[nodiscard]] std::int32_t target_epoch() const {
    return target_ ? target_->assignment_epoch : kFirstGroupEpoch;
  }
  // 0 when it is not known.
  [[nodiscard]] base::Timestamp assigned_at() const {
    return target_ ? target_->assignment_timestamp : base::Timestamp(0);
  }
  [[nodiscard]] bool has_topic_sizes() const { return topic_sizes_ != nullptr; }
  // Empty unless it is a share group.
  [[nodiscard]] const ShareTopics& share_topics() const;
  // Looks at every member.
  [[nodiscard]] ConsumerGroupState state() const;

  [[nodiscard]] const Members& members() const { return members_; }
  [[nodiscard]] const ConsumerMember* find(std::string_view member_id) const;
  // The id of the static member; null when there is none.
  [[nodiscard]] const std::string* static_member(const std::string& instance_id) const;
  // How many members have the partition, or are giving it up.
  [[nodiscard]] std::size_t holders(const base::TopicIdPartition& place) const;

  // Partitions in the members' targets, and those that members have or are giving up.
  [[nodiscard]] std::size_t target_places() const { return target_places_; }
  [[nodiscard]] std::size_t held_places() const { return holders_.size(); }

  // Those that members name, and those that their regular expressions match.
  [[nodiscard]] const Counts& topics() const { return topics_; }
  [[nodiscard]] const Matches& matches() const { return matches_; }
  [[nodiscard]] const MatchedTopics* matched(std::string_view regex) const;
  [[nodiscard]] bool uses_regex(std::string_view regex) const { return regexes_.contains(regex); }
  [[nodiscard]] bool subscribes(const ConsumerMember& member, const base::TopicName& topic) const;
  // The one that most members ask for; empty when none does.
  [[nodiscard]] std::string_view preferred_assignor() const;

  [[nodiscard]] std::size_t classic_members() const { return classic_members_; }
  [[nodiscard]] bool all_classic_members_know(std::string_view protocol) const;

  [[nodiscard]] std::size_t bytes() const;
  // No record is left.
  [[nodiscard]] bool vacant() const;
  void add_to(base::Fnv64& digest) const;

 private:
  void swap_in(const std::string& name, Stored<GroupEpoch>& value);
  void swap_in(const std::string& name, Stored<TargetEpoch>& value);
  void swap_in(const std::string& name, Stored<TopicSizes>& value);
  void swap_in(const std::string& name, Stored<Subscription>& value);
  void swap_in(const std::string& name, Stored<Places>& value);
  void swap_in(const std::string& name, Stored<CurrentAssignment>& value);
  void swap_in(const std::string& name, Stored<MatchedTopics>& value);
  void swap_in(const std::string& name, Stored<ShareTopics>& value);
  template <class Value>
  void swap_of_member(const std::string& member_id, Stored<Value> ConsumerMember::* part,
                      Stored<Value>& value);
  // `by`: 1 for a value that comes, -1 for one that goes.
  void count(const std::string& member_id, const Subscription& subscription, int by);
  void count(const std::string& member_id, const Places& target, int by);
  void count(const std::string& member_id, const CurrentAssignment& current, int by);
  void count(const std::string& regex, const MatchedTopics& matched, int by);
  void charge(std::size_t bytes, int by) { bytes_ = by > 0 ? bytes_ + bytes : bytes_ - bytes; }

  Stored<GroupEpoch> epoch_;
  Stored<TargetEpoch> target_;
  Stored<TopicSizes> topic_sizes_;
  Stored<ShareTopics> share_topics_;
  Members members_;
  Matches matches_;

  std::set<std::pair<std::string, std::string>> instances_;  // instance id, member id
  std::map<base::TopicIdPartition, std::size_t> holders_;
  Counts topics_;
  Counts regexes_;
  Counts assignors_;
  Counts classic_protocols_;
  std::size_t classic_members_ = 0;
  std::size_t target_places_ = 0;
  std::size_t bytes_ = 0;
};

}  // namespace moldau::coord
