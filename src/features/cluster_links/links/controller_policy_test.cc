#include "links/controller_policy.h"

#include <gtest/gtest.h>

#include "links/access_ledger.h"
#include "links/deletions.h"
#include "links/topic_rules.h"
#include "metadata/delta.h"
#include "metadata/moldau_version.h"
#include "metadata/set_aside.h"

namespace moldau::links {
namespace {

class StoredLinks : public testing::Test {
 protected:
  StoredLinks() { store(config::kLinkResourceType, "eu", {{"id", "x"}}); }

  void apply(wire::MetadataRecord record) {
    metadata::Delta delta(image_);
    ASSERT_TRUE(delta.apply({.record = std::move(record)}));
    image_ = delta.take_image();
  }
  void store(std::int8_t type, const std::string& name, const config::Values& values) {
    for (const auto& [key, value] : values) {
      apply(wire::ConfigRecord{
          .resource_type = type, .resource_name = name, .name = key, .value = value});
    }
  }
  base::TopicId create(const std::string& name, const config::Values& settings) {
    const base::TopicId id(base::Uuid{.msb = 1, .lsb = ++topics_});
    apply(wire::TopicRecord{.name = base::TopicName(name), .topic_id = id});
    store(std::to_underlying(metadata::ResourceType::kTopic), name, settings);
    return id;
  }
  void create_and_delete(const std::string& name, const config::Values& settings = {
                                                      {"moldau.link.reader.us", "mirror;eu;"}}) {
    const metadata::Record removal{.record =
                                       wire::RemoveTopicRecord{.topic_id = create(name, settings)}};
    const auto notes = controller_policy().notes_for(image_, {}, std::span(&removal, 1));
    apply(removal.record);
    for (const auto& note : notes) apply(note);
  }

  metadata::Image image_;
  std::uint64_t topics_ = 0;
  config::Values mirror_ = settings_of(TopicState{.phase = Mirror{}, .link = "eu"});
  config::Values promoted_ = {{"moldau.link.name", "eu"},
                              {"moldau.link.term", "c/1"},
                              {"moldau.link.lineage.terms", "1|a;uk;0;|b/1;us;1;5|c/1;eu;2;9"}};
};

TEST_F(StoredLinks, ADeletionNotesAllTerms) {
  create_and_delete("t", promoted_);
  EXPECT_EQ(deletions_of(image_, "t").at(0).value(), "1;c/1;a,b/1");
}

TEST_F(StoredLinks, TheNewestNotesOfDeletionsStay) {
  for (std::size_t i = 0; i <= kDeletionNotesOfNameMax; ++i) create_and_delete("t");
  EXPECT_EQ(deletions_of(image_, "t").size(), kDeletionNotesOfNameMax);
  EXPECT_EQ(std::ranges::count(deletions_of(image_, "t"), 1, &config::DeletionNote::number), 0);
  for (std::size_t i = kDeletionNotesOfNameMax; i < kDeletionNotesMax; ++i) {
    store(config::kDeletionResourceType, std::to_string(i), {{"id", "100;"}});
  }
  create_and_delete("a");
  EXPECT_EQ(deletions_of(image_, "t").size(), kDeletionNotesOfNameMax - 1);
  const config::DeletionNote note = deletions_of(image_, "a").at(0);
  EXPECT_EQ(note.term, note.topic_id);
}

TEST_F(StoredLinks, ALinkKeepsTheNamesOfItsNewestDeletedMirrors) {
  for (const char* name : {"a", "b", "a"}) create_and_delete(name, mirror_);
  create_and_delete("b", promoted_);
  create_and_delete("own", {});
  EXPECT_EQ(deleted_mirrors(image_, "eu"), std::vector<std::string_view>{"a"});
  for (int i = 100; i < 300; ++i)
    create_and_delete(std::string(240, 'n') + std::to_string(i), mirror_);
  EXPECT_EQ(deleted_mirrors(image_, "eu").size(), kDeletedMirrorsBytesMax / 244);
  EXPECT_TRUE(deleted_mirrors(image_, "eu").back().ends_with("299"));
}

TEST_F(StoredLinks, WhatALinkHasCopiedOutlivesItAndTheDeletionOfTopics) {
  constexpr auto kAcls = metadata::AccessKind::kAcls;
  Ledger copied;
  store(config::kLinkResourceType, "eu", {{std::string(kLedgerSourceSetting), "main"}});
  for (AccessId page = 0; page < 2 * kDeletionNotesOfNameMax; ++page) {
    const Ledger entries{{page << 60, {.print = 7, .copied = true}}};
    store(config::kLinkResourceType, "eu", {{ledger_page(kAcls, page << 60), page_value(entries)}});
    copied.insert(*entries.begin());
  }
  const metadata::Record removal{.record =
                                     wire::ConfigRecord{.resource_type = config::kLinkResourceType,
                                                        .resource_name = "eu",
                                                        .name = "id",
                                                        .value = std::nullopt}};
  for (const auto& note : controller_policy().notes_for(image_, {}, std::span(&removal, 1)))
    apply(note);
  create_and_delete("t");
  EXPECT_EQ(formerly_taken_from(image_, "main", kAcls), copied);
  EXPECT_TRUE(formerly_taken_from(image_, "other", kAcls).empty());
}

TEST_F(StoredLinks, TakeTheChangesOfABrokerOfTheLastRelease) {
  Change change{.of_link = true, .name = "eu"};
  expect_setting(change, metadata::kMoldauVersionFeature, "2");
  expect_setting(change, "copies.access", "true");
  expect_setting(change, "id", "x");
  EXPECT_FALSE(controller_policy().complete(image_, change).has_value());
  ASSERT_EQ(change.expected.size(), 1U);
  EXPECT_EQ(change.expected.front().name, "id");
}

TEST_F(StoredLinks, AreLimited) {
  for (std::size_t i = 1; i <= kLinksInClusterMax; ++i) {
    Change change{.of_link = true, .name = std::to_string(i)};
    EXPECT_EQ(controller_policy().complete(image_, change).has_value(), i == kLinksInClusterMax);
    store(config::kLinkResourceType, change.name, {{"id", "x"}});
  }
}

TEST_F(StoredLinks, ARuleIsNotWidenedBeyondThatOfARunningLinksSource) {
  mirror_.insert({{"moldau.residency", "eu,uk"}, {"moldau.link.rule.eu", "ch,eu,uk"}});
  const auto refusal = [&](const char* rule) {
    config::Values after = mirror_;
    after["moldau.residency"] = rule;
    const auto error = check_linked_residency({.image = image_,
                                               .layers = config::Layers(),
                                               .name = "t",
                                               .kind = metadata::TopicProposal::Kind::kAlter,
                                               .author = metadata::TopicProposal::Author::kClient,
                                               .before = {mirror_, 1},
                                               .after = {after, 1}});
    return error ? error->message : "";
  };
  EXPECT_EQ(refusal("ch,eu"), "");
  EXPECT_TRUE(refusal("eu,us").contains("at the source first"));
  EXPECT_TRUE(refusal("").contains("at the source first"));
  store(config::kLinkResourceType, "eu", {{"paused", "true"}});
  EXPECT_EQ(refusal("eu,us"), "");
}

// Guards: access
TEST_F(StoredLinks, OnlyWhatTheClusterHasFilledIsSetAside) {
  const auto origin = [&](const std::string& name, const config::Values& settings) {
    create(name, settings);
    return std::string(metadata::set_aside_from(image_, name));
  };
  const config::Values fork{{std::string(kForkEpochKey), "1"}};
  const TailOf tail{"shortened", create("shortened", {})};
  EXPECT_EQ(origin("short.diverged-1", settings_of(TopicState{.tail_of = tail})), "shortened");
  EXPECT_EQ(origin("t-1.diverged-1.diverged-12", mirror_), "t-1");
  EXPECT_EQ(origin("t.conflicts", settings_of(TopicState{.conflicts_of = "t"})), "t");
  EXPECT_EQ(origin("t.rescued-0-17", fork), "t");
  EXPECT_EQ(origin("t.behind-cut-17", fork), "t");
  EXPECT_EQ(origin("__rehearsal.t.conflicts", fork), "t");
  EXPECT_EQ(origin("git.conflicts", mirror_), "");
  EXPECT_EQ(origin("roads.diverged", mirror_), "");
  EXPECT_EQ(origin("roads.diverged-2", {}), "");
}

}  // namespace
}  // namespace moldau::links
