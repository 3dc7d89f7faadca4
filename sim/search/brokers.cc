#include "sim/search/brokers.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "linker/commands.h"
#include "links/description.h"
#include "links/filling_plan.h"
#include "links/promotion_record.h"
#include "links/stops.h"
#include "links/succession.h"

namespace moldau::sim::search {
namespace {

using config::LinkState;
using wire::LinkCommand;

base::TopicName topic_name() { return base::TopicName(std::string(kTopic)); }

const links::LocalTopic& topic_in(const Images::Entry& entry) {
  ASSERT(entry.topic.has_value());
  return *entry.topic;
}

base::Timestamp clock_at(std::uint8_t time) { return base::Timestamp(1'000 * (time + 1)); }

links::LinkSpec link_from(Cluster source) {
  namespace key = wire::link_setting;
  return {.name = name_of(source),
          .settings = {{std::string(key::kId), "1"}, {std::string(key::kMode), "mirror"}}};
}

links::Situation situation_of(const Images::Entry& entry, const links::Reports& reports,
                              std::uint8_t time = 0) {
  return {.image = &entry.image,
          .reports = &reports,
          .now = clock_at(time),
          .cluster_id = name_of(entry.cluster)};
}

links::SourceTopic listed(const Images::Entry& source) {
  return {.name = topic_name(),
          .id = topic_in(source).id(),
          .partitions = 1,
          .replicas = 1,
          .is_moldau = true,
          .cluster_id = name_of(source.cluster)};
}

wire::DescribeLinksResponse::Link described(const Images::Entry& own, Cluster source,
                                            links::Reports reports, const links::Plan& plan) {
  const links::LinkSpec link = link_from(source);
  links::LinkNote note{.link = link.name, .link_id = std::string(link.get(links::kLinkIdSetting))};
  note.topics.push_back(
      {.name = topic_name(), .state = std::string(plan.state), .problem = plan.problem});
  reports.add({.notes = {std::move(note)}});
  return links::describe_link(own.image, link, reports, {});
}

// The log takes the other's records below `end`, and has no more.
void end_at(Log& log, std::uint8_t end, const Log& other) {
  for (std::size_t i = 0; i < kRecordsMax; ++i) log.records[i] = i < end ? other.records[i] : 0;
  log.end = end;
  log.start = std::min(log.start, end);
}

std::optional<links::Stop> stop_between(const Log& own, const Log& source, base::Offset owed_from) {
  const auto mark = [](std::int64_t end) {
    return links::BatchFingerprint{.end = base::Offset(end)};
  };
  if (!own.is_prefix_of(source)) {
    const auto common =
        std::ranges::mismatch(own.records, source.records).in1 - own.records.begin();
    return links::Stop{.kind = links::StopKind::kLost, .from = mark(common), .to = mark(own.end)};
  }
  if (own.end == 0 || source.start <= std::max<std::int64_t>(own.end, owed_from.value())) return {};
  return links::Stop{.from = mark(own.end), .to = mark(source.start)};
}

}  // namespace

bool Log::is_prefix_of(const Log& other) const {
  return std::equal(records.begin(), records.begin() + end, other.records.begin());
}

bool Log::has_all_of(const Log& other) const {
  return other.start == other.end || (start <= other.start && other.is_prefix_of(*this));
}

bool Brokers::has_link(ImageId own, Cluster source) const {
  return !links::stored_link(at(own).image, name_of(source)).empty();
}

bool Brokers::mirrors(ImageId own, ImageId source) const {
  const auto& mirror = at(own).topic;
  const auto& original = at(source).topic;
  return mirror && original && config::is_copying(mirror->state()) &&
         mirror->stored().source == original->id() && has_link(own, at(source).cluster);
}

// A side topic reports the log of its topic, as it does once it has copied the tail.
links::Reports Brokers::reports_of(Site own, const Site* source) const {
  wire::ReportLinksResponse response;
  for (const links::LocalTopic& topic : links::linked_topics(at(own.image).image)) {
    if (topic.state() == LinkState::kOpen) continue;
    const base::Offset end(own.log.end);
    response.partitions.push_back({.topic_id = topic.id(),
                                   .leader_epoch = base::LeaderEpoch(INT32_MAX),
                                   .step = topic.step(),
                                   .end = end,
                                   .high_watermark = end,
                                   .replicas_agree = true,
                                   .log_start = base::Offset(own.log.start)});
    if (topic.name() != kTopic || source == nullptr || !mirrors(own.image, source->image)) continue;
    response.partitions.back().pulls.push_back(
        {.link = std::string(topic.link()),
         .position = end,
         .source_id = topic.source_id(),
         .source_end = base::Offset(source->log.end),
         .source_end_age_ms = 0,
         .stopped = links::note_of(topic, topic.source_id(), 0).note.stop.has_value(),
         .unproved = !own.log.is_prefix_of(source->log)});
  }
  links::Reports reports;
  reports.add(std::move(response));
  return reports;
}

VisitId Brokers::ask(ImageId own, ImageId source) {
  return asked_.get({own, source}, [&] {
    auto visit = links::visit_for(at(own).image, link_from(at(source).cluster), listed(at(source)));
    const auto id = static_cast<VisitId>(std::ranges::find(visits_, visit) - visits_.begin());
    if (id == visits_.size()) visits_.push_back(std::move(visit));
    return id;
  });
}

ImageId Brokers::receive(ImageId source, Cluster visitor, VisitId visit) {
  return received_.get({source, visitor, visit}, [&] {
    const auto& topic = at(source).topic;
    if (!topic || topic->id() != visits_[visit].topic_id) return kRefused;
    const links::Visitor who{
        .reader = {.cluster_id = name_of(visitor), .link = name_of(at(source).cluster)},
        .may_alter = true};
    const auto planned = links::plan_visit(*topic, false, who, visits_[visit]);
    if (!planned) return kRefused;
    const std::optional<links::Change>& change = *planned;
    return change ? images_->store(source, std::vector{*change}) : source;
  });
}

links::Plan Brokers::plan_round(Site own, Site source) {
  const Images::Entry& here = at(own.image);
  const Images::Entry& there = at(source.image);
  const auto& asked = visits_[ask(own.image, source.image)];
  const bool with_ends = asked.copies && links::response_needs_ends(topic_in(there), false, false);
  wire::VisitSourceResponse::Topic response;
  links::fill_visit_response(topic_in(there), with_ends ? reports_of(source) : links::Reports(),
                             response);
  links::SourceTopic seen = listed(there);
  links::take_visit(seen, response, asked, name_of(here.cluster), false);
  const links::Reports reports = reports_of(own, &source);
  if (!seen.ends.empty() && links::needs_starts(topic_in(here), reports)) {
    seen.starts = {base::Offset(source.log.start)};
  }
  const links::Situation situation = situation_of(here, reports);
  const auto link = links::find_link(here.image, seen.cluster_id);
  ASSERT(link.has_value());
  links::Plan planned = links::plan_mirror(situation, *link, seen);
  if (planned.drained) {
    links::record_promotion(planned.changes.at(0), topic_in(here), LinkCommand::kSwitchover);
  }
  return planned;
}

ChangesId Brokers::plan(Site own, Site source) {
  // Logs that nobody reports would only make the same plan again.
  const auto& topic = at(own.image).topic;
  if (topic && topic->state() == LinkState::kOpen) own.log = {};
  if (!mirrors(own.image, source.image)) source.log = {};
  return planned_.get({own, source},
                      [&] { return images_->number(own.image, plan_round(own, source).changes); });
}

Site Brokers::pull(Site own, Site source) {
  if (!mirrors(own.image, source.image)) return own;
  return pulled_.get({own, Site{.log = source.log}}, [&] { return pull_once(own, source); });
}

Site Brokers::pull_once(Site own, Site source) {
  const links::LocalTopic& topic = topic_in(at(own.image));
  const links::StoredNote stored = links::note_of(topic, topic.source_id(), 0);
  links::CopyNote note = stored.note;
  note.stop = stop_between(own.log, source.log, note.owed_from);
  if (note != stored.note) {
    links::Change change = topic.change();
    stored.replace(change, note);
    own.image = images_->store(own.image, std::vector{change});
  } else if (note.stop) {
    return own;
  } else if (own.log.end < source.log.start) {
    end_at(own.log, source.log.start, source.log);
    own.log.start = own.log.end;
  } else if (own.log.end < source.log.end) {
    end_at(own.log, own.log.end + 1, source.log);
  } else {
    const auto filling = links::filling_mirrors(at(own.image).image);
    own.image = images_->store(own.image,
                               links::FillingGoals().plan(filling, reports_of(own, &source), {}));
  }
  return own;
}

Site Brokers::transit(Site own, std::uint8_t time) {
  const auto& topic = at(own.image).topic;
  if (!topic || !links::is_in_transition(topic->state())) return own;
  if (topic->state() != LinkState::kClosing) time = 0;
  if (const auto* rewinding = topic->stored().in<links::Rewinding>()) {
    const std::int64_t end = rewinding->end_of(0).value_or(base::Offset(own.log.end)).value();
    if (end < own.log.end) end_at(own.log, static_cast<std::uint8_t>(end), own.log);
  }
  const std::int64_t step = topic->step();
  return transited_.get({own.image, std::bit_cast<std::uint32_t>(own.log), time}, [&] {
    // No other cluster sees the steps of a side topic, so they count as one.
    for (;;) {
      const Images::Entry& here = at(own.image);
      const links::Reports reports = reports_of(own);
      const ImageId next = images_->store(
          own.image,
          links::plan_transition(situation_of(here, reports, time), topic_in(here), false));
      if (std::exchange(own.image, next) == next || topic_in(at(next)).step() != step) return own;
    }
  });
}

// The manager's last round may be old, so none of its findings counts as an obstacle here.
bool Brokers::may_switch_over(ImageId own, ImageId source) {
  if (!mirrors(own, source)) return false;
  return checked_.get({own, source}, [&] {
    const links::LocalTopic& original = topic_in(at(source));
    links::SeenSource seen{.is_moldau = true};
    seen.topics[topic_name()] = {
        .id = original.id(), .partitions = 1, .matches = true, .linked = original.settings()};
    return links::switchover_obstacles({topic_in(at(own))},
                                       described(at(own), at(source).cluster, {}, {}), nullptr,
                                       seen, name_of(at(own).cluster))
        .empty();
  });
}

ImageId Brokers::command(Command command, ImageId own, ImageId other) {
  if (command.kind == LinkCommand::kSwitchover && !may_switch_over(own, other)) return own;
  const Cluster named = at(other).cluster;
  const auto kind = static_cast<std::uint32_t>(command.kind);
  return commanded_.get({own, named, kind, command.takes_over}, [&] {
    const wire::ManageLinkRequest request{.command = std::to_underlying(command.kind),
                                          .name = name_of(named),
                                          .topics = {topic_name()},
                                          .takes_over = command.takes_over};
    auto intent = linker::plan_command(at(own).image, request, link_from(named), {.id = "1"}, {});
    return intent ? images_->store(own, std::move(intent->changes)) : own;
  });
}

bool Brokers::claims_current(Site own, Site source) {
  if (!mirrors(own.image, source.image)) return false;
  const auto link = described(at(own.image), at(source.image).cluster, reports_of(own, &source),
                              plan_round(own, source));
  const auto& told = link.topics.at(0);
  return told.state == wire::link_word::kMirroring && told.problem.empty() && told.lag_records == 0;
}

bool Brokers::claims_nothing_lost(ImageId own) const {
  const links::LinkSpec link{.name = std::string(topic_in(at(own)).link())};
  const auto told = links::describe_link(at(own).image, link, {}, {}).topics.at(0);
  return told.promoted_by == std::to_underlying(LinkCommand::kSwitchover) && told.skipped.empty();
}

}  // namespace moldau::sim::search
