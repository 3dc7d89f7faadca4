#include <string>
#include <utility>

#include <gtest/gtest.h>

#include "backup/backup_file.h"
#include "backup/copy_lag.h"
#include "backup/restore_plan.h"
#include "config/link_settings.h"
#include "metadata/deletion_debts.h"
#include "metadata/delta.h"

namespace moldau::backup {
namespace {

base::TopicId topic_id(std::uint64_t number) { return base::TopicId({.msb = 7, .lsb = number}); }

class BackupTest : public testing::Test {
 protected:
  void apply(wire::MetadataRecord record) {
    metadata::Delta delta(image_);
    ASSERT_TRUE(delta.apply({.record = std::move(record)}));
    image_ = delta.image();
  }
  void add_broker(std::int32_t id, std::string rack = "eu") {
    wire::RegisterBrokerRecord record;
    record.broker_id = base::BrokerId(id);
    record.rack = std::move(rack);
    record.fenced = false;
    record.log_dirs = {base::DirectoryId({.msb = 9, .lsb = static_cast<std::uint64_t>(id)})};
    apply(std::move(record));
  }
  void set(std::int8_t type, std::string resource, std::string name, std::string value) {
    apply(wire::ConfigRecord{.resource_type = type,
                             .resource_name = std::move(resource),
                             .name = std::move(name),
                             .value = std::move(value)});
  }
  void add_tiered_topic(const std::string& name, std::uint64_t id) {
    apply(wire::TopicRecord{.name = base::TopicName(name), .topic_id = topic_id(id)});
    set(2, name, "remote.storage.enable", "true");
  }
  std::expected<TopicPlan, std::string> plan(const OldTopic& old, std::string region = "eu") {
    return plan_topic(old, {.image = &image_, .layers = &layers_, .store_region = region});
  }
  OldTopic old_topic(config::Values settings) {
    return {.name = base::TopicName("orders"),
            .partitions = 1,
            .replicas = 3,
            .settings = settings,
            .in_force = settings_in_force(layers_, settings),
            .tiered = true,
            .highest_epoch = base::LeaderEpoch(4)};
  }

  metadata::Image image_;
  config::Layers layers_;
};

TEST_F(BackupTest, HoldsTheSettingsOfBalancingButDoesNotTurnItOn) {
  set(4, "", "moldau.balance.enable", "true");
  set(4, "", "moldau.balance.rate", "1000");
  const base::SharedBytes object = to_object(backup_of(image_, layers_, nullptr)).value();
  EXPECT_FALSE(object.text().contains("moldau.balance.enable"));
  EXPECT_TRUE(object.text().contains("moldau.balance.rate"));
}

// Guards: restore
TEST_F(BackupTest, HoldsNoPasswordOfABrokerOrALink) {
  set(4, "1", "listener.name.users.ssl.key.password", "secret");
  set(4, "", "some.plugin.key", "secret");
  set(4, "", "log.retention.ms", "1000");
  set(config::kLinkResourceType, "in", "sasl.jaas.config", "secret");
  set(config::kLinkResourceType, "in", "ledger.1", "secret");
  set(config::kLinkResourceType, "in", "source", "far:9092");
  const base::SharedBytes object = to_object(backup_of(image_, layers_, nullptr)).value();
  EXPECT_FALSE(object.text().contains("secret"));
  EXPECT_TRUE(object.text().contains("far:9092"));
  EXPECT_TRUE(object.text().contains("log.retention.ms"));
  EXPECT_TRUE(object.text().contains("sasl.jaas.config"));
}

// Guards: one-owner
TEST_F(BackupTest, OnlySettingsThatDeleteMoreHaveToChange) {
  const auto needed = [this](const config::Values& here, const config::Values& there) {
    return settings_that_keep(settings_in_force(layers_, here), settings_in_force(layers_, there));
  };
  const config::Values table = {{"cleanup.policy", "compact"}};
  const config::Values lags = {{"delete.retention.ms", "999999999"},
                               {"min.compaction.lag.ms", "5"}};
  config::Values slow_table = table;
  slow_table.insert(lags.begin(), lags.end());
  EXPECT_EQ(needed(table, slow_table), lags);
  EXPECT_TRUE(needed(slow_table, table).empty());
  EXPECT_TRUE(needed({}, lags).empty());
  const config::Values archive = {{"cleanup.policy", "delete"}, {"retention.ms", "-1"}};
  EXPECT_EQ(needed(table, archive), archive);
  EXPECT_EQ(needed({}, table), (config::Values{{"retention.ms", "-1"}}));
}

TEST_F(BackupTest, RefusesEveryCutAndEveryChangedByte) {
  add_broker(1);
  add_tiered_topic("orders", 1);
  const wire::TierBackup backup = backup_of(image_, layers_, nullptr);
  const base::SharedBytes object = to_object(backup).value();
  EXPECT_EQ(from_object<wire::TierBackup>(object).value(), backup);
  for (std::size_t at = 0; at < object.size(); ++at) {
    EXPECT_FALSE(from_object<wire::TierBackup>(object.slice(0, at))) << at;
    std::string changed(object.text());
    changed[at] ^= 1;
    EXPECT_FALSE(from_object<wire::TierBackup>(base::SharedBytes::copy_of(changed))) << at;
  }
}

TEST_F(BackupTest, IsNotContinuedByAnEmptiedClusterNorByOlderMetadata) {
  add_broker(1);
  const metadata::Image emptied = image_;
  EXPECT_TRUE(continues(backup_of(image_, layers_, nullptr), emptied, base::Offset(0)));
  add_tiered_topic("orders", 1);
  wire::TierBackup backup = backup_of(image_, layers_, nullptr);
  backup.metadata_offset = base::Offset(50);
  EXPECT_TRUE(continues(backup, image_, base::Offset(50)));
  EXPECT_FALSE(continues(backup, image_, base::Offset(49)));
  EXPECT_FALSE(continues(backup, emptied, base::Offset(500)));
}

TEST_F(BackupTest, RemembersDeletedTopics) {
  add_tiered_topic("orders", 1);
  const wire::TierBackup first = backup_of(image_, layers_, nullptr);
  apply(wire::RemoveTopicRecord{.topic_id = topic_id(1)});
  const wire::TierBackup second = backup_of(image_, layers_, &first);
  EXPECT_EQ(backup_of(image_, layers_, &second).deleted_topics, std::vector{topic_id(1)});
}

TEST_F(BackupTest, RemembersATopicThatCameAndWentBetweenTwoBackups) {
  add_tiered_topic("stays", 2);
  add_tiered_topic("goes", 3);
  apply(wire::TopicRecord{.name = base::TopicName("plain"), .topic_id = topic_id(4)});
  const metadata::Image before = image_;
  for (const std::uint64_t id : {3U, 4U}) apply(wire::RemoveTopicRecord{.topic_id = topic_id(id)});
  add_tiered_topic("goes", 1);
  wire::TierBackup backup{.deleted_topics = {topic_id(9)}};
  for (int i = 0; i < 2; ++i) add_deleted_topics(backup, metadata::deleted_between(before, image_));
  EXPECT_EQ(backup.deleted_topics, (std::vector{topic_id(3), topic_id(9)}));
}

TEST_F(BackupTest, WhatStandsForALargeBackupIsNoBackupItself) {
  const base::SharedBytes object = framed(LargeBackup{.nonce = 7, .bytes = 1 << 27});
  ASSERT_TRUE(stands_for_large_backup(object));
  EXPECT_EQ(large_backup_in(object).value().nonce, 7U);
  EXPECT_EQ(large_backup_in(object).value().bytes, 1U << 27);
  EXPECT_TRUE(from_object<wire::TierBackup>(object).error().contains("version 2"));
  for (std::size_t at = 0; at < object.size(); ++at) {
    EXPECT_FALSE(large_backup_in(object.slice(0, at))) << at;
    std::string changed(object.text());
    changed[at] ^= 1;
    EXPECT_FALSE(large_backup_in(base::SharedBytes::copy_of(changed))) << at;
  }
  EXPECT_FALSE(large_backup_in(framed(LargeBackup{.bytes = kBackupBytesMax + 1})));
}

TEST_F(BackupTest, TellsTheLifeOfATopicThatNoBackupHas) {
  const auto minute = [](std::int64_t number) { return base::Timestamp(number * 60'000); };
  const LifeTimes lives = {{1, minute(100)}, {2, minute(105)}, {3, minute(500)}};
  struct Case {
    std::int64_t written;
    std::int32_t restored;
    std::int32_t life;
  };
  for (const Case& one : {Case{101, 1, 1}, Case{101, 2, 1}, Case{101, 3, 1}, Case{106, 1, 2},
                          Case{106, 2, 2}, Case{106, 3, 2}, Case{501, 3, 3}, Case{501, 2, 3},
                          // A slow clock, or backups that had failed for long: both lives get it.
                          Case{499, 3, 3}, Case{499, 2, 2}, Case{99, 1, 1},
                          // Long before all backups, and at an unknown time.
                          Case{50, 1, 0}, Case{0, 3, 3}}) {
    EXPECT_EQ(life_of_topic(minute(one.written), lives, one.restored), one.life)
        << one.written << " " << one.restored;
  }
  EXPECT_EQ(life_of_topic(minute(50), {{1, minute(0)}, {2, minute(40)}}, 1), 1);
  EXPECT_EQ(life_of_topic(minute(50), {}, 0), 0);
}

TEST_F(BackupTest, OnlyARestoreByCopiesDropsALock) {
  add_broker(1);
  const OldTopic old =
      old_topic({{"moldau.retention.min.ms", "1000"}, {"moldau.retention.lock", "true"}});
  EXPECT_FALSE(plan(old)->settings.contains("moldau.retention.lock"));
  const auto moved = plan_topic(old, {.image = &image_, .layers = &layers_, .takes_over = true});
  EXPECT_EQ(moved->settings.at("moldau.retention.lock"), "true");
}

TEST_F(BackupTest, KeepsTheRetentionThatTheOldDefaultsGave) {
  add_broker(1);
  layers_.file["log.retention.ms"] = "-1";
  OldTopic old = old_topic({});
  EXPECT_FALSE(plan(old)->settings.contains("retention.ms"));
  layers_.file.clear();
  EXPECT_EQ(plan(old)->settings.at("retention.ms"), "-1");
  old.in_force.reset();
  EXPECT_EQ(plan(old)->settings.at("retention.ms"), "-1");
  old.settings["retention.ms"] = "5";
  EXPECT_EQ(plan(old)->settings.at("retention.ms"), "5");
}

TEST_F(BackupTest, FitsATopicToFewerBrokers) {
  add_broker(1);
  const TopicPlan made = plan(old_topic({{"min.insync.replicas", "2"}})).value();
  EXPECT_EQ(made.replicas, 1);
  EXPECT_EQ(made.settings.at("min.insync.replicas"), "1");
  EXPECT_EQ(made.settings.at("moldau.fork.epoch"), "5");
  EXPECT_EQ(made.changes.size(), 2U);
}

TEST_F(BackupTest, ObeysResidency) {
  add_broker(1, "us");
  const OldTopic old = old_topic({{"moldau.residency", "eu"}});
  EXPECT_TRUE(plan(old).error().contains("broker.rack"));
  add_broker(2, "eu");
  EXPECT_EQ(plan(old)->replicas, 1);
  EXPECT_TRUE(plan(old, "us").error().contains("moldau.tier.region"));
  EXPECT_TRUE(plan(old, "").error().contains("moldau.tier.region"));
}

TEST_F(BackupTest, KeepsAFencedTopicFencedAndEndsAMerge) {
  add_broker(1);
  EXPECT_EQ(plan(old_topic({{"moldau.link.state", "fenced"}}))->settings.at("moldau.link.state"),
            "fenced");
  EXPECT_FALSE(
      plan(old_topic({{"moldau.link.merged", "true"}}))->settings.contains("moldau.link.merged"));
  TopicPlan mirror = plan(old_topic({{"moldau.link.state", "mirror"}})).value();
  EXPECT_TRUE(mirror.settings.contains("moldau.link.state"));
  end_mirroring(mirror);
  EXPECT_FALSE(mirror.settings.contains("moldau.link.state"));
}

TEST_F(BackupTest, LeavesTheDefaultsOfAClusterWithTopicsAlone) {
  add_broker(1);
  EXPECT_EQ(why_not_for_all_brokers("log.retention.ms", "1", image_, false), "");
  EXPECT_NE(why_not_for_all_brokers("log.retention.ms", "1", image_, true), "");
  EXPECT_NE(why_not_for_all_brokers("min.insync.replicas", "2", image_, false), "");
}

TEST_F(BackupTest, ARestoreIntoFewerRacksLowersTheMinimumAndSaysSo) {
  const std::string racks = "moldau.min.insync.racks";
  const std::string regions = "moldau.min.insync.regions";
  apply(wire::FeatureLevelRecord{.name = std::string(metadata::kElrFeature), .feature_level = 1});
  for (const int id : {1, 2, 3}) add_broker(id, id == 1 ? "eu/a" : "eu/b");
  const TopicPlan made = plan(old_topic({{racks, "3"}, {regions, "2"}})).value();
  EXPECT_EQ(made.settings.at(racks) + made.settings.at(regions), "21");
  EXPECT_EQ(made.changes.size(), 2U);
  EXPECT_TRUE(plan(old_topic({{racks, "2"}}))->changes.empty());
  EXPECT_EQ(value_for_all_brokers(racks, "2", image_), "2");
  EXPECT_EQ(value_for_all_brokers(regions, "2", image_), "1");
}

}  // namespace
}  // namespace moldau::backup
