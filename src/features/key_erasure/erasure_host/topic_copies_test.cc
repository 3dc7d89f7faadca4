#include "erasure_host/topic_copies.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "base/text.h"
#include "metadata/deletion_debts.h"
#include "metadata/delta.h"
#include "metadata/fork_notes.h"
#include "metadata/metadata_version.h"

namespace moldau::broker {
namespace {

class CopiesOfATopic : public ::testing::Test {
 protected:
  void apply(const wire::MetadataRecord& record) {
    const auto version = metadata::record_version(record, metadata::kDefaultMetadataVersion);
    ASSERT_TRUE(delta_.apply({.record = record, .version = version}).has_value());
  }
  base::TopicId create(const std::string& name, const config::Values& settings = {}) {
    const base::TopicId id(base::Uuid{.msb = 7, .lsb = ++created_});
    apply(wire::TopicRecord{.name = base::TopicName(name), .topic_id = id});
    for (const auto& [key, value] : settings) {
      apply(wire::ConfigRecord{.resource_type = std::to_underlying(metadata::ResourceType::kTopic),
                               .resource_name = name,
                               .name = key,
                               .value = value});
    }
    return id;
  }
  base::TopicId fork(const std::string& source, const std::string& name) {
    const base::TopicId id = create(name, {{"moldau.fork.epoch", "3"}});
    const base::Timestamp time(static_cast<std::int64_t>(created_));
    const auto notes = metadata::note_new_fork(image(), *image().topic(source),
                                               {.id = id, .time = time, .name = name});
    for (const wire::ConfigRecord& note : notes) apply(note);
    return id;
  }
  void remove(const std::string& name) {
    const base::TopicId id = image().topic(name)->id;
    apply(wire::RemoveTopicRecord{.topic_id = id});
    apply(wire::ConfigRecord{.resource_type = metadata::kDeletedTopicResourceType,
                             .resource_name = name,
                             .name = id.to_string(),
                             .value = std::to_string(id.value().lsb)});
  }
  const metadata::Image& image() { return delta_.image(); }
  TopicCopies of(const std::string& name) { return {image(), *image().topic(name), "dlq."}; }
  std::string copies(const std::string& name) {
    return base::join(of(name).copies(), " ", [](const auto& one) { return one.value(); });
  }
  std::string suspects(const std::string& name) {
    return base::join(of(name).suspects(), " ", [](const auto& one) { return one.name.value(); });
  }

 private:
  metadata::Delta delta_{metadata::Image()};
  std::uint64_t created_ = 0;
};

TEST_F(CopiesOfATopic, AreAllThatWasMadeOfItAlsoThroughADeletedFork) {
  const base::TopicId id = create("players");
  create("wallets");
  fork("wallets", "wallets-then");
  const base::TopicId middle = fork("players", "then");
  fork("then", "test");
  create("players.conflicts", {{"moldau.link.conflicts.of", "players"}});
  create("players.diverged-1", {{"moldau.link.tail.of", "players;" + id.to_string()}});
  create("players.diverged-2");  // a client's
  fork("players.diverged-1", "lost");
  create("linked-fork", {{"moldau.fork.epoch", "1"}, {"moldau.link.forked.ids", id.to_string()}});
  remove("then");
  EXPECT_EQ(copies("players"), "linked-fork lost players.conflicts players.diverged-1 test");
  EXPECT_EQ(copies("test"), "");
  EXPECT_EQ(of("players").deleted(), std::vector{middle});
  using enum storage::FileKin;
  EXPECT_EQ(of("players").kin_of(base::TopicName("test")), kCopy);
  EXPECT_EQ(of("players").kin_of(base::TopicName("then")), kErased);
  EXPECT_EQ(of("players").kin_of(base::TopicName("players.diverged-3")), kErased);
  EXPECT_EQ(of("players").kin_of(base::TopicName("wallets-then")), kStranger);
  create("then");
  EXPECT_EQ(of("players").kin_of(base::TopicName("then")), kCopy);
}

TEST_F(CopiesOfATopic, IncludeThoseOfADeletedTopicOfItsName) {
  const base::TopicId former = create("players");
  fork("players", "then");
  remove("players");
  create("players");
  EXPECT_EQ(copies("players"), "then");
  EXPECT_EQ(of("players").deleted(), std::vector{former});
}

TEST_F(CopiesOfATopic, MayBeDeadLettersOrForksWithoutANote) {
  create("players");
  create("dlq.jobs", {{"errors.deadletterqueue.group.enable", "true"}});
  create("old", {{"moldau.fork.epoch", "2"}});
  fork("old", "of-old");
  create("restored", {{"moldau.fork.epoch", "9"}, {"moldau.link.restored.producers", "0"}});
  fork("restored", "of-restored");
  EXPECT_EQ(copies("players"), "");
  EXPECT_EQ(suspects("players"), "dlq.jobs of-old old");
  EXPECT_EQ(of("players").kin_of(base::TopicName("dlq.jobs")), storage::FileKin::kCopy);
  EXPECT_EQ(of("players").kin_of(base::TopicName("old")), storage::FileKin::kStranger);
}

TEST_F(CopiesOfATopic, MayHaveBeenInADeletedTopicOfDeadLetters) {
  create("players");
  create("wallets");
  const base::TopicId letters = create("dlq.jobs");
  remove("wallets");
  remove("dlq.jobs");
  EXPECT_EQ(of("players").deleted(), std::vector{letters});
  EXPECT_EQ(of("players").kin_of(base::TopicName("dlq.jobs")), storage::FileKin::kErased);
  EXPECT_EQ(of("players").kin_of(base::TopicName("wallets")), storage::FileKin::kStranger);
}

TEST_F(CopiesOfATopic, LeaveALimitedNumberOfNotes) {
  create("players");
  fork("players", "stays");
  for (std::size_t i = 0; i < 2 * metadata::kDeletedForkNotesMax; ++i) {
    fork("players", "brief");
    remove("brief");
  }
  EXPECT_EQ(metadata::fork_notes(image()).size(), metadata::kDeletedForkNotesMax + 2);
  EXPECT_EQ(copies("players"), "stays");
}

}  // namespace
}  // namespace moldau::broker
