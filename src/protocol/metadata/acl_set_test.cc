// The decisions of AclSet, by example and against a search through all ACLs; filters; hosts.
#include "metadata/acl_set.h"

#include <algorithm>
#include <set>

#include <gtest/gtest.h>

#include "base/rng.h"

namespace moldau::metadata {
namespace {

using AclGround = AclDecision::Ground;

// A star behind a name makes it a prefix.
Acl topic_acl(AclPermission permission, const std::string& user, AclOperation operation,
              std::string name, const std::string& host = "*") {
  const bool prefixed = name.size() > 1 && name.ends_with('*');
  if (prefixed) name.pop_back();
  return {.target = {AclResource::kTopic, prefixed ? AclPattern::kPrefixed : AclPattern::kLiteral,
                     name},
          .entry = {"User:" + user, host, operation, permission}};
}

class AclDecisions : public ::testing::Test {
 protected:
  using enum AclOperation;

  void allow(const std::string& user, AclOperation operation, const std::string& name,
             const std::string& host = "*") {
    set_.add(topic_acl(AclPermission::kAllow, user, operation, name, host), {});
  }
  void deny(const std::string& user, AclOperation operation, const std::string& name,
            const std::string& host = "*") {
    set_.add(topic_acl(AclPermission::kDeny, user, operation, name, host), {});
  }
  AclDecision ask(const std::string& user, AclOperation operation, const std::string& name,
                  const std::string& address = "10.0.0.1") {
    return set_.decide(policy_, {"User:" + user, address, operation, AclResource::kTopic, name});
  }
  bool writes_somewhere() {
    return set_.allows_any(policy_, {"User:alice", "10.0.0.1", kWrite, AclResource::kTopic, ""});
  }

  AclSet set_;
  std::vector<std::string> super_users_{"User:admin"};
  AclPolicy policy_{.super_users = super_users_};
};

TEST_F(AclDecisions, ADenialWinsOverAllButASuperUser) {
  allow("alice", kAll, "pay-eu");
  deny("*", kWrite, "pay*");
  EXPECT_EQ(ask("alice", kWrite, "pay-eu").why(), "the rule: deny User:* write on topic:pay*");
  EXPECT_FALSE(ask("alice", kWrite, "pay-eu").allowed);
  EXPECT_TRUE(ask("alice", kRead, "pay-eu").allowed);
  EXPECT_TRUE(ask("admin", kWrite, "pay-eu").allowed);
  EXPECT_FALSE(ask("Admin", kRead, "pay-eu").allowed);
}

TEST_F(AclDecisions, OnlyAPermissionImpliesDescribe) {
  allow("alice", kRead, "a");
  allow("alice", kAlterConfigs, "b");
  allow("alice", kDescribe, "c");
  deny("alice", kRead, "c");
  EXPECT_TRUE(ask("alice", kDescribe, "a").allowed);
  EXPECT_FALSE(ask("alice", kDescribeConfigs, "a").allowed);
  EXPECT_TRUE(ask("alice", kDescribeConfigs, "b").allowed);
  EXPECT_FALSE(ask("alice", kDescribe, "b").allowed);
  EXPECT_TRUE(ask("alice", kDescribe, "c").allowed);
}

TEST_F(AclDecisions, AnyAclClosesAResourceThatWasOpen) {
  policy_.open_without_acls = true;
  EXPECT_TRUE(ask("bob", kRead, "orders").allowed);
  deny("alice", kWrite, "ord*");
  EXPECT_EQ(ask("bob", kRead, "orders").ground, AclGround::kNoRule);
  EXPECT_FALSE(ask("bob", kRead, "orders").allowed);
  EXPECT_TRUE(ask("bob", kRead, "or").allowed);
  set_.remove(topic_acl(AclPermission::kDeny, "alice", kWrite, "ord*"), {});
  EXPECT_TRUE(ask("bob", kRead, "orders").allowed);
}

TEST_F(AclDecisions, SomeTopicMayBeWrittenUnlessADenialCoversAllThatIsAllowed) {
  EXPECT_FALSE(writes_somewhere());
  allow("alice", kWrite, "pay-eu");
  EXPECT_TRUE(writes_somewhere());
  deny("alice", kWrite, "pay*");
  EXPECT_FALSE(writes_somewhere());
  allow("alice", kWrite, "log*");
  deny("alice", kWrite, "log");
  EXPECT_TRUE(writes_somewhere());
  deny("*", kAll, "*");
  EXPECT_FALSE(writes_somewhere());
}

bool acl_applies_to(const Acl& acl, const std::string& name) {
  if (acl.target.pattern == AclPattern::kPrefixed) return name.starts_with(acl.target.name);
  return acl.target.name == name || acl.target.name == "*";
}

// For reading, by alice at 10.0.0.1, where resources without ACLs are open.
bool allowed_by_search(const std::set<Acl>& acls, const std::string& name) {
  bool any = false;
  bool allowed = false;
  for (const Acl& acl : acls) {
    if (!acl_applies_to(acl, name)) continue;
    any = true;
    const AclEntry& entry = acl.entry;
    if (entry.principal == "User:bob" || entry.host == "10.0.0.2") continue;
    if (entry.operation == AclOperation::kWrite) continue;
    if (entry.permission == AclPermission::kDeny) return false;
    allowed = true;
  }
  return allowed || !any;
}

// Names of two letters are each other's prefixes all the time.
TEST_F(AclDecisions, AreThoseOfASearchThroughAllAcls) {
  policy_.open_without_acls = true;
  base::Rng rng(1);
  const auto pick = [&rng](const auto& choices) { return choices[rng.below(choices.size())]; };
  const auto some_name = [&rng] {
    std::string name(1 + rng.below(5), 'a');
    for (char& letter : name) letter = rng.chance(1, 2) ? 'a' : 'b';
    return name;
  };
  std::set<Acl> all;
  std::size_t allowed = 0;
  for (int step = 0; step < 3000; ++step) {
    if (all.size() > rng.below(40)) {
      const auto gone = std::next(all.begin(), static_cast<std::ptrdiff_t>(rng.below(all.size())));
      set_.remove(*gone, {});
      all.erase(gone);
    }
    const Acl acl = topic_acl(rng.chance(1, 3) ? AclPermission::kDeny : AclPermission::kAllow,
                              pick(std::vector<std::string>{"alice", "bob", "*"}),
                              pick(std::vector{kRead, kWrite, kAll}),
                              rng.chance(1, 60) ? "*" : some_name() + (rng.chance(1, 2) ? "*" : ""),
                              pick(std::vector<std::string>{"*", "10.0.0.1", "10.0.0.2"}));
    if (all.insert(acl).second) set_.add(acl, {});
    const std::string name = some_name();
    ASSERT_EQ(ask("alice", kRead, name).allowed, allowed_by_search(all, name)) << step;
    allowed += allowed_by_search(all, name) ? 1U : 0U;
    AclFilter filter;
    filter.type = AclResource::kTopic;
    filter.pattern = AclPattern::kMatch;
    filter.name = name;
    std::ptrdiff_t listed = 0;
    set_.for_each(filter, [&listed](const auto&, const auto&, const auto&) { ++listed; });
    ASSERT_EQ(listed, std::ranges::count_if(
                          all, [&](const Acl& one) { return acl_applies_to(one, name); }));
  }
  EXPECT_GT(allowed, 300U);
  EXPECT_LT(allowed, 2700U);
}

TEST(AclHosts, AreAddressesInAnySpellingOrNetworks) {
  EXPECT_TRUE(acl_host_matches("0:0:0:0:0:0:0:1", "::1"));
  EXPECT_TRUE(acl_host_matches("10.1.0.0/17", "10.1.127.255"));
  EXPECT_FALSE(acl_host_matches("10.1.0.0/17", "10.1.128.0"));
  EXPECT_TRUE(acl_host_matches("2001:db8::/32", "2001:db8:1::7"));
  EXPECT_FALSE(acl_host_matches("::/0", "10.0.0.1"));
  EXPECT_FALSE(acl_host_matches("10.0.0.1", "10.0.0.10"));
  for (const char* host :
       {"localhost", "10.0.0", "10.0.0.256", "10.0.0.0/33", "1::2::3", ":", ""}) {
    EXPECT_FALSE(is_acl_host(host)) << host;
  }
}

}  // namespace
}  // namespace moldau::metadata
