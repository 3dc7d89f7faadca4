// AclSet is the cluster's ACLs, ordered so that a decision takes a few lookups however many there
// are, and it decides as Kafka's StandardAuthorizer does: a super user may do everything; then a
// denial wins over a permission; then what nothing allows is denied, unless no ACL at all is about
// the resource and the policy opens such resources. A persistent value, as the image that holds it.
// Source: StandardAuthorizerData.java, Authorizer.java (4.4).
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/uuid.h"
#include "metadata/acl.h"
#include "metadata/persistent_map.h"

namespace moldau::metadata {

struct AclPolicy {
  std::span<const std::string> super_users;
  bool open_without_acls = false;  // allow.everyone.if.no.acl.found
};

struct AclQuestion {
  std::string_view principal;
  std::string_view address;
  AclOperation operation = AclOperation::kDescribe;
  AclResource type = AclResource::kTopic;
  std::string_view name;
};

struct AclDecision {
  enum class Ground : std::uint8_t {
    kSuperUser,
    kRule,
    kNoRule,  // the resource has ACLs, and none of them allows this
    kNoAcls,  // it has none
  };

  bool allowed = false;
  Ground ground = Ground::kNoAcls;
  // With kRule; valid while the set is.
  const AclTarget* target = nullptr;
  const AclEntry* entry = nullptr;

  // The ground as a clause: "the rule: deny User:* all on topic:pay*".
  [[nodiscard]] std::string why() const;
};

class AclSet {
 public:
  // One ACL has several ids only in logs that old releases of Kafka wrote.
  using Ids = std::vector<base::Uuid>;
  using Visit = std::function<void(const AclTarget&, const AclEntry&, const Ids&)>;

  void add(const Acl& acl, const base::Uuid& id);
  void remove(const Acl& acl, const base::Uuid& id);

  [[nodiscard]] bool contains(const Acl& acl) const;
  // Visits the ACLs of one target after the other. Returns how many it had to look at.
  std::size_t for_each(const AclFilter& filter, const Visit& visit) const;

  [[nodiscard]] AclDecision decide(const AclPolicy& policy, const AclQuestion& question) const;
  // Whether there is some resource of the type on which it is allowed; the name does not count.
  [[nodiscard]] bool allows_any(const AclPolicy& policy, AclQuestion question) const;

  // Whether the two are the same copy.
  [[nodiscard]] bool same_as(const AclSet& other) const { return targets_.same_as(other.targets_); }
  [[nodiscard]] std::size_t memory_bytes(std::size_t acls) const {
    return targets_.memory_bytes() + acls * Entries::entry_bytes();
  }

 private:
  struct TargetView {
    AclResource type;
    AclPattern pattern;
    std::string_view name;
  };
  // Names descend, so that a lower bound is the longest candidate for a prefix.
  struct TargetOrder {
    template <class A, class B>
    bool operator()(const A& a, const B& b) const {
      if (a.type != b.type) return a.type < b.type;
      if (a.pattern != b.pattern) return a.pattern < b.pattern;
      return std::string_view(a.name) > std::string_view(b.name);
    }
  };
  // A principal alone stands before its first entry.
  struct EntryOrder {
    bool operator()(const AclEntry& a, const AclEntry& b) const { return a < b; }
    bool operator()(const AclEntry& a, std::string_view b) const { return a.principal < b; }
  };
  using Entries = PersistentMap<AclEntry, Ids, EntryOrder>;

  // Visits the targets that apply to a resource.
  template <class VisitTarget>
  void for_targets_of(AclResource type, std::string_view name, const VisitTarget& visit) const;
  // The entry that denies it, else one that allows it; null when none says anything.
  [[nodiscard]] static const AclEntry* entry_for(const Entries& entries,
                                                 const AclQuestion& question);

  PersistentMap<AclTarget, Entries, TargetOrder> targets_;
};

}  // namespace moldau::metadata
