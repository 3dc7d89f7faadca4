// DescribeQuorum on the loop of its connection.
#include "apis/admin/describe_quorum.h"

#include <optional>
#include <utility>

#include "apis/admin/controller.h"
#include "apis/health.h"
#include "metadata/controller_racks.h"
#include "metadata/rack_tags.h"
#include "wire/admin_tags.h"
#include "wire/clock_tag.h"

namespace moldau::broker {
namespace {

rt::Task<std::optional<wire::ClockVerdict>> pass_clock_report(BrokerServices* node,
                                                              wire::ClockReport report) {
  co_return node->controller().judge_clock(report);
}

rt::Task<Health> refusals_of_controller(BrokerServices* node) {
  LimitUses limits;
  node->controller().add_limits(limits.of_node);
  Health health;
  health.add_refusals(limits, node->loop0().now());
  co_return health;
}

}  // namespace

rt::Task<wire::DescribeQuorumResponse> handle_describe_quorum(ApiContext* shard,
                                                              RequestContext context,
                                                              wire::DescribeQuorumRequest request) {
  const auto report = wire::clock_report_in(request.unknown_tags);
  if (!report) {
    auto described =
        co_await handle_by_raft<wire::DescribeQuorumRequest, wire::DescribeQuorumResponse,
                                &RaftDriver::describe_quorum, Operation::kDescribe>(
            *shard, std::move(context), std::move(request));
    if (described.error_code != wire::ErrorCode::kNone) co_return described;
    // No client can ask a controller without the broker role for its health, or for its rack.
    BrokerServices& node = shard->broker();
    Health health;
    if (!node.config().is_broker) {
      health = co_await rt::call(shard->loop(), node.loop0(), refusals_of_controller(&node));
    }
    if (health != Health()) {
      described.unknown_tags.push_back(
          {.tag = wire::kHealthTag, .bytes = base::SharedBytes::copy_of(health.encode())});
    }
    const metadata::NodeRacks racks = metadata::controller_racks(*shard->image());
    if (!racks.empty()) described.unknown_tags.push_back(metadata::controller_racks_tag(racks));
    co_return described;
  }
  wire::DescribeQuorumResponse response;
  std::optional<wire::ClockVerdict> verdict;
  // Any client can have a broker forward a request, and only nodes have a say.
  if (!context.forwarded &&
      shard->authorizer().authorize(context, Operation::kClusterAction, ResourceType::kCluster,
                                    kClusterResource)) {
    verdict = co_await rt::call(shard->loop(), shard->broker().loop0(),
                                pass_clock_report(&shard->broker(), *report));
    if (!verdict) response.error_code = wire::ErrorCode::kNotController;
  } else {
    response.error_code = wire::ErrorCode::kClusterAuthorizationFailed;
  }
  response.unknown_tags.push_back(wire::clock_tag(verdict.value_or(wire::ClockVerdict{})));
  if (verdict) response.unknown_tags.push_back(wire::clock_bounds_tag(*verdict));
  co_return response;
}

}  // namespace moldau::broker
