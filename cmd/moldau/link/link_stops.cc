// moldau link resume --skip-gap and link rejoin, and what `link describe` shows of skipped records.
#include "cmd/moldau/link/link_stops.h"

#include <algorithm>
#include <iostream>
#include <utility>

#include "base/text.h"
#include "cmd/moldau/common/output.h"
#include "cmd/moldau/common/text_escape.h"
#include "wire/link_stops.h"

namespace moldau::cmd {
namespace {

using StoppedTopic = wire::DescribeLinksResponse::Topic;

template <class Range>
boost::json::object range_document(const Range& range, std::string_view kind) {
  return {{"partition", range.partition.value()},
          {"kind", kind},
          {"first_offset", range.from_offset.value()},
          {"last_offset", range.end_offset.value() - 1}};
}

template <class Range>
std::string range_text(const Range& range) {
  return "offsets " + std::to_string(range.from_offset.value()) + " to " +
         std::to_string(range.end_offset.value() - 1) + " of partition " +
         std::to_string(range.partition.value());
}

void print_rejoined(const DescribedLink& link, const StoppedTopic& topic) {
  for (const auto& stop : topic.stops) {
    if (stop.kind != wire::stop_word::kLost) continue;
    std::cout << escaped(topic.name.value()) << ": the link copies partition "
              << stop.partition.value() << " again from offset " << stop.from_offset.value()
              << (link.mode == "merge"
                      ? " of the source. What it had merged stays here.\n"
                      : ". The mirror's records from there on first move into a side topic, which "
                        "moldau link describe names.\n");
  }
}

// A rejoin is told by the stops before it, and a skip by the ranges that are stored after it.
rt::Task<int> end_link_stops(client::Cluster* cluster, const LinkOptions* options,
                             wire::LinkCommand command) {
  const bool rejoins = command == wire::LinkCommand::kRejoin;
  // Who may change a link need not be able to look at it.
  client::ClientResult<DescribedLink> link;
  if (rejoins) link = co_await describe_one_link(cluster, options->name, false);
  const auto names = co_await client::manage_link(cluster, options->request(command));
  if (!names) co_return failed(names.error());
  if (!rejoins) link = co_await describe_one_link(cluster, options->name, false);
  if (options->client.json) {
    boost::json::array topics;
    for (const base::TopicName& name : *names) topics.emplace_back(name.value());
    print_json(boost::json::object{{"name", options->name}, {"topics", std::move(topics)}});
    co_return kExitDone;
  }
  std::cout << (rejoins ? "rejoined the source of link " : "skipped the gaps of link ")
            << escaped(options->name) << " in " << base::counted(names->size(), "topic") << "\n";
  if (!link) co_return kExitDone;
  for (const StoppedTopic& topic : link->topics) {
    if (std::ranges::count(*names, topic.name) == 0) continue;
    if (rejoins) print_rejoined(*link, topic);
    if (!rejoins) print_skipped(topic);
  }
  co_return kExitDone;
}

}  // namespace

void add_stops_to(boost::json::object& document, const StoppedTopic& topic) {
  boost::json::array stops;
  for (const auto& stop : topic.stops) stops.push_back(range_document(stop, stop.kind));
  boost::json::array skipped;
  for (const auto& skip : topic.skipped) {
    boost::json::object entry =
        range_document(skip, skip.compacted ? wire::stop_word::kCompacted : wire::stop_word::kGap);
    entry["time"] = iso_time(skip.time);
    skipped.push_back(std::move(entry));
  }
  document["stops"] = std::move(stops);
  document["skipped"] = std::move(skipped);
  document["skipped_earlier"] = {{"ranges", topic.earlier_skips},
                                 {"offsets", topic.earlier_skipped_offsets}};
}

void print_skipped(const StoppedTopic& topic) {
  const std::string name = escaped(topic.name.value());
  if (topic.earlier_skips > 0) {
    std::cout << name << ": the link has skipped "
              << base::counted(topic.earlier_skips, "earlier range") << ", with "
              << topic.earlier_skipped_offsets << " offsets in all.\n";
  }
  for (const auto& skip : topic.skipped) {
    std::cout << name << ": the link has skipped "
              << (skip.compacted ? "what compaction had removed from " : "") << range_text(skip)
              << (skip.passed ? ", as expired or purged" : "") << " (found at "
              << iso_time(skip.time) << ").\n";
  }
}

rt::Task<int> skip_link_gaps(client::Cluster* cluster, const LinkOptions* options) {
  co_return co_await end_link_stops(cluster, options, wire::LinkCommand::kSkipGap);
}

rt::Task<int> rejoin_link(client::Cluster* cluster, const LinkOptions* options) {
  co_return co_await end_link_stops(cluster, options, wire::LinkCommand::kRejoin);
}

}  // namespace moldau::cmd
