#include "backup/take_over.h"

#include <algorithm>
#include <map>
#include <set>

#include <fmt/core.h>

#include "apis/forward.h"
#include "backup/backup_file.h"
#include "backup/older_rules.h"
#include "backup/tiered.h"
#include "base/number_text.h"
#include "base/result.h"
#include "metadata/deletion_debts.h"
#include "metadata/era_of.h"
#include "metadata/kafka_tier.h"
#include "tier/names.h"
#include "tier_host/era_chain.h"
#include "tier_host/era_keeper.h"
#include "tiering/debts.h"

namespace moldau::backup {
namespace {

// A cluster that runs reads its owner record at least three times in so long.
constexpr base::Duration kOwnerResponseWait = 3 * broker::kEraLookTime;
constexpr base::Duration kOwnerResponseLook = std::chrono::milliseconds(500);

// Finds which of this cluster's topics the original had in the store, and with how many partitions.
// Its last backup can lack a change that the folders show, and an empty partition may have none.
struct StoredPartitions {
  rt::Task<Outcome<void>> find(const wire::TierBackup* backup);
  rt::Task<> read_nth(std::size_t index);
  rt::Task<Outcome<void>> read(const metadata::Topic* topic);
  [[nodiscard]] std::int64_t switches_of(const base::TopicId& topic) const {
    return metadata::tier_switches(*image, topic).value_or(0);
  }

  Job* job = nullptr;
  broker::ImagePtr image;
  std::vector<const metadata::Topic*> with_folder;
  std::map<base::TopicId, std::int64_t> counts;
  // It lacks the topics whose tier this cluster has turned off since.
  std::set<base::TopicId> tiered;
  Outcome<void> outcome;
};

rt::Task<Outcome<void>> StoredPartitions::find(const wire::TierBackup* backup) {
  std::map<base::TopicId, std::int64_t> switches = tier_switches_in(*backup);
  for (const auto& topic : backup->topics) {
    if (!topic.tiered) continue;
    counts[topic.topic_id] = topic.partitions;
    if (switches[topic.topic_id] >= switches_of(topic.topic_id)) tiered.insert(topic.topic_id);
  }
  const objects::Page all =
      CO_TRY(co_await job->list(tier::cluster_prefix(job->node()->cluster_id())));
  for (const std::string& folder : all.folders) {
    const base::TopicId id(base::Uuid::parse(folder_name(folder)).value_or(base::Uuid()));
    if (const metadata::Topic* topic = image->topic(id)) with_folder.push_back(topic);
  }
  job->begin_phase("comparing the topics with the store", with_folder.size());
  co_await for_each_index(job, with_folder.size(), kStoreCallsAtOnce, this,
                          &StoredPartitions::read_nth);
  co_return outcome;
}

rt::Task<> StoredPartitions::read_nth(std::size_t index) {
  if (!outcome) co_return;
  if (auto done = co_await read(with_folder[index]); !done) outcome = std::move(done);
  job->step();
}

rt::Task<Outcome<void>> StoredPartitions::read(const metadata::Topic* topic) {
  const std::string& cluster_id = job->node()->cluster_id();
  const bool is_tiered_here =
      is_tiered(job->node()->publisher().layers(), topic->name.view(),
                image->configs(metadata::ResourceType::kTopic, topic->name.view()));
  const objects::Page all = CO_TRY(co_await job->list(tier::topic_prefix(cluster_id, topic->id)));
  for (const std::string& folder : all.folders) {
    const std::int64_t index = base::parse_integer(folder_name(folder)).value_or(-1);
    if (index < 0 || index >= INT32_MAX) continue;
    // A folder without records counts too: a later restore would read its manifest, which may say
    // that the topic is deleted, and only a leader replaces that.
    counts[topic->id] = std::max(counts[topic->id], index + 1);
    if (is_tiered_here || tiered.contains(topic->id)) continue;
    const auto stored = co_await job->load(
        cluster_id, {topic->id, base::PartitionIndex(static_cast<std::int32_t>(index))});
    // A damaged manifest must not bar the take-over of all other partitions.
    if (!stored && stored.error().kind != objects::Error::Kind::kRefused) {
      co_return std::unexpected(stored.error().message);
    }
    if (stored && stored->version && stored->manifest.state == tier::State::kLive &&
        !tiering::is_of_removed_tier(stored->manifest, switches_of(topic->id))) {
      tiered.insert(topic->id);
    }
  }
  co_return Outcome<void>();
}

// The disks may be from before the original raised a retention, took somebody's right, tiered a
// topic or added partitions.
struct RuleCheck {
  rt::Task<Outcome<void>> run();
  void tell_lacking(const metadata::Topic& topic, bool tiered, std::int64_t stored);
  rt::Task<> check_nth(std::size_t index);
  void tell(const metadata::Topic& topic, std::string_view why, const std::set<std::string>& steps);

  Job* job = nullptr;
  OlderRules* rules = nullptr;
  bool takes_over = false;
  broker::ImagePtr image;
  std::vector<base::TopicIdPartition> partitions;
  PartitionReports reports;
  std::set<std::string> told;
  Outcome<void> outcome;
};

rt::Task<Outcome<void>> RuleCheck::run() {
  CO_TRY(outcome_of(co_await rules->look(job->limit())));
  if (was_held(rules->way_back()->old.backup) && tier_of(*job->node()).ownership().is_copy) {
    job->remark(
        word::kNote, job->store()->url(),
        "the cluster that wrote it last had deletions on hold, and may have been a copy. Tiered "
        "topics go on with the records that it has added; the brokers' logs have their offsets");
  }
  image = job->node()->image();
  StoredPartitions stored{.job = job, .image = image};
  const std::shared_ptr<const WayBack> way = rules->way_back();
  if (takes_over) CO_TRY(co_await stored.find(&way->old.backup));
  std::vector<base::TopicId> topics;
  std::set<base::TopicId> untiered;
  for (const auto& [name, id] : image->topic_names()) {
    const config::Values& own = image->configs(metadata::ResourceType::kTopic, name);
    if (is_tiered(job->node()->publisher().layers(), name, own)) {
      topics.push_back(id);
    } else if (stored.tiered.contains(id)) {
      untiered.insert(id);
    } else {
      continue;
    }
    for (const auto& [index, partition] : image->topic(id)->partitions) {
      partitions.push_back({.topic_id = id, .partition = index});
    }
  }
  reports = co_await ask_leaders(job->node(), std::move(topics), takes_over);
  job->begin_phase("comparing the rules with the original's", partitions.size());
  co_await for_each_index(job, partitions.size(), kStoreCallsAtOnce, this, &RuleCheck::check_nth);
  if (job->stopped()) co_return std::unexpected("the job was stopped");
  // These come last, so that the rules are in force when the store's records arrive.
  for (const auto& [name, id] : image->topic_names()) {
    const auto count = stored.counts.find(id);
    if (count == stored.counts.end()) continue;
    tell_lacking(*image->topic(id), !untiered.contains(id), count->second);
  }
  co_return outcome;
}

// Only before the take-over does such a partition continue with the store's records.
void RuleCheck::tell_lacking(const metadata::Topic& topic, bool tiered, std::int64_t stored) {
  const std::string& name = topic.name.value();
  if (!tiered) {
    tell(topic,
         "the store was not taken over, because the original has tiered the topic, whose records "
         "in the store would be left out",
         {fmt::format("run `moldau config set topic {} {}=true`", name,
                      metadata::kRemoteStorageKey)});
  }
  if (std::cmp_less_equal(stored, topic.partitions.size())) return;
  const std::string step = fmt::format("run `moldau topic alter {} --partitions {}`", name, stored);
  told.insert(step);
  job->alarm(word::kStore, "topic " + name,
             "the store was not taken over, because the original has added partitions, whose "
             "offsets would be given out again. Keep producers away, and first " +
                 step);
}

rt::Task<> RuleCheck::check_nth(std::size_t index) {
  const base::TopicIdPartition id = partitions[index];
  const PartitionReport& report = reports[id];
  const bool serves = report.local_start_offset >= base::Offset(0);
  job->step();
  if (!outcome || (serves && !takes_over)) co_return;
  const tiering::Archive archive = tier_of(*job->node()).archive(id, job->limit());
  const auto stored = co_await archive.load();
  // A damaged manifest must not bar the take-over of all other partitions.
  if (!stored && stored.error().kind != objects::Error::Kind::kRefused) {
    outcome = std::unexpected(stored.error().message);
    co_return;
  }
  if (stored && (!stored->version || stored->manifest.state != tier::State::kLive)) co_return;
  const tier::Manifest manifest = stored ? stored->manifest : tier::Manifest();
  const OlderRules::Steps steps =
      rules->steps_for({id.topic_id, {manifest.settings.begin(), manifest.settings.end()}});
  const metadata::Topic& topic = *image->topic(id.topic_id);
  if (takes_over) {
    tell(topic,
         "the store was not taken over, because the topic's settings could delete records that "
         "the original has kept",
         steps.to_take_over);
  }
  if (stored && report.end_offset >= manifest.end && serves) co_return;
  tell(topic,
       takes_over ? "the store was not taken over, because the original had stricter rules for its "
                    "newer records"
                  : kWaitsForRules,
       steps.to_go_on);
}

void RuleCheck::tell(const metadata::Topic& topic, std::string_view why,
                     const std::set<std::string>& steps) {
  for (const std::string& step : steps) {
    if (!told.insert(step).second) continue;
    job->alarm(word::kStore, "topic " + topic.name.value(),
               fmt::format("{}. First {}; you can undo that afterwards", why, step));
  }
}

// A restore would leave out a topic that the original has deleted, although this cluster has it.
rt::Task<Outcome<void>> drop_notes_of_own_topics(Job* job) {
  const std::string prefix = tier::deletions_prefix(job->node()->cluster_id());
  const objects::Page notes = CO_TRY(co_await job->list(prefix));
  if (!co_await broker::catch_up(job->node())) {
    co_return std::unexpected("the controller is away; run the command again");
  }
  for (const objects::Entry& note : notes.entries) {
    const auto id = base::Uuid::parse(note.key.substr(prefix.size()));
    if (!id || job->node()->image()->topic(base::TopicId(*id)) == nullptr) continue;
    CO_TRY(outcome_of(co_await job->store()->remove(note.key, job->limit())));
  }
  co_return Outcome<void>();
}

// The owner records of the cluster that is restored. Other clusters may have had its id, and this
// one may be its successor.
rt::Task<Outcome<std::vector<base::Uuid>>> chains_of(Job* job, const OldCluster* old) {
  const std::optional<config::Era> era = era_in(old->backup);
  const std::optional<config::Era> own = metadata::era_of(*job->node()->image());
  const objects::Page all = CO_TRY(co_await job->list(tier::eras_prefix(job->request().from)));
  std::vector<base::Uuid> chains;
  for (const objects::Entry& entry : all.entries) {
    const auto chain = base::Uuid::parse(entry.key.substr(entry.key.rfind('/') + 1));
    if (chain && (!era || *chain == era->chain) && (!own || *chain != own->chain)) {
      chains.push_back(*chain);
    }
  }
  co_return chains;
}

// Yields whether the owner has taken a step since it was asked for one.
rt::Task<objects::Result<bool>> owner_responds(Job* job, base::Uuid chain) {
  const std::string& from = job->request().from;
  const broker::EraChain eras(*job->node(), job->limit());
  std::optional<config::Era> first;
  base::Instant deadline = base::kNever;
  for (bool is_last = false; !job->stopped();) {
    const broker::EraChain::Sides sides{
        .stored = CO_TRY(co_await tiering::read_era(job->store(), from, chain, job->limit()))};
    if (!sides.stored) break;
    if (first && sides.stored->era != *first) co_return true;
    if (is_last) break;
    const auto asked = co_await eras.ask_for_step(sides, from);
    if (!asked && asked.error().kind != objects::Error::Kind::kConditionFailed) {
      co_return std::unexpected(asked.error());
    }
    if (!first) deadline = job->loop().now() + kOwnerResponseWait;
    first = sides.stored->era;
    is_last = !co_await job->pause(deadline, kOwnerResponseLook);
  }
  co_return false;
}

}  // namespace

rt::Task<Outcome<void>> check_owner_is_gone(Job* job, const OldCluster* old) {
  const auto has_objects = [](const StoredTopic& one) { return one.topic.tiered; };
  if (std::ranges::none_of(old->topics, has_objects)) co_return Outcome<void>();
  const std::string& from = job->request().from;
  job->begin_phase("asking whether the old cluster still runs");
  const std::vector<base::Uuid> chains = CO_TRY(co_await chains_of(job, old));
  for (const base::Uuid& chain : chains) {
    const auto responds = co_await owner_responds(job, chain);
    if (!responds) {
      co_return std::unexpected(fmt::format(
          "nothing was restored, because cluster {} could not be asked whether it still runs: {}. "
          "Run the command again, with --force if you know that the cluster is gone",
          from, responds.error().message));
    }
    if (!*responds) continue;
    co_return std::unexpected(fmt::format(
        "cluster {} still runs, so nothing was restored: a take-over would end its uploads for "
        "good. For a drill, leave out --take-over. For a planned move, stop its clients, run "
        "`moldau tier sync` there until it exits with 0, stop its nodes, and run this command "
        "again; topics that are not tiered come back empty. --force takes the "
        "objects from a running cluster",
        from));
  }
  co_return Outcome<void>();
}

rt::Task<> await_store_ownership(Job* job) {
  tiering::Tier& tier = tier_of(*job->node());
  const base::Instant deadline = job->loop().now() + job->patience();
  co_await tier.wait_judged(deadline, job->limit().token);
  // A broker that has moved ends its wait by itself.
  while (tier.read_trouble().empty() &&
         (tier.ownership().is_waiting || tier.ownership().is_parting) &&
         co_await job->pause(tier.ownership().is_waiting ? base::kNever : deadline)) {
  }
}

rt::Task<Outcome<void>> take_over_store(Job* job, OlderRules* rules) {
  job->begin_phase("taking over the store");
  const tiering::Tier& tier = tier_of(*job->node());
  const broker::EraChain eras(*job->node(), job->limit());
  const base::Instant deadline = job->loop().now() + job->patience();
  std::string problem;
  do {
    problem = tier.trouble();
    if (!tier.read_trouble().empty()) continue;
    const auto sides = CO_TRY(outcome_of(co_await eras.read()));
    const bool barred =
        sides.parted() || (sides.own && (sides.own->is_copy || tier.ownership().is_copy));
    const bool doubted = barred || tier.ownership().is_copy || tier.ownership().is_held;
    if (!doubted && problem.empty()) co_return co_await drop_notes_of_own_topics(job);
    if (!doubted) continue;
    // The era as a copy comes first: the brokers note in it which rules they have inherited.
    if (sides.parted()) {
      if (const auto parted = co_await eras.begin(sides, true); !parted) {
        problem = parted.error().message;
      }
      continue;
    }
    RuleCheck check{.job = job, .rules = rules, .takes_over = true};
    CO_TRY(co_await check.run());
    if (!check.told.empty()) co_return Outcome<void>();
    const std::shared_ptr<const WayBack> way = rules->way_back();
    if (sides.own && sides.own->is_copy) {
      const auto ended =
          co_await end_way_back(job, way.get(), &rules->inherited(), std::move(check.reports));
      if (!CO_TRY(ended)) co_return Outcome<void>();
    }
    job->begin_phase("taking over the store");
    const auto begun = co_await (barred ? eras.begin(sides, false) : eras.confirm(sides.own));
    if (begun) {
      job->audit(barred ? "took over the store, in a new era" : "took over the store");
      job->remark(word::kChanged, job->store()->url(),
                  "this cluster has taken over the store; the original can only read it");
      while (tier.ownership().is_held && co_await job->pause(deadline)) {
      }
      CO_TRY(co_await check_store(job->node(), job->limit()));
      co_return co_await drop_notes_of_own_topics(job);
    }
    problem = begun.error().message;
  } while (co_await job->pause(deadline));
  co_return std::unexpected(problem);
}

rt::Task<> report_waiting_topics(Job* job, OlderRules* rules) {
  if (!tier_of(*job->node()).read_trouble().empty()) co_return;
  RuleCheck check{.job = job, .rules = rules};
  if (const auto done = co_await check.run(); !done) {
    job->alarm(word::kStore, "the original's rules", done.error());
  }
}

bool report_store_ownership(Job& job) {
  const tiering::StoreOwnership& ownership = tier_of(*job.node()).ownership();
  if (ownership.is_copy) {
    job.alarm(word::kStore, job.store()->url(), ownership.barred);
  } else if (ownership.is_held) {
    job.remark(word::kOwed, job.store()->url(), tiering::kHeldStore);
  }
  return ownership.is_copy;
}

}  // namespace moldau::backup
