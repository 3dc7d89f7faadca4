// Which requests can come too late: the same ones as with Apache Kafka 4.4, asked with 0.
#include "controller_server/request_deadline.h"

#include <gtest/gtest.h>

#include "wire/list_partition_reassignments_request.h"
#include "wire/update_features_request.h"

namespace moldau::broker {
namespace {

using namespace std::chrono_literals;

constexpr base::Instant kArrival{1s};

template <class Request>
Request naming(const std::vector<std::string>& names) {
  Request request;
  request.timeout_ms = -5ms;
  for (const auto& name : names) request.topics.emplace_back().name = base::TopicName(name);
  return request;
}

template <class Request>
bool late(const Request& request) {
  return deadline_of(request, kArrival) <= kArrival;
}

TEST(RequestDeadline, IsAsFarAwayAsTheRequestSays) {
  auto request = naming<wire::CreateTopicsRequest>({"a"});
  request.timeout_ms = 250ms;
  EXPECT_EQ(deadline_of(request, kArrival), base::Instant{1250ms});
  request.timeout_ms = base::Milliseconds32::min();
  EXPECT_TRUE(late(request));
  request.timeout_ms = base::Milliseconds32::max();
  EXPECT_FALSE(late(request));
}

TEST(RequestDeadline, AskingForNothingIsNeverTooLate) {
  EXPECT_FALSE(late(naming<wire::CreateTopicsRequest>({})));
  EXPECT_FALSE(late(naming<wire::CreateTopicsRequest>({"a", "a"})));
  EXPECT_TRUE(late(naming<wire::CreateTopicsRequest>({"a", "b", "a"})));
  EXPECT_FALSE(late(naming<wire::CreatePartitionsRequest>({"a", "a"})));
  EXPECT_TRUE(late(naming<wire::CreatePartitionsRequest>({"a"})));

  wire::ElectLeadersRequest election;
  election.timeout_ms = 0ms;
  EXPECT_FALSE(late(election));
  election.topic_partitions = std::nullopt;
  EXPECT_TRUE(late(election)) << "all partitions";
}

TEST(RequestDeadline, TopicsAreDeletedByNameOrById) {
  wire::DeleteTopicsRequest old;
  old.topic_names = {base::TopicName("a")};
  EXPECT_TRUE(late(old));
  auto both = naming<wire::DeleteTopicsRequest>({"a"});
  EXPECT_TRUE(late(both));
  both.topics[0].topic_id = base::TopicId(base::Uuid{.msb = 1, .lsb = 1});
  EXPECT_FALSE(late(both)) << "refused, whatever there is";
  both.topics[0].name = std::nullopt;
  EXPECT_TRUE(late(both));
}

TEST(RequestDeadline, OthersHaveTheFieldAndNoDeadline) {
  wire::UpdateFeaturesRequest features;
  features.timeout_ms = 0ms;
  EXPECT_EQ(deadline_of(features, kArrival), base::kNever);
  wire::ListPartitionReassignmentsRequest moves;
  moves.timeout_ms = 0ms;
  EXPECT_EQ(deadline_of(moves, kArrival), base::kNever);
}

}  // namespace
}  // namespace moldau::broker
