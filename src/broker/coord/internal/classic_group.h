// A classic group as it lives while its partition is led: members, who of them waits for an answer,
// what they can agree on, and deadlines. It keeps its own counts right and decides nothing; the
// flows (internal/rebalance.h, join.cc, sync.cc, ...) do. Built from its last record on load.
//
// Invariants: members share a protocol type, and at least one protocol; a group with members has a
// leader among them; an instance id belongs to one member. One owner; one loop. Source:
// ClassicGroup.java, ClassicGroupMember.java, ClassicGroupState.java (4.4).
#pragma once

#include <algorithm>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/time.h"
#include "coord/group_coordinator.h"
#include "coord/internal/memory.h"
#include "coord/internal/subscription.h"
#include "wire/group_metadata_value.h"
#include "wire/last_rebalance.h"

namespace moldau::coord {

inline constexpr std::string_view kConsumerProtocolType = "consumer";

// Kafka's fifth state, Dead, is no state here: a group that is gone is not in the table.
enum class GroupState : std::uint8_t { kEmpty, kPreparingRebalance, kCompletingRebalance, kStable };
[[nodiscard]] std::string_view to_string(GroupState state);  // "PreparingRebalance"

// A request that is answered later.
struct Waiting {
  Token token = 0;
  std::int16_t version = 0;
};

struct Protocol {
  std::string name;
  base::SharedBytes metadata;  // of a consumer: its subscription

  friend bool operator==(const Protocol&, const Protocol&) = default;
};

struct Member {
  std::string id;
  std::shared_ptr<const MemoryCharge> charge;  // for its JoinGroup; null when it was loaded
  std::optional<std::string> instance_id;      // of a static member
  std::string client_id;
  std::string client_host;
  base::Milliseconds32 rebalance_timeout{0};
  base::Milliseconds32 session_timeout{0};
  std::vector<Protocol> protocols;  // the preferred first
  base::SharedBytes assignment;
  // Changed only through the group, which counts them.
  std::optional<Waiting> join;
  std::optional<Waiting> sync;
  // Its first JoinGroup is not answered: it cannot send heartbeats yet.
  bool is_new = false;
  bool doubted = false;  // it may have gone to another cluster: returning_topics.h
  base::Instant session_end = base::kNever;

  [[nodiscard]] bool is_static() const { return instance_id.has_value(); }
  // Empty when the member does not know the protocol.
  [[nodiscard]] base::SharedBytes metadata(std::string_view protocol) const;
};

// What the end of the join phase waits for.
struct JoinTimer {
  base::Instant at = base::kNever;
  // The first rebalance of an empty group is put off while members come, `remaining` in all.
  bool initial = false;
  base::Milliseconds32 delay{0};
  base::Milliseconds32 remaining{0};
};

class ClassicGroup {
 public:
  using Members = std::map<std::string, Member, std::less<>>;

  ClassicGroup(base::GroupId id, base::Timestamp now) : id_(std::move(id)), state_since_(now) {}
  ClassicGroup(base::GroupId id, const wire::GroupMetadataValue& stored);

  [[nodiscard]] const base::GroupId& id() const { return id_; }
  [[nodiscard]] GroupState state() const { return state_; }
  [[nodiscard]] bool is(GroupState state) const { return state_ == state; }
  // The rebalance that is being prepared is the first since the group was empty.
  [[nodiscard]] bool initial_rebalance() const { return previous_ == GroupState::kEmpty; }
  [[nodiscard]] base::Timestamp state_since() const { return state_since_; }
  [[nodiscard]] std::int32_t generation() const { return generation_; }
  [[nodiscard]] const std::optional<std::string>& protocol_type() const { return protocol_type_; }
  [[nodiscard]] const std::optional<std::string>& protocol() const { return protocol_; }
  [[nodiscard]] const std::optional<std::string>& leader() const { return leader_; }
  [[nodiscard]] bool is_leader(std::string_view member_id) const { return leader_ == member_id; }
  void set_state(GroupState state, base::Timestamp now);
  // Ends the join phase: a new generation with its protocol; completing, or empty without members.
  void next_generation(base::Timestamp now);

  std::optional<wire::LastRebalance> last_rebalance;  // since the group was loaded

  // --- members ---
  [[nodiscard]] const Members& members() const { return members_; }
  // To change members in place; add() and remove() change who is one.
  [[nodiscard]] Members& members() { return members_; }
  [[nodiscard]] Member* find(std::string_view member_id);
  [[nodiscard]] const Member* find(std::string_view member_id) const;
  // The id of the static member; null when there is none.
  [[nodiscard]] const std::string* static_member(std::string_view instance_id) const;
  // kNone when such a member may speak: it is here, and its instance id is still its own.
  [[nodiscard]] wire::ErrorCode check_member(std::string_view member_id,
                                             const std::optional<std::string>& instance_id) const;
  // The first member brings the group's protocol type.
  Member& add(Member member, std::string_view protocol_type);
  // The member as it was, with the requests that wait; nothing when it is not here.
  [[nodiscard]] std::optional<Member> remove(std::string_view member_id);
  // The member goes on under a new id, and nobody waits for it any more.
  Member& rename(const std::string& old_id, const std::string& new_id);
  void set_protocols(Member& member, std::vector<Protocol> protocols);
  // The longest of the members'.
  [[nodiscard]] base::Milliseconds32 rebalance_timeout() const;

  // --- who waits ---
  // Returns the request that waited before: it must be answered.
  [[nodiscard]] std::optional<Waiting> wait_for_join(Member& member, Waiting waiting);
  [[nodiscard]] std::optional<Waiting> take_join(Member& member);
  [[nodiscard]] std::size_t waiting_for_join() const { return waiting_for_join_; }
  [[nodiscard]] bool all_joined() const {
    return waiting_for_join_ == members_.size() && pending_joins_.empty();
  }
  // False when nobody has joined again; else the leader is one who has.
  [[nodiscard]] bool elect_joined_leader();

  // Members that got their id and are to join with it.
  [[nodiscard]] bool is_pending(std::string_view member_id) const;
  [[nodiscard]] std::size_t pending() const { return pending_joins_.size(); }
  void add_pending(std::string member_id, base::Instant until,
                   std::shared_ptr<const MemoryCharge> charge);
  bool remove_pending(std::string_view member_id);
  // Members that have not sent SyncGroup in this generation.
  std::set<std::string, std::less<>> pending_syncs;

  // --- protocols ---
  // Whether a member with these may join, or stay.
  [[nodiscard]] bool supports(std::string_view protocol_type,
                              const std::vector<Protocol>& protocols) const;
  // Of the protocols that all members know, the one that most of them prefer.
  [[nodiscard]] std::string select_protocol() const;
  [[nodiscard]] bool is_subscribed_to(const base::TopicName& topic) const;
  [[nodiscard]] const std::optional<ClassicTopics>& subscribed() const { return subscribed_; }
  [[nodiscard]] bool has_static_members() const { return !static_members_.empty(); }
  [[nodiscard]] bool knows_subscriptions() const { return subscribed_.has_value(); }

  // --- deadlines ---
  void set_session_end(Member& member, base::Instant at);
  void set_join_timer(const JoinTimer& timer);
  void set_sync_end(base::Instant at);
  [[nodiscard]] const JoinTimer& join_timer() const { return join_timer_; }
  // A member came while the first rebalance is put off.
  bool member_added_meanwhile = false;

  enum class Timer : std::uint8_t { kJoin, kSync, kSession };
  struct Due {
    base::Instant at;
    Timer timer;
    std::string member_id;  // with kSession, also of a pending member

    friend auto operator<=>(const Due&, const Due&) = default;
  };
  // Takes the deadlines that have passed, in their order.
  [[nodiscard]] std::vector<Due> take_due(base::Instant now);
  // No later than the next deadline.
  [[nodiscard]] base::Instant wake_at() const { return wake_at_; }

 private:
  void count_protocols(const Member& member, int by);
  void read_subscriptions();
  void wake_by(base::Instant at) { wake_at_ = std::min(wake_at_, at); }

  base::GroupId id_;
  GroupState state_ = GroupState::kEmpty;
  std::optional<GroupState> previous_;
  base::Timestamp state_since_;
  std::int32_t generation_ = 0;
  std::optional<std::string> protocol_type_;
  std::optional<std::string> protocol_;
  std::optional<std::string> leader_;
  Members members_;
  std::map<std::string, std::string, std::less<>> static_members_;  // instance id to member id
  struct PendingJoin {
    base::Instant until;
    std::shared_ptr<const MemoryCharge> charge;
  };
  std::map<std::string, PendingJoin, std::less<>> pending_joins_;
  std::size_t waiting_for_join_ = 0;
  // How many members know each protocol.
  std::map<std::string, std::size_t, std::less<>> protocol_counts_;
  // Of a consumer group; nothing when a subscription cannot be read.
  std::optional<ClassicTopics> subscribed_;
  JoinTimer join_timer_;
  base::Instant sync_end_ = base::kNever;
  base::Instant wake_at_ = base::kNever;
};

}  // namespace moldau::coord
