#include "backup/take_over.h"

#include <set>

#include <fmt/core.h>

#include "apis/forward.h"
#include "backup/backup_file.h"
#include "backup/older_rules.h"
#include "backup/tiered.h"
#include "base/result.h"
#include "metadata/era_of.h"
#include "tier/names.h"
#include "tier_host/era_chain.h"

namespace moldau::backup {
namespace {

// The disks may be from before the original raised a retention, or took somebody's right.
struct RuleCheck {
  rt::Task<Outcome<void>> run();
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
  std::vector<base::TopicId> topics;
  for (const auto& [name, id] : image->topic_names()) {
    const config::Values& own = image->configs(metadata::ResourceType::kTopic, name);
    if (!is_tiered(job->node()->publisher().layers(), name, own)) continue;
    topics.push_back(id);
    for (const auto& [index, partition] : image->topic(id)->partitions) {
      partitions.push_back({.topic_id = id, .partition = index});
    }
  }
  reports = co_await ask_leaders(job->node(), std::move(topics), takes_over);
  job->begin_phase("comparing the rules with the original's", partitions.size());
  co_await for_each_index(job, partitions.size(), kStoreCallsAtOnce, this, &RuleCheck::check_nth);
  if (job->stopped()) co_return std::unexpected("the job was stopped");
  co_return outcome;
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

}  // namespace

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
  } else if (job.node()->image()->feature_level(metadata::kMoldauVersionFeature) ==
             metadata::kTiersLevel) {
    job.remark(word::kNote, "moldau.version",
               "a copy of this cluster's disks could delete from its store if it runs an older "
               "release. When you will not go "
               "back to a release before 0.8.0, run moldau cluster features upgrade "
               "moldau.version=6");
  }
  return ownership.is_copy;
}

}  // namespace moldau::backup
