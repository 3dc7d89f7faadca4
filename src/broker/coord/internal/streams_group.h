// What the records of one streams group add up to, with the indexes that keep a heartbeat from
// looking at other members. It changes only by exchange(), in any order of records, since
// compaction keeps none. It decides nothing. One owner; one loop. Source: StreamsGroup.java (4.4).
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/hash.h"
#include "coord/internal/streams_record.h"
#include "coord/streams_settings.h"

namespace moldau::coord {

// What a copy of a task counts against moldau.groups.bytes: in its member's target, in what the
// member holds, and in the group's index.
inline constexpr std::size_t kTaskCopyBytes = 224;

[[nodiscard]] std::string_view to_string(StreamsGroupState state);

// Of a member that has said nothing yet.
[[nodiscard]] const StreamsProfile& no_profile();
// What they count against moldau.groups.bytes.
[[nodiscard]] std::size_t charged_bytes(const StreamsProfile& profile);
[[nodiscard]] std::size_t charged_bytes(const Topology& topology);

struct StreamsMember {
  Stored<StreamsProfile> stored_profile;
  Stored<TaskCopies> stored_target;
  Stored<HeldTasks> stored_held;

  [[nodiscard]] const StreamsProfile& profile() const;
  [[nodiscard]] const TaskCopies& target() const;
  [[nodiscard]] const HeldTasks& held() const;
};

class StreamsGroup {
 public:
  using Members = std::map<std::string, StreamsMember, std::less<>>;
  // A member that has a copy of a task, or is giving it up.
  struct Holder {
    const StreamsMember* member = nullptr;
    TaskRole role = TaskRole::kActive;

    friend bool operator==(const Holder&, const Holder&) = default;
  };

  StreamsGroup() = default;
  StreamsGroup(const StreamsGroup&) = delete;
  StreamsGroup& operator=(const StreamsGroup&) = delete;
  ~StreamsGroup() = default;

  // Returns the value that was there.
  StreamsValue exchange(const std::string& name, StreamsValue value);

  // Of a group without that record: its first epoch, and no validated topology.
  [[nodiscard]] const StreamsEpoch& epoch_record() const;
  [[nodiscard]] std::int32_t epoch() const { return epoch_record().epoch; }
  [[nodiscard]] std::int32_t target_epoch() const;
  // 0 when it is not known.
  [[nodiscard]] base::Timestamp assigned_at() const {
    return target_ ? target_->assignment_timestamp : base::Timestamp(0);
  }
  // Null until the first member has brought it.
  [[nodiscard]] const Stored<Topology>& topology() const { return topology_; }
  // The subtopology that reads the topic; null when none does.
  [[nodiscard]] const SubtopologyId* reader_of(std::string_view topic) const;
  // Looks at every member.
  [[nodiscard]] StreamsGroupState state() const;

  [[nodiscard]] const Members& members() const { return members_; }
  [[nodiscard]] const StreamsMember* find(std::string_view member_id) const;
  // The id of the static member; null when there is none.
  [[nodiscard]] const std::string* static_member(const std::string& instance_id) const;
  [[nodiscard]] std::span<const Holder> holders(const TaskId& task) const;
  // Copies in the members' targets.
  [[nodiscard]] std::size_t target_copies() const { return target_copies_; }
  // Members that have an endpoint for interactive queries.
  [[nodiscard]] std::size_t endpoints() const { return endpoints_; }

  [[nodiscard]] std::size_t bytes() const;
  // No record is left.
  [[nodiscard]] bool vacant() const;
  void add_to(base::Fnv64& digest) const;

 private:
  void swap_in(const std::string& name, Stored<StreamsEpoch>& value);
  void swap_in(const std::string& name, Stored<StreamsTargetEpoch>& value);
  void swap_in(const std::string& name, Stored<Topology>& value);
  void swap_in(const std::string& name, Stored<StreamsProfile>& value);
  void swap_in(const std::string& name, Stored<TaskCopies>& value);
  void swap_in(const std::string& name, Stored<HeldTasks>& value);
  template <class Value>
  void swap_of_member(const std::string& member_id, Stored<Value> StreamsMember::* part,
                      Stored<Value>& value);
  // `comes`: false for a value that goes.
  void index(const Members::value_type& member, const StreamsProfile& profile, bool comes);
  void index(const Members::value_type& member, const TaskCopies& target, bool comes);
  void index(const Members::value_type& member, const HeldTasks& held, bool comes);

  Stored<StreamsEpoch> epoch_;
  Stored<StreamsTargetEpoch> target_;
  Stored<Topology> topology_;
  Members members_;

  std::map<std::string_view, SubtopologyId> readers_;        // by topics, which are topology_'s
  std::set<std::pair<std::string, std::string>> instances_;  // instance id, member id
  std::map<TaskId, std::vector<Holder>> holders_;
  std::size_t target_copies_ = 0;
  std::size_t endpoints_ = 0;
  std::size_t topology_bytes_ = 0;
  std::size_t member_bytes_ = 0;
};

}  // namespace moldau::coord
