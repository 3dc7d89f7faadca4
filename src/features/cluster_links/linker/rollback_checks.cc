#include "linker/rollback_checks.h"

#include <algorithm>
#include <utility>

#include "apis/api_context.h"
#include "apis/forward.h"
#include "config/residency.h"
#include "links/access_mark.h"
#include "quorum/raft_driver.h"

namespace moldau::linker {
namespace {

// A link asks for the partitions of a topic together, so a topic is seldom listed twice.
void tell_rule(const metadata::Image& image, const metadata::Topic& topic,
               wire::VisitSourceResponse& response) {
  if (!response.topics.empty() && response.topics.back().name == topic.name) return;
  const config::Residency rule =
      config::Residency::of_topic(image.configs(metadata::ResourceType::kTopic, topic.name.view()));
  if (!rule.restricts()) return;
  response.topics.push_back(
      {.name = topic.name,
       .settings = {{.name = std::string(config::kResidencyKey), .value = rule.list()}}});
}

// The log is never behind the image, so the mark covers the leader epochs.
wire::VisitSourceResponse judge_pasts(broker::BrokerServices& broker,
                                      const broker::RequestContext& context,
                                      const wire::VisitSourceRequest& request, bool caught_up) {
  const broker::ImagePtr image = broker.image();
  const raft::LogSummary& log = broker.raft().log_summary();
  const links::MetadataPast own{.founded = log.committed().founded, .epochs = log.history()};
  wire::VisitSourceResponse response;
  for (const auto& asked : request.pasts) {
    auto& told = response.pasts.emplace_back();
    told.leader_epoch = base::kNoLeaderEpoch;
    const metadata::Topic* topic = image->topic(asked.topic_id);
    const metadata::Partition* partition =
        topic == nullptr ? nullptr : topic->partitions.find(base::PartitionIndex(asked.partition));
    links::SourcePast past = links::SourcePast::kUnsure;
    if (partition != nullptr &&
        broker.shard(0).authorizer().allows(context, broker::Operation::kRead,
                                            broker::ResourceType::kTopic, topic->name.view())) {
      told.leader_epoch = partition->leader_epoch;
      tell_rule(*image, *topic, response);
      if (response.mark.empty()) response.mark = own.mark();
      const links::SourcePast judged = own.judge(asked.mark);
      if (caught_up || judged != links::SourcePast::kGoneBack) past = judged;
    }
    told.verdict = std::to_underlying(past);
  }
  return response;
}

}  // namespace

rt::Task<wire::VisitSourceResponse> serve_rollback_checks(broker::BrokerServices* broker,
                                                          broker::RequestContext context,
                                                          wire::VisitSourceRequest request) {
  if (request.pasts.size() > kRollbackChecksMax) co_return wire::VisitSourceResponse();
  wire::VisitSourceResponse response = judge_pasts(*broker, context, request, false);
  const bool may_lag = std::ranges::any_of(response.pasts, [](const auto& told) {
    return told.leader_epoch != base::kNoLeaderEpoch &&
           links::SourcePast{told.verdict} == links::SourcePast::kUnsure;
  });
  // Only then, since a link has to go on while its source has no controller.
  if (!may_lag) co_return response;
  const bool caught_up = co_await broker::catch_up(broker);
  co_return judge_pasts(*broker, context, request, caught_up);
}

}  // namespace moldau::linker
