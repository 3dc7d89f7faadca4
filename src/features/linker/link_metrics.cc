// Sums up the reports of this broker's pullers and link managers.
#include "node/read_links.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "linker/link_requests.h"
#include "links/link_spec.h"
#include "links/linked_topic.h"
#include "node/broker.h"
#include "wire/link_commands.h"

namespace moldau::broker {
namespace {

void add_pull(LinkSnapshot& link, const links::PullReport& pull) {
  if (pull.stopped) {
    ++link.partitions_stopped;
  } else if (pull.problem.empty()) {
    ++link.partitions_copying;
  } else {
    ++link.partitions_retrying;
  }
  if (pull.position >= base::Offset(0) && pull.source_end > pull.position) {
    link.lag_records += pull.source_end - pull.position;
  }
  link.lag = std::max<base::Duration>(link.lag, std::chrono::milliseconds(pull.behind_ms));
}

void add_note(LinkSnapshot& link, const links::LinkNote& note) {
  link.topics_halted += static_cast<std::size_t>(
      std::ranges::count_if(note.topics, [](const links::TopicNote& topic) {
        return topic.state == wire::link_word::kRefused || topic.state == wire::link_word::kStopped;
      }));
}

}  // namespace

rt::Task<std::vector<LinkSnapshot>> read_links(Broker* broker) {
  std::vector<LinkSnapshot> found;
  if (!broker->serving() || !broker->config().is_broker) co_return found;
  for (links::LinkSpec& link : links::links_in(*broker->image())) {
    found.push_back({.name = std::move(link.name)});
  }
  if (found.empty()) co_return found;
  wire::ReportLinksRequest request;
  request.with_notes = true;
  const wire::ReportLinksResponse reports = co_await broker->links().report(std::move(request));
  for (const links::PartitionReport& partition : reports.partitions) {
    for (const links::PullReport& pull : partition.pulls) {
      const auto link = std::ranges::find(found, pull.link, &LinkSnapshot::name);
      if (link != found.end()) add_pull(*link, pull);
    }
  }
  for (const links::LinkNote& note : reports.notes) {
    const auto link = std::ranges::find(found, note.link, &LinkSnapshot::name);
    if (link != found.end()) add_note(*link, note);
  }
  co_return found;
}

}  // namespace moldau::broker
