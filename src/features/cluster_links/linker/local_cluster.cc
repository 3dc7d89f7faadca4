// Asks the brokers of the own cluster for their reports, and its controller for changes.
#include "linker/local_cluster.h"

#include <chrono>
#include <utility>

#include "apis/forward.h"
#include "apis/internal_replicas.h"
#include "linker/link_node.h"
#include "rt/call_all.h"

namespace moldau::linker {
namespace {

// Longer than an election of the quorum takes.
constexpr base::Duration kStorePatience = std::chrono::seconds(10);
constexpr base::Duration kStorePause = std::chrono::milliseconds(50);

}  // namespace

LocalCluster::LocalCluster(broker::BrokerServices& broker, LinkNode& node)
    : broker_(&broker), node_(&node), own_(broker.shard(0).replicas()) {}

bool LocalCluster::is_compacted(const links::LocalTopic& topic) const {
  return broker_->publisher().topic_config(topic.topic())->cleanup_compact;
}

links::Situation LocalCluster::situation(const metadata::Image& image,
                                         const links::Reports& reports) const {
  return {
      .image = &image,
      .reports = &reports,
      .now = loop().wall_now(),
      .default_replicas = static_cast<std::int16_t>(broker_->config().topics.replication_factor),
      .cluster_id = broker_->cluster_id()};
}

config::LinkCaller LocalCluster::caller(const links::LinkSpec& link) const {
  return {.link = link.name, .region = links::declared_region(link, *broker_->image())};
}

rt::Task<std::expected<client::ClusterOptions, std::string>> LocalCluster::options_for(
    links::LinkSpec link) {
  co_return co_await source_options(&loop(), &broker_->config(), link, caller(link));
}

rt::Task<wire::ReportLinksResponse> LocalCluster::report_of(base::BrokerId id,
                                                            wire::ReportLinksRequest request) {
  if (id == broker_->node_id()) co_return co_await node_->report(std::move(request));
  auto response = co_await broker_->shard(0).replicas().brokers().call<wire::ReportLinksResponse>(
      id, std::move(request));
  co_return std::move(response).value_or(wire::ReportLinksResponse());
}

rt::Task<links::Reports> LocalCluster::gather(wire::ReportLinksRequest request) {
  const broker::ImagePtr image = broker_->image();
  rt::CallAll<wire::ReportLinksResponse> calls(loop());
  for (const auto& [id, registration] : image->brokers()) {
    if (!registration.fenced) calls.add(loop(), report_of(id, request));
  }
  links::Reports reports;
  for (wire::ReportLinksResponse& response : co_await calls) reports.add(std::move(response));
  co_return reports;
}

rt::Task<std::vector<LocalCluster::Result>> LocalCluster::store(
    std::vector<links::Change> changes) {
  if (changes.empty()) co_return std::vector<Result>();
  // A new mirror keeps its number of replicas.
  const auto creates = [](const links::Change& change) { return change.replication_factor > 0; };
  if (std::ranges::any_of(changes, creates) &&
      !co_await broker::await_default_replicas(broker_, loop().now() + kStorePatience)) {
    Result failed;
    failed.error_code = wire::ErrorCode::kRequestTimedOut;
    failed.error_message = "New topics wait for brokers that may be starting.";
    co_return std::vector<Result>(changes.size(), failed);
  }
  wire::ChangeLinksRequest request;
  request.changes = std::move(changes);
  broker::ControllerChannel& channel = broker_->controller_channel();
  const base::Instant deadline = loop().now() + kStorePatience;
  for (;;) {
    auto response = co_await channel.call<wire::ChangeLinksResponse>(request);
    if (response && response->results.size() == request.changes.size()) {
      co_await broker::catch_up(broker_);
      co_return std::move(response->results);
    }
    Result failed;
    failed.error_code = response ? response->error_code : wire::ErrorCode::kNotController;
    if (failed.error_code != wire::ErrorCode::kNotController || !broker_->serving() ||
        loop().now() >= deadline) {
      failed.error_message =
          "The controller has not taken the change: " +
          (response ? wire::to_string(failed.error_code) : response.error().message);
      co_return std::vector<Result>(request.changes.size(), failed);
    }
    co_await channel.pause(kStorePause);
  }
}

bool is_transient(const LocalCluster::Result& result) {
  return result.error_code == wire::ErrorCode::kInvalidUpdateVersion ||
         result.error_code == wire::ErrorCode::kNotController ||
         result.error_code == wire::ErrorCode::kRequestTimedOut;
}

}  // namespace moldau::linker
