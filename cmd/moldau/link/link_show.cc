// moldau link list|describe.
#include <chrono>
#include <iostream>
#include <utility>

#include "base/text.h"
#include "cmd/moldau/common/output.h"
#include "cmd/moldau/common/text_escape.h"
#include "cmd/moldau/link/link.h"
#include "cmd/moldau/link/link_stops.h"
#include "wire/chained_mirror.h"

namespace moldau::cmd {
namespace {

std::string count_or_unknown(std::int64_t count) {
  return count < 0 ? "?" : human_count(static_cast<std::uint64_t>(count));
}

std::string link_lag_time(std::int64_t ms) {
  if (ms <= 0) return ms < 0 ? "?" : "0 s";
  return human_duration(std::chrono::milliseconds(ms));
}

boost::json::value number_or_null(std::int64_t number) {
  return number < 0 ? boost::json::value(nullptr) : boost::json::value(number);
}

boost::json::value text_or_null(const std::string& text) {
  return text.empty() ? boost::json::value(nullptr) : boost::json::value(text);
}

template <class Lagging>
boost::json::object with_link_lag(boost::json::object document, const Lagging& lagging) {
  document["lag_records"] = number_or_null(lagging.lag_records);
  document["lag_seconds"] = nullptr;
  if (lagging.lag_ms >= 0) document["lag_seconds"] = static_cast<double>(lagging.lag_ms) / 1000;
  return document;
}

void print_link_partitions(const DescribedLink& link) {
  Table table({"TOPIC", ">PARTITION", ">POSITION", ">SOURCE-END", ">LAG", ">BEHIND"});
  for (const auto& topic : link.topics) {
    for (const auto& one : topic.partitions) {
      table.add({topic.name.value(), std::to_string(one.partition.value()),
                 count_or_unknown(one.position.value()), count_or_unknown(one.source_end.value()),
                 count_or_unknown(one.lag_records), link_lag_time(one.lag_ms)});
    }
  }
  std::cout << "\n";
  table.print();
}

boost::json::object access_document(const DescribedLink& link) {
  boost::json::object kinds;
  for (const auto& access : link.access) {
    kinds[access.kind] = {
        {"copied", number_or_null(access.copied)},
        {"waits", access.waits},
        {"problem", text_or_null(access.problem)},
        {"conflict_count", access.conflict_count},
        {"conflicts", boost::json::array(access.conflicts.begin(), access.conflicts.end())}};
  }
  return kinds;
}

std::string_view access_state(const DescribedLink& link,
                              const wire::DescribeLinksResponse::Access& access) {
  if (link.state == wire::link_word::kPaused || link.state == wire::link_word::kRetrying) {
    return link.state;
  }
  if (access.copied < 0) return wire::link_word::kStarting;
  if (!access.problem.empty()) return wire::link_word::kRetrying;
  return access.waits ? wire::link_word::kStandby : wire::link_word::kMirroring;
}

}  // namespace

boost::json::object link_document(const DescribedLink& link) {
  boost::json::array topics;
  for (const auto& topic : link.topics) {
    boost::json::array partitions;
    for (const auto& one : topic.partitions) {
      partitions.push_back(with_link_lag({{"partition", one.partition.value()},
                                          {"position", number_or_null(one.position.value())},
                                          {"source_end", number_or_null(one.source_end.value())}},
                                         one));
    }
    boost::json::object entry = with_link_lag({{"name", topic.name.value()},
                                               {"state", topic.state},
                                               {"problem", text_or_null(topic.problem)},
                                               {"side_topic", text_or_null(topic.side_topic)}},
                                              topic);
    entry["at_cut"] = topic.at_cut;
    entry["beyond_cut"] = topic.beyond_cut;
    entry["cut_doubts"] = boost::json::array(topic.cut_doubts.begin(), topic.cut_doubts.end());
    add_stops_to(entry, topic);
    entry["partitions"] = std::move(partitions);
    topics.push_back(std::move(entry));
  }
  boost::json::object document =
      with_link_lag({{"name", link.name},
                     {"mode", link.mode},
                     {"source", link.source},
                     {"source_cluster_id", text_or_null(link.source_cluster_id)},
                     {"pattern", link.pattern},
                     {"region", text_or_null(link.region)},
                     {"security", link.security},
                     {"state", link.state},
                     {"problem", text_or_null(link.problem)}},
                    link);
  document["groups"] = text_or_null(link.groups);
  document["bytes_per_second"] =
      number_or_null(link.bytes_per_second > 0 ? link.bytes_per_second : -1);
  document["cut_age_seconds"] = nullptr;
  if (link.cut_age_ms >= 0)
    document["cut_age_seconds"] = static_cast<double>(link.cut_age_ms) / 1000;
  document["cut_problem"] = text_or_null(link.cut_problem);
  document["copy"] = access_document(link);
  document["topics"] = std::move(topics);
  return document;
}

std::string cut_text(const DescribedLink& link) {
  std::size_t mirrors = 0;
  std::size_t at_cut = 0;
  for (const auto& topic : link.topics) {
    if (topic.partitions.empty() || topic.state == wire::link_word::kPromoted ||
        topic.state == wire::link_word::kStandby)
      continue;
    ++mirrors;
    if (topic.at_cut) ++at_cut;
  }
  if (mirrors == 0 || link.mode == "merge") return {};
  std::string text = "No cut is complete yet, so a failover sets all transactions aside.";
  if (at_cut == 0) {
    text =
        "There is no cut, so a failover can tear transactions, and exactly-once work can be "
        "skipped or repeated.";
  } else if (link.cut_age_ms >= 0) {
    text = "A failover ends at a cut that is " +
           human_duration(base::Milliseconds64(link.cut_age_ms)) + " old.";
  }
  if (at_cut > 0 && at_cut < mirrors) {
    text += " It can tear the transactions of " + base::counted(mirrors - at_cut, "topic") +
            " that the cut lacks.";
  }
  return link.cut_problem.empty() ? text : text + " " + link.cut_problem;
}

void print_link_topics(const DescribedLink& link) {
  if (link.state == wire::link_word::kRetrying) {
    std::cout << coloured("It tries again.", Colour::kYellow) << " " << printable(link.problem)
              << "\n";
  } else if (link.topics.empty() && link.state == wire::link_word::kRunning) {
    std::cout << "No topic of the source matches yet; the link copies matching topics when they "
                 "appear.\n";
  }
  if (link.topics.empty()) return;
  Table table({"TOPIC", "STATE", ">PARTITIONS", ">LAG", ">BEHIND"});
  for (const auto& topic : link.topics) {
    const bool pulled = !topic.partitions.empty();
    table.add({topic.name.value(), topic.state,
               pulled ? std::to_string(topic.partitions.size()) : "-",
               pulled ? count_or_unknown(topic.lag_records) : "-",
               pulled ? link_lag_time(topic.lag_ms) : "-"});
  }
  table.print();
  for (const auto& topic : link.topics) {
    const std::string name = escaped(topic.name.value());
    if (!topic.problem.empty()) std::cout << name << ": " << printable(topic.problem) << "\n";
    if (wire::is_chained(topic)) std::cout << name << ": " << wire::kChainedMirror << "\n";
    print_skipped(topic);
    if (topic.side_topic.empty()) continue;
    std::cout << name
              << (topic.beyond_cut && topic.state == wire::link_word::kPromoted
                      ? ": the records beyond the cut of its failover"
                      : ": the records that were here and that the source lacks")
              << " are in the topic " << escaped(topic.side_topic) << ".\n";
  }
}

void print_link_access(const DescribedLink& link) {
  if (link.access.empty()) return;
  Table table({"COPY", "STATE", ">COPIED", ">CONFLICTS"});
  for (const auto& access : link.access) {
    table.add({access.kind, std::string(access_state(link, access)),
               count_or_unknown(access.copied), count_or_unknown(access.conflict_count)});
  }
  std::cout << "\n";
  table.print();
  for (const auto& access : link.access) {
    const std::string kind = escaped(access.kind) + ": ";
    if (!access.problem.empty()) std::cout << kind << printable(access.problem) << "\n";
    for (const std::string& one : access.conflicts) std::cout << kind << printable(one) << ".\n";
    const std::int64_t more = access.conflict_count - std::ssize(access.conflicts);
    if (more > 0) std::cout << kind << "there are " << more << " more conflicts.\n";
  }
}

rt::Task<int> list_links(client::Cluster* cluster, const LinkOptions* options) {
  const auto told = co_await client::describe_links(cluster);
  if (!told) co_return failed(told.error());
  if (options->client.json) {
    boost::json::array documents;
    for (const DescribedLink& link : told->links) documents.push_back(link_document(link));
    print_json(documents);
    co_return kExitDone;
  }
  Table table({"LINK", "MODE", "SOURCE", "STATE", ">TOPICS", ">LAG", ">BEHIND"});
  for (const DescribedLink& link : told->links) {
    table.add({link.name, link.mode, link.source, link.state, std::to_string(link.topics.size()),
               count_or_unknown(link.lag_records), link_lag_time(link.lag_ms)});
  }
  table.print();
  for (const DescribedLink& link : told->links) {
    if (link.problem.empty()) continue;
    std::cout << escaped(link.name) << ": " << printable(link.problem) << "\n";
  }
  co_return kExitDone;
}

rt::Task<int> show_link(client::Cluster* cluster, const LinkOptions* options) {
  const auto link = co_await describe_one_link(cluster, options->name, true);
  if (!link) co_return failed(link.error());
  if (options->client.json) {
    print_json(link_document(*link));
    co_return kExitDone;
  }
  std::cout << escaped(link->name) << "  " << escaped(link->state);
  if (link->state != wire::link_word::kDeleted) {
    std::cout << ", " << escaped(link->mode) << " of '" << printable(link->pattern) << "' from "
              << printable(link->source) << " (" << printable(link->security) << ")";
  }
  if (!link->source_cluster_id.empty())
    std::cout << ", cluster " << escaped(link->source_cluster_id);
  if (!link->region.empty()) std::cout << ", into region " << escaped(link->region);
  if (link->bytes_per_second > 0) {
    std::cout << ", at most " << human_bytes(static_cast<double>(link->bytes_per_second))
              << " a second";
  }
  std::cout << "\n";
  print_link_topics(*link);
  if (const std::string cut = cut_text(*link); !cut.empty()) std::cout << printable(cut) << "\n";
  for (const auto& topic : link->topics) {
    for (const std::string& doubt : topic.cut_doubts)
      std::cout << printable(topic.name.value() + ": " + doubt) << "\n";
  }
  print_link_access(*link);
  if (options->flag) print_link_partitions(*link);
  co_return kExitDone;
}

}  // namespace moldau::cmd
