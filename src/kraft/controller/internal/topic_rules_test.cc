#include "controller/internal/topic_rules.h"

#include "controller/internal/controller_fixture.h"

namespace moldau::controller {
namespace {

// Lets only the topic "t" be created, and says what it was shown.
std::optional<metadata::TopicError> echoing_rule(const TopicProposal& change) {
  if (change.kind == TopicProposal::Kind::kCreate && change.name == "t") return std::nullopt;
  const auto text = [](const TopicProposal::Shape& shape) {
    return std::to_string(shape.partitions) + "/" + std::to_string(shape.settings.size());
  };
  return metadata::TopicError{
      ErrorCode::kPolicyViolation,
      text(change.before) + " to " + text(change.after) +
          (change.author == TopicProposal::Author::kLink ? " by a link" : "")};
}

class TopicRulesTest : public ControllerTest {
 protected:
  TopicRulesTest() : ControllerTest(with_rule()) { start_broker(1); }

  static Settings with_rule() {
    Settings with = settings();
    with.topic_rules = {&echoing_rule};
    return with;
  }
  std::optional<std::string> by_link(wire::ChangeLinksRequest::Change change) {
    return serve(wire::ChangeLinksRequest{.changes = {std::move(change)}})
        .results.at(0)
        .error_message;
  }
};

TEST_F(TopicRulesTest, SeeEveryChangeOfAClient) {
  EXPECT_EQ(create_error("u", 3, 1, {{"retention.ms", "5"}}), "POLICY_VIOLATION: 0/0 to 3/1");
  ASSERT_EQ(create_error("t", 2, 1, {{"retention.ms", "5"}}), "NONE: ");

  wire::AlterConfigsRequest replace;
  replace.resources.push_back({.resource_type = 2, .resource_name = "t"});
  EXPECT_EQ(serve(replace).responses.at(0).error_message, "2/1 to 2/0");

  wire::CreatePartitionsRequest grow;
  grow.topics.push_back({.name = base::TopicName("t"), .count = 4, .assignments = std::nullopt});
  EXPECT_EQ(serve(grow).results.at(0).error_message, "2/1 to 4/1");
}

TEST_F(TopicRulesTest, SeeEveryChangeOfALink) {
  const base::TopicId id = create("t", 2).topics.at(0).topic_id;
  EXPECT_EQ(by_link({.name = "u", .partitions = 3}), "0/0 to 3/0 by a link");
  EXPECT_EQ(by_link({.name = "t", .topic_id = id, .partitions = 3}), "2/0 to 3/0 by a link");
  EXPECT_EQ(
      by_link({.name = "t", .topic_id = id, .settings = {{.name = "retention.ms", .value = "5"}}}),
      "2/0 to 2/1 by a link");
}

}  // namespace
}  // namespace moldau::controller
