#include "links/access_plan.h"

#include <algorithm>
#include <array>
#include <map>
#include <utility>

#include <gtest/gtest.h>

#include "base/rng.h"
#include "links/access_mark.h"
#include "links/alter_plan.h"

namespace moldau::links {
namespace {

using metadata::AccessItem;
using metadata::AclPermission;

AccessItem quota_of(double value) {
  return metadata::QuotaItem{.entity = {{"user", "ann"}, {"client-id", std::nullopt}},
                             .key = "producer_byte_rate",
                             .value = value};
}

AccessItem rule_of(const char* principal, AclPermission permission) {
  return metadata::Acl{.target = {.name = "t"},
                       .entry = {.principal = principal, .host = "*", .permission = permission}};
}

// A cluster with one link.
struct AccessSite {
  std::map<AccessId, AccessItem> items;
  Ledger ledger;
  Ledger outdated;
  Ledger formerly;

  void put(const AccessItem& item) { items.insert_or_assign(id_of(item), item); }
  [[nodiscard]] AccessSet set() const {
    std::vector<AccessItem> all;
    for (const auto& [id, item] : items) all.push_back(item);
    return AccessSet::of(all);
  }

  AccessPlan pull(const AccessSite& source, bool follows = true, bool gone_back = false) {
    const AccessSet theirs = source.set();
    const AccessSet ours = set();
    Ledger taken = source.ledger;
    std::erase_if(taken, [](const auto& entry) { return !entry.second.copied; });
    AccessPlan plan = plan_access({.source = &theirs,
                                   .here = &ours,
                                   .ledger = ledger,
                                   .taken = taken,
                                   .follows = follows,
                                   .gone_back = gone_back,
                                   .outdated = outdated,
                                   .formerly = formerly});
    outdated = plan.outdated;
    for (const AccessStep& step : plan.steps) {
      ledger.erase(step.id);
      if (step.entry) ledger[step.id] = *step.entry;
      if (!step.before.empty()) items.erase(step.id);
      if (const auto item = metadata::decode_item(step.after)) put(*item);
    }
    return plan;
  }
};

TEST(AccessPlan, OfASourceThatHasGoneBackTakesOnlyDenialsAndLaterChanges) {
  AccessSite source;
  AccessSite here;
  source.put(quota_of(2));
  here.pull(source);
  source.put(quota_of(1));
  source.put(rule_of("User:leaver", AclPermission::kAllow));
  source.put(rule_of("User:eve", AclPermission::kDeny));
  EXPECT_EQ(here.pull(source, true, true).steps.size(), 1U);
  EXPECT_TRUE(here.pull(source).steps.empty());
  EXPECT_EQ(here.outdated.size(), 2U);
  source.put(quota_of(3));
  source.items.erase(id_of(rule_of("User:leaver", AclPermission::kAllow)));
  EXPECT_TRUE(here.pull(source).outdated.empty());
  EXPECT_EQ(here.set().digest, source.set().digest);
}

TEST(AccessMark, TellsARestartFromARestoreThatHasGrownAgain) {
  const auto span = [](int epoch, int start, int end, int began) {
    return raft::EpochSpan{base::LeaderEpoch(epoch), base::Offset(start), base::Offset(end),
                           base::Timestamp(began)};
  };
  const base::Timestamp founded(7);
  const std::string mark = MetadataPast{founded, {span(2, 10, 20, 100)}}.mark();
  const auto judged = [&](raft::EpochSpan last) {
    return MetadataPast{founded, {last}}.judge(mark);
  };
  EXPECT_EQ(judged(span(2, 10, 20, 100)), SourcePast::kKept);
  EXPECT_EQ(judged(span(3, 20, 90, 200)), SourcePast::kKept);
  EXPECT_EQ(judged(span(3, 19, 90, 200)), SourcePast::kGoneBack);
  EXPECT_EQ(judged(span(2, 10, 90, 200)), SourcePast::kGoneBack);
  EXPECT_EQ(judged(span(1, 0, 9, 7)), SourcePast::kGoneBack);
  EXPECT_EQ((MetadataPast{founded + 1, {span(1, 0, 90, 8)}}.judge(mark)), SourcePast::kAnotherLog);
}

TEST(AccessMark, ASourceWithoutMarksHasGoneBackWhenItsQuorumHas) {
  const auto reach = [](int epoch, int end, std::string id = "main") {
    return QuorumReach{std::move(id), base::LeaderEpoch(epoch), base::Offset(end)};
  };
  const std::string mark = reach(3, 50).mark();
  EXPECT_EQ(reach(3, 50).judge(""), SourcePast::kKept);
  EXPECT_EQ(reach(3, 50).judge(mark), SourcePast::kKept);
  EXPECT_EQ(reach(4, 49).judge(mark), SourcePast::kGoneBack);
  EXPECT_EQ(reach(2, 90).judge(mark), SourcePast::kGoneBack);
  EXPECT_EQ(reach(1, 10, "other").judge(mark), SourcePast::kKept);
  EXPECT_EQ(reach(9, 900).judge(reach(4, 49).mark_of_loss()), SourcePast::kGoneBack);
}

TEST(AccessPlan, DenialsComeFirstAndGoLast) {
  AccessSite source;
  AccessSite here;
  source.put(rule_of("User:*", AclPermission::kAllow));
  source.put(rule_of("User:eve", AclPermission::kDeny));
  here.pull(source);
  source.items.clear();
  source.put(rule_of("User:ann", AclPermission::kAllow));
  source.put(rule_of("User:bob", AclPermission::kDeny));
  std::vector<AccessStep> steps = here.pull(source).steps;
  std::ranges::sort(steps, {}, &AccessStep::stage);
  std::vector<AccessId> order;
  for (const AccessStep& step : steps) order.push_back(step.id);
  EXPECT_EQ(order, (std::vector{id_of(rule_of("User:bob", AclPermission::kDeny)),
                                id_of(rule_of("User:ann", AclPermission::kAllow)),
                                id_of(rule_of("User:*", AclPermission::kAllow)),
                                id_of(rule_of("User:eve", AclPermission::kDeny))}));
  EXPECT_TRUE(waits_for(AccessStage::kNewPermissions, AccessStage::kNewDenials));
  EXPECT_TRUE(waits_for(AccessStage::kOldDenials, AccessStage::kOldPermissions));
  EXPECT_FALSE(waits_for(AccessStage::kOldPermissions, AccessStage::kNewDenials));
}

TEST(AccessPlan, WhatWasRemovedHereDoesNotReturnForAStaleSource) {
  AccessSite source;
  AccessSite here;
  source.put(quota_of(1));
  here.pull(source);
  source.put(quota_of(2));
  here.items.clear();
  EXPECT_EQ(here.pull(source, false).conflict_count, 1);
  EXPECT_EQ(here.pull(source).conflict_count, 1);
  EXPECT_TRUE(here.items.empty());
}

TEST(AccessPlan, ANewLinkKnowsWhatTheDeletedOneHadCopied) {
  AccessSite source;
  AccessSite here;
  for (const char* user : {"User:early", "User:late"})
    source.put(rule_of(user, AclPermission::kAllow));
  here.put(rule_of("User:own", AclPermission::kAllow));
  EXPECT_TRUE(here.pull(source).revoked.empty());
  here.formerly = std::exchange(here.ledger, {});
  source.items.erase(id_of(rule_of("User:early", AclPermission::kAllow)));
  here.pull(source);
  source.items.clear();
  const AccessPlan plan = here.pull(source);
  ASSERT_EQ(plan.revoked.size(), 1U);
  EXPECT_TRUE(plan.revoked[0].contains("early"));
  EXPECT_EQ(here.items.size(), 2U) << "the later revocation is copied";
}

TEST(AccessPlan, OnlyAConflictThatAllowsMoreCountsAsRevoked) {
  AccessSite source;
  AccessSite here;
  source.put(rule_of("User:ann", AclPermission::kAllow));
  source.put(rule_of("User:eve", AclPermission::kDeny));
  here.pull(source);
  here.items.clear();
  const AccessPlan plan = here.pull(source);
  EXPECT_EQ(plan.conflict_count, 2U);
  ASSERT_EQ(plan.revoked.size(), 1U);
  EXPECT_TRUE(plan.revoked[0].contains("eve"));
}

// One side changes an item at will, while both links run at any moments. Then the other side does.
TEST(AccessPlan, LinksBothWaysNeverUndoTheWriterAndComeToRest) {
  for (std::uint64_t seed = 0; seed < 300; ++seed) {
    base::Rng rng(seed);
    std::array<AccessSite, 2> sites;
    for (std::size_t turn = 0; turn < 4; ++turn) {
      AccessSite& writer = sites.at(turn % 2);
      AccessSite& reader = sites.at(1 - (turn % 2));
      for (int i = 0; i < 12; ++i) {
        const std::uint64_t draw = rng.below(7);
        const std::string before = writer.set().digest;
        if (draw == 0) writer.items.clear();
        if (draw == 1 || draw == 2) writer.put(quota_of(static_cast<double>(draw)));
        if (draw == 3 || draw == 4) reader.pull(writer);
        if (draw < 5) continue;
        writer.pull(reader);
        ASSERT_EQ(writer.set().digest, before) << "seed " << seed;
      }
      const std::string written = writer.set().digest;
      for (int i = 0; i < 3; ++i) {
        reader.pull(writer);
        writer.pull(reader);
      }
      ASSERT_EQ(writer.set().digest, written) << "seed " << seed;
      ASSERT_EQ(reader.set().digest, written) << "seed " << seed;
      ASSERT_TRUE(reader.pull(writer).steps.empty()) << "seed " << seed;
    }
  }
}

TEST(AccessItem, NoPartOfAnItemIsTakenForTheWhole) {
  const std::string bytes = metadata::encode_item(rule_of("User:ann", AclPermission::kDeny));
  EXPECT_TRUE(metadata::decode_item(bytes));
  EXPECT_FALSE(metadata::decode_item(bytes + '\0'));
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    EXPECT_FALSE(metadata::decode_item(bytes.substr(0, size))) << size;
  }
}

TEST(AlterPlan, StoredCredentialsGoOnlyWhereTheyWentBefore) {
  const LinkSpec link{.name = "l",
                      .settings = {{"mode", "mirror"},
                                   {"source", "a:1"},
                                   {"topics", "t"},
                                   {"tls", "true"},
                                   {"tls.trust", "ca"},
                                   {"sasl.mechanism", "PLAIN"},
                                   {"sasl.password", "old"}}};
  for (config::Values given : std::vector<config::Values>{{{"source", "b:1"}},
                                                          {{"tls", ""}},
                                                          {{"tls.trust", "other"}},
                                                          {{"tls.any.host", "true"}}}) {
    EXPECT_FALSE(altered_link(link, given)) << given.begin()->first;
    given["sasl.jaas.config"] = "new";
    const auto altered = altered_link(link, given);
    ASSERT_TRUE(altered) << altered.error();
    EXPECT_FALSE(altered->settings.contains("sasl.password"));
  }
  const auto rotated = altered_link(link, {{"sasl.password", "new"}});
  ASSERT_TRUE(rotated);
  EXPECT_EQ(rotated->get("tls.trust"), "ca");
  EXPECT_NE(rotated->connection(), link.connection());
  EXPECT_EQ(altered_link(link, {{"topics", "u"}})->connection(), link.connection());
  EXPECT_FALSE(altered_link(link, {{"sasl.password", "new"}}, "The key is lost."));
  EXPECT_FALSE(altered_link(link, {{"mode", "merge"}}));
}

}  // namespace
}  // namespace moldau::links
