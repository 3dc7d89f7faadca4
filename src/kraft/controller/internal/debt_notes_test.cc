#include "controller/internal/controller_fixture.h"
#include "metadata/deletion_debts.h"

namespace moldau::controller {
namespace {

class NotesOfDebts : public ControllerTest {
 protected:
  NotesOfDebts() : ControllerTest(with_tier()) { start_broker(1); }

  static Settings with_tier() {
    Settings with = settings();
    with.layers.file["remote.log.storage.system.enable"] = "true";
    return with;
  }
  base::TopicId create_tiered(const std::string& name) {
    return create(name, 1, 1,
                  {{"remote.storage.enable", "true"}, {"remote.log.delete.on.disable", "true"}})
        .topics.at(0)
        .topic_id;
  }
  void set_tier(std::optional<std::string> value) {
    wire::IncrementalAlterConfigsRequest request;
    auto& resource = request.resources.emplace_back();
    resource.resource_type = std::to_underlying(metadata::ResourceType::kTopic);
    resource.resource_name = "t";
    resource.configs.push_back({.name = "remote.storage.enable",
                                .config_operation = static_cast<std::int8_t>(value ? 0 : 1),
                                .value = value});
    ASSERT_EQ(serve(request).responses.at(0).error_code, ErrorCode::kNone);
  }
  void remove(const std::string& name) {
    wire::DeleteTopicsRequest request;
    request.topic_names.emplace_back(name);
    ASSERT_EQ(serve(request).responses.at(0).error_code, ErrorCode::kNone);
  }
};

TEST_F(NotesOfDebts, CountHowOftenATierWasTurnedOff) {
  const base::TopicId id = create_tiered("t");
  const auto switches = [&] { return metadata::tier_switches(controller_.image(), id); };
  set_tier("TRUE");
  EXPECT_EQ(switches(), std::nullopt);
  set_tier(std::nullopt);
  set_tier("false");
  EXPECT_EQ(switches(), 1);
  set_tier("true");
  EXPECT_EQ(switches(), 1);
  set_tier("false");
  set_tier("true");
  EXPECT_EQ(switches(), 2);
  remove("t");
  EXPECT_EQ(switches(), std::nullopt);
}

TEST_F(NotesOfDebts, KeepTheNewestDeletedTopics) {
  std::vector<base::TopicId> ids;
  for (std::size_t i = 0; i <= metadata::kDeletedTopicNotesMax; ++i) {
    ids.push_back(create_tiered("t" + std::to_string(i)));
    remove("t" + std::to_string(i));
  }
  const auto notes = metadata::deleted_topic_notes(controller_.image());
  ASSERT_EQ(notes.size(), metadata::kDeletedTopicNotesMax);
  EXPECT_EQ(notes.front().id, ids[1]);
  EXPECT_EQ(notes.back().id, ids.back());
}

TEST_F(NotesOfDebts, NameAPlainTopicOnlyIfAReplicaIsAway) {
  create("seen", 1);
  const base::TopicId missed = create("missed", 1).topics.at(0).topic_id;
  remove("seen");
  beat(1, true);
  remove("missed");
  EXPECT_TRUE(metadata::deleted_topics_named(controller_.image(), "seen").empty());
  EXPECT_EQ(metadata::deleted_topics_named(controller_.image(), "missed"), std::vector{missed});
}

}  // namespace
}  // namespace moldau::controller
