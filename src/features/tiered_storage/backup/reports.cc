#include "backup/reports.h"

#include <algorithm>
#include <utility>

#include "apis/ask_partitions.h"
#include "backup/group_offsets.h"
#include "backup/lost_records.h"
#include "backup/tiered.h"
#include "rt/call.h"
#include "rt/call_all.h"

namespace moldau::backup {
namespace {

// Leasing a block makes the controller's next id higher, too: also for brokers that are down now.
rt::Task<wire::ErrorCode> raise_producer_ids(broker::BrokerServices* node,
                                             base::ProducerId lowest) {
  node->producer_ids().raise_to(lowest);
  const auto id = co_await node->producer_ids().next();
  if (!id) co_return id.error();
  co_return *id >= lowest ? wire::ErrorCode::kNone : wire::ErrorCode::kUnsupportedVersion;
}

rt::Task<std::vector<PartitionReport>> report_partitions(broker::ApiContext* shard,
                                                         std::vector<base::TopicId> topics,
                                                         bool copy_now) {
  const broker::ImagePtr image = shard->image();
  std::ranges::sort(topics);
  topics.erase(std::ranges::unique(topics).begin(), topics.end());
  std::vector<broker::PartitionQuestion<PartitionReport, bool>> questions;
  for (const base::TopicId& id : topics) {
    const metadata::Topic* topic = image->topic(id);
    if (topic == nullptr) continue;
    for (const auto& [index, partition] : topic->partitions) {
      if (partition.leader != shard->node_id()) continue;
      const auto at = broker::locate(*shard, topic, wire::ErrorCode::kNone, index);
      if (at) questions.push_back({.at = *at, .terms = copy_now});
    }
  }
  questions = co_await broker::ask_partitions(*shard, std::move(questions), &report_partition);
  std::vector<PartitionReport> reports;
  reports.reserve(questions.size());
  for (auto& question : questions) reports.push_back(std::move(question.answer));
  co_return reports;
}

Authorizer authorizer_of(const config::AccessSettings& access) {
  if (!access.acls) return Authorizer::kNone;
  return access.open_without_acls ? Authorizer::kOpenWithoutAcls : Authorizer::kClosedWithoutAcls;
}

rt::Task<base::Timestamp> backup_time(broker::BrokerServices* node) {
  co_return tier_is_on(*node) ? tier_of(*node).counters().backed_up : base::Timestamp(0);
}

}  // namespace

rt::Task<wire::ReportTierResponse> report(broker::ApiContext* shard,
                                          wire::ReportTierRequest request) {
  wire::ReportTierResponse response;
  if (request.offsets_of.value() >= 0) {
    response = co_await read_groups(shard, request.offsets_of);
  } else if (!request.groups.empty()) {
    response = co_await fill_groups(shard, std::move(request.groups));
  } else if (request.lowest_producer_id.value() >= 0) {
    broker::BrokerServices* node = &shard->broker();
    response.error_code = co_await rt::call(shard->loop(), node->loop0(),
                                            raise_producer_ids(node, request.lowest_producer_id));
  } else if (!request.scan_topic.is_zero()) {
    response = co_await scan_log(shard, std::move(request));
  } else if (request.topics.empty()) {
    broker::BrokerServices* node = &shard->broker();
    response.backed_up = co_await rt::call(shard->loop(), node->loop0(), backup_time(node));
  } else {
    response.partitions =
        co_await report_partitions(shard, std::move(request.topics), request.copy_now);
  }
  response.authorizer = std::to_underlying(authorizer_of(shard->broker().config().access));
  co_return response;
}

rt::Task<wire::ReportTierResponse> ask_broker(broker::BrokerServices* node, base::BrokerId id,
                                              wire::ReportTierRequest request) {
  broker::ApiContext* shard = &node->shard(0);
  if (id == node->node_id()) co_return co_await report(shard, std::move(request));
  auto response =
      co_await shard->replicas().brokers().call<wire::ReportTierResponse>(id, std::move(request));
  co_return std::move(response).value_or(
      wire::ReportTierResponse{.error_code = wire::ErrorCode::kBrokerNotAvailable});
}

rt::Task<std::vector<wire::ReportTierResponse>> ask_brokers(broker::BrokerServices* node,
                                                            wire::ReportTierRequest request) {
  const broker::ImagePtr image = node->image();
  rt::CallAll<wire::ReportTierResponse> calls(node->loop0());
  for (const auto& [id, registration] : image->brokers()) {
    if (!registration.fenced) calls.add(node->loop0(), ask_broker(node, id, request));
  }
  co_return co_await calls;
}

rt::Task<PartitionReports> ask_leaders(broker::BrokerServices* node,
                                       std::vector<base::TopicId> topics, bool copy_now) {
  auto responses = co_await ask_brokers(node, {.topics = std::move(topics), .copy_now = copy_now});
  const broker::ImagePtr image = node->image();
  PartitionReports reports;
  for (wire::ReportTierResponse& response : responses) {
    for (PartitionReport& told : response.partitions) {
      const base::TopicIdPartition id{.topic_id = told.topic_id, .partition = told.partition_index};
      const metadata::Partition* partition = image->partition(id);
      if (partition == nullptr || (told.known && told.leader_epoch < partition->leader_epoch)) {
        continue;
      }
      if (told.known || !reports.contains(id)) reports[id] = std::move(told);
    }
  }
  co_return reports;
}

}  // namespace moldau::backup
