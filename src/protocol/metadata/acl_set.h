// AclSet holds the cluster's ACLs, ordered so that authorizing takes a few lookups however many
// there are. It decides as Kafka's StandardAuthorizer does: a super user may do everything, a DENY
// wins over an ALLOW, and what no ACL allows is denied, unless the resource has no ACL at all and
// the policy opens such resources. Like the image that holds it, it is a persistent data structure,
// whose copies share memory. Source: StandardAuthorizerData.java, Authorizer.java (4.4).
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
    kNoRule,  // The resource has ACLs, and none of them allows the operation.
    kNoAcls,  // The resource has no ACLs.
  };

  bool allowed = false;
  Ground ground = Ground::kNoAcls;
  // The ACL that decided, if `ground` is kRule. The pointers are valid as long as the AclSet is.
  const AclTarget* target = nullptr;
  const AclEntry* entry = nullptr;

  // Returns the reason as a clause, such as "the rule: deny User:* all on topic:pay*".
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
  // Calls `visit` for each ACL that matches `filter`, grouped by target. Returns how many targets
  // and entries it had to examine.
  std::size_t for_each(const AclFilter& filter, const Visit& visit) const;

  [[nodiscard]] AclDecision decide(const AclPolicy& policy, const AclQuestion& question) const;
  // Returns whether the operation is allowed on at least one resource of the type. The name in
  // `question` is ignored.
  [[nodiscard]] bool allows_any(const AclPolicy& policy, AclQuestion question) const;

  // Returns whether both sets share their storage, so that one is an unchanged copy of the other.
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
  // Orders names in descending order, so that a lower bound finds the longest candidate for a
  // prefix.
  struct TargetOrder {
    template <class A, class B>
    bool operator()(const A& a, const B& b) const {
      if (a.type != b.type) return a.type < b.type;
      if (a.pattern != b.pattern) return a.pattern < b.pattern;
      return std::string_view(a.name) > std::string_view(b.name);
    }
  };
  // Orders entries, and lets a lower bound by principal alone find that principal's first entry.
  struct EntryOrder {
    bool operator()(const AclEntry& a, const AclEntry& b) const { return a < b; }
    bool operator()(const AclEntry& a, std::string_view b) const { return a.principal < b; }
  };
  using Entries = PersistentMap<AclEntry, Ids, EntryOrder>;

  // Visits the targets that apply to a resource.
  template <class VisitTarget>
  void for_targets_of(AclResource type, std::string_view name, const VisitTarget& visit) const;
  // Returns the entry that denies the operation, or else one that allows it, or null if none
  // applies.
  [[nodiscard]] static const AclEntry* entry_for(const Entries& entries,
                                                 const AclQuestion& question);

  PersistentMap<AclTarget, Entries, TargetOrder> targets_;
};

}  // namespace moldau::metadata
