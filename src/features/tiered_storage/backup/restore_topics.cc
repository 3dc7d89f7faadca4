// A restored topic gets its manifests first, under the id that it is going to have. A note in the
// store says which id that is, so that a later run goes on with the copies, and tells the topic
// from another of its name.
#include <algorithm>
#include <array>
#include <iterator>
#include <utility>

#include <fmt/core.h>

#include "backup/adopt.h"
#include "backup/backup_file.h"
#include "backup/copies.h"
#include "backup/cut_tail.h"
#include "backup/restore.h"
#include "backup/restore_losses.h"
#include "backup/tiered.h"
#include "base/endian.h"
#include "base/number_text.h"
#include "base/result.h"
#include "config/link_settings.h"
#include "controller/controller.h"
#include "link_state/linked_topic.h"
#include "rt/random.h"
#include "security/fork_ticket.h"
#include "tier/names.h"

namespace moldau::backup {
namespace {

using Attempt = wire::TierRestoreNote::Attempt;

constexpr std::size_t kAttemptsNotedMax = 16;
// Of one request to the controller.
constexpr std::size_t kTopicsCreatedAtOnce = 100;
constexpr std::int32_t kPartitionsCreatedAtOnce = 2'000;

struct Restoration {
  const StoredTopic* stored = nullptr;
  TopicPlan plan;
  wire::TierRestoreNote note;
  std::optional<objects::Version> version;  // of the note
  Attempt attempt;
  bool exists = false;
  bool from_earlier_run = false;
  bool resumes_take_over = false;
  std::string problem;  // why it is not restored
  links::Offsets forked_at{};
  std::map<std::size_t, base::Offset> expired_before{};

  [[nodiscard]] const OldTopic& old() const { return stored->topic; }
  [[nodiscard]] base::TopicId id() const {
    return security::fork_topic_id(attempt.secret, old().name);
  }
  [[nodiscard]] bool is_to_create() const { return !exists && problem.empty(); }
  [[nodiscard]] bool has_tails() const {
    return std::ranges::any_of(attempt.partitions,
                               [](const auto& one) { return one.uncut_end != base::kNoOffset; });
  }
};

// The mirrors of a restored fork need it, and its leader epochs will not tell them.
void note_fork_point(links::Offsets& points, const OldTopic& old, std::size_t place,
                     const tier::Manifest& kept) {
  const auto epoch = base::parse_integer(config::text_at(old.settings, links::kForkEpochKey));
  if (!epoch || links::read_state(old.settings).history.restored) return;
  const auto own = std::ranges::find_if(
      kept.epochs, [first = *epoch](const auto& one) { return one.epoch.value() >= first; });
  points.resize(std::max(points.size(), place + 1), base::Offset(0));
  points[place] = own == kept.epochs.end() ? kept.end : own->start_offset;
}

wire::ChangeLinksRequest::Change creation_of(const Restoration& topic) {
  wire::ChangeLinksRequest::Change change{.name = topic.old().name.value(),
                                          .partitions = topic.old().partitions,
                                          .replication_factor = topic.plan.replicas};
  for (const auto& [key, value] : topic.plan.settings) {
    change.settings.push_back({.name = key, .value = value});
  }
  change.settings.push_back({.name = std::string(security::kForkTicketKey),
                             .value = security::to_text({.secret = topic.attempt.secret})});
  return change;
}

class TopicRestore {
 public:
  TopicRestore(Job* job, const OldCluster* old) : job_(job), old_(old) {
    for (const StoredTopic& stored : old->topics) topics_.push_back({.stored = &stored});
  }

  rt::Task<Outcome<RestoredTopics>> run();

 private:
  [[nodiscard]] std::string note_key(const Restoration& topic) const;
  rt::Task<Outcome<void>> write_note(Restoration* topic);
  rt::Task<Outcome<void>> check_not_deleted(const Restoration* topic);
  rt::Task<Outcome<void>> begin(Restoration* topic);
  rt::Task<> begin_nth(std::size_t index);
  rt::Task<> adopt_nth(std::size_t index);
  rt::Task<Outcome<void>> raise_producer_ids();
  rt::Task<> announce_nth(std::size_t index);
  [[nodiscard]] std::size_t end_of_batch() const;
  [[nodiscard]] std::vector<Restoration*> to_create_upto(std::size_t end);
  rt::Task<> validate_upto(std::size_t end);
  rt::Task<Outcome<void>> adopt_upto(std::size_t end);
  rt::Task<> create_upto(std::size_t end);
  void tell_tails(const Restoration& topic);
  void tell_if_outdated(const Restoration& topic);
  void tell(const Restoration& topic);
  rt::Task<> await_serving(const RestoredTopics* restored);

  Job* job_;
  const OldCluster* old_;
  std::vector<Restoration> topics_;
  std::vector<std::pair<Restoration*, std::size_t>> partitions_;  // to adopt
  std::size_t created_ = 0;  // of `topics_`: the controller was asked for those before
};

std::string TopicRestore::note_key(const Restoration& topic) const {
  return tier::cluster_prefix(job_->node()->cluster_id()) + "restores/" +
         tier::cluster_prefix(job_->request().from) + topic.old().id.to_string();
}

rt::Task<Outcome<void>> TopicRestore::write_note(Restoration* topic) {
  std::vector<Attempt>& attempts = topic->note.attempts;
  std::erase_if(attempts, [&](const Attempt& one) { return one.secret == topic->attempt.secret; });
  if (attempts.size() >= kAttemptsNotedMax) attempts.erase(attempts.begin());
  attempts.push_back(topic->attempt);
  const base::SharedBytes bytes = CO_TRY(to_object(topic->note));
  const std::string key = note_key(*topic);
  auto put = co_await job_->store()->put_if(key, bytes, topic->version, job_->limit());
  if (!put) {
    // Its response may have been lost.
    auto read = co_await job_->store()->get(key, job_->limit());
    if (read && read->bytes == bytes) put = std::move(read->version);
  }
  if (!put && put.error().kind == objects::Error::Kind::kConditionFailed) {
    co_return std::unexpected("another restore of it is running; run this one again afterwards");
  }
  topic->version = CO_TRY(outcome_of(std::move(put)));
  co_return Outcome<void>();
}

// The objects may still be there, and be deleted in a moment.
rt::Task<Outcome<void>> TopicRestore::check_not_deleted(const Restoration* topic) {
  for (const Attempt& attempt : topic->note.attempts) {
    if (!attempt.take_over || !attempt.creating) continue;
    const base::TopicId id = security::fork_topic_id(attempt.secret, topic->old().name);
    auto stored = co_await job_->load(job_->node()->cluster_id(), {id, base::PartitionIndex(0)});
    const tier::Manifest manifest = CO_TRY(outcome_of(std::move(stored))).manifest;
    if (manifest.state == tier::State::kLive && manifest.leader_epoch == base::kNoLeaderEpoch) {
      continue;
    }
    co_return std::unexpected(
        "an earlier restore has taken its objects over, for a topic that this cluster has no more");
  }
  co_return Outcome<void>();
}

rt::Task<Outcome<void>> TopicRestore::begin(Restoration* topic) {
  const OldTopic& old = topic->old();
  auto object = co_await job_->store()->get(note_key(*topic), job_->limit());
  if (object || object.error().kind != objects::Error::Kind::kAbsent) {
    objects::Object read = CO_TRY(outcome_of(std::move(object)));
    topic->version = std::move(read.version);
    auto note = from_object<wire::TierRestoreNote>(read.bytes);
    if (!note) co_return std::unexpected(note_key(*topic) + " cannot be used: " + note.error());
    topic->note = std::move(*note);
  }
  broker::BrokerServices* node = job_->node();
  const broker::ImagePtr image = node->image();
  if (const metadata::Topic* present = image->topic(old.name.view())) {
    for (const Attempt& attempt : topic->note.attempts) {
      topic->attempt = attempt;
      topic->exists = topic->id() == present->id;
      topic->from_earlier_run = topic->exists;
      if (topic->exists) co_return Outcome<void>();
    }
    co_return std::unexpected(
        "this cluster already has a topic of that name, which stays as it is");
  }
  CO_TRY(co_await check_not_deleted(topic));
  topic->resumes_take_over = std::ranges::any_of(topic->note.attempts, &Attempt::take_over);
  const bool take_over = job_->request().take_over;
  topic->plan = CO_TRY(plan_topic(old, {.image = image.get(),
                                        .layers = &node->publisher().layers(),
                                        .store_region = store_region(node->shard(0)),
                                        .takes_over = take_over}));
  if (take_over && !topic->stored->heir.empty() && topic->stored->heir != node->cluster_id()) {
    co_return std::unexpected("cluster " + topic->stored->heir +
                              " has taken it over: restore from that cluster, or, if that is "
                              "lost before its restore has ended, without --take-over");
  }
  // An id that a topic may have had is never used again: that topic's deletion would hit this one.
  if (!topic->note.attempts.empty()) topic->attempt = topic->note.attempts.back();
  if (topic->attempt.secret.is_zero() || topic->attempt.creating ||
      topic->attempt.take_over != take_over) {
    topic->attempt = {.secret = rt::random_secret(job_->loop()), .take_over = take_over};
    if (old.tiered) CO_TRY(co_await write_note(topic));
  }
  topic->attempt.cut_time = old_->cut_time();
  if (old.tiered) topic->attempt.partitions.resize(static_cast<std::size_t>(old.partitions));
  co_return Outcome<void>();
}

rt::Task<> TopicRestore::begin_nth(std::size_t index) {
  if (auto begun = co_await begin(&topics_[index]); !begun) topics_[index].problem = begun.error();
  job_->step();
}

rt::Task<> TopicRestore::adopt_nth(std::size_t index) {
  const auto [topic, place] = partitions_[index];
  if (!topic->problem.empty()) co_return;
  const OldTopic& old = topic->old();
  const base::PartitionIndex partition(static_cast<std::int32_t>(place));
  const std::string prefix =
      tier::partition_prefix(job_->node()->cluster_id(), {topic->id(), partition});
  const auto manifest = co_await adopt(
      job_, {.from = tier::partition_prefix(job_->request().from, {old.id, partition}),
             .to = prefix,
             .topic = old.name,
             .partitions = old.partitions,
             .take_over = topic->attempt.take_over,
             .resumes = topic->resumes_take_over,
             .was_off = !topic->stored->ends.contains(place),
             .switches = topic->stored->switches});
  Outcome<CutPartition> cut = CutPartition{.manifest = manifest.value_or(tier::Manifest())};
  if (manifest && old_->cut)
    cut = co_await end_at_cut(job_, {old_, topic->stored, place, prefix}, *manifest);
  if (!manifest || !cut) {
    topic->problem =
        fmt::format("partition {}: {}", place, manifest ? cut.error() : manifest.error());
    co_return;
  }
  if (!cut->obstacle.empty()) {
    job_->alarm(
        word::kTransaction, partition_text(old.name, place),
        "it does not end at the cut, so its last transactions can be torn: " + cut->obstacle);
  }
  const tier::Manifest& kept = cut->manifest;
  auto& noted = topic->attempt.partitions[place];
  noted = {.start_offset = kept.start,
           .end_offset = kept.end,
           .stored_bytes = static_cast<std::int64_t>(kept.bytes())};
  if (cut->records_aside > 0 || kept.end < manifest->end) {
    noted.uncut_end = manifest->end;
    job_->count("records_behind_cut", static_cast<std::size_t>(cut->records_aside));
  }
  for (const tier::OpenTxn& open : kept.open) {
    noted.open.push_back({.producer_id = open.producer_id,
                          .first_offset = open.first_offset,
                          .aborted = open.aborted});
  }
  note_fork_point(topic->forked_at, old, place, kept);
  if (!noted.open.empty()) end_mirroring(topic->plan);
  // The old cluster may have elected a leader since its manifests were read.
  std::string& epoch = topic->plan.settings[std::string(links::kForkEpochKey)];
  epoch = std::to_string(std::max(base::parse_integer(epoch).value_or(0),
                                  std::int64_t{manifest->highest_epoch().value()} + 1));
  const base::Offset start =
      co_await start_after_retention(job_, prefix, &kept, &topic->plan.settings);
  topic->expired_before[place] = start;
}

// The old cluster's producers may go on here with their ids. It has leased blocks since its backup,
// but less than one a millisecond, or by the time: see controller/controller.cc.
rt::Task<Outcome<void>> TopicRestore::raise_producer_ids() {
  base::ProducerId lowest =
      std::max(old_->backup.next_producer_id,
               base::ProducerId(job_->loop().wall_now().value() * controller::kProducerIdBlock));
  for (const Restoration& topic : topics_) {
    const base::ProducerId highest = topic.stored->highest_producer_id;
    // A client may write any id into a batch.
    if (highest.value() < INT64_MAX / 2) lowest = std::max(lowest, highest + 1);
  }
  const base::Instant deadline = job_->loop().now() + job_->patience();
  for (;;) {
    const auto responses = co_await ask_brokers(job_->node(), {.lowest_producer_id = lowest});
    const auto failed = std::ranges::find_if(
        responses, [](const auto& one) { return one.error_code != wire::ErrorCode::kNone; });
    if (failed == responses.end()) co_return Outcome<void>();
    if (co_await job_->pause(deadline)) continue;
    co_return std::unexpected("a broker has not raised its producer ids (" +
                              wire::to_string(failed->error_code) +
                              "), so no further topic was created; run the restore again");
  }
}

rt::Task<> TopicRestore::announce_nth(std::size_t index) {
  Restoration& topic = topics_[created_ + index];
  if (!topic.is_to_create()) co_return;
  if (topic.has_tails()) {
    if (auto done = co_await complete_tails(job_, {.old = old_, .topic = topic.stored}); !done) {
      topic.problem = done.error();
      co_return;
    }
  }
  topic.attempt.creating = true;
  if (auto noted = co_await write_note(&topic); !noted) topic.problem = noted.error();
}

std::size_t TopicRestore::end_of_batch() const {
  std::size_t end = created_;
  std::int32_t partitions = 0;
  do {
    partitions += topics_[end++].old().partitions;
  } while (end < topics_.size() && end - created_ < kTopicsCreatedAtOnce &&
           partitions + topics_[end].old().partitions <= kPartitionsCreatedAtOnce);
  return end;
}

std::vector<Restoration*> TopicRestore::to_create_upto(std::size_t end) {
  std::vector<Restoration*> found;
  for (std::size_t i = created_; i < end && !job_->stopped(); ++i) {
    if (topics_[i].is_to_create()) found.push_back(&topics_[i]);
  }
  return found;
}

rt::Task<> TopicRestore::validate_upto(std::size_t end) {
  const std::vector<Restoration*> asked = to_create_upto(end);
  if (asked.empty()) co_return;
  std::vector<wire::ChangeLinksRequest::Change> changes;
  for (const Restoration* topic : asked) {
    changes.push_back(creation_of(*topic));
    changes.back().topic_id = topic->id();
    changes.back().validate_only = true;
  }
  const auto results = co_await change_cluster(job_, std::move(changes));
  for (std::size_t i = 0; i < asked.size(); ++i) {
    if (results[i].error_code != wire::ErrorCode::kNone)
      asked[i]->problem = results[i].error_message;
  }
}

rt::Task<Outcome<void>> TopicRestore::adopt_upto(std::size_t end) {
  partitions_.clear();
  for (Restoration* topic : to_create_upto(end)) {
    if (!topic->old().tiered) continue;
    for (std::size_t i = 0; i < topic->attempt.partitions.size(); ++i) {
      partitions_.emplace_back(topic, i);
    }
  }
  co_await for_each_index(job_, partitions_.size(), kStoreCallsAtOnce, this,
                          &TopicRestore::adopt_nth);
  if (partitions_.empty() || job_->stopped()) co_return Outcome<void>();
  // An old cluster that is alive has given out ids meanwhile.
  co_return co_await raise_producer_ids();
}

rt::Task<> TopicRestore::create_upto(std::size_t end) {
  co_await for_each_index(job_, end - created_, kStoreCallsAtOnce, this,
                          &TopicRestore::announce_nth);
  const std::vector<Restoration*> asked = to_create_upto(end);
  if (asked.empty()) co_return;
  std::vector<wire::ChangeLinksRequest::Change> changes;
  changes.reserve(asked.size());
  for (Restoration* topic : asked) {
    links::Restore restore{.old_id = topic->old().id,
                           .old_cluster_id = job_->request().from,
                           .id = topic->id(),
                           .takes_over = topic->attempt.take_over};
    for (const auto& one : topic->attempt.partitions) restore.ends.push_back(one.end_offset);
    if (const auto& cut = topic->stored->in_cut) restore.committers = cut->committers;
    restore.forked_at = topic->forked_at;
    plan_term(topic->plan, topic->old(), std::move(restore));
    changes.push_back(creation_of(*topic));
  }
  const auto results = co_await change_cluster(job_, std::move(changes));
  const base::Instant deadline = job_->loop().now() + job_->patience();
  for (std::size_t i = 0; i < asked.size(); ++i) {
    const bool made = results[i].error_code == wire::ErrorCode::kNone;
    // A request that was sent twice is refused the second time.
    do {
      asked[i]->exists = job_->node()->image()->topic(asked[i]->id()) != nullptr;
    } while (made && !asked[i]->exists && co_await job_->pause(deadline));
    if (asked[i]->exists) continue;
    asked[i]->problem =
        made ? "it was created, but this broker does not see it" : results[i].error_message;
  }
}

void TopicRestore::tell_tails(const Restoration& topic) {
  if (!topic.has_tails()) return;
  const std::string name = tails_name(topic.old(), topic.attempt.cut_time);
  job_->remark(word::kTransaction, "topic " + topic.old().name.value(),
               fmt::format("its records behind the cut are set aside. `moldau tier restore --from "
                           "{} --topic {}` makes a topic of them",
                           tier::rescue_folder(job_->node()->cluster_id()), name));
}

void TopicRestore::tell_if_outdated(const Restoration& topic) {
  const std::string subject = "topic " + topic.old().name.value();
  const std::string& heir = topic.stored->heir;
  if (!heir.empty() && !topic.attempt.take_over) {
    job_->remark(
        word::kNote, subject,
        "cluster " + heir + " has taken it over; what was written there since is not here");
  }
  if (!topic.from_earlier_run || !topic.old().tiered) return;
  const auto& noted = topic.attempt.partitions;
  const bool has_more = std::ranges::any_of(topic.stored->ends, [&](const auto& one) {
    if (one.first >= noted.size()) return one.second > base::Offset(0);
    const auto& had = noted[one.first];
    // At another cut, what was set aside may belong in the topic.
    const bool same_cut = topic.attempt.cut_time == old_->cut_time();
    return one.second > std::max(had.end_offset, same_cut ? had.uncut_end : base::kNoOffset);
  });
  if (has_more) {
    job_->alarm(
        word::kNotRestored, subject,
        std::string("it is from an earlier restore, and lacks newer records that the store has. ") +
            (topic.attempt.take_over ? "Keep the topic: it owns the only copy of its history. The "
                                       "newer records are set aside in the rescue folder"
                                     : "A restore into another cluster brings them"));
  } else if (job_->request().take_over && !topic.attempt.take_over) {
    job_->alarm(word::kNotRestored, subject,
                "it is a copy from an earlier restore, so it was not taken over, and the old "
                "cluster may go on copying");
  }
}

void TopicRestore::tell(const Restoration& topic) {
  const OldTopic& old = topic.old();
  const std::string subject = "topic " + old.name.value();
  if (!topic.exists) {
    // Without records nothing is lost.
    (job_->*(old.tiered ? &Job::alarm : &Job::remark))(word::kNotRestored, subject, topic.problem);
    return;
  }
  job_->count("topics");
  tell_if_outdated(topic);
  tell_tails(topic);
  if (!old.tiered) job_->remark(word::kNotTiered, old.name.value(), "it is back without records");
  if (!old.in_force) {
    job_->remark(word::kNote, subject,
                 "the backup lacks it, so it has this cluster's default number of replicas, and "
                 "no ACL that was made after the backup");
  }
  for (const std::string& change : topic.plan.changes)
    job_->remark(word::kChanged, subject, change);
  for (std::size_t i = 0; i < topic.attempt.partitions.size(); ++i) {
    const auto& partition = topic.attempt.partitions[i];
    job_->result().partitions.push_back(
        {.topic = old.name,
         .partition_index = base::PartitionIndex(static_cast<std::int32_t>(i)),
         .start_offset = partition.start_offset,
         .copied_offset = partition.end_offset,
         .end_offset = partition.end_offset,
         .stored_bytes = partition.stored_bytes,
         .aborted = static_cast<std::int32_t>(partition.open.size())});
    if (!topic.stored->ends.contains(i)) {
      job_->alarm(word::kNotRestored, partition_text(old.name, i),
                  "the store has no manifest of it that is in use, so it begins empty");
    }
    for (const auto& open : partition.open) {
      if (open.aborted) continue;
      job_->remark(word::kTransaction, partition_text(old.name, i),
                   fmt::format("the transaction of producer {} from offset {} on {}",
                               open.producer_id.value(), open.first_offset.value(),
                               partition.uncut_end != base::kNoOffset
                                   ? "has ended behind the cut, and is aborted here"
                                   : "had no marker in the store, and is aborted here; other "
                                     "partitions may have it committed"));
    }
  }
}

rt::Task<> TopicRestore::await_serving(const RestoredTopics* restored) {
  Goals goals;
  for (const auto& [old_id, topic] : *restored) {
    for (std::size_t i = 0; i < topic.partitions.size(); ++i) {
      goals[{topic.id, base::PartitionIndex(static_cast<std::int32_t>(i))}] = {
          .name = partition_text(topic.name, i),
          .offset = topic.partitions[i].end_offset + std::ssize(topic.partitions[i].open)};
    }
  }
  job_->begin_phase("waiting until the partitions serve", goals.size());
  for (const base::TopicIdPartition& id : co_await await_goals(job_, &goals, Reach::kServed)) {
    const Goal& goal = goals.at(id);
    job_->alarm(word::kUnknown, goal.name,
                "it does not serve yet: " +
                    (goal.last.problem.empty()
                         ? "it may still be downloading; run the restore again to wait for it"
                         : goal.last.problem));
  }
}

rt::Task<Outcome<RestoredTopics>> TopicRestore::run() {
  job_->begin_phase("planning topics", topics_.size());
  co_await for_each_index(job_, topics_.size(), kStoreCallsAtOnce, this, &TopicRestore::begin_nth);
  if (job_->stopped()) co_return RestoredTopics();
  job_->begin_phase("raising producer ids");
  CO_TRY(co_await raise_producer_ids());
  std::size_t bytes = 0;
  for (const Restoration* topic : to_create_upto(topics_.size())) {
    if (topic->old().tiered) bytes += topic->stored->bytes;
  }
  job_->begin_phase(job_->request().take_over ? "taking over bytes" : "copying bytes", bytes);
  // A take-over fences the old cluster for good, so the controller is asked first. It goes batch by
  // batch, because the limits of this cluster count only the topics that exist.
  while (created_ < topics_.size()) {
    const std::size_t end = end_of_batch();
    co_await validate_upto(end);
    CO_TRY(co_await adopt_upto(end));
    co_await create_upto(end);
    if (job_->stopped()) co_return RestoredTopics();
    created_ = end;
  }
  RestoredTopics restored;
  job_->count("topics", 0);
  for (const Restoration& topic : topics_) {
    tell(topic);
    if (!topic.exists) continue;
    restored[topic.old().id] = {.id = topic.id(),
                                .name = topic.old().name,
                                .partition_count = topic.old().partitions,
                                .partitions = topic.attempt.partitions,
                                .expired_before = topic.expired_before};
  }
  co_await await_serving(&restored);
  co_return restored;
}

}  // namespace

rt::Task<Outcome<RestoredTopics>> restore_topics(Job* job, const OldCluster* old) {
  TopicRestore restore(job, old);
  co_return co_await restore.run();
}

}  // namespace moldau::backup
