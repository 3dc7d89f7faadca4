// The part of Puller that resumes: it has the source show the last batch that was copied, and stops
// if the source cannot. Mostly the first fetch is the proof; the other cases are examined together.
#include <algorithm>
#include <chrono>
#include <utility>

#include "linker/epoch_ends.h"
#include "linker/home.h"
#include "linker/puller.h"
#include "record/placeholder.h"
#include "rt/call_all.h"
#include "rt/sleep.h"
#include "wire/offset_for_leader_epoch_request.h"

namespace moldau::linker {
namespace {

using links::Continuity;

constexpr std::size_t kSearchesAtOnceMax = 8;
constexpr std::size_t kSearchReadBytes = std::size_t{256} << 10;
// A log may have no import of an origin at all.
constexpr int kRecallReadsMax = 80;
constexpr base::Duration kCommitLook = std::chrono::milliseconds(20);

// Null unless the client knows that very topic, and a leader of the partition.
const client::PartitionInfo* leader_of(client::Cluster& cluster, const PullTarget& target) {
  const client::TopicInfo* info = cluster.cached_topic(target.source_name);
  const auto index = static_cast<std::size_t>(target.id.partition.value());
  if (info == nullptr || info->id != target.source_id || index >= info->partitions.size()) {
    return nullptr;
  }
  return info->partitions[index].leader == base::kNoBroker ? nullptr : &info->partitions[index];
}

base::Offset offset_of(const links::EndsByTopic& all, const PullTarget& target) {
  const auto found = all.find(target.source_name);
  const auto index = static_cast<std::size_t>(target.id.partition.value());
  return found != all.end() && index < found->second.size() ? found->second[index]
                                                            : base::kNoOffset;
}

// Apache Kafka tells nothing. After a failure the link stops at a gap, and asks again.
rt::Task<links::EndsByTopic> ask_beginnings(client::Cluster* cluster,
                                            wire::VisitSourceRequest request) {
  links::EndsByTopic began;
  if (request.topics.empty()) co_return began;
  const auto told = co_await cluster->call_any<wire::VisitSourceResponse>(
      std::move(request), cluster->default_deadline());
  if (!told) co_return began;
  for (const auto& topic : told->topics) {
    config::Values settings;
    for (const auto& setting : topic.settings) settings[setting.name] = setting.value;
    links::TopicState state = links::read_state(settings);
    if (!state.began.empty()) began[topic.name] = std::move(state.began);
  }
  co_return began;
}

// The first batch in the range; with origins, the first that was written at one of them. `own` is
// the origin of those that are no imports.
rt::Task<std::expected<std::optional<record::BatchHeader>, std::string>> own_batch_in(
    storage::Log* log, base::Offset from, base::Offset upto,
    std::vector<base::ProducerId> origins = {}, base::ProducerId own = base::kNoProducerId) {
  while ((from = std::max(from, log->log_start_offset())) < upto) {
    const auto read = co_await log->read(
        {.from = from, .upto = upto, .bytes_max = origins.empty() ? 1 : kSearchReadBytes});
    if (!read) co_return std::unexpected(read.error().message);
    const auto batches = links::whole_batches(read->batches);
    if (!batches) co_return std::unexpected("Its log here cannot be read.");
    for (const record::BatchView& batch : *batches) {
      const record::BatchHeader& header = batch.header();
      if (origins.empty()) co_return header;
      if (header.attributes.control() || record::is_placeholder(header)) continue;
      if (std::ranges::count(origins, links::origin_of(header, own).id) > 0) co_return header;
    }
    if (read->next_offset <= from) break;
    from = read->next_offset;
  }
  co_return std::nullopt;
}

// Looks back from the log's end in growing steps. Nothing on any trouble.
rt::Task<std::optional<record::BatchHeader>> last_import_in(storage::Log* log,
                                                            base::ProducerId origin) {
  std::optional<record::BatchHeader> last;
  int reads = 0;
  base::Offset upto = log->end_offset();
  for (std::int64_t width = 1; !last && upto > log->log_start_offset(); width *= 2) {
    const base::Offset first = std::max(log->log_start_offset(), upto - width);
    for (base::Offset from = first; from < upto;) {
      if (++reads > kRecallReadsMax) co_return std::nullopt;
      const auto read =
          co_await log->read({.from = from, .upto = upto, .bytes_max = kSearchReadBytes});
      if (!read) co_return std::nullopt;
      const auto batches = links::whole_batches(read->batches);
      if (!batches) co_return std::nullopt;
      for (const record::BatchView& batch : *batches) {
        if (batch.header().producer_id == origin) last = batch.header();
      }
      if (read->next_offset <= from) break;
      from = read->next_offset;
    }
    upto = first;
  }
  co_return last;
}

struct KinCompared {
  std::optional<links::Mark> same;  // the newest batch that both logs have
  bool differs = false;             // the source has another batch in the place of one
  bool lost = false;                // and had sent that one itself
};

// Holds the log's batches of the source's history, below `upto` there, against the source's.
// Nothing on any trouble.
rt::Task<std::optional<KinCompared>> compare_kin(storage::Log* log, client::Cluster* source,
                                                 PullTarget target, base::Offset start,
                                                 base::Offset upto) {
  KinCompared compared;
  const base::ProducerId peer = links::origin_id(target.peer_cluster_id, target.source_id);
  links::DivergenceSearch search(log->log_start_offset(), log->end_offset());
  while (const std::optional<base::Offset> at = search.next()) {
    const auto read = co_await own_batch_in(log, *at, search.upto(), target.kin, target.own_origin);
    if (!read) co_return std::nullopt;
    const std::optional<record::BatchHeader>& own = *read;
    links::Mark mark;
    if (own) mark = record::Origin::of(*own) ? links::Mark::of_import(*own) : links::Mark::of(*own);
    mark.epoch = base::kNoLeaderEpoch;
    if (!own || mark.end - mark.span >= upto) {
      search.found_other();
    } else if (mark.end <= start) {
      search.found_deleted(own->next_offset());
    } else {
      const auto there = co_await source_batch_at(source, &target, std::min(mark.end, upto) - 1);
      if (!there) co_return std::nullopt;
      const Continuity found = links::judge_continuity(mark, {.batch = there});
      const bool other = found == Continuity::kLost && !record::is_placeholder(*there);
      compared.differs = compared.differs || other;
      compared.lost = compared.lost || (other && own->producer_id == peer);
      if (found == Continuity::kSameBatch || found == Continuity::kUntested) {
        search.found_same(links::Mark::of(*there), own->next_offset());
      } else {
        search.found_other();
      }
    }
  }
  compared.same = search.newest_same();
  co_return compared;
}

// Looks for the source's newest batch in the range, and holds each that it meets against the
// mirror. If the mirror has compacted one away, earlier ones decide. Nothing on any trouble.
rt::Task<std::optional<bool>> remains_differ(storage::Log* log, client::Cluster* source,
                                             PullTarget target, base::Offset start,
                                             base::Offset upto) {
  links::DivergenceSearch search(start, upto);
  while (const std::optional<base::Offset> at = search.next()) {
    const auto there = co_await source_batch_at(source, &target, *at);
    if (!there || there->next_offset() <= *at) co_return std::nullopt;
    const auto read = co_await own_batch_in(log, std::max(*at, there->base_offset), upto);
    if (!read) co_return std::nullopt;
    const std::optional<record::BatchHeader>& own = *read;
    if (own && links::contradicts(*own, *there)) co_return true;
    if (own && own->base_offset < there->next_offset() && there->base_offset < search.upto()) {
      search.found_same(links::Mark::of(*there), there->next_offset());
    } else {
      search.found_other();
    }
  }
  co_return false;
}

}  // namespace

rt::Task<std::optional<record::BatchHeader>> source_batch_at(client::Cluster* cluster,
                                                             const PullTarget* target,
                                                             base::Offset offset) {
  // With a minimum, the source waits a little for a download from its tier.
  WantedBatches wanted{.topic = target->source_name,
                       .topic_id = target->source_id,
                       .partition = target->id.partition,
                       .from = offset,
                       .bytes_min = 1};
  const auto batches = co_await fetch_batches(cluster, std::move(wanted));
  if (!batches || batches->empty()) co_return std::nullopt;
  co_return batches->front().header();
}

// A promotion makes the log forget its producers, and the first checkpoint is only an offset.
rt::Task<> Puller::recall_last_import(PullRef pull, broker::Partition* partition) {
  const base::Offset end = pull->last.end;
  if (kind_ != PullKind::kUnion || end == base::Offset(0) || pull->last.identifies() ||
      pull->target.stored.note.rejoined.count > 0) {
    co_return;
  }
  // The peer may have been restored, and have grown again, since it was mirrored.
  if (end == pull->target.mirrored) {
    const std::optional<record::BatchHeader> copied =
        (co_await own_batch_in(partition->log(), end - 1, end)).value_or(std::nullopt);
    if (!copied || copied->next_offset() != end || record::is_placeholder(*copied)) co_return;
    links::Mark mark = links::Mark::of(*copied);
    mark.epoch = base::kNoLeaderEpoch;
    co_return advance(*pull, mark);
  }
  const auto last =
      co_await last_import_in(partition->log(), terms_for(*pull, *partition).peer_origin);
  if (!last) co_return;
  const links::Mark mark = links::Mark::of_import(*last);
  if (mark.end == end) advance(*pull, mark);
}

void Puller::advance(Pull& pull, const links::Mark& last) {
  pull.last = last;
  pull.cursor = last.end;
}

void Puller::begin_proof(Pull& pull) {
  const base::Offset owed_from = pull.target.stored.note.owed_from;
  if (owed_from > pull.last.end) pull.last = {.end = owed_from};
  pull.proving = true;
  pull.past.reset();
  pull.lower_start = {};
  pull.cursor = pull.last.identifies() ? pull.last.end - 1 : pull.last.end;
  pull.fetched_epoch = base::kNoLeaderEpoch;
}

// A source may be restored between two fetches, and have the same leader epoch afterwards.
void Puller::fetches_over(Pull& pull, const std::shared_ptr<client::Channel>& channel) {
  if (pull.channel.lock() == channel) return;
  pull.channel = channel;
  begin_proof(pull);
}

bool Puller::take_proof(Pull& pull, links::Batches& batches) {
  if (presumes(pull)) {
    doubt(pull, std::nullopt);
    return false;
  }
  if (!pull.last.identifies()) return go_on(pull, Continuity::kUntested);
  if (batches.empty()) {
    // Else the response had no room for it.
    if (pull.source_end < pull.last.end) doubt(pull, std::nullopt);
    return false;
  }
  const record::BatchHeader first = batches.front().header();
  const Continuity found =
      links::judge_continuity(pull.last, {.batch = first, .past = past_of(pull)});
  if (found == Continuity::kUnknown || found == Continuity::kLost) {
    doubt(pull, first);
    return false;
  }
  if (!go_on(pull, found)) return false;
  loop_->mark(kind_ == PullKind::kMirror ? "mirror verified" : "merge verified");
  if (found == Continuity::kSameBatch) pull.last = links::Mark::of(first);
  // A mirror that an older release has copied knows no epoch yet.
  if (kind_ == PullKind::kMirror && batches.size() == 1) note_epochs(pull, batches);
  if (first.next_offset() == pull.last.end) batches.erase(batches.begin());
  return true;
}

void Puller::doubt(Pull& pull, std::optional<record::BatchHeader> batch) {
  pull.doubt = Doubt{.leader = std::exchange(pull.leader, base::kNoBroker),
                     .shown = {.batch = batch, .past = past_of(pull)}};
  if (!std::exchange(examining_, true)) scope_.spawn(examine());
}

rt::Task<> Puller::examine() {
  // The other partitions of the response come first.
  while (co_await rt::sleep_for(*loop_, kPullBackoffMin, scope_.token())) {
    std::vector<PullRef> doubted;
    for (const auto& [id, pull] : pulls_) {
      if (pull->doubt) doubted.push_back(pull);
    }
    if (doubted.empty()) break;
    const std::vector<Doubt> doubts = co_await ask_about(&doubted);
    std::vector<std::size_t> unsettled;
    for (std::size_t i = 0; i < doubted.size(); ++i) {
      if (!settle(*doubted[i], doubts[i])) unsettled.push_back(i);
    }
    for (std::size_t first = 0; first < unsettled.size(); first += kSearchesAtOnceMax) {
      rt::CallAll<bool> searches(*loop_);
      for (std::size_t i = first; i < std::min(first + kSearchesAtOnceMax, unsettled.size()); ++i) {
        const PullRef& pull = doubted[unsettled[i]];
        const Doubt& asked = doubts[unsettled[i]];
        if (links::judge_continuity(pull->last, asked.shown) == Continuity::kLost) {
          searches.add(*loop_, stop_for_loss(pull, asked.shown));
        } else if (kind_ == PullKind::kMirror) {
          searches.add(*loop_, test_remains(pull, asked));
        } else {
          searches.add(*loop_, test_presumption(pull, asked));
        }
      }
      static_cast<void>(co_await searches);
    }
  }
  examining_ = false;
}

rt::Task<std::vector<Puller::Doubt>> Puller::ask_about(const std::vector<PullRef>* pulls) {
  std::vector<Doubt> doubts;
  std::vector<base::TopicName> names;
  wire::VisitSourceRequest visit;
  visit.cluster_id = home_->broker().cluster_id();
  for (const PullRef& pull : *pulls) {
    doubts.push_back(pull->doubt.value_or(Doubt()));
    const base::TopicName& name = pull->target.source_name;
    if (names.empty() || names.back() != name) names.push_back(name);
    const bool was_empty =
        pull->last.end == base::Offset(0) && intended(*pull).owed_from >= base::Offset(0);
    if (was_empty && (visit.topics.empty() || visit.topics.back().name != name)) {
      visit.topics.push_back({.name = name, .topic_id = pull->target.source_id, .copies = false});
    }
  }
  client::Cluster* source = examiner_.get();
  // Only the epoch of the fetch counts below, whatever this client has heard before.
  for (const base::TopicName& name : names) source->accept_older_epochs(name);
  if (!co_await source->refresh(names, source->default_deadline())) co_return doubts;
  const links::EndsByTopic starts = co_await offsets_at(source, names, Edge::kStart);
  const links::EndsByTopic ends = co_await offsets_at(source, names, Edge::kEnd);
  const links::EndsByTopic began = co_await ask_beginnings(source, std::move(visit));
  std::map<base::BrokerId, wire::OffsetForLeaderEpochRequest> requests;
  for (const PullRef& pull : *pulls) {
    const client::PartitionInfo* info = leader_of(*source, pull->target);
    if (info == nullptr || pull->last.epoch == base::kNoLeaderEpoch) continue;
    auto& topics = requests[info->leader].topics;
    if (topics.empty() || topics.back().topic != pull->target.source_name) {
      topics.emplace_back().topic = pull->target.source_name;
    }
    topics.back().partitions.push_back({.partition = pull->target.id.partition,
                                        .current_leader_epoch = info->leader_epoch,
                                        .leader_epoch = pull->last.epoch});
  }
  rt::CallAll<EpochEnds> calls(*loop_);
  for (auto& [leader, request] : requests) {
    request.replica_id = base::kNoBroker;
    calls.add(*loop_, ask_epoch_ends(source, leader, std::move(request)));
  }
  EpochEnds epoch_ends;
  for (EpochEnds& some : co_await calls) epoch_ends.merge(some);
  for (std::size_t i = 0; i < doubts.size(); ++i) {
    const Pull& pull = *(*pulls)[i];
    const client::PartitionInfo* info = leader_of(*source, pull.target);
    const auto epoch_end = epoch_ends.find({pull.target.source_name, pull.target.id.partition});
    const bool told = pull.last.epoch == base::kNoLeaderEpoch || epoch_end != epoch_ends.end();
    // All that is shown has to come from the leader that has responded to the fetch.
    if (info == nullptr || info->leader_epoch != pull.leader_epoch || !told) continue;
    doubts[i].began = offset_of(began, pull.target);
    links::Shown& shown = doubts[i].shown;
    shown.start = offset_of(starts, pull.target);
    shown.end = offset_of(ends, pull.target);
    shown.leader_epoch = info->leader_epoch;
    if (epoch_end != epoch_ends.end()) shown.epoch_end = epoch_end->second;
  }
  co_return doubts;
}

bool Puller::settle(Pull& pull, const Doubt& asked) {
  const links::Shown& shown = asked.shown;
  const links::CopyNote& note = pull.target.stored.note;
  const Continuity found = links::judge_continuity(pull.last, shown);
  const bool told = shown.start >= base::Offset(0) && shown.end >= base::Offset(0);
  const bool has_loss = note.stop && links::is_loss(note.stop->kind);
  // After a second restore a rejoin at the stored offset would pass over new records.
  const bool lost_more =
      note.stop && (shown.end < note.stop->from.end ||
                    (shown.epoch_end >= base::Offset(0) && shown.epoch_end < note.stop->from.end));
  // What a leader of an older epoch has shown is searched again at a newer one.
  const bool loss_stands =
      note.stop && has_loss && !lost_more &&
      (note.stop->kind == links::StopKind::kLost || shown.leader_epoch < pull.last.epoch);
  const bool skipped = note.owed_from > pull.last.end;
  if (found == Continuity::kLost && told && !skipped && !loss_stands && !pull.dropped) return false;
  if (found == Continuity::kUntested && told && presumes(pull) && !pull.dropped) return false;
  const bool unproved = found == Continuity::kSameEpoch || found == Continuity::kUntested;
  if (unproved && told && !skipped && has_remains(pull, asked) && !pull.dropped) return false;
  pull.doubt.reset();
  if (pull.dropped || skipped || scope_.stop_requested()) {
    retry(pull);
  } else if (!told || found == Continuity::kUnknown) {
    retry(pull, "The source has yet to show that it still has what was copied.");
  } else if (has_loss && (found == Continuity::kLost || found == Continuity::kGap)) {
    halt_as_stored(pull);
  } else if (found == Continuity::kGap) {
    meet_gap(pull, asked);
  } else if (go_on(pull, found)) {
    loop_->mark("continuity shown without the last batch");
    note_source_start(pull, shown.start);
    join_lane(pull, asked.leader);
  }
  return true;
}

bool Puller::presumes(const Pull& pull) const {
  const links::CopyNote& note = pull.target.stored.note;
  return kind_ == PullKind::kUnion && !pull.last.identifies() && pull.presumed == base::Offset(0) &&
         pull.last.end > std::max(note.owed_from, base::Offset(0)) && note.rejoined.count == 0 &&
         !note.stop && !intended(pull).stop;
}

// A writer that was restored has written some offsets twice, and nobody may have noticed. So the
// merge goes back to a batch that both logs have. The stored checkpoint stays until the merge has
// passed it, which makes the next leader search again.
rt::Task<bool> Puller::test_presumption(PullRef pull, Doubt asked) {
  const base::Offset presumed = pull->last.end;
  const base::Offset start = std::max(asked.shown.start, pull->target.stored.note.owed_from);
  std::optional<KinCompared> compared;
  bool has_all = false;
  if (broker::Partition* partition = writable(*pull)) {
    const broker::Partition::Use use(*partition);
    compared = KinCompared();
    if (start < presumed) {
      compared =
          co_await compare_kin(partition->log(), examiner_.get(), pull->target, start, presumed);
    }
    has_all = partition->log()->log_start_offset() == base::Offset(0);
    if (writable(*pull) != partition || scope_.stop_requested()) compared.reset();
  }
  if (compared && compared->lost) co_return co_await stop_for_loss(pull, asked.shown);
  pull->doubt.reset();
  if (!compared || pull->last.end != presumed) {
    retry(*pull, "The source has yet to show which records both clusters have.");
    co_return false;
  }
  // Without a common batch it would take again what retention has removed here.
  const base::Offset first = has_all || compared->differs ? start : presumed;
  advance(*pull, compared->same.value_or(links::Mark{.end = first}));
  pull->presumed = presumed;
  if (compared->differs) {
    log_.write(base::LogLevel::kWarn,
               "link {link} merges {topic}-{partition} from offset {}, since its source has other "
               "records there than were merged, as after a restore",
               {link_.name, pull->target.source_name, pull->target.id.partition, pull->last.end});
  }
  begin_proof(*pull);
  join_lane(*pull, asked.leader);
  co_return true;
}

bool Puller::has_remains(const Pull& pull, const Doubt& asked) const {
  return kind_ == PullKind::kMirror && !link_.settings.empty() && !asked.compared &&
         asked.shown.batch && asked.shown.start < pull.last.end && !pull.target.stored.note.stop &&
         !intended(pull).stop;
}

// A restore can repeat a leader epoch, so the epoch decides only when no batch speaks against it.
rt::Task<bool> Puller::test_remains(PullRef pull, Doubt asked) {
  const base::Offset end = pull->last.end;
  std::optional<bool> differ;
  if (broker::Partition* partition = writable(*pull)) {
    const broker::Partition::Use use(*partition);
    const base::Offset start = std::max({asked.shown.start, partition->log()->log_start_offset(),
                                         pull->target.stored.note.owed_from});
    differ = co_await remains_differ(partition->log(), examiner_.get(), pull->target, start, end);
    if (writable(*pull) != partition || scope_.stop_requested()) differ.reset();
  }
  if (!differ || pull->last.end != end) {
    pull->doubt.reset();
    retry(*pull, "The source has yet to show that it still has what was copied.");
    co_return false;
  }
  if (*differ) co_return co_await stop_for_loss(pull, asked.shown);
  asked.compared = true;
  co_return settle(*pull, asked);
}

rt::Task<bool> Puller::stop_for_loss(PullRef pull, links::Shown shown) {
  std::optional<links::Stop> stop;
  if (broker::Partition* partition = writable(*pull)) {
    const broker::Partition::Use use(*partition);
    const base::Offset own_end = partition->log()->end_offset();
    const std::optional<links::Mark> from = co_await find_divergence(pull, partition, shown);
    // The stop speaks of the log here, which no election may change afterwards.
    const base::Instant deadline = loop_->now() + kPullBackoffMax;
    while (from && partition->log()->high_watermark() < own_end && loop_->now() < deadline) {
      if (!co_await rt::sleep_for(*loop_, kCommitLook, scope_.token())) break;
    }
    if (from && writable(*pull) == partition && partition->log()->high_watermark() >= own_end) {
      const std::optional<links::Stop>& stored = pull->target.stored.note.stop;
      const bool certain = shown.leader_epoch >= pull->last.epoch ||
                           (stored && stored->kind == links::StopKind::kLost);
      links::Shown of_log = shown;
      of_log.past = links::SourcePast::kKept;
      stop = {.kind = certain ? links::StopKind::kLost : links::StopKind::kLostByOldLeader,
              .from = *from,
              .to = pull->last,
              .time = loop_->wall_now(),
              .own_end = own_end,
              .suspected = shown.past == links::SourcePast::kGoneBack &&
                           links::judge_continuity(pull->last, of_log) != Continuity::kLost};
      // Retention may have taken the common batch since, and the lost records stay lost.
      if (stored && stored->kind == links::StopKind::kLost && stored->from.end < from->end) {
        stop->from = stored->from;
      }
    }
  }
  pull->doubt.reset();
  if (stop) stop_at(*pull, *stop);
  if (!stop) retry(*pull, "The source has lost records that were copied. The link looks for them.");
  co_return stop.has_value();
}

rt::Task<std::optional<links::Mark>> Puller::find_divergence(PullRef pull,
                                                             broker::Partition* partition,
                                                             links::Shown shown) {
  storage::Log* log = partition->log();
  std::vector<base::ProducerId> origins;
  if (kind_ != PullKind::kMirror) origins = {terms_for(*pull, *partition).peer_origin};
  links::DivergenceSearch search(log->log_start_offset(), log->end_offset());
  while (const std::optional<base::Offset> at = search.next()) {
    if (scope_.stop_requested() || writable(*pull) != partition) co_return std::nullopt;
    const auto read = co_await own_batch_in(log, *at, search.upto(), origins);
    // A placeholder for damage that the read has met would look like another history.
    if (!read || writable(*pull) != partition) co_return std::nullopt;
    const std::optional<record::BatchHeader>& own = *read;
    links::Mark mark{.end = shown.end + 1};
    if (own) mark = origins.empty() ? links::Mark::of(*own) : links::Mark::of_import(*own);
    if (!own || mark.end > shown.end) {
      search.found_other();
    } else if (mark.end <= shown.start) {
      search.found_deleted(own->next_offset());
    } else {
      mark.epoch = base::kNoLeaderEpoch;
      const auto there = co_await source_batch_at(examiner_.get(), &pull->target, mark.end - 1);
      if (!there) co_return std::nullopt;
      const Continuity found = links::judge_continuity(mark, {.batch = there});
      // Another batch within the epoch: a restore has repeated it, so its end tells nothing.
      if (found == Continuity::kLost && mark.end <= shown.epoch_end) {
        shown.epoch_end = base::kNoOffset;
      }
      const bool same = found == Continuity::kSameBatch;
      if (same) search.found_same(links::Mark::of(*there), own->next_offset());
      if (!same) search.found_other();
    }
  }
  co_return search.result(pull->last, shown);
}

}  // namespace moldau::linker
