// The half of Puller that talks to the source: its leaders, and what they respond.
#include "linker/puller.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/result.h"
#include "linker/awaited_positions.h"
#include "linker/local_cluster.h"
#include "linker/source_start.h"
#include "rt/call.h"
#include "rt/sleep.h"
#include "rt/timed_event.h"
#include "wire/link_commands.h"

namespace moldau::linker {
namespace {

// A partition's replicas are at most twice this far behind their leader.
constexpr std::size_t kUnreplicatedBytesMax = std::size_t{16} << 20;
constexpr base::Duration kHaltedLook = std::chrono::seconds(5);
constexpr base::Duration kEmptiedLook = std::chrono::seconds(5);
constexpr std::uint32_t kPullLinesMax = 10;
// The controller takes each request as one decision.
constexpr std::size_t kNotesInRequestMax = 1'000;

std::int64_t milliseconds_in(base::Duration duration) {
  return std::chrono::duration_cast<base::Milliseconds64>(duration).count();
}

void tell_waiting_consumers(const broker::Partition* partition, base::Instant caught_up_at) {
  if (partition == nullptr) return;
  if (auto* awaited = partition->attached<AwaitedPositions>()) awaited->caught_up(caught_up_at);
}

}  // namespace

Puller::Puller(broker::ReplicaManager& replicas, LocalCluster& local_cluster, LocalClient& own,
               links::LinkSpec link, PullKind kind, std::string region)
    : context_{.replicas = &replicas,
               .loop = &replicas.loop(),
               .own = &own,
               .link = std::move(link),
               .kind = kind,
               .log = broker::PacedLog(replicas.loop(), "link", kPullLinesMax)},
      loop_(&replicas.loop()),
      local_cluster_(&local_cluster),
      region_(std::move(region)),
      scope_(*loop_) {
  context_.store_notes = [this] {
    if (!std::exchange(storing_, true)) scope_.spawn(store_notes());
  };
  scope_.spawn(run());
  if (kind == PullKind::kMirror && !context_.is_local()) {
    scope_.spawn(follow_purges(&context_, &pulls_, scope_.token()));
  }
}

void Puller::follow(links::LinkSpec link, std::vector<PullTarget> targets) {
  const bool resumed = link != context_.link;
  context_.link = std::move(link);
  Pulls before = std::exchange(pulls_, {});
  for (PullTarget& target : targets) {
    ASSERT((target.table != nullptr) == (context_.kind == PullKind::kTable));
    PullRef& pull = pulls_[target.id];
    const auto known = before.find(target.id);
    if (known != before.end() && known->second->target.epoch == target.epoch &&
        known->second->target.source_id == target.source_id &&
        known->second->target.stored.note.rejoined == target.stored.note.rejoined) {
      pull = std::move(before.extract(known).mapped());
      pull->take_note(target.stored);
    } else {
      pull = std::make_shared<Pull>();
      pull->context = &context_;
      pull->sink =
          context_.kind == PullKind::kMirror ? make_mirror_sink(*pull) : make_merge_sink(*pull);
      pull->caught_up_at = loop_->now();
    }
    pull->target = std::move(target);
    if (resumed) pull->retry_at = loop_->now();
  }
  for (const auto& [id, pull] : before) pull->dropped = true;
  changed_ = true;
  pause_.notify_all();
}

std::optional<links::PullReport> Puller::report(const broker::Partition& partition) {
  const auto found = pulls_.find(partition.id());
  if (found == pulls_.end()) return std::nullopt;
  Pull& pull = *found->second;
  if (pull.target.epoch != partition.replica()->leader_epoch()) return std::nullopt;
  links::PullReport told;
  told.link = context_.link.name;
  told.source_id = pull.target.source_id;
  pull.sink->report(partition, told);
  const std::optional<links::Stop>& stop = pull.target.stored.note.stop;
  // Of a partition that exists only here there is nothing to prove, and it is in no lane.
  const bool shown = pull.leader == base::kNoBroker
                         ? pull.last.end == base::Offset(0)
                         : pull.target.stored.note.owed_from >= base::Offset(0);
  const bool skips_stored =
      !may_lack_oldest(pull) && pull.intended().skips == pull.target.stored.note.skips;
  told.unproved = !pull.prepared || pull.proving || stop || !shown || !skips_stored;
  told.source_end = pull.source_end;
  told.source_end_age_ms = milliseconds_in(loop_->now() - pull.heard_at);
  told.behind_ms = milliseconds_in(loop_->now() - pull.caught_up_at);
  told.stopped = pull.stopped || stop;
  told.problem =
      stop ? links::stop_text(*stop, context_.link.name, context_.kind != PullKind::kMirror)
           : pull.problem;
  return told;
}

rt::Task<> Puller::stop() {
  scope_.stop();
  for (const auto& [id, pull] : pulls_) pull->dropped = true;
  if (source_ != nullptr) co_await source_->close();
  if (examiner_ != nullptr) co_await examiner_->close();
  co_await scope_.join();
}

rt::Task<> Puller::run() {
  while (!scope_.stop_requested()) {
    changed_ = false;
    std::vector<PullRef> fresh;
    for (const auto& [id, pull] : pulls_) {
      if (!pull->prepared && !pull->check_pending && pull->retry_at <= loop_->now())
        fresh.push_back(pull);
    }
    for (const PullRef& pull : fresh) goes_on(*pull, co_await prepare(pull));
    if (!context_.link.paused()) co_await find_leaders();
    base::Instant next =
        context_.kind == PullKind::kMirror ? loop_->now() + kEmptiedLook : base::kNever;
    for (const auto& [id, pull] : pulls_) {
      if (context_.kind == PullKind::kMirror && !scope_.stop_requested()) pull->note_last_batch();
      const bool waits =
          !pull->prepared || (pull->leader == base::kNoBroker && !context_.link.paused());
      if (waits && !pull->check_pending) next = std::min(next, pull->retry_at);
    }
    if (changed_) continue;
    co_await pause_.wait(next, scope_.token());
  }
}

rt::Task<> Puller::connect() {
  std::expected<client::ClusterOptions, std::string> options = std::unexpected("");
  if (!context_.is_local()) {
    const config::LinkCaller caller{.link = context_.link.name, .region = region_};
    options =
        co_await source_options(loop_, &context_.replicas->node().config(), context_.link, caller);
  } else if (std::optional<client::ClusterOptions> own = own_options(*context_.replicas)) {
    options = std::move(*own);
  }
  if (!options) {
    for (const auto& [id, pull] : pulls_) retry(*pull, options.error());
  } else if (!scope_.stop_requested()) {
    examiner_ = std::make_unique<client::Cluster>(*loop_, *options);
    source_ = std::make_unique<client::Cluster>(*loop_, std::move(*options));
  }
}

rt::Task<Pulled<>> Puller::prepare(PullRef pull) {
  if (scope_.stop_requested()) co_return try_again();
  broker::Partition* partition = context_.replicas->partitions().find(pull->target.id);
  if (partition == nullptr || !partition->is_leader()) co_return try_again();
  const broker::Partition::Use use(*partition);
  if (const auto loaded = co_await partition->log()->prepare(); !loaded) {
    co_return try_again(loaded.error().message);
  }
  pull->tails_lost = partition->tails_lost();
  if (pull->writable() != partition || partition->log()->failure() != nullptr)
    co_return try_again();
  pull->leader = base::kNoBroker;
  CO_TRY(co_await pull->sink->prepare(partition));
  pull->prepared = true;
  co_return {};
}

rt::Task<> Puller::find_leaders() {
  std::vector<PullRef> lost;
  std::set<base::TopicName> names;
  for (const auto& [id, pull] : pulls_) {
    if (!pull->prepared || pull->leader != base::kNoBroker || pull->check_pending ||
        pull->retry_at > loop_->now()) {
      continue;
    }
    lost.push_back(pull);
    names.insert(pull->target.source_name);
  }
  if (lost.empty() || scope_.stop_requested()) co_return;
  if (source_ == nullptr) co_await connect();
  if (source_ == nullptr) co_return;
  const auto told = co_await source_->refresh(std::vector(names.begin(), names.end()),
                                              source_->default_deadline());
  for (const PullRef& pull : lost) {
    const client::TopicInfo* info = source_->cached_topic(pull->target.source_name);
    const auto index = static_cast<std::size_t>(pull->target.id.partition.value());
    if (!told) {
      retry(*pull, told.error().message);
    } else if (info == nullptr) {
      retry(*pull, "The source has no such topic, or the link's principal may not see it.");
    } else if (info->id != pull->target.source_id) {
      retry(*pull, "The source's topic of that name is another one now.");
    } else if (index >= info->partitions.size()) {
      // The partition exists only here; its mirror is complete. One with records was lost there.
      if (pull->last.end > base::Offset(0) && !context_.is_local()) {
        halt(*pull,
             "The source has no such partition any more, as after a restore. Give its "
             "topic as many partitions as this one has.");
        continue;
      }
      pull->proving = false;
      pull->source_end = base::Offset(0);
      pull->heard_at = pull->caught_up_at = loop_->now();
      pull->retry_at = loop_->now() + kPullBackoffMax;
    } else if (info->partitions[index].leader == base::kNoBroker) {
      retry(*pull, "It has no leader at the source.");
    } else {
      pull->leader_epoch = info->partitions[index].leader_epoch;
      pull->begin_proof();
      join_lane(*pull, info->partitions[index].leader);
    }
  }
}

void Puller::join_lane(Pull& pull, base::BrokerId leader) {
  pull.leader = leader;
  if (lanes_.insert(leader).second) scope_.spawn(run_lane(leader));
}

rt::Task<> Puller::take(PullRef pull, FetchedData data) {
  if (pull->dropped || context_.link.paused() || scope_.stop_requested()) co_return;
  if (data.error_code == wire::ErrorCode::kOffsetOutOfRange) {
    co_return pull->proving ? begin_check(*pull, std::nullopt) : retry(*pull);
  }
  if (data.error_code != wire::ErrorCode::kNone) co_return take_error(*pull, data.error_code);
  if (data.diverging_epoch.end_offset != base::kNoOffset) co_return retry(*pull);
  pull->source_end =
      context_.kind == PullKind::kMirror ? data.high_watermark : data.last_stable_offset;
  pull->heard_at = loop_->now();
  auto batches = links::whole_batches(data.records.value_or(base::ByteChain()));
  if (!batches) co_return halt(*pull, batches.error());
  if (pull->proving && !take_proof(*pull, *batches)) co_return;
  pull->source_start = data.log_start_offset;
  if (may_lack_oldest(*pull) && !goes_on(*pull, co_await note_oldest(source_.get(), pull)))
    co_return;
  // Else a region outside of the rule could copy these records from here.
  if (!batches->empty() && pull->lacks_rule())
    co_return retry(*pull, "It waits until it has the source's moldau.residency.");
  pull->note_witness(*batches);
  const base::LeaderEpoch epoch =
      batches->empty() ? pull->fetched_epoch : batches->back().header().partition_leader_epoch;
  if (!batches->empty() && !co_await wait_for_room(pull)) co_return retry(*pull);
  if (!goes_on(*pull, co_await pull->sink->take(std::move(*batches), &data))) co_return;
  pull->fetched_epoch = epoch;
  pull->backoff.reset();
  pull->gap_failures = 0;
  pull->problem.clear();
  pull->stopped = false;
  if (pull->cursor >= pull->source_end) {
    pull->caught_up_at = pull->heard_at;
    pull->complete_at = pull->asked_at;
    tell_waiting_consumers(context_.replicas->partitions().find_awake(pull->target.id),
                           pull->heard_at);
  }
}

void Puller::take_error(Pull& pull, wire::ErrorCode error) {
  // A restored source has lower epochs for good, and the proof tells it from a deposed leader.
  if (error == wire::ErrorCode::kUnknownLeaderEpoch) {
    source_->accept_older_epochs(pull.target.source_name);
  }
  if (error == wire::ErrorCode::kPolicyViolation) {
    halt(pull, "The source refuses the link, by the topic's moldau.residency.");
  } else if (error == wire::ErrorCode::kTopicAuthorizationFailed) {
    halt(pull, "The link's principal lacks Read on the topic at the source.");
  } else {
    retry(pull, "The source responds with " + wire::to_string(error) + ".");
  }
}

rt::Task<bool> Puller::wait_for_room(PullRef pull) {
  const base::Instant deadline = loop_->now() + kPullBackoffMax;
  storage::LogStore& store = context_.replicas->log_store();
  while (!scope_.stop_requested() && loop_->now() < deadline) {
    broker::Partition* partition = pull->writable();
    if (partition == nullptr) co_return false;
    if (partition->log()->high_watermark() >= pull->flow_mark) {
      pull->flow_mark = partition->log()->end_offset();
      pull->bytes_since_mark = 0;
    }
    if (pull->bytes_since_mark > kUnreplicatedBytesMax) {
      rt::TimedEvent moved(*loop_, deadline);
      broker::FetchWatch watch(moved);
      partition->watch(watch);
      co_await moved.wait(scope_.token());
    } else if (!store.has_room()) {
      co_await store.room(scope_.token());
    } else {
      co_return true;
    }
  }
  co_return false;
}

rt::Task<> Puller::store_notes() {
  base::Backoff pauses(kPullBackoffMin, kPullBackoffMax);
  while (co_await rt::sleep_for(*loop_, pauses.next(), scope_.token())) {
    std::vector<links::Change> changes;
    std::size_t notes = 0;
    for (const auto& [id, pull] : pulls_) {
      const std::optional<links::CopyNote>& wanted = pull->wanted;
      if (!wanted || ++notes > kNotesInRequestMax) continue;
      if (changes.empty() || changes.back().topic_id != id.topic_id) {
        changes.push_back(pull->target.change);
      }
      pull->target.stored.replace(changes.back(), *wanted);
      pull->sent = wanted;
    }
    if (changes.empty()) break;
    // A note stays wanted until the metadata has it, or has another.
    const std::vector<LocalCluster::Result> results = co_await rt::call(
        *loop_, local_cluster_->loop(), local_cluster_->store(std::move(changes)));
    if (std::ranges::count(results, wire::ErrorCode::kNone, &LocalCluster::Result::error_code) >
        0) {
      pauses.reset();
    }
  }
  storing_ = false;
}

bool Puller::goes_on(Pull& pull, Pulled<> outcome) {
  if (outcome) return true;
  PullError& error = outcome.error();
  if (error.stop) {
    stop_at(pull, *error.stop);
  } else if (error.suspect_batch) {
    begin_check(pull, error.suspect_batch);
  } else if (error.halts) {
    halt(pull, std::move(error.problem));
  } else {
    retry(pull, std::move(error.problem));
  }
  return false;
}

void Puller::retry(Pull& pull, std::string problem) {
  const broker::Partition* partition = context_.replicas->partitions().find_awake(pull.target.id);
  if (partition != nullptr && partition->tails_lost() != pull.tails_lost) pull.prepared = false;
  if (!pull.stopped) pull.problem = std::move(problem);
  pull.leader = base::kNoBroker;
  pull.retry_at = loop_->now() + pull.backoff.next();
  pause_.notify_all();
}

void Puller::halt(Pull& pull, std::string problem) {
  if (!std::exchange(pull.stopped, true) && !context_.is_local()) {
    loop_->mark("link stopped");
    context_.log.write(
        base::LogLevel::kWarn, "link {link} has stopped copying {topic}-{partition}: {error}",
        {context_.link.name, pull.target.source_name, pull.target.id.partition, problem});
  }
  pull.problem = std::move(problem);
  retry(pull);
  pull.retry_at = loop_->now() + kHaltedLook;
}

void Puller::stop_at(Pull& pull, const links::Stop& stop) {
  std::string problem =
      links::stop_text(stop, context_.link.name, context_.kind != PullKind::kMirror);
  if (context_.is_local()) return halt(pull, std::move(problem));
  links::CopyNote note = pull.intended();
  const std::optional<links::Stop>& stored = pull.target.stored.note.stop;
  if (!links::is_loss(stop.kind) && context_.link.is_on(wire::link_setting::kSkipLost)) {
    note.skip(stop);
    if (note != pull.intended()) {
      context_.log.write(
          base::LogLevel::kWarn,
          "link {link} passes over deleted records of {topic}-{partition} from {offset} on",
          {context_.link.name, pull.target.source_name, pull.target.id.partition, stop.from.end});
    }
    problem.clear();
  } else if (stored && stored->kind == stop.kind && stored->from.end == stop.from.end &&
             stored->to.end == stop.to.end) {
    return halt(pull, std::move(problem));
  } else {
    note.stop = stop;
  }
  pull.want(std::move(note));
  // It counts as stopped once the stop is stored, for only then can a command end it.
  retry(pull, std::move(problem));
}

}  // namespace moldau::linker
