// A test fixture with five brokers and the partition t-0 on the first three. Eligible leader
// replicas are on, and min.insync.replicas is 2. Only *_test.cc files include this.
#pragma once

#include "controller/internal/controller_fixture.h"

namespace moldau::controller {

class ReplicatedTest : public ControllerTest {
 protected:
  // How a broker's process ended, and what it finds when it starts again.
  struct Restart {
    bool syncs = true;
    BrokerEpoch previous_epoch = base::kNoBrokerEpoch;
    bool new_disk = false;
    std::optional<wire::DiskReport> report;
  };

  void SetUp() override { set_up(1); }
  void set_up(std::int16_t elr_level) {
    ASSERT_EQ(set_feature(metadata::kElrFeature, elr_level), ErrorCode::kNone);
    for (const int id : {1, 2, 3, 4, 5}) restart(id, {});
    wire::CreateTopicsRequest request;
    auto& topic = request.topics.emplace_back();
    topic.name = base::TopicName("t");
    topic.num_partitions = -1;
    topic.replication_factor = -1;
    topic.assignments.emplace_back().broker_ids = ids({1, 2, 3});
    serve(request);
    set_config("min.insync.replicas", "2");
  }

  static std::vector<BrokerId> ids(const std::vector<int>& numbers) {
    std::vector<BrokerId> brokers;
    brokers.reserve(numbers.size());
    for (const int number : numbers) brokers.emplace_back(number);
    return brokers;
  }
  static std::string digits(const metadata::Replicas& brokers) {
    std::string text;
    for (const BrokerId broker : brokers) text += std::to_string(broker.value());
    return text;
  }
  // Describes t-0 in the form "leader 1 isr 12 elr 3".
  std::string leaders() {
    const auto& now = partition("t", 0);
    return "leader " + std::to_string(now.leader.value()) + " isr " + digits(now.isr) + " elr " +
           digits(now.eligible_leader_replicas);
  }

  ErrorCode set_feature(std::string_view name, std::int16_t level) {
    wire::UpdateFeaturesRequest request;
    auto& update = request.feature_updates.emplace_back();
    update.feature = name;
    update.max_version_level = level;
    update.upgrade_type = level < controller_.image().feature_level(name) ? 2 : 1;
    return serve(request).error_code;
  }
  ErrorCode set_config(const std::string& key, const std::string& value,
                       metadata::ResourceType type = metadata::ResourceType::kTopic,
                       const std::string& name = "t") {
    wire::IncrementalAlterConfigsRequest request;
    auto& resource = request.resources.emplace_back();
    resource.resource_type = static_cast<std::int8_t>(type);
    resource.resource_name = name;
    auto& config = resource.configs.emplace_back();
    config.name = key;
    config.value = value;
    return serve(request).responses.at(0).error_code;
  }

  // Builds the AlterPartition request by which the leader of t-0 would ask for this ISR.
  wire::AlterPartitionRequest asking_for(std::vector<BrokerId> isr, wire::UnknownTags tags = {}) {
    const auto& now = partition("t", 0);
    wire::AlterPartitionRequest request;
    request.broker_id = now.leader;
    request.broker_epoch = epochs_[now.leader.value()];
    auto& topic = request.topics.emplace_back();
    topic.topic_id = controller_.image().topic("t")->id;
    auto& data = topic.partitions.emplace_back();
    data.leader_epoch = now.leader_epoch;
    data.partition_epoch = now.partition_epoch;
    data.new_isr = std::move(isr);
    data.unknown_tags = std::move(tags);
    return request;
  }
  ErrorCode send(const wire::AlterPartitionRequest& request) {
    return serve(request).topics.at(0).partitions.at(0).error_code;
  }
  ErrorCode set_isr(const std::vector<int>& brokers) { return send(asking_for(ids(brokers))); }

  void kill(int id) {
    controller_.died(BrokerId(id), epochs_[id]);
    run_upkeep();
  }

  // Registers the broker again, reports the directory of its replica, and has it unfenced.
  void restart(int id, const Restart& how) {
    auto request = registration(id, ++incarnations_);
    request.previous_broker_epoch = how.previous_epoch;
    if (how.report) request.unknown_tags.push_back(wire::disk_report_tag(*how.report));
    if (how.syncs) {
      auto& feature = request.features.emplace_back();
      feature.name = metadata::kSyncedWritesFeature;
      feature.max_supported_version = 1;
    }
    disks_[id] = directory(how.new_disk ? 100 + id : id);
    request.log_dirs = {disks_[id]};
    controller_.died(BrokerId(id), epochs_[id]);
    const auto response = serve(request);
    ASSERT_EQ(response.error_code, ErrorCode::kNone);
    epochs_[id] = response.broker_epoch;
    tell_directory(id);
    EXPECT_FALSE(beat(id).is_fenced);
  }
  void tell_directory(int id) {
    if (controller_.image().topic("t") == nullptr) return;
    wire::AssignReplicasToDirsRequest request;
    request.broker_id = BrokerId(id);
    request.broker_epoch = epochs_[id];
    auto& of_directory = request.directories.emplace_back();
    of_directory.id = disks_[id];
    auto& topic = of_directory.topics.emplace_back();
    topic.topic_id = controller_.image().topic("t")->id;
    topic.partitions.emplace_back();
    EXPECT_EQ(serve(request).error_code, ErrorCode::kNone);
  }

  std::uint64_t incarnations_ = 0;
  std::map<int, base::DirectoryId> disks_;
};

}  // namespace moldau::controller
