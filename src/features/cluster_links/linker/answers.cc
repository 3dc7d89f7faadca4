// The answers to DescribeLinks and to the visit of another cluster's link.
#include <chrono>
#include <utility>

#include "apis/api_context.h"
#include "client/link_admin.h"
#include "controller_server/admin_changes.h"
#include "linker/commands.h"
#include "linker/merge_admission.h"
#include "links/cut_plan.h"
#include "links/promotion_record.h"
#include "rt/call_all.h"
#include "wire/admin_tags.h"
#include "wire/link_commands.h"
#include "wire/tag_content.h"

namespace moldau::linker {
namespace {

// Of a source that takes longer, the ends are told that the link has last heard.
constexpr base::Duration kAskTimeMax = std::chrono::seconds(3);

// `upstream` gets the source's own links, if it has one of the topics as a mirror.
rt::Task<links::EndsByTopic> fresh_ends(LocalCluster* local_cluster, links::LinkSpec link,
                                        wire::DescribeLinksResponse* upstream) {
  bool chained = false;
  std::vector<base::TopicName> names;
  const broker::ImagePtr image = local_cluster->broker().image();
  for (const links::LocalTopic& topic : links::topics_of_link(*image, link.name)) {
    names.push_back(topic.topic().name);
    chained = chained || !topic.stored().mirror.chain.empty();
  }
  if (names.empty()) co_return links::EndsByTopic();
  auto options = co_await local_cluster->options_for(link);
  if (!options) co_return links::EndsByTopic();
  options->patience = base::Duration(0);
  ShortLivedClient source(local_cluster->loop(), std::move(*options), kAskTimeMax);
  const auto listed = co_await source.get()->refresh(names, source.get()->default_deadline());
  if (listed) source.allow(kAskTimeMax);
  links::EndsByTopic ends = co_await offsets_at(source.get(), std::move(names),
                                                link.merges() ? Edge::kStableEnd : Edge::kEnd);
  if (listed && chained) {
    // The source must not ask its own sources, since links may form a circle.
    auto told = co_await client::describe_links(source.get(), "", false);
    if (told) *upstream = std::move(*told);
  }
  co_await source.close();
  co_return ends;
}

void refuse_visit(wire::VisitSourceResponse::Topic& answer, wire::ErrorCode error,
                  std::string message) {
  answer.error_code = error;
  answer.error_message = std::move(message);
}

void tell_visit(LocalCluster& local_cluster, const broker::AdmittedVisit& visit,
                const wire::VisitSourceRequest::Topic& asked, const links::TopicState& before,
                const links::TopicState& after) {
  const config::LinkReader& reader = visit.reader;
  const std::string link = "link " + reader.link + " of cluster " + reader.cluster_id;
  const std::string& topic = asked.name.value();
  const bool announced = asked.copies && wire::has_tag(asked.unknown_tags, wire::kCopyingBeginsTag);
  broker::AdminChanges changes;
  if (before.phase != after.phase) {
    changes.add(
        after.in<links::Fenced>()
            ? "fenced topic " + topic +
                  (asked.copies ? " for a switchover to " : " after a failover, as told by ") + link
            : "lifted the fence of topic " + topic + " for " + link);
  }
  if (announced || before.readers != after.readers || before.merge.merged != after.merge.merged) {
    changes.add((reader.merges ? "began to merge topic " : "began to mirror topic ") + topic +
                " by " + link + (reader.region.empty() ? "" : " in region " + reader.region));
  }
  tell(local_cluster.broker().shard(0).admin_log(), visit.context, changes);
}

// The tables that this visit marks as merged.
std::vector<base::TopicName> new_tables(LocalCluster& local_cluster,
                                        const broker::AdmittedVisit& visit) {
  std::vector<base::TopicName> names;
  const broker::ImagePtr image = local_cluster.broker().image();
  for (std::size_t i = 0; visit.reader.merges && i < visit.topics.size(); ++i) {
    const auto topic = links::LocalTopic::find(*image, visit.topics[i].name.view());
    if (topic && visit.topics[i].copies && visit.may_alter[i] && !topic->merged() &&
        local_cluster.is_compacted(*topic)) {
      names.push_back(topic->topic().name);
    }
  }
  return names;
}

rt::Task<> store_visit(LocalCluster* local_cluster, const broker::AdmittedVisit* visit,
                       wire::VisitSourceResponse* response) {
  const FilledTopics filled = co_await which_have_records(local_cluster->client().get(),
                                                          new_tables(*local_cluster, *visit));
  const broker::ImagePtr image = local_cluster->broker().image();
  std::vector<links::Change> changes;
  std::vector<std::size_t> places;
  for (std::size_t i = 0; i < visit->topics.size(); ++i) {
    wire::VisitSourceRequest::Topic asked = visit->topics[i];
    const metadata::Topic* found = image->topic(asked.name.view());
    if (found == nullptr || found->id != asked.topic_id) continue;
    const links::LocalTopic topic(*image, *found);
    // Clients may have begun to write since the link has looked.
    if (!topic.merged() && filled.contains(asked.name) && filled.at(asked.name))
      asked.founder = topic.id();
    auto planned = links::plan_visit(topic, local_cluster->is_compacted(topic),
                                     {visit->reader, visit->may_alter[i]}, asked);
    if (!planned) {
      refuse_visit(response->topics[i], wire::ErrorCode::kPolicyViolation, planned.error());
    } else if (std::optional<links::Change>& change = *planned) {
      // The link's region was held against this rule, which nobody may tighten meanwhile.
      links::expect_setting(*change, config::kResidencyKey, topic.get(config::kResidencyKey));
      changes.push_back(std::move(*change));
      places.push_back(i);
    } else {
      tell_visit(*local_cluster, *visit, asked, {}, {});
    }
  }
  const std::vector<LocalCluster::Result> results = co_await local_cluster->store(changes);
  for (std::size_t i = 0; i < results.size(); ++i) {
    if (results[i].error_code == wire::ErrorCode::kNone) {
      const links::LocalTopic topic(*image, *image->topic(changes[i].topic_id));
      tell_visit(*local_cluster, *visit, visit->topics[places[i]], topic.stored(),
                 links::state_after(topic.settings(), changes[i]));
      continue;
    }
    refuse_visit(
        response->topics[places[i]],
        is_transient(results[i]) ? wire::ErrorCode::kRequestTimedOut : results[i].error_code,
        is_transient(results[i]) ? "" : results[i].error_message);
  }
}

}  // namespace

rt::Task<wire::DescribeLinksResponse> describe_links(LocalCluster* local_cluster,
                                                     wire::DescribeLinksRequest request) {
  wire::DescribeLinksResponse response;
  broker::ImagePtr image = local_cluster->broker().image();
  std::vector<links::LinkSpec> specs = links::links_in(*image);
  if (!request.name.empty()) {
    std::erase_if(specs, [&](const links::LinkSpec& link) { return link.name != request.name; });
    if (specs.empty() && links::topics_of_link(*image, request.name).empty()) {
      response.error_code = wire::ErrorCode::kResourceNotFound;
      response.error_message =
          "There is no link " + request.name + "; moldau link list shows the links.";
      co_return response;
    }
    if (specs.empty()) specs.push_back({.name = request.name});
  }
  if (request.name.empty()) response.unlinked_mirrors = links::unlinked_mirrors(*image);
  if (specs.empty()) co_return response;
  // The sources first: a lag of 0 then means that all is here which they had at the request.
  std::vector<links::EndsByTopic> ends(specs.size());
  std::vector<wire::DescribeLinksResponse> upstream(specs.size());
  if (request.ask_source) {
    rt::CallAll<links::EndsByTopic> calls(local_cluster->loop());
    for (std::size_t i = 0; i < specs.size(); ++i)
      calls.add(local_cluster->loop(), fresh_ends(local_cluster, specs[i], &upstream[i]));
    ends = co_await calls;
  }
  image = local_cluster->broker().image();
  wire::ReportLinksRequest asked;
  asked.with_notes = true;
  const links::Reports reports = co_await local_cluster->gather(std::move(asked));
  for (std::size_t i = 0; i < specs.size(); ++i) {
    response.links.push_back(links::describe_link(*image, specs[i], reports, ends[i]));
    links::describe_cut(response.links.back(), local_cluster->situation(*image, reports));
    links::describe_upstream_lag(response.links.back(), upstream[i]);
  }
  co_return response;
}

rt::Task<wire::VisitSourceResponse> receive_visit(LocalCluster* local_cluster,
                                                  broker::AdmittedVisit visit) {
  wire::VisitSourceResponse response;
  for (const auto& asked : visit.topics) response.topics.emplace_back().name = asked.name;
  co_await store_visit(local_cluster, &visit, &response);
  // The settings are read before the ends: a merging peer relies on that order.
  const broker::ImagePtr image = local_cluster->broker().image();
  wire::ReportLinksRequest wanted;
  for (const auto& asked : visit.topics) {
    const auto topic = links::LocalTopic::find(*image, asked.name.view());
    if (topic && asked.copies &&
        links::response_needs_ends(*topic, local_cluster->is_compacted(*topic),
                                   visit.reader.merges)) {
      wanted.topics.push_back(topic->id());
    }
  }
  links::Reports reports;
  if (!wanted.topics.empty()) reports = co_await local_cluster->gather(std::move(wanted));
  for (std::size_t i = 0; i < visit.topics.size(); ++i) {
    wire::VisitSourceResponse::Topic& answer = response.topics[i];
    if (answer.error_code != wire::ErrorCode::kNone) continue;
    const auto topic = links::LocalTopic::find(*image, answer.name.view());
    if (topic && topic->id() == visit.topics[i].topic_id) {
      links::fill_visit_response(*topic, reports, answer);
    } else {
      refuse_visit(answer, wire::ErrorCode::kUnknownTopicOrPartition, "");
    }
  }
  co_return response;
}

}  // namespace moldau::linker
