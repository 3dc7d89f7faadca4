#include "linker/source_start.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/number_text.h"
#include "base/result.h"
#include "client/admin.h"
#include "linker/complete_listing.h"
#include "rt/sleep.h"
#include "wire/describe_configs_request.h"
#include "wire/describe_configs_response.h"
#include "wire/visit_source_request.h"
#include "wire/visit_source_response.h"

namespace moldau::linker {
namespace {

// Each look reads the offsets of all groups. Kafka Streams purges every 30 seconds.
constexpr base::Duration kPurgeLook = std::chrono::seconds(10);
// For about 15 seconds a source may fail to explain a gap. Then the link stops, and keeps asking.
constexpr int kGapFailuresMax = 20;
// So much of the source shows the size of its records, and to a merge a copy of its own ones.
constexpr std::int32_t kGapSampleBytes = 1 << 20;
// The records behind that sample count as up to so many times as large.
constexpr double kUnsampledGrowth = 4;

// False where the link has yet to reach the partition, or the source never had the records.
bool owes_gap(const Pull& pull) {
  const bool has_begun = pull.intended().owed_from >= base::Offset(0);
  return !pull.context->is_local() && (pull.last.end > base::Offset(0) ||
                                       (has_begun && pull.check.shown.start > pull.check.began));
}

bool mirrors_repartition(const PullRef& pull) {
  return pull->context->kind == PullKind::kMirror &&
         links::is_repartition_topic(pull->target.source_name.view());
}

// With `topics`, only the offsets of their applications.
rt::Task<client::ClientResult<ReadOffsets>> offsets_of_groups(client::Cluster* cluster,
                                                              std::vector<base::TopicName> topics) {
  GroupListing listing = list_consumer_groups(cluster, nullptr);
  Coordinators groups = CO_TRY(co_await complete_listing(cluster, std::move(listing)));
  std::erase_if(groups, [&](const auto& group) {
    return !topics.empty() && std::ranges::none_of(topics, [&](const base::TopicName& topic) {
      return links::is_application_of(topic.view(), group.first);
    });
  });
  ReadOffsets read = co_await read_offsets(cluster, std::move(groups), OffsetReading::kCommitted);
  CO_TRY(read.check());
  co_return read;
}

// The lowest offset of any group in the partition; -1 unless the topic's application has one.
base::Offset processed_of(const ReadOffsets& read, const PullTarget& target) {
  base::Offset lowest(INT64_MAX);
  bool has_application = false;
  for (const auto& [group, offsets] : read.offsets) {
    const auto found = offsets.find({target.source_name, target.id.partition});
    if (found == offsets.end()) continue;
    lowest = std::min(lowest, found->second.committed.offset);
    has_application = has_application || links::is_application_of(target.source_name.view(), group);
  }
  return has_application ? lowest : base::kNoOffset;
}

void take_link_state(Pull& pull, const wire::VisitSourceResponse& told) {
  const auto index = static_cast<std::size_t>(pull.target.id.partition.value());
  for (const auto& topic : told.topics) {
    if (topic.name != pull.target.source_name) continue;
    config::Values settings;
    for (const auto& setting : topic.settings) settings[setting.name] = setting.value;
    pull.check.began = links::offset_at(links::read_state(settings).began, index);
    for (const links::Peer& peer : links::peers_of(settings)) {
      if (peer.topic_id == pull.target.id.topic_id)
        pull.check.merged = links::offset_at(peer.checkpoint, index);
    }
  }
}

void take_source_retention(Pull& pull, const wire::DescribeConfigsResponse& told) {
  for (const auto& topic : told.results) {
    if (topic.resource_name != pull.target.source_name.view() || topic.configs.empty()) continue;
    pull.check.expiry.source_retention_ms =
        base::parse_integer(topic.configs.front().value.value_or("")).value_or(-1);
  }
}

// The source's disk also has what a trim has hidden in the first segment, so its size proves
// nothing unless the offsets that are left can hold as much.
bool may_hold(std::int64_t bytes, const links::Batches& first, base::Offset end) {
  if (first.empty()) return bytes == 0;
  const base::Offset from = first.front().header().base_offset;
  const base::Offset next = first.back().header().next_offset();
  double sampled = 0;
  const std::int64_t offsets = next - from;
  for (const record::BatchView& batch : first) sampled += static_cast<double>(batch.size());
  const double rest =
      static_cast<double>(std::max(end, next) - from - offsets) / static_cast<double>(offsets);
  return sampled * (1 + kUnsampledGrowth * rest) >= static_cast<double>(bytes);
}

enum class Deletion : std::uint8_t {
  kLoss,
  // The range had only a merge's own records.
  kNothingMissing,
  // It was purged, or looks expired. A trim can look the same, so the link lists it.
  kFinished,
};

// `found`: when the link met the gap. A loss does not turn into an expiry while its stop waits.
rt::Task<Pulled<Deletion>> judge_gap(client::Cluster* source, PullRef pull, storage::Log* log,
                                     base::Timestamp found) {
  using enum Deletion;
  const PendingCheck& check = pull->check;
  if (!check.problem.empty()) co_return try_again(check.problem);
  links::Batches first;
  if (check.shown.start < check.shown.end && check.processed < base::Offset(0)) {
    const bool samples =
        pull->context->kind == PullKind::kUnion || log->options().retention_bytes >= 0;
    const std::int32_t bytes = samples ? kGapSampleBytes : 1;
    first = CO_TRY(co_await source_batches(source, pull, check.shown.start, bytes));
  }
  const std::optional<bool> can_pass = CO_TRY(co_await pull->sink->can_pass_gap(log, &first));
  if (can_pass == true)
    co_return pull->context->kind == PullKind::kMirror ? kFinished : kNothingMissing;
  if (can_pass || !log->options().cleanup_delete) co_return kLoss;
  // The log may have a shortened retention before the pull's target tells of that.
  const broker::ImagePtr image = pull->context->replicas->image();
  const auto own = links::LocalTopic::find(*image, pull->target.source_name.view());
  if (!own || (!own->merged() && !own->stored().mirror.synced)) co_return kLoss;
  const auto age = [found](base::Timestamp time) { return time.value() > 0 ? found - time : -1; };
  links::ExpiryFacts facts = check.expiry;
  facts.retention_ms = log->options().retention_time.count();
  facts.retention_bytes = log->options().retention_bytes;
  // An import or a late event may be older than the records before it, which expire first.
  const auto written = std::ranges::find_if(
      first, [](const record::BatchView& one) { return !record::Origin::of(one.header()); });
  if (written != first.end())
    facts.first_age_ms = age(std::max(written->header().max_timestamp, pull->last.time));
  if (links::has_expired(facts)) co_return kFinished;
  if (facts.retention_bytes >= 0 && may_hold(facts.retention_bytes, first, check.shown.end))
    facts.source_bytes = co_await size_on_disk(
        source, check.leader, {pull->target.source_name, pull->target.id.partition});
  // The last record alone does not tell an outage from a topic that was idle.
  const base::Timestamp complete =
      std::max({pull->complete_at, pull->target.synced, pull->target.checkpoint.complete_at});
  const base::Timestamp copied_until(
      std::max<std::int64_t>(complete.value() - std::max<std::int64_t>(pull->delay_ms, 0), 1));
  if (complete.value() > 0) facts.behind_ms = age(std::max(pull->last.time, copied_until));
  co_return links::has_expired(facts) ? kFinished : kLoss;
}

}  // namespace

rt::Task<> ask_about_gaps(client::Cluster* source, std::string own_cluster_id,
                          std::vector<PullRef> pulls) {
  std::erase_if(pulls, [](const PullRef& pull) { return !owes_gap(*pull); });
  if (pulls.empty()) co_return;
  wire::VisitSourceRequest visit{.cluster_id = std::move(own_cluster_id)};
  wire::DescribeConfigsRequest describe;
  std::vector<base::TopicName> names;
  for (const PullRef& pull : pulls) {
    const base::TopicName& name = pull->target.source_name;
    if (!names.empty() && names.back() == name) continue;
    names.push_back(name);
    visit.topics.push_back({.name = name, .topic_id = pull->target.source_id, .copies = false});
    describe.resources.push_back(
        {.resource_type = std::to_underlying(client::ConfigResource::kTopic),
         .resource_name = name.value(),
         .configuration_keys = std::vector<std::string>{"retention.ms"}});
  }
  const auto states = co_await source->call_any<wire::VisitSourceResponse>(
      std::move(visit), source->default_deadline());
  // The source's log has all that it has merged only below an end that it tells afterwards.
  links::EndsByTopic ends = co_await offsets_at(source, names, Edge::kEnd);
  const auto settings = co_await source->call_any<wire::DescribeConfigsResponse>(
      std::move(describe), source->default_deadline());
  client::ClientResult<ReadOffsets> offsets;
  if (std::ranges::any_of(pulls, mirrors_repartition))
    offsets = co_await offsets_of_groups(source, std::move(names));
  for (const PullRef& pull : pulls) {
    PendingCheck& check = pull->check;
    const auto index = static_cast<std::size_t>(pull->target.id.partition.value());
    // Apache Kafka has no state of links.
    if (states) take_link_state(*pull, *states);
    if (links::offset_at(ends[pull->target.source_name], index) != check.shown.end)
      check.merged = base::Offset(0);
    if (settings) take_source_retention(*pull, *settings);
    if (!settings)
      check.problem = "The source does not tell its retention: " + settings.error().message;
    if (!mirrors_repartition(pull)) continue;
    if (offsets) check.processed = processed_of(*offsets, pull->target);
    if (!offsets)
      check.problem = "The source does not tell committed offsets: " + offsets.error().message;
  }
}

rt::Task<PullError> meet_gap(client::Cluster* source, PullRef pull, storage::Log* log) {
  if (const links::BatchFingerprint& read = pull->read_before; pull->last.end < read.end) {
    const base::Offset start = pull->check.shown.start;
    pull->advance(start < read.end ? links::BatchFingerprint{.end = start} : read);
    co_return PullError();
  }
  PullContext& context = *pull->context;
  const links::StoredNote before = pull->target.stored;
  const std::optional<links::Stop>& stop = before.note.stop;
  const links::Stop gap{.kind = links::StopKind::kGap,
                        .from = {.end = pull->last.end},
                        .to = {.end = pull->check.shown.start},
                        .time = stop ? stop->time : context.loop->wall_now()};
  const bool owes = owes_gap(*pull);
  bool is_listed = false;
  if (owes) {
    const auto judged = co_await judge_gap(source, pull, log, gap.time);
    // A command may have skipped the gap meanwhile.
    if (pull->writable() == nullptr || pull->target.stored.text != before.text)
      co_return PullError();
    if (!judged && pull->gap_failures < kGapFailuresMax) {
      ++pull->gap_failures;
      co_return judged.error();
    }
    if (judged.value_or(Deletion::kLoss) == Deletion::kLoss) co_return gap;
    is_listed = judged == Deletion::kFinished;
  }
  links::CopyNote note = pull->intended();
  note.stop.reset();
  if (!owes || note.owed_from < base::Offset(0)) note.partitions = pull->target.partitions;
  note.owed_from = gap.to.end;
  if (owes && note != pull->intended()) {
    context.log.write(base::LogLevel::kInfo,
                      "link {link} goes on with {topic}-{partition} at offset {offset}, since its "
                      "source has finished with the records from offset {} on",
                      {context.link.name, pull->target.source_name, pull->target.id.partition,
                       gap.to.end, gap.from.end});
  }
  if (is_listed && note != pull->intended()) note.pass(gap);
  pull->want(std::move(note));
  if (!owes) pull->advance(gap.to);
  // The link begins at the source's oldest records, which are the next to expire.
  if (!owes && context.kind == PullKind::kUnion) pull->delay_ms = INT64_MAX;
  co_return PullError();
}

bool may_lack_oldest(const Pull& pull) {
  const links::CopyNote& note = pull.intended();
  // After a skipped gap `owed_from` does not tell where the link began.
  return pull.source_start < note.owed_from && pull.source_start >= base::Offset(0) &&
         pull.source_start != pull.empty_start && !note.stop && note.earlier_skips == 0 &&
         std::ranges::all_of(note.skips, &links::Skip::compacted);
}

rt::Task<Pulled<>> note_oldest(client::Cluster* source, PullRef pull) {
  const auto batches = co_await source_batches(source, pull, pull->source_start, 1);
  if (!batches && pull->gap_failures++ < kGapFailuresMax)
    co_return std::unexpected(batches.error());
  links::CopyNote note = pull->intended();
  if (batches) {
    // A source that is a mirror may start at 0 and have nothing there, or only its reset batch.
    const record::BatchHeader& first = batches->front().header();
    const base::Offset has_from =
        first.attributes.control() ? first.next_offset() : first.base_offset;
    if (has_from >= note.owed_from) pull->empty_start = pull->source_start;
  }
  if (pull->dropped || !may_lack_oldest(*pull)) co_return {};
  note.skip({.from = {.end = pull->source_start},
             .to = {.end = note.owed_from},
             .time = pull->context->loop->wall_now()});
  pull->want(std::move(note));
  co_return {};
}

rt::Task<> follow_purges(PullContext* context, const Pulls* pulls, rt::StopToken token) {
  const auto is_due = [](const PullRef& pull) {
    if (!mirrors_repartition(pull) || pull->target.is_archive || pull->proving) return false;
    const broker::Partition* partition = pull->writable();
    return partition != nullptr && !partition->config().cleanup_compact &&
           !partition->config().protection.is_protected() &&
           partition->log()->log_start_offset() < pull->source_start;
  };
  while (co_await rt::sleep_for(*context->loop, kPurgeLook, token)) {
    std::vector<PullRef> due;
    for (const auto& [id, pull] : *pulls) {
      if (is_due(pull)) due.push_back(pull);
    }
    if (due.empty() || context->link.paused() || context->own->get() == nullptr) continue;
    const auto offsets = co_await offsets_of_groups(context->own->get(), {});
    std::string problem = offsets ? "" : offsets.error().message;
    for (const PullRef& pull : due) {
      if (!offsets || !is_due(pull)) continue;
      const broker::Partition::Use use(*pull->writable());
      storage::Log* log = pull->writable()->log();
      // A failover at the cut reads the log from its last stable offset on.
      const base::Offset start = std::min(
          {pull->source_start, processed_of(*offsets, pull->target), log->last_stable_offset()});
      if (start <= log->log_start_offset()) continue;
      if (const auto moved = co_await log->delete_records_to(start); !moved)
        problem = moved.error().message;
    }
    if (problem.empty() || token.stop_requested()) continue;
    context->log.write(base::LogLevel::kWarn,
                       "link {link} purges its repartition topics later: {error}",
                       {context->link.name, problem});
  }
}

}  // namespace moldau::linker
