// moldau link switchover|failover. The brokers do the work; the command waits and reports.
#include <algorithm>
#include <chrono>
#include <iostream>
#include <utility>

#include "cmd/moldau/common/output.h"
#include "cmd/moldau/common/text_escape.h"
#include "cmd/moldau/link/link.h"
#include "rt/sleep.h"

namespace moldau::cmd {
namespace {

using LinkTopic = wire::DescribeLinksResponse::Topic;
using TopicNames = std::vector<base::TopicName>;

constexpr base::Duration kPromotionLook = std::chrono::milliseconds(100);
// Looks for which a state has to last: a broker may not have heard of the command yet.
constexpr int kLooksUntilBelieved = 15;

struct Awaited {
  DescribedLink link;   // only with the topics of the command
  std::string trouble;  // empty: all are promoted
};

std::string trouble_with(const DescribedLink& link, const LinkTopic& topic) {
  std::string text = "topic " + topic.name.value() + " is " + topic.state;
  if (topic.lag_records > 0) {
    text += ", " + human_count(static_cast<std::uint64_t>(topic.lag_records)) + " records behind";
  }
  const std::string& problem = topic.problem.empty() ? link.problem : topic.problem;
  if (problem.empty() && topic.state == wire::link_word::kMirroring) {
    return text + " again: it has grown at the source, or somebody has cancelled.";
  }
  return text + (problem.empty() ? "." : ". " + problem);
}

rt::Task<client::ClientResult<Awaited>> await_promotion(client::Cluster* cluster,
                                                        const LinkOptions* options,
                                                        TopicNames topics, rt::StopToken token) {
  const base::Instant deadline =
      cluster->loop().now() + std::chrono::duration_cast<base::Duration>(
                                  std::chrono::duration<double>(options->wait_seconds));
  namespace word = wire::link_word;
  for (int stuck = 0;;) {
    DescribedLink link = CO_TRY(co_await describe_one_link(cluster, options->name, false));
    std::erase_if(link.topics, [&](const LinkTopic& topic) {
      return std::ranges::count(topics, topic.name) == 0;
    });
    const auto waiting = std::ranges::find_if(
        link.topics, [](const LinkTopic& topic) { return topic.state != word::kPromoted; });
    if (waiting == link.topics.end()) co_return Awaited{.link = std::move(link)};
    const auto halted = std::ranges::find_if(link.topics, [](const LinkTopic& topic) {
      return topic.state == word::kStopped || topic.state == word::kRefused ||
             topic.state == word::kMirroring;
    });
    stuck = halted == link.topics.end() ? 0 : stuck + 1;
    if (stuck < kLooksUntilBelieved && cluster->loop().now() < deadline &&
        co_await rt::sleep_for(cluster->loop(), kPromotionLook, token)) {
      continue;
    }
    std::string trouble = trouble_with(link, stuck > 0 ? *halted : *waiting);
    co_return Awaited{.link = std::move(link), .trouble = std::move(trouble)};
  }
}

int promotion_goes_on(const LinkOptions& options, const std::string& trouble) {
  print_error("not done yet: " + trouble +
              " The brokers go on with it; see: moldau link describe " + options.name);
  return kExitFailed;
}

// Topics and partitions that this cluster has not created are in no count.
void warn_of_refused(const DescribedLink& before) {
  for (const LinkTopic& topic : before.topics) {
    if (!topic.problem.starts_with("This cluster refuses it:")) continue;
    print_error("the source may have records of topic " + topic.name.value() +
                " that are neither here nor counted. " + topic.problem);
  }
}

void print_switched(const LinkOptions& options, const DescribedLink& link) {
  boost::json::array topics;
  Table table({"TOPIC", ">PARTITIONS", ">RECORDS"});
  for (const LinkTopic& topic : link.topics) {
    boost::json::array ends;
    std::uint64_t records = 0;
    for (const auto& partition : topic.partitions) {
      ends.push_back(partition.position.value());
      records += static_cast<std::uint64_t>(std::max<std::int64_t>(partition.position.value(), 0));
    }
    table.add({topic.name.value(), std::to_string(topic.partitions.size()), human_count(records)});
    topics.push_back(boost::json::object{{"name", topic.name.value()}, {"ends", std::move(ends)}});
  }
  if (options.client.json) {
    return print_json(boost::json::object{{"link", link.name}, {"topics", std::move(topics)}});
  }
  table.print();
  std::cout << "Nothing was lost. These topics are written here now: start their producers and "
               "consumers against this cluster.\n";
}

// What a partition's source had beyond the mirror, when it was last heard of.
struct FailoverLoss {
  std::int64_t records = 0;
  std::int64_t heard_ms_ago = 0;
  bool unknown = false;
  boost::json::array partitions;
};

FailoverLoss loss_of(const LinkTopic& topic, const DescribedLink& before) {
  const auto earlier = std::ranges::find(before.topics, topic.name, &LinkTopic::name);
  FailoverLoss loss;
  for (std::size_t i = 0; i < topic.partitions.size(); ++i) {
    auto heard = topic.partitions[i];
    if (earlier != before.topics.end() && i < earlier->partitions.size() &&
        earlier->partitions[i].source_end >= heard.source_end) {
      heard = earlier->partitions[i];
    }
    const base::Offset end = topic.partitions[i].position;
    const bool known = heard.source_end >= base::Offset(0) && end >= base::Offset(0);
    const std::int64_t lost = known ? std::max<std::int64_t>(heard.source_end - end, 0) : 0;
    loss.records += lost;
    loss.unknown = loss.unknown || !known;
    loss.heard_ms_ago = std::max(loss.heard_ms_ago, heard.source_end_age_ms);
    boost::json::object entry{{"partition", i}, {"end", end.value()}, {"lost_records", nullptr}};
    if (known) entry["lost_records"] = lost;
    loss.partitions.push_back(std::move(entry));
  }
  return loss;
}

void print_failed_over(const LinkOptions& options, const DescribedLink& link,
                       const DescribedLink& before) {
  boost::json::array topics;
  Table table({"TOPIC", ">LOST-RECORDS", "SOURCE-LAST-HEARD", ">ABORTED-TRANSACTIONS"});
  for (const LinkTopic& topic : link.topics) {
    FailoverLoss loss = loss_of(topic, before);
    const std::string ago = human_duration(std::chrono::milliseconds(loss.heard_ms_ago)) + " ago";
    table.add({topic.name.value(), human_count(static_cast<std::uint64_t>(loss.records)),
               loss.unknown ? "not known" : ago, std::to_string(topic.aborted_transactions)});
    boost::json::object entry{{"name", topic.name.value()},
                              {"lost_records", loss.records},
                              {"source_heard_seconds_ago", nullptr},
                              {"aborted_transactions", topic.aborted_transactions}};
    if (!loss.unknown) {
      entry["source_heard_seconds_ago"] = static_cast<double>(loss.heard_ms_ago) / 1000;
    }
    entry["partitions"] = std::move(loss.partitions);
    topics.push_back(std::move(entry));
  }
  if (options.client.json) {
    return print_json(boost::json::object{{"link", link.name}, {"topics", std::move(topics)}});
  }
  table.print();
  std::cout << "These topics are written here now. Whatever the source has taken since it was last "
               "heard of is lost too,\nand a transaction may have survived in only some of its "
               "partitions. Start producers and consumers anew.\nA link from this cluster into the "
               "old one puts the lost records into a side topic there.\n";
}

}  // namespace

rt::Task<int> switch_over(client::Cluster* cluster, const LinkOptions* options,
                          rt::StopToken interrupted) {
  const auto cancel = options->request(wire::LinkCommand::kCancelSwitchover);
  if (options->flag) {
    const auto cancelled = co_await client::manage_link(cluster, cancel);
    if (!cancelled) co_return failed(cancelled.error());
    if (options->client.json) print_json(boost::json::object{{"cancelled", cancelled->size()}});
    if (!options->client.json) std::cout << cancelled->size() << " topic(s) are mirrors again.\n";
    co_return kExitDone;
  }
  const auto before = co_await describe_one_link(cluster, options->name, false);
  if (!before) co_return failed(before.error());
  const auto topics =
      co_await client::manage_link(cluster, options->request(wire::LinkCommand::kSwitchover));
  if (!topics) co_return failed(topics.error());
  const auto awaited = co_await await_promotion(cluster, options, *topics, interrupted);
  if (!awaited) co_return failed(awaited.error());
  if (awaited->trouble.empty()) {
    print_switched(*options, awaited->link);
    warn_of_refused(*before);
    co_return kExitDone;
  }
  const auto cancelled = co_await client::manage_link(cluster, cancel);
  if (!cancelled) co_return failed(cancelled.error());
  const bool reverted =
      std::ranges::count(awaited->link.topics, wire::link_word::kMirroring, &LinkTopic::state) > 0;
  if (cancelled->empty() && !reverted) co_return promotion_goes_on(*options, awaited->trouble);
  print_error("the switchover is cancelled, and the source takes writes again: " +
              awaited->trouble);
  co_return kExitFailed;
}

rt::Task<int> fail_over(client::Cluster* cluster, const LinkOptions* options) {
  // The leaders forget what they have heard of the source when they stop fetching.
  const auto before = co_await describe_one_link(cluster, options->name, true);
  if (!before) co_return failed(before.error());
  const auto topics =
      co_await client::manage_link(cluster, options->request(wire::LinkCommand::kFailover));
  if (!topics) co_return failed(topics.error());
  const auto awaited = co_await await_promotion(cluster, options, *topics, {});
  if (!awaited) co_return failed(awaited.error());
  if (!awaited->trouble.empty()) co_return promotion_goes_on(*options, awaited->trouble);
  print_failed_over(*options, awaited->link, *before);
  warn_of_refused(*before);
  co_return kExitDone;
}

}  // namespace moldau::cmd
