// Replicas and moldau.residency, with brokers 1 and 2 in eu, 3 in us and 4 without a rack; and what
// links store.
#include "controller/internal/controller_fixture.h"

namespace moldau::controller {
namespace {

class RegionsTest : public ControllerTest {
 protected:
  RegionsTest() {
    join(1, "eu/a");
    join(2, "eu");
    join(3, "us/a");
    join(4, std::nullopt);
    EXPECT_EQ(create_error("t", 8, 2, {{"moldau.residency", "eu,uk"}}), "NONE: ");
  }

  ErrorCode join(int id, std::optional<std::string> rack) {
    auto request = registration(id);
    request.rack = std::move(rack);
    const auto response = serve(request);
    if (response.error_code != ErrorCode::kNone) return response.error_code;
    epochs_[id] = response.broker_epoch;
    return beat(id).error_code;
  }

  wire::ChangeLinksRequest::Change step(const std::string& from, const std::string& to) {
    return {.name = "t",
            .topic_id = controller_.image().topic("t")->id,
            .expected = {{.name = "moldau.link.step", .value = from}},
            .settings = {{.name = "moldau.link.step", .value = to}}};
  }
  std::string store(std::vector<wire::ChangeLinksRequest::Change> changes) {
    std::string errors;
    for (const auto& result :
         serve(wire::ChangeLinksRequest{.changes = std::move(changes)}).results) {
      errors += std::string(wire::name(result.error_code)) + " ";
    }
    return errors;
  }
};

TEST_F(RegionsTest, ReplicasArePlacedInTheRegionsOrNotAtAll) {
  for (int index = 0; index < 8; ++index) {
    for (const BrokerId id : partition("t", index).replicas) EXPECT_LE(id.value(), 2);
  }
  EXPECT_TRUE(
      create_error("u", 1, 3, {{"moldau.residency", "eu"}}).contains("moldau.residency=eu"));
  EXPECT_TRUE(
      create_error("u", 1, 1, {{"moldau.residency", "eu/a"}}).starts_with("INVALID_CONFIG"));
}

TEST_F(RegionsTest, NoReplicaMovesAbroadOrToAnUnknownRegion) {
  for (const int broker : {3, 4}) {
    wire::AlterPartitionReassignmentsRequest request;
    request.topics.emplace_back().name = base::TopicName("t");
    request.topics[0].partitions.emplace_back().replicas = {{BrokerId(1), BrokerId(broker)}};
    const auto answer = serve(request).responses.at(0).partitions.at(0);
    EXPECT_EQ(answer.error_code, ErrorCode::kPolicyViolation);
    EXPECT_TRUE(answer.error_message.value_or("").contains("moldau.residency=eu,uk of topic t"));
  }
}

TEST_F(RegionsTest, ABrokerTakesItsReplicasOnlyToARegionThatTheyAllow) {
  EXPECT_EQ(join(2, "us/b"), ErrorCode::kPolicyViolation);
  EXPECT_EQ(join(2, "uk/b"), ErrorCode::kNone);
  EXPECT_EQ(join(3, "asia"), ErrorCode::kNone);
}

TEST_F(RegionsTest, OfTwoManagersOfLinksOneMakesItsStep) {
  EXPECT_EQ(store({step("", "1"), step("", "1")}), "NONE INVALID_UPDATE_VERSION ");
  EXPECT_EQ(store({step("", "2")}), "INVALID_UPDATE_VERSION ");
  EXPECT_EQ(store({step("1", "2")}), "NONE ");
  EXPECT_TRUE(create_error("u", 1, 1, {{"moldau.link.state", "mirror"}}).contains("moldau link"));
}

TEST_F(RegionsTest, LinksAreLimited) {
  for (int i = 0; i <= 100; ++i) {
    EXPECT_EQ(store({{.of_link = true,
                      .name = std::to_string(i),
                      .settings = {{.name = "id", .value = "x"}}}}),
              i < 100 ? "NONE " : "POLICY_VIOLATION ");
  }
}

}  // namespace
}  // namespace moldau::controller
