// Links from other clusters with their lags, and where topics with a residency rule have copies.
#include <algorithm>

#include "client/link_admin.h"
#include "web/internal/ask.h"
#include "web/internal/views.h"

namespace moldau::web {
namespace {

constexpr std::size_t kLinkTopicsShownMax = 50;

template <class Link>
json::object link_document(Link link) {
  // Those in trouble first, then those that are furthest behind.
  std::ranges::sort(link.topics, {}, [](const auto& topic) {
    return std::tuple(topic.problem.empty(), -topic.lag_records, topic.name.view());
  });
  json::array topics;
  for (const auto& topic : link.topics) {
    if (topics.size() == kLinkTopicsShownMax) break;
    topics.push_back(json::object{{"name", topic.name.value()},
                                  {"state", topic.state},
                                  {"problem", topic.problem},
                                  {"lag", if_known(topic.lag_records)},
                                  {"lag_ms", if_known(topic.lag_ms)}});
  }
  return {{"name", link.name},
          {"mode", link.mode},
          {"source", link.source},
          {"pattern", link.pattern},
          {"state", link.state},
          {"problem", link.problem},
          {"lag", if_known(link.lag_records)},
          {"lag_ms", if_known(link.lag_ms)},
          {"topics", std::move(topics)},
          {"topic_count", link.topics.size()}};
}

}  // namespace

rt::Task<Reply> view_links(Call* call) {
  const Page page = CO_TRY(call->page());
  // Asking each source would connect to it at every look, and wait for one that is cut off.
  const auto response =
      CO_TRY(refusable(co_await client::describe_links(call->cluster, "", false)));
  std::size_t partitions = 0;
  for (const auto& link : response.links) {
    for (const auto& topic : link.topics) partitions += topic.partitions.size();
  }
  call->pace_by(partitions);
  co_return page.of(response.links, [](const auto& link) { return link_document(link); });
}

rt::Task<Reply> view_residency(Call* call) {
  const Listing listing = CO_TRY(call->listing({"name"}));
  auto response = CO_TRY(refusable(co_await client::describe_residency(call->cluster)));
  call->pace_by((co_await call->admin->snapshot()).partitions);
  const auto obeys = [](const auto& topic) {
    return std::ranges::all_of(topic.copies, [](const auto& copy) { return copy.allowed; });
  };
  const auto outside = std::ssize(response.topics) - std::ranges::count_if(response.topics, obeys);
  std::erase_if(response.topics,
                [&](const auto& topic) { return !listing.matches(topic.name.view()); });
  std::ranges::sort(response.topics, {},
                    [&](const auto& topic) { return std::pair(obeys(topic), topic.name.view()); });
  json::object document = listing.page.of(response.topics, [](const auto& topic) {
    json::array copies;
    for (const auto& copy : topic.copies) {
      copies.push_back(json::object{{"kind", copy.kind},
                                    {"place", copy.place},
                                    {"link", copy.link},
                                    {"region", copy.region},
                                    {"partitions", copy.partitions},
                                    {"allowed", copy.allowed}});
    }
    return json::object{
        {"name", topic.name.value()}, {"regions", topic.regions}, {"copies", std::move(copies)}};
  });
  document["topics_outside"] = outside;
  document["links_declare_regions"] = response.links_declare_regions;
  co_return document;
}

}  // namespace moldau::web
