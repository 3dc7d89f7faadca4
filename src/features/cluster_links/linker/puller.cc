// The half of Puller that talks to the source: its leaders, and what they respond.
#include "linker/puller.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "linker/append_rules.h"
#include "linker/awaited_positions.h"
#include "replication/partition_copies.h"
#include "rt/timed_event.h"
#include "wire/link_commands.h"

namespace moldau::linker {
namespace {

// A partition's replicas are at most twice this far behind their leader.
constexpr std::size_t kUnreplicatedBytesMax = std::size_t{16} << 20;
constexpr base::Duration kHaltedLook = std::chrono::seconds(5);
constexpr base::Duration kEmptiedLook = std::chrono::seconds(5);
constexpr std::uint32_t kPullLinesMax = 10;

std::int64_t milliseconds_in(base::Duration duration) {
  return std::chrono::duration_cast<base::Milliseconds64>(duration).count();
}

void tell_waiting_consumers(const broker::Partition* partition, base::Instant caught_up_at) {
  if (partition == nullptr) return;
  if (auto* awaited = partition->attached<AwaitedPositions>()) awaited->caught_up(caught_up_at);
}

}  // namespace

Puller::Puller(broker::ReplicaManager& replicas, Home& home, OwnCluster& own, links::LinkSpec link,
               PullKind kind, std::string region)
    : replicas_(&replicas),
      loop_(&replicas.loop()),
      home_(&home),
      own_(&own),
      link_(std::move(link)),
      kind_(kind),
      region_(std::move(region)),
      log_(*loop_, "link", kPullLinesMax),
      scope_(*loop_) {
  scope_.spawn(run());
}

void Puller::follow(links::LinkSpec link, std::vector<PullTarget> targets) {
  const bool resumed = link != link_;
  link_ = std::move(link);
  std::map<base::TopicIdPartition, PullRef> before = std::exchange(pulls_, {});
  for (PullTarget& target : targets) {
    ASSERT((target.table != nullptr) == (kind_ == PullKind::kTable));
    PullRef& pull = pulls_[target.id];
    const auto known = before.find(target.id);
    if (known != before.end() && known->second->target.epoch == target.epoch &&
        known->second->target.source_id == target.source_id &&
        known->second->target.stored.note.rejoined == target.stored.note.rejoined) {
      pull = std::move(before.extract(known).mapped());
      take_note(*pull, target.stored);
    } else {
      pull = std::make_shared<Pull>();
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
  told.link = link_.name;
  told.source_id = pull.target.source_id;
  if (kind_ == PullKind::kMirror) {
    told.position = partition.log()->high_watermark();
  } else if (pull.prepared) {
    if (writable(pull) != nullptr) note_committed(pull, *partition.log());
    told.position = pull.committed.last.end;
    // No epoch is stored before its witness.
    const bool witnessed = intended(pull).witness == pull.target.stored.note.witness;
    told.checkpoint = (witnessed ? pull.committed : pull.target.checkpoint).text();
  }
  const std::optional<links::Stop>& stop = pull.target.stored.note.stop;
  // Of a partition that exists only here there is nothing to prove, and it is in no lane.
  const bool shown = pull.leader == base::kNoBroker
                         ? pull.last.end == base::Offset(0)
                         : pull.target.stored.note.owed_from >= base::Offset(0);
  const bool skips_stored =
      pull.lower_start.looks_left == 0 && intended(pull).skips == pull.target.stored.note.skips;
  told.unproved = !pull.prepared || pull.proving || stop || !shown || !skips_stored;
  told.source_end = pull.source_end;
  told.compacted_upto = std::min(pull.compacted_upto, pull.source_end);
  told.source_end_age_ms = milliseconds_in(loop_->now() - pull.heard_at);
  told.behind_ms = milliseconds_in(loop_->now() - pull.caught_up_at);
  told.stopped = pull.stopped || stop;
  told.problem =
      stop ? links::stop_text(*stop, link_.name, kind_ != PullKind::kMirror) : pull.problem;
  return told;
}

rt::Task<> Puller::stop() {
  scope_.stop();
  if (source_ != nullptr) co_await source_->close();
  if (examiner_ != nullptr) co_await examiner_->close();
  co_await scope_.join();
}

rt::Task<> Puller::run() {
  while (!scope_.stop_requested()) {
    changed_ = false;
    std::vector<PullRef> fresh;
    for (const auto& [id, pull] : pulls_) {
      if (!pull->prepared && !pull->doubt && pull->retry_at <= loop_->now()) fresh.push_back(pull);
    }
    for (const PullRef& pull : fresh) co_await prepare(pull);
    if (!link_.paused()) co_await find_leaders();
    base::Instant next = kind_ == PullKind::kMirror ? loop_->now() + kEmptiedLook : base::kNever;
    for (const auto& [id, pull] : pulls_) {
      if (kind_ == PullKind::kMirror && !scope_.stop_requested()) note_last_batch(*pull);
      const bool waits = !pull->prepared || (pull->leader == base::kNoBroker && !link_.paused());
      if (waits && !pull->doubt) next = std::min(next, pull->retry_at);
    }
    if (changed_) continue;
    co_await pause_.wait(next, scope_.token());
  }
}

rt::Task<> Puller::connect() {
  std::expected<client::ClusterOptions, std::string> options = std::unexpected("");
  if (!link_.settings.empty()) {
    const config::LinkCaller caller{
        .link = link_.name, .region = region_, .skips_imports = kind_ == PullKind::kUnion};
    options = co_await source_options(loop_, &replicas_->node().config(), link_, caller);
  } else if (std::optional<client::ClusterOptions> own = own_options(*replicas_)) {
    options = std::move(*own);
  }
  if (!options) {
    for (const auto& [id, pull] : pulls_) retry(*pull, options.error());
  } else if (!scope_.stop_requested()) {
    examiner_ = std::make_unique<client::Cluster>(*loop_, *options);
    source_ = std::make_unique<client::Cluster>(*loop_, std::move(*options));
  }
}

rt::Task<> Puller::prepare(PullRef pull) {
  if (scope_.stop_requested()) co_return;
  broker::Partition* partition = replicas_->partitions().find(pull->target.id);
  if (partition == nullptr || !partition->is_leader()) co_return retry(*pull);
  const broker::Partition::Use use(*partition);
  if (const auto loaded = co_await partition->log()->prepare(); !loaded) {
    co_return retry(*pull, loaded.error().message);
  }
  pull->tails_lost = partition->tails_lost();
  if (writable(*pull) != partition || partition->log()->failure() != nullptr)
    co_return retry(*pull);
  pull->leader = base::kNoBroker;
  if (kind_ == PullKind::kMirror) {
    if (!co_await prepare_mirror(pull, partition)) co_return retry(*pull);
  } else {
    prepare_merge(*pull, *partition);
    co_await recall_last_import(pull, partition);
  }
  pull->prepared = true;
}

rt::Task<> Puller::find_leaders() {
  std::vector<PullRef> lost;
  std::set<base::TopicName> names;
  for (const auto& [id, pull] : pulls_) {
    if (!pull->prepared || pull->leader != base::kNoBroker || pull->doubt ||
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
      if (pull->last.end > base::Offset(0) && !link_.settings.empty()) {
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
      begin_proof(*pull);
      join_lane(*pull, info->partitions[index].leader);
    }
  }
}

void Puller::join_lane(Pull& pull, base::BrokerId leader) {
  pull.leader = leader;
  if (lanes_.insert(leader).second) scope_.spawn(run_lane(leader));
}

rt::Task<> Puller::take(PullRef pull, FetchedData data) {
  if (pull->dropped || link_.paused() || scope_.stop_requested()) co_return;
  if (data.error_code == wire::ErrorCode::kOffsetOutOfRange) {
    co_return pull->proving ? doubt(*pull, std::nullopt) : retry(*pull);
  }
  if (data.error_code != wire::ErrorCode::kNone) co_return take_error(*pull, data.error_code);
  if (data.diverging_epoch.end_offset != base::kNoOffset) co_return retry(*pull);
  pull->source_end = kind_ == PullKind::kMirror ? data.high_watermark : data.last_stable_offset;
  pull->heard_at = loop_->now();
  auto batches = links::whole_batches(data.records.value_or(base::ByteChain()));
  if (!batches) co_return halt(*pull, batches.error());
  if (pull->proving && !take_proof(*pull, *batches)) co_return;
  note_source_start(*pull, data.log_start_offset);
  note_witness(*pull, *batches);
  const base::LeaderEpoch epoch =
      batches->empty() ? pull->fetched_epoch : batches->back().header().partition_leader_epoch;
  if (!batches->empty() && !co_await wait_for_room(pull)) co_return retry(*pull);
  bool taken = false;
  if (kind_ == PullKind::kMirror) {
    const auto purged = co_await find_purged(pull, &*batches, data.log_start_offset);
    if (!purged) co_return retry(*pull, "The source has yet to show which transactions it has.");
    taken = take_mirrored(*pull, std::move(*batches), data.high_watermark, *purged);
    if (pull->new_start >= base::Offset(0)) co_await move_start(pull);
  } else {
    std::vector<links::AbortedFrom> aborted;
    if (data.aborted_transactions) aborted = links::aborted_from(*data.aborted_transactions);
    taken = co_await take_merged(pull, std::move(*batches), std::move(aborted));
  }
  if (!taken) co_return;
  pull->fetched_epoch = epoch;
  pull->backoff.reset();
  pull->problem.clear();
  pull->stopped = false;
  if (pull->cursor >= pull->source_end) {
    pull->caught_up_at = pull->heard_at;
    pull->complete_at = loop_->wall_now();
    pull->takes_own = false;
    tell_waiting_consumers(replicas_->partitions().find_awake(pull->target.id), pull->heard_at);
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
  storage::LogStore& store = replicas_->log_store();
  while (!scope_.stop_requested() && loop_->now() < deadline) {
    broker::Partition* partition = writable(*pull);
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

broker::Partition* Puller::writable(const Pull& pull) const {
  broker::Partition* partition = replicas_->partitions().find_awake(pull.target.id);
  if (pull.dropped || partition == nullptr || !partition->is_leader() ||
      partition->replica()->leader_epoch() != pull.target.epoch || !partition->log()->prepared() ||
      partition->tails_lost() != pull.tails_lost) {
    return nullptr;
  }
  const config::TopicLink& link = partition->config().link;
  if (kind_ != PullKind::kMirror) {
    const bool fits = link.state == config::LinkState::kOpen && link.merged &&
                      is_merged_table(partition->config()) == (kind_ == PullKind::kTable);
    return fits ? partition : nullptr;
  }
  // A partition that has just been opened may lead by newer metadata than its settings are of.
  const broker::ImagePtr image = replicas_->image();
  const bool current = links::step_of(image->configs(metadata::ResourceType::kTopic,
                                                     partition->topic().view())) == link.step;
  return current && config::is_copying(link.state) ? partition : nullptr;
}

bool Puller::append(Pull& pull, broker::Partition& partition,
                    std::vector<record::StoredBatch> batches) {
  ASSERT(!pull.dropped);
  ASSERT(partition.id() == pull.target.id);
  ASSERT(partition.is_leader());
  ASSERT(partition.replica()->leader_epoch() == pull.target.epoch);
  if (batches.empty()) return true;
  for (const record::StoredBatch& batch : batches) pull.bytes_since_mark += batch.size();
  const broker::ProduceOutcome outcome =
      broker::Partition::Copies(partition).append(std::move(batches));
  if (outcome.error == wire::ErrorCode::kNone) return true;
  retry(pull, "It cannot be appended to here: " +
                  (outcome.message.empty() ? wire::to_string(outcome.error) : outcome.message));
  return false;
}

void Puller::retry(Pull& pull, std::string problem) {
  const broker::Partition* partition = replicas_->partitions().find_awake(pull.target.id);
  if (partition != nullptr && partition->tails_lost() != pull.tails_lost) pull.prepared = false;
  if (!pull.stopped) pull.problem = std::move(problem);
  pull.leader = base::kNoBroker;
  pull.retry_at = loop_->now() + pull.backoff.next();
  pause_.notify_all();
}

void Puller::halt(Pull& pull, std::string problem) {
  if (!std::exchange(pull.stopped, true) && !link_.settings.empty()) {
    loop_->mark("link stopped");
    log_.write(base::LogLevel::kWarn,
               "link {link} has stopped copying {topic}-{partition}: {error}",
               {link_.name, pull.target.source_name, pull.target.id.partition, problem});
  }
  pull.problem = std::move(problem);
  retry(pull);
  pull.retry_at = loop_->now() + kHaltedLook;
}

}  // namespace moldau::linker
