// The part of Puller that resumes: it has the source show the last batch that was copied, and stops
// if the source cannot. Mostly the first fetch is the proof; the other cases are examined together.
#include <algorithm>
#include <chrono>
#include <utility>

#include "base/result.h"
#include "linker/epoch_ends.h"
#include "linker/local_cluster.h"
#include "linker/puller.h"
#include "linker/rollback_checks.h"
#include "linker/source_start.h"
#include "links/resuming.h"
#include "record/divergence.h"
#include "record/placeholder.h"
#include "rt/call_all.h"
#include "rt/sleep.h"
#include "wire/offset_for_leader_epoch_request.h"
#include "wire/topic_entry.h"

namespace moldau::linker {
namespace {

using links::Continuity;

constexpr std::size_t kSearchesAtOnceMax = 8;
constexpr std::size_t kSearchReadBytes = std::size_t{256} << 10;
// Each is a round trip to the source.
constexpr int kSearchReadsInVainMax = 4;
constexpr base::Duration kCommitLook = std::chrono::milliseconds(20);
// The link's manager brings a new residency rule sooner, unless the source refuses it the settings.
constexpr base::Duration kRuleLook = std::chrono::seconds(10);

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

rt::Task<> ask_about(client::Cluster* source, const std::vector<PullRef>* pulls) {
  std::vector<base::TopicName> names;
  for (const PullRef& pull : *pulls) {
    const base::TopicName& name = pull->target.source_name;
    if (names.empty() || names.back() != name) names.push_back(name);
  }
  // Only the epoch of the fetch counts below, whatever this client has heard before.
  for (const base::TopicName& name : names) source->accept_older_epochs(name);
  if (!co_await source->refresh(names, source->default_deadline())) co_return;
  const links::EndsByTopic starts = co_await offsets_at(source, names, Edge::kStart);
  const links::EndsByTopic ends = co_await offsets_at(source, names, Edge::kEnd);
  std::map<base::BrokerId, wire::OffsetForLeaderEpochRequest> requests;
  for (const PullRef& pull : *pulls) {
    const client::PartitionInfo* info = leader_of(*source, pull->target);
    if (info == nullptr || pull->last.epoch == base::kNoLeaderEpoch) continue;
    auto& topics = requests[info->leader].topics;
    wire::entry_of_topic(topics, pull->target.source_name)
        .partitions.push_back({.partition = pull->target.id.partition,
                               .current_leader_epoch = info->leader_epoch,
                               .leader_epoch = pull->last.epoch});
  }
  rt::CallAll<EpochEnds> calls(source->loop());
  for (auto& [leader, request] : requests) {
    request.replica_id = base::kNoBroker;
    calls.add(source->loop(), ask_epoch_ends(source, leader, std::move(request)));
  }
  EpochEnds epoch_ends;
  for (EpochEnds& some : co_await calls) epoch_ends.merge(some);
  for (const PullRef& pull : *pulls) {
    const client::PartitionInfo* info = leader_of(*source, pull->target);
    const auto epoch_end = epoch_ends.find({pull->target.source_name, pull->target.id.partition});
    const bool told = pull->last.epoch == base::kNoLeaderEpoch || epoch_end != epoch_ends.end();
    // All that is shown has to come from the leader that has responded to the fetch.
    if (info == nullptr || info->leader_epoch != pull->leader_epoch || !told) continue;
    links::SourcePartitionInfo& shown = pull->check.shown;
    shown.start = offset_of(starts, pull->target);
    shown.end = offset_of(ends, pull->target);
    shown.leader_epoch = info->leader_epoch;
    if (epoch_end != epoch_ends.end()) shown.epoch_end = epoch_end->second;
  }
}

// The first batch in the range; with an origin, the first that was imported from there.
rt::Task<Pulled<std::optional<record::BatchHeader>>> own_batch_in(
    storage::Log* log, base::Offset from, base::Offset upto,
    std::optional<base::ProducerId> origin) {
  while ((from = std::max(from, log->log_start_offset())) < upto) {
    const auto read = co_await log->read(
        {.from = from, .upto = upto, .bytes_max = origin ? kSearchReadBytes : 1});
    if (!read) co_return try_again(read.error().message);
    const auto batches = links::whole_batches(read->batches);
    if (!batches) co_return try_again("Its log here cannot be read.");
    for (const record::BatchView& batch : *batches) {
      if (!origin || batch.header().producer_id == *origin) co_return batch.header();
    }
    if (read->next_offset <= from) break;
    from = read->next_offset;
  }
  co_return std::nullopt;
}

// Which batches of the log here are held against the source's.
struct SearchTerms {
  base::Offset from;  // at the source
  base::Offset upto;
  std::optional<base::ProducerId> origin;  // of a merged topic
  // A batch that compaction has thinned counts as common if its offsets and its producer agree.
  bool trusts_thinned = true;
};

struct Divergence {
  std::optional<links::BatchFingerprint> common;  // the newest batch that both logs have
  bool differs = false;               // the source has other records in the place of a later one
  base::Offset other_end{INT64_MAX};  // of the first batch that differs, be it only a marker
};

record::Match hold_against(const record::BatchHeader& own, const links::BatchFingerprint& mark,
                           const record::BatchHeader& there, const SearchTerms& terms,
                           Divergence& found) {
  const Continuity judged = links::judge_continuity(mark, {.batch = there});
  if (judged == Continuity::kSameBatch ||
      (judged == Continuity::kUntested && terms.trusts_thinned)) {
    found.common = links::BatchFingerprint::of(there);
    return record::Match::kSame;
  }
  if (judged != Continuity::kLost) return record::Match::kUnknown;
  found.other_end = std::min(found.other_end, mark.end);
  // Each cluster may put placeholders where it lacks records, and a mirror also markers.
  const auto has_data = [](const record::BatchHeader& header) {
    return header.record_count > 0 && !header.attributes.control();
  };
  if (!terms.origin ? !has_data(own) || !has_data(there) : record::is_placeholder(there)) {
    return record::Match::kUnknown;
  }
  found.differs = true;
  return record::Match::kDifferent;
}

rt::Task<Pulled<Divergence>> find_divergence(client::Cluster* source, PullRef pull,
                                             storage::Log* log, SearchTerms terms) {
  Divergence found;
  if (terms.from >= terms.upto) co_return found;
  const bool mirrors = !terms.origin;
  record::DivergenceSearch search(log->log_start_offset(), log->end_offset(),
                                  kSearchReadsInVainMax);
  while (const std::optional<base::Offset> at = search.next()) {
    const std::optional<record::BatchHeader> own =
        CO_TRY(co_await own_batch_in(log, *at, search.upto(), terms.origin));
    // A placeholder for damage that the read has met would look like another history.
    if (pull->writable() == nullptr) break;
    links::BatchFingerprint mark;
    if (own)
      mark = mirrors ? links::BatchFingerprint::of(*own) : links::BatchFingerprint::of_import(*own);
    mark.epoch = base::kNoLeaderEpoch;
    const base::Offset first = std::max(mark.end - mark.span, terms.from);
    if (!own || first >= terms.upto) {
      search.take({.end = search.upto()});
    } else if (mark.end <= terms.from) {
      search.pass_below(own->next_offset());
    } else {
      const links::Batches fetched = CO_TRY(co_await source_batches(source, pull, first, 1));
      const record::BatchHeader& there = fetched.front().header();
      search.take({.match = hold_against(*own, mark, there, terms, found),
                   .end = std::max(own->next_offset(), mirrors ? there.base_offset : *at)});
    }
  }
  if (pull->writable() == nullptr) co_return try_again(kLeaderChanged);
  co_return found;
}

// Yields the stop, or why the search has failed.
rt::Task<Pulled<>> stop_for_loss(client::Cluster* source, PullRef pull, storage::Log* log) {
  links::SourcePartitionInfo shown = pull->check.shown;
  const base::Offset own_end = log->end_offset();
  SearchTerms terms{.from = shown.start, .upto = shown.end, .trusts_thinned = false};
  if (pull->context->kind != PullKind::kMirror) {
    terms.origin = pull->target.peer_origin();
    // Another region may have passed on what the source has written since its loss.
    terms.upto = std::min(terms.upto, pull->last.end);
  }
  const Pulled<Divergence> found = co_await find_divergence(source, pull, log, terms);
  const std::string looks =
      "The source has lost records that were copied. The link looks for them.";
  if (!found) co_return try_again(looks + " " + found.error().problem);
  // The stop speaks of the log here, which no election may change afterwards.
  rt::Loop& loop = *pull->context->loop;
  const base::Instant deadline = loop.now() + kPullBackoffMax;
  while (pull->writable() != nullptr && log->high_watermark() < own_end && loop.now() < deadline) {
    co_await rt::sleep_for(loop, kCommitLook);
  }
  if (pull->writable() == nullptr || log->high_watermark() < own_end) co_return try_again(looks);
  links::SourcePartitionInfo of_log = shown;
  of_log.past = links::SourcePast::kKept;
  // Another batch within the epoch: a restore has repeated it, so its end tells nothing.
  if (found->other_end <= shown.epoch_end) shown.epoch_end = base::kNoOffset;
  links::Stop stop{.kind = links::StopKind::kLost,
                   .from = found->common.value_or(links::presumed_divergence(pull->last, shown)),
                   .to = pull->last,
                   .time = loop.wall_now(),
                   .own_end = own_end,
                   .suspected = shown.past == links::SourcePast::kGoneBack &&
                                links::judge_continuity(pull->last, of_log) != Continuity::kLost};
  if (const auto& stored = pull->target.stored.note.stop; stored && stored->kind == stop.kind) {
    // Retention may have taken the common batch since, and the lost records stay lost.
    if (stored->from.end < stop.from.end) stop.from = stored->from;
  } else if (shown.leader_epoch < pull->last.epoch) {
    stop.kind = links::StopKind::kLostByOldLeader;
  }
  co_return std::unexpected(stop);
}

links::ResumeStep step_for(const Pull& pull) {
  const bool mirrors = pull.context->kind == PullKind::kMirror && !pull.context->is_local();
  return links::next_step({.last = pull.last,
                           .shown = pull.check.shown,
                           .owed_from = pull.target.stored.note.owed_from,
                           .stop = pull.target.stored.note.stop,
                           .uncompared = mirrors && !pull.check.compared && !pull.intended().stop});
}

// Succeeds when the partition may fetch again.
rt::Task<Pulled<>> resume_pull(client::Cluster* source, PullRef pull) {
  using enum links::ResumeStep;
  const links::ResumeStep step = step_for(*pull);
  const links::CopyNote& note = pull->target.stored.note;
  broker::Partition* partition = pull->writable();
  if (partition == nullptr || step == kBeginAgain) co_return try_again();
  if (step == kWait)
    co_return try_again("The source has yet to show that it still has what was copied.");
  if (step == kStayStopped && note.stop) co_return std::unexpected(*note.stop);
  if (step == kFetch) {
    CO_TRY(pull->go_on(links::judge_continuity(pull->last, pull->check.shown)));
    pull->source_start = pull->check.shown.start;
    pull->context->loop->mark("continuity shown without the last batch");
    co_return {};
  }
  const broker::Partition::Use use(*partition);
  storage::Log* log = partition->log();
  if (step == kJudgeGap) co_return std::unexpected(co_await meet_gap(source, pull, log));
  if (step == kFindLoss) co_return co_await stop_for_loss(source, pull, log);
  const SearchTerms terms{.from = std::max(pull->check.shown.start, note.owed_from),
                          .upto = pull->last.end};
  const Divergence found = CO_TRY(co_await find_divergence(source, pull, log, terms));
  if (pull->last.end != terms.upto) co_return try_again();
  if (found.differs) co_return co_await stop_for_loss(source, pull, log);
  pull->check.compared = true;
  co_return co_await resume_pull(source, pull);
}

using RulesByTopic = std::map<base::TopicName, config::Residency>;

RulesByTopic rules_in(const wire::VisitSourceResponse& told) {
  RulesByTopic rules;
  for (const auto& topic : told.topics) {
    for (const auto& setting : topic.settings) {
      if (setting.name == config::kResidencyKey)
        rules[topic.name] = config::Residency(setting.value);
    }
  }
  return rules;
}

}  // namespace

// Only metadata that has gone back behind an election repeats its epoch. So one witness for each
// copied epoch is enough: a restore to a later time ends that epoch early, which the proof sees.
rt::Task<std::string> Puller::check_rollbacks(client::Channel* channel, Session* session,
                                              const std::vector<PullRef>* pulls) {
  if (context_.is_local()) co_return "";
  const bool renews = loop_->now() >= session->next_rule_look;
  if (renews) session->next_rule_look = loop_->now() + kRuleLook;
  std::vector<PullRef> asking;
  for (const PullRef& pull : *pulls) {
    const std::optional<RollbackCheck>& past = pull->past;
    // The broker that responded may not have known of the election yet.
    const bool early = past &&
                       (!past->now.mark.empty() || past->verdict == links::SourcePast::kUnsure) &&
                       past->now.epoch < std::min(pull->last.epoch, pull->leader_epoch);
    if (!past || early || (renews && past->copied_upto != pull->last.end)) asking.push_back(pull);
  }
  for (std::size_t first = 0; first < asking.size(); first += kRollbackChecksMax) {
    std::vector<RollbackCheck> pasts(std::min(kRollbackChecksMax, asking.size() - first));
    wire::VisitSourceRequest request;
    request.cluster_id = local_cluster_->broker().cluster_id();
    for (std::size_t i = 0; i < pasts.size(); ++i) {
      const Pull& pull = *asking[first + i];
      pasts[i].asked = pull.intended().witness;
      pasts[i].copied_upto = pull.last.end;
      request.pasts.push_back({.topic_id = pull.target.source_id,
                               .partition = pull.target.id.partition.value(),
                               .mark = pasts[i].asked.mark});
    }
    const auto told = co_await channel->call<wire::VisitSourceResponse>(std::move(request));
    if (!told && told.error().kind != client::ClientErrorKind::kUnsupported) {
      co_return "The source does not respond: " + told.error().message;
    }
    auto rules = told ? rules_in(*told) : RulesByTopic();
    for (std::size_t i = 0; i < pasts.size(); ++i) {
      pasts[i].rule = rules[asking[first + i]->target.source_name];
      // Apache Kafka tells nothing.
      if (told && told->pasts.size() == pasts.size()) {
        pasts[i].verdict = links::SourcePast{told->pasts[i].verdict};
        pasts[i].now = links::EpochWitness::of(told->pasts[i].leader_epoch.value(),
                                               links::numbers_in(told->mark));
      }
      asking[first + i]->past = std::move(pasts[i]);
    }
  }
  co_return "";
}

bool Puller::take_proof(Pull& pull, links::Batches& batches) {
  if (!pull.last.identifies()) return goes_on(pull, pull.go_on(Continuity::kUntested));
  if (batches.empty()) {
    // Else the response had no room for it.
    if (pull.source_end < pull.last.end) begin_check(pull, std::nullopt);
    return false;
  }
  const record::BatchHeader first = batches.front().header();
  const Continuity found =
      links::judge_continuity(pull.last, {.batch = first, .past = pull.past_verdict()});
  if (found == Continuity::kUnknown || found == Continuity::kLost) {
    begin_check(pull, first);
    return false;
  }
  if (!goes_on(pull, pull.go_on(found))) return false;
  loop_->mark(context_.kind == PullKind::kMirror ? "mirror verified" : "merge verified");
  if (found == Continuity::kSameBatch) pull.last = links::BatchFingerprint::of(first);
  // A mirror that an older release has copied knows no epoch yet.
  if (context_.kind == PullKind::kMirror && batches.size() == 1) pull.note_epochs(batches);
  if (first.next_offset() == pull.last.end) batches.erase(batches.begin());
  return true;
}

void Puller::begin_check(Pull& pull, std::optional<record::BatchHeader> batch) {
  pull.check_pending = true;
  pull.check = {.leader = std::exchange(pull.leader, base::kNoBroker),
                .shown = {.batch = batch, .past = pull.past_verdict()}};
  if (!std::exchange(examining_, true)) scope_.spawn(examine());
}

rt::Task<> Puller::examine() {
  // The other partitions of the response come first.
  while (co_await rt::sleep_for(*loop_, kPullBackoffMin, scope_.token())) {
    std::vector<PullRef> pending;
    for (const auto& [id, pull] : pulls_) {
      if (pull->check_pending) pending.push_back(pull);
    }
    if (pending.empty()) break;
    co_await ask_about(examiner_.get(), &pending);
    std::vector<PullRef> slow;
    std::vector<PullRef> at_gaps;
    for (const PullRef& pull : pending) {
      const links::ResumeStep step = step_for(*pull);
      if (step == links::ResumeStep::kJudgeGap) at_gaps.push_back(pull);
      if (step >= links::ResumeStep::kJudgeGap) slow.push_back(pull);
      if (step < links::ResumeStep::kJudgeGap) co_await settle(pull);
    }
    co_await ask_about_gaps(examiner_.get(), local_cluster_->broker().cluster_id(),
                            std::move(at_gaps));
    for (std::size_t first = 0; first < slow.size(); first += kSearchesAtOnceMax) {
      rt::CallAll<bool> searches(*loop_);
      for (std::size_t i = first; i < std::min(first + kSearchesAtOnceMax, slow.size()); ++i) {
        searches.add(*loop_, settle(slow[i]));
      }
      static_cast<void>(co_await searches);
    }
  }
  examining_ = false;
}

rt::Task<bool> Puller::settle(PullRef pull) {
  Pulled<> outcome = co_await resume_pull(examiner_.get(), pull);
  pull->check_pending = false;
  if (pull->dropped || !goes_on(*pull, std::move(outcome))) co_return false;
  join_lane(*pull, pull->check.leader);
  co_return true;
}

}  // namespace moldau::linker
