// Each kind of large decision is cut after each of its batches. The successor acts as Apache
// Kafka does: it aborts an open transaction, and looks for nothing else.
#include "controller/batches.h"

#include <functional>
#include <memory>
#include <span>

#include "controller/internal/replicated_fixture.h"

namespace moldau::controller {
namespace {

template <class Type>
bool is_record(const Record& record) {
  return std::holds_alternative<Type>(record.record);
}

// Broker 1 leads the topic "large". It shares the even partitions with broker 2, and the odd ones
// with broker 3, which is down.
class BatchesTest : public ReplicatedTest {
 protected:
  using Decide = std::function<std::vector<Record>(Controller&)>;
  static constexpr int kPartitions = 14;

  void SetUp() override { set_up_large(1); }
  void set_up_large(std::int16_t elr_level) {
    set_up(elr_level);
    wire::CreateTopicsRequest request;
    auto& topic = request.topics.emplace_back();
    topic.name = base::TopicName("large");
    topic.num_partitions = -1;
    topic.replication_factor = -1;
    topic.configs.push_back({.name = "min.insync.replicas", .value = "2", .unknown_tags = {}});
    for (int i = 0; i < kPartitions; ++i) {
      auto& assignment = topic.assignments.emplace_back();
      assignment.partition_index = PartitionIndex(i);
      assignment.broker_ids = ids({1, 2 + (i % 2)});
    }
    ASSERT_EQ(serve(request).topics.at(0).error_code, ErrorCode::kNone);
    kill(3);
  }

  template <class Request>
  Decide deciding(Request request) {
    return [this, request](Controller& controller) {
      if constexpr (std::is_same_v<Request, wire::BrokerRegistrationRequest>) {
        controller.died(request.broker_id, epochs_[request.broker_id.value()]);
      }
      return controller.decide(context(), request).records;
    };
  }
  wire::BrokerHeartbeatRequest heartbeat_of_leader() {
    wire::BrokerHeartbeatRequest request;
    request.broker_id = BrokerId(1);
    request.broker_epoch = epochs_[1];
    request.current_metadata_offset = next_;
    return request;
  }
  static std::vector<Record> fence_leader(Controller& controller) {
    return controller.fence(BrokerId(1));
  }

  static void replay(Controller& controller, std::span<const Record> records) {
    const auto replayed = controller.replay(records, controller.last_offset() + 1);
    ASSERT_TRUE(replayed.has_value()) << replayed.error().message;
  }
  std::unique_ptr<Controller> successor_after(std::span<const Record> committed) {
    auto successor = std::make_unique<Controller>(settings());
    replay(*successor, log_);
    replay(*successor, committed);
    std::vector<Record> first = successor->activate(context(), {}).records;
    std::erase_if(first, std::not_fn(is_record<wire::AbortTransactionRecord>));
    replay(*successor, first);
    return successor;
  }
  static std::string partitions_of(const Controller& controller) {
    std::string text;
    for (const auto& [index, partition] : controller.image().topic("large")->partitions) {
      text += "leader " + std::to_string(partition.leader.value()) + " isr " +
              digits(partition.isr) + " elr " + digits(partition.eligible_leader_replicas) + "\n";
    }
    return text;
  }
  // Holds whether broker 1 is heard again or not.
  static void expect_served(const metadata::Image& image) {
    const auto* first = image.broker(BrokerId(1));
    const bool active = first != nullptr && first->active();
    for (const auto& [index, partition] : image.topic("large")->partitions) {
      if (active && first->has_online_dir(partition.directory_of(first->id))) {
        EXPECT_TRUE(partition.has_leader()) << "partition " << index.value();
      }
      EXPECT_TRUE(active || partition.leader != BrokerId(1)) << "partition " << index.value();
    }
  }

  void expect_every_cut_mended(const Decide& decide) {
    const std::vector<Record> whole = decide(controller_);
    ASSERT_GE(whole.size(), std::size_t{kPartitions / 2});
    const std::string wanted = partitions_of(*successor_after(whole));
    for (std::size_t batch_max = 2; batch_max <= whole.size(); ++batch_max) {
      std::vector<Record> records = whole;
      std::size_t end = 0;
      for (const std::size_t size : divide(controller_.image(), records, batch_max)) {
        end += size;
        SCOPED_TRACE(std::to_string(end) + " records in batches of " + std::to_string(batch_max));
        ASSERT_TRUE(size > 0 && size <= batch_max && end <= records.size());
        const auto successor = successor_after(std::span(records).first(end));
        expect_served(successor->image());
        if (end < records.size()) replay(*successor, decide(*successor));
        EXPECT_EQ(partitions_of(*successor), wanted);
      }
      EXPECT_EQ(end, records.size());
    }
  }
};

TEST_F(BatchesTest, AFencing) { expect_every_cut_mended(fence_leader); }

TEST_F(BatchesTest, AnUnfencing) {
  kill(1);
  expect_every_cut_mended(deciding(heartbeat_of_leader()));
}

TEST_F(BatchesTest, AControlledShutdown) {
  auto request = heartbeat_of_leader();
  request.want_shut_down = true;
  expect_every_cut_mended(deciding(request));
}

TEST_F(BatchesTest, AFailedDirectory) {
  auto request = heartbeat_of_leader();
  request.offline_log_dirs = {directory(1)};
  const std::vector<Record> whole = deciding(request)(controller_);
  std::vector<Record> records = whole;
  ASSERT_EQ(divide(controller_.image(), records, 8), (std::vector<std::size_t>{8, 8}));
  const auto successor = successor_after(std::span(records).first(8));
  expect_served(successor->image());
  replay(*successor, deciding(request)(*successor));
  EXPECT_EQ(partitions_of(*successor), partitions_of(*successor_after(whole)));
}

TEST_F(BatchesTest, ARegistrationAfterACrash) {
  expect_every_cut_mended(deciding(registration(1, 99)));
}

TEST_F(BatchesTest, ARegistrationAfterARestore) {
  auto request = registration(1, 99);
  wire::DiskReport report;
  report.metadata_end = base::kNoOffset;
  request.unknown_tags.push_back(wire::disk_report_tag(report));
  ASSERT_TRUE(is_record<wire::PartitionRecord>(deciding(request)(controller_).at(0)));
  expect_every_cut_mended(deciding(request));
}

TEST_F(BatchesTest, AnUnregistration) {
  wire::UnregisterBrokerRequest request;
  request.broker_id = BrokerId(1);
  expect_every_cut_mended(deciding(request));
}

TEST_F(BatchesTest, UncleanElections) {
  kill(1);
  restart(3, {.syncs = false});
  wire::ElectLeadersRequest request;
  request.election_type = 1;
  request.topic_partitions = std::nullopt;
  expect_every_cut_mended(deciding(request));
}

class BatchesWithoutElrTest : public BatchesTest {
  void SetUp() override { set_up_large(0); }
};

TEST_F(BatchesWithoutElrTest, AFencing) { expect_every_cut_mended(fence_leader); }

// Seven partitions of "large" and the one of "t" get another leader, and seven get none.
TEST_F(BatchesTest, NewLeadersDoNotWaitForTheTransaction) {
  std::vector<Record> records = fence_leader(controller_);
  EXPECT_EQ(divide(controller_.image(), records, 3),
            (std::vector<std::size_t>{3, 3, 2, 1, 3, 3, 3}));
  EXPECT_TRUE(is_record<wire::BeginTransactionRecord>(records.at(8)));
  EXPECT_TRUE(is_record<wire::BrokerRegistrationChangeRecord>(records.at(16)));
  EXPECT_TRUE(is_record<wire::EndTransactionRecord>(records.at(17)));
  append(records);
}

// Else the broker could stop before the others have read who leads its partitions now.
TEST_F(BatchesTest, TheRecordOfAShutdownFollowsTheNewLeaders) {
  auto request = heartbeat_of_leader();
  request.want_shut_down = true;
  std::vector<Record> records = deciding(request)(controller_);
  EXPECT_EQ(divide(controller_.image(), records, 8), (std::vector<std::size_t>{8, 8}));
  EXPECT_TRUE(is_record<wire::BrokerRegistrationChangeRecord>(records.at(8)));
}

TEST_F(BatchesTest, AnOldMetadataVersionGetsOneLargeBatchInsteadOfATransaction) {
  wire::FeatureLevelRecord level;
  level.name = metadata::kMetadataVersionFeature;
  level.feature_level = 12;
  metadata::Delta old(controller_.image());
  ASSERT_TRUE(old.apply({.record = level, .version = 0}).has_value());
  std::vector<Record> records = fence_leader(controller_);
  EXPECT_EQ(divide(old.image(), records, 3), (std::vector<std::size_t>{3, 3, 2, 8}));
  EXPECT_EQ(records.size(), 16U);
}

}  // namespace
}  // namespace moldau::controller
