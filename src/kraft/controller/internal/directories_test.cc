#include "controller/internal/controller_fixture.h"

namespace moldau::controller {
namespace {

base::DirectoryId second_directory(int broker) {
  return base::DirectoryId(base::Uuid{.msb = 78, .lsb = static_cast<std::uint64_t>(broker)});
}

class DirectoriesTest : public ControllerTest {
 protected:
  void SetUp() override {
    for (const int id : {1, 2}) {
      auto request = registration(id);
      request.log_dirs.push_back(second_directory(id));
      epochs_[id] = serve(request).broker_epoch;
      EXPECT_FALSE(beat(id).is_fenced);
    }
    start_broker(3);
    wire::CreateTopicsRequest request;
    auto& topic = request.topics.emplace_back();
    topic.name = base::TopicName("t");
    topic.num_partitions = -1;
    topic.replication_factor = -1;
    topic.assignments.emplace_back().broker_ids = {BrokerId(1), BrokerId(2)};
    serve(request);
  }

  wire::AssignReplicasToDirsRequest request(int broker, const base::DirectoryId& directory,
                                            int index = 0) {
    wire::AssignReplicasToDirsRequest request;
    request.broker_id = BrokerId(broker);
    request.broker_epoch = epochs_[broker];
    auto& of_directory = request.directories.emplace_back();
    of_directory.id = directory;
    auto& topic = of_directory.topics.emplace_back();
    topic.topic_id = controller_.image().topic("t")->id;
    topic.partitions.emplace_back().partition_index = PartitionIndex(index);
    return request;
  }
  ErrorCode assign(const wire::AssignReplicasToDirsRequest& request) {
    const auto response = serve(request);
    if (response.error_code != ErrorCode::kNone) return response.error_code;
    return response.directories.at(0).topics.at(0).partitions.at(0).error_code;
  }
  void lose(int broker, const base::DirectoryId& directory) {
    wire::BrokerHeartbeatRequest request;
    request.broker_id = BrokerId(broker);
    request.broker_epoch = epochs_[broker];
    request.current_metadata_offset = next_ - 1;
    request.offline_log_dirs = {directory};
    serve(request);
  }
};

TEST_F(DirectoriesTest, ABrokerTellsWhereItsReplicaLies) {
  EXPECT_EQ(partition("t", 0).directory_of(BrokerId(1)), base::kDirectoryUnassigned);
  EXPECT_EQ(assign(request(1, second_directory(1))), ErrorCode::kNone);
  EXPECT_EQ(partition("t", 0).directory_of(BrokerId(1)), second_directory(1));
  EXPECT_EQ(partition("t", 0).directory_of(BrokerId(2)), base::kDirectoryUnassigned);
  EXPECT_EQ(partition("t", 0).leader, BrokerId(1));
  // Told again it changes nothing.
  EXPECT_EQ(assign(request(1, second_directory(1))), ErrorCode::kNone);
  EXPECT_EQ(records_, 0u);
}

TEST_F(DirectoriesTest, OnlyWhatLiesInAFailedDirectoryMovesItsLeader) {
  EXPECT_EQ(assign(request(1, directory(1))), ErrorCode::kNone);
  lose(1, second_directory(1));
  EXPECT_EQ(partition("t", 0).leader, BrokerId(1));
  lose(1, directory(1));
  EXPECT_EQ(partition("t", 0).leader, BrokerId(2));
}

TEST_F(DirectoriesTest, AReplicaInADirectoryThatIsGoneLeavesTheIsr) {
  lose(1, second_directory(1));
  EXPECT_EQ(partition("t", 0).leader, BrokerId(1));
  EXPECT_EQ(assign(request(1, second_directory(1))), ErrorCode::kNone);
  EXPECT_EQ(partition("t", 0).leader, BrokerId(2));
  EXPECT_EQ(partition("t", 0).isr, metadata::Replicas({BrokerId(2)}));
}

TEST_F(DirectoriesTest, EachWrongAssignmentHasItsError) {
  auto stale = request(1, directory(1));
  stale.broker_epoch = BrokerEpoch(99);
  EXPECT_EQ(assign(stale), ErrorCode::kStaleBrokerEpoch);
  auto unknown = request(1, directory(1));
  unknown.directories[0].topics[0].topic_id = {};
  EXPECT_EQ(assign(unknown), ErrorCode::kUnknownTopicId);
  EXPECT_EQ(assign(request(1, directory(1), 7)), ErrorCode::kUnknownTopicOrPartition);
  EXPECT_EQ(assign(request(3, directory(3))), ErrorCode::kNotLeaderOrFollower);
  EXPECT_EQ(records_, 0u);
}

}  // namespace
}  // namespace moldau::controller
