#include "backup/take_over.h"

#include "apis/era_chain.h"
#include "apis/forward.h"
#include "backup/tiered.h"
#include "base/result.h"
#include "metadata/era_of.h"

namespace moldau::backup {
namespace {

const tiering::Tier& tier_of_job(const Job& job) {
  const tiering::Tier* tier = job.node()->shard(0).replicas().tier();
  ASSERT(tier != nullptr);
  return *tier;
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
    if (!barred && problem.empty()) co_return Outcome<void>();
    if (!barred) continue;
    const auto begun = co_await eras.begin(sides, false);
    if (begun) {
      job->audit("took over the store, in a new era");
      job->remark(word::kChanged, job->store()->url(),
                  "this cluster has taken over the store; the original can only read it");
      co_return co_await check_store(job->node(), job->limit());
    }
    problem = begun.error().message;
  } while (co_await job->pause(deadline));
  co_return std::unexpected(problem);
}

bool tell_tenure(Job& job) {
  const tiering::Tenure& tenure = tier_of_job(job).tenure();
  if (tenure.is_copy) {
    job.alarm(word::kStore, job.store()->url(), tenure.barred);
  } else if (job.node()->image()->feature_level(metadata::kMoldauVersionFeature) ==
             metadata::kTiersLevel) {
    job.remark(word::kNote, "moldau.version",
               "a copy of this cluster's disks could delete from its store. When you will not go "
               "back to a release before 0.8.0, run moldau cluster features upgrade "
               "moldau.version=6");
  }
  return tenure.is_copy;
}

}  // namespace moldau::backup
