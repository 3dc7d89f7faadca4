#include "backup/take_over.h"

#include <fmt/core.h>

#include "apis/era_chain.h"
#include "apis/forward.h"
#include "backup/backup_file.h"
#include "backup/tiered.h"
#include "base/result.h"
#include "config/link_settings.h"
#include "metadata/era_of.h"
#include "tier/names.h"

namespace moldau::backup {
namespace {

const tiering::Tier& tier_of_job(const Job& job) {
  const tiering::Tier* tier = job.node()->shard(0).replicas().tier();
  ASSERT(tier != nullptr);
  return *tier;
}

// Negative: none.
std::int64_t retention_in(const config::Values& in_force, std::string_view key) {
  if (!config::text_at(in_force, "cleanup.policy").contains("delete")) return -1;
  return config::whole_number_of(config::text_at(in_force, key)).value_or(-1);
}

// The disks may be from before the original raised a retention. False after an alarm.
rt::Task<Outcome<bool>> keeps_what_original_kept(Job* job) {
  Shelf shelf = job->shelf(job->node()->cluster_id());
  CO_TRY(co_await shelf.list());
  if (shelf.lives().empty()) co_return true;
  const NewestBackup last = CO_TRY(co_await shelf.newest(shelf.lives().rbegin()->first));
  if (!last.backup) co_return true;
  const broker::ImagePtr image = job->node()->image();
  const config::Layers& layers = job->node()->publisher().layers();
  bool keeps = true;
  for (const auto& topic : last.backup->topics) {
    if (!topic.tiered || image->topic(topic.topic_id) == nullptr) continue;
    const config::Values& own = image->configs(metadata::ResourceType::kTopic, topic.name.view());
    // A mirror gets its retention from its source.
    if (!is_tiered(layers, topic.name.view(), own) ||
        config::is_copying(config::topic_link_of(own).state)) {
      continue;
    }
    for (const std::string_view key : {"retention.ms", "retention.bytes"}) {
      const std::int64_t here = retention_in(settings_in_force(layers, own), key);
      const std::int64_t there = retention_in(values_of(topic.in_force), key);
      if (here < 0 || (there >= 0 && there <= here)) continue;
      keeps = false;
      job->alarm(word::kStore, "topic " + topic.name.value(),
                 fmt::format("the store was not taken over, because {0}={1} could delete records "
                             "that the original has kept. Run `moldau config set topic {2} "
                             "{0}={3}` first; you can lower it afterwards",
                             key, here, topic.name.view(), there));
    }
  }
  co_return keeps;
}

// A restore would leave out a topic that the original has deleted, although this cluster has it.
rt::Task<Outcome<void>> drop_notes_of_own_topics(Job* job) {
  const std::string prefix = tier::deletions_prefix(job->node()->cluster_id());
  const objects::Page notes = CO_TRY(co_await list_all(job->store(), prefix, true, job->limit()));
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

rt::Task<Outcome<void>> take_over_store(Job* job) {
  job->begin_phase("taking over the store");
  const tiering::Tier& tier = tier_of_job(*job);
  const broker::EraChain eras(*job->node(), job->limit());
  const base::Instant deadline = job->loop().now() + job->patience();
  std::string problem;
  do {
    problem = tier.trouble();
    if (!tier.read_trouble().empty()) continue;
    const auto sides = CO_TRY(outcome_of(co_await eras.read()));
    const bool barred =
        sides.parted() || (sides.own && (sides.own->is_copy || tier.tenure().is_copy));
    const bool doubted = barred || tier.tenure().is_copy || tier.tenure().is_held;
    if (!doubted && problem.empty()) co_return co_await drop_notes_of_own_topics(job);
    if (!doubted) continue;
    if (!CO_TRY(co_await keeps_what_original_kept(job))) co_return Outcome<void>();
    const auto begun = co_await (barred ? eras.begin(sides, false) : eras.confirm(sides.own));
    if (begun) {
      job->audit(barred ? "took over the store, in a new era" : "took over the store");
      job->remark(word::kChanged, job->store()->url(),
                  "this cluster has taken over the store; the original can only read it");
      while (tier.tenure().is_held && co_await job->pause(deadline)) {
      }
      CO_TRY(co_await check_store(job->node(), job->limit()));
      co_return co_await drop_notes_of_own_topics(job);
    }
    problem = begun.error().message;
  } while (co_await job->pause(deadline));
  co_return std::unexpected(problem);
}

bool tell_tenure(Job& job) {
  const tiering::Tenure& tenure = tier_of_job(job).tenure();
  if (tenure.is_copy) {
    job.alarm(word::kStore, job.store()->url(), tenure.barred);
  } else if (tenure.is_held) {
    job.remark(word::kOwed, job.store()->url(), tiering::kHeldStore);
  } else if (job.node()->image()->feature_level(metadata::kMoldauVersionFeature) ==
             metadata::kTiersLevel) {
    job.remark(word::kNote, "moldau.version",
               "a copy of this cluster's disks could delete from its store if it runs an older "
               "release. When you will not go "
               "back to a release before 0.8.0, run moldau cluster features upgrade "
               "moldau.version=6");
  }
  return tenure.is_copy;
}

}  // namespace moldau::backup
