#include "backup/restore_cut.h"

#include <algorithm>
#include <map>
#include <ranges>
#include <set>
#include <utility>
#include <vector>

#include <fmt/core.h>

#include "backup/cut_plan.h"
#include "rt/work.h"

namespace moldau::backup {
namespace {

struct StoredEnds {
  rt::Task<> read_nth(std::size_t index);

  Job* job = nullptr;
  std::string cluster_id;
  std::vector<base::TopicIdPartition> asked;
  Ends ends;
  Outcome<void> outcome;
};

rt::Task<> StoredEnds::read_nth(std::size_t index) {
  if (!outcome) co_return;
  const auto stored = co_await job->load(cluster_id, asked[index]);
  if (!stored && !tiering::is_loss(stored.error())) {
    outcome = std::unexpected(stored.error().message);
    co_return;
  }
  // What does not come back at any cut holds none back.
  const bool gone = !stored || stored->manifest.state == tier::State::kDeleted ||
                    stored->manifest.state == tier::State::kOff;
  ends[asked[index]] = gone ? base::Offset(INT64_MAX) : stored->manifest.end;
}

std::string lack_text(const wire::TierBackup& backup, const Ends& lacking, const Ends& stored) {
  const auto& [id, need] = *lacking.begin();
  const auto topic =
      std::ranges::find(backup.topics, id.topic_id, &wire::TierBackup::Topic::topic_id);
  ASSERT(topic != backup.topics.end());
  return fmt::format("the store has {}-{} only below offset {}, and the newest cut needs {}",
                     topic->name.view(), id.partition.value(), stored.at(id).value(), need.value());
}

}  // namespace

rt::Task<Outcome<ChosenCut>> choose_cut(Job* job, const wire::TierBackup* backup) {
  std::vector<wire::Cut> all = co_await rt::run_work(
      job->loop(), [only = wire::TierBackup{.cuts = backup->cuts}] { return cuts_in(only); });
  ChosenCut chosen{.matters = has_transactions(*backup, all), .held_back = backup->cut_problem};
  StoredEnds stored{.job = job, .cluster_id = backup->cluster_id};
  for (wire::Cut& cut : all | std::views::reverse) {
    const Ends needs = needs_of(cut, *backup);
    stored.asked.clear();
    for (const auto& [id, need] : needs) {
      if (!stored.ends.contains(id)) stored.asked.push_back(id);
    }
    co_await for_each_index(job, stored.asked.size(), kStoreCallsAtOnce, &stored,
                            &StoredEnds::read_nth);
    if (!stored.outcome) co_return std::unexpected(stored.outcome.error());
    if (job->stopped()) co_return std::unexpected("the job was stopped");
    const Ends lacking = unmet(needs, stored.ends);
    if (lacking.empty()) {
      chosen.cut = std::move(cut);
      co_return chosen;
    }
    if (chosen.held_back.empty()) chosen.held_back = lack_text(*backup, lacking, stored.ends);
  }
  if (chosen.held_back.empty())
    chosen.held_back = "no broker of 0.9.0 or later has written the backup";
  co_return chosen;
}

void report_cut(Job& job, const ChosenCut& chosen) {
  ASSERT(!job.result().backups.empty());
  wire::ManageTierResponse::Backup& told = job.result().backups.back();
  if (chosen.cut) {
    const base::Timestamp now = job.loop().wall_now();
    told.cut_age_ms =
        base::Milliseconds64(now - std::clamp(chosen.cut->time, base::Timestamp(0), now));
  }
  if (!chosen.matters || chosen.held_back.empty()) return;
  job.remark(word::kTransaction, "cluster " + told.cluster_id,
             (chosen.cut ? "its cut is older than its backup: "
                         : "a restore can tear its transactions, and part them from their offsets, "
                           "since it ends at no cut: ") +
                 chosen.held_back);
}

rt::Task<> look_at_cut(Job* job, const wire::TierBackup* backup) {
  if (const auto chosen = co_await choose_cut(job, backup)) {
    report_cut(*job, *chosen);
  } else {
    job->remark(word::kNotRead, "the cut of cluster " + backup->cluster_id, chosen.error());
  }
}

void report_omitted_txn_topics(Job& job, const wire::Cut& cut, const wire::TierBackup& backup) {
  std::map<base::TopicId, std::int32_t> ties;
  for (const wire::Cut::Topic& topic : cut.topics) {
    if (topic.tie >= 0) ties[topic.topic_id] = topic.tie;
  }
  std::set<std::int32_t> restored;
  for (const auto& topic : backup.topics) {
    if (ties.contains(topic.topic_id) && job.is_about(topic.name))
      restored.insert(ties[topic.topic_id]);
  }
  for (const auto& topic : backup.topics) {
    const auto tie = ties.find(topic.topic_id);
    if (tie == ties.end() || !restored.contains(tie->second) || job.is_about(topic.name)) continue;
    job.remark(word::kTransaction, "topic " + topic.name.value(),
               "--topic leaves it out, and the restored transactions are whole only with it");
  }
}

}  // namespace moldau::backup
