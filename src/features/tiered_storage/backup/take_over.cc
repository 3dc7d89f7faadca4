#include "backup/take_over.h"

#include <algorithm>

#include <fmt/core.h>

#include "backup/backup_file.h"
#include "backup/copy_lag.h"
#include "backup/tiered.h"
#include "base/planted.h"
#include "base/result.h"
#include "metadata/era_of.h"
#include "tier/names.h"
#include "tier_host/era_chain.h"
#include "tier_host/era_keeper.h"

namespace moldau::backup {
namespace {

// A cluster that runs reads its owner record at least three times in so long.
constexpr base::Duration kOwnerResponseWait = 3 * broker::kEraLookTime;
constexpr base::Duration kOwnerResponseLook = std::chrono::milliseconds(500);

std::string how_to_replace_older_disks(const Job& job) {
  return fmt::format(
      "the store was not taken over, because this cluster is behind it. Run `moldau tier restore "
      "--from {}` in a new cluster, and mirror the topics without a tier from this one: see "
      "`moldau help restore#replace-older-disks`",
      job.node()->cluster_id());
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

rt::Task<Outcome<bool>> take_over_store(Job* job) {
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
    if (!doubted && problem.empty()) co_return true;
    if (!doubted) continue;
    // The era as a copy comes first: only in it do leaders compare their logs with the store.
    if (sides.parted()) {
      if (const auto parted = co_await eras.begin(sides, true); !parted) {
        problem = parted.error().message;
      }
      continue;
    }
    // A cluster that has only moved has each step, and so all that a step has followed.
    const bool lacks_steps =
        sides.own && sides.own->is_copy && !base::planted(base::PlantedBug::kOlderDisksTakeOver);
    if (lacks_steps && CO_TRY(co_await is_behind_store(job))) {
      job->alarm(word::kStore, job->store()->url(), how_to_replace_older_disks(*job));
      co_return false;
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
      co_return true;
    }
    problem = begun.error().message;
  } while (co_await job->pause(deadline));
  co_return std::unexpected(problem);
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
