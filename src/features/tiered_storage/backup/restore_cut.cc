#include "backup/restore_cut.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <ranges>
#include <set>
#include <utility>
#include <vector>

#include <fmt/core.h>

#include "backup/cut_plan.h"
#include "backup/restore_losses.h"
#include "base/planted.h"
#include "base/result.h"
#include "rt/work.h"

namespace moldau::backup {
namespace {

// An upload begins within moldau.tier.sync.ms. It gets four times as long to end, but at most this.
constexpr base::Milliseconds64 kUploadTimeMax = std::chrono::seconds(15);

struct StoredEnds {
  // Adds the ends of these partitions.
  rt::Task<Outcome<void>> read(const Ends* wanted);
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

rt::Task<Outcome<void>> StoredEnds::read(const Ends* wanted) {
  asked.clear();
  for (const auto& [id, end] : *wanted) {
    if (!ends.contains(id)) asked.push_back(id);
  }
  co_await for_each_index(job, asked.size(), kStoreCallsAtOnce, this, &StoredEnds::read_nth);
  if (job->stopped()) co_return std::unexpected("the job was stopped");
  co_return outcome;
}

// `overdue` has the partitions that lacked records for longer than the usual lag.
void tell_uncopied(Job& job, const OldCluster& old, const Ends& ends, const Ends& overdue) {
  for (const StoredTopic& stored : old.topics) {
    for (const auto& [place, end] : stored.ends) {
      const base::TopicIdPartition id{stored.topic.id,
                                      base::PartitionIndex(static_cast<std::int32_t>(place))};
      const auto had = ends.find(id);
      if (had == ends.end() || had->second <= end) continue;
      const std::string name = partition_text(stored.topic.name, place);
      const std::string lack =
          fmt::format("it lacks the offsets {} to {}, which its cluster had at the last backup",
                      end.value(), had->second.value() - 1);
      if (overdue.contains(id)) {
        name_loss(job, word::kBehind, name,
                  lack +
                      ". Its uploads had been held up for longer than moldau.tier.sync.ms. If that "
                      "cluster can still start, run `moldau tier sync` there");
      } else {
        job.remark(word::kBehind, name, lack + " and has not copied");
      }
    }
  }
}

bool has_tiered_offsets(const OldCluster& old) {
  std::set<base::TopicId> tiered;
  for (const StoredTopic& stored : old.topics) {
    if (stored.topic.tiered) tiered.insert(stored.topic.id);
  }
  for (const wire::TierGroups::Group& group : old.groups) {
    for (const wire::TierGroups::Topic& topic : group.topics) {
      const auto has_read = [](const auto& one) { return one.offset > base::Offset(0); };
      if (tiered.contains(topic.topic_id) && std::ranges::any_of(topic.partitions, has_read)) {
        return true;
      }
    }
  }
  return false;
}

void tell_offsets(Job& job, const OldCluster& old, base::Timestamp time, const Ends& lacking) {
  if (!has_tiered_offsets(old)) return;
  const std::int64_t seconds = (old.backup.time - std::max(time, base::Timestamp(0))) / 1000;
  if (!lacking.empty()) {
    const base::TopicIdPartition id = lacking.begin()->first;
    const auto topic =
        std::ranges::find(old.backup.topics, id.topic_id, &wire::TierBackup::Topic::topic_id);
    name_loss(
        job, word::kBehind, "offsets",
        fmt::format("even those of the oldest backup, {} s before the last, may be newer than "
                    "the restored records of {}-{}. Reset each group that writes to such a "
                    "partition to an earlier time, or it skips work",
                    seconds, topic->name.view(), id.partition.value()));
  } else if (time != old.backup.time) {
    job.remark(word::kNote, "offsets",
               fmt::format("they are from {} s before the last backup, since the store lacks newer "
                           "records. Groups repeat their work since then",
                           seconds));
  }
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
    CO_TRY(co_await stored.read(&needs));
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

rt::Task<Outcome<void>> choose_offsets(Job* job, OldCluster* old, BackupFolder* backups,
                                       NewestBackup newest) {
  job->begin_phase("choosing the groups' offsets");
  // What the partitions had at `backup`, or more.
  Ends ends = co_await rt::run_work(job->loop(), [old] { return unknown_ends(old->backup); });
  if (base::planted(base::PlantedBug::kRestoredOffsetsAhead)) ends.clear();
  StoredEnds stored{.job = job, .cluster_id = job->request().from};
  CO_TRY(co_await stored.read(&ends));
  const Ends restored = old->cut ? ends_at(*old->cut, stored.ends) : stored.ends;
  const base::Milliseconds64 sync = std::min<base::Milliseconds64>(
      old->backup.sync_ms.count() > 0 ? old->backup.sync_ms : job->result().sync_ms,
      std::chrono::years(1));
  const base::Timestamp due =
      old->backup.time - (sync + std::min(4 * sync, kUploadTimeMax)).count();
  Ends last;
  Ends overdue;
  std::optional<wire::Cut> cut;
  const wire::TierBackup* backup = &old->backup;
  for (;;) {
    cut = co_await rt::run_work(job->loop(), [backup] { return own_cut_of(*backup); });
    if (cut) {
      ends = ends_at(*cut, std::move(ends));
      if (last.empty()) last = ends;
      if (backup->time < due) overdue.merge(unmet(ends_of(*cut), stored.ends));
    }
    if (unmet(ends, restored).empty()) break;
    NewestBackup older = CO_TRY(co_await backups->newest(newest.life, newest.number));
    if (!older.backup) break;
    newest.number = older.number;
    backup = &newest.backup.emplace(std::move(*older.backup));
  }
  std::erase_if(last, [](const auto& one) { return one.second == base::Offset(INT64_MAX); });
  tell_uncopied(*job, *old, last, overdue);
  old->groups = co_await rt::run_work(job->loop(), [old, backup, &cut] {
    Groups groups = groups_in(old->backup);
    if (backup != &old->backup) lower_offsets(groups, groups_in(*backup));
    // Releases before 0.22.0 have read the offsets after the cut.
    if (cut) lower_offsets(groups, *cut);
    if (!old->cut) return groups;
    lower_offsets(groups, *old->cut);
    set_offsets_to_cut(groups, *old->cut);
    return groups;
  });
  tell_offsets(*job, *old, backup->time, unmet(std::move(ends), restored));
  co_return Outcome<void>();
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
  const auto command = static_cast<wire::TierCommand>(job.request().command);
  const std::string subject = "cluster " + told.cluster_id;
  const std::string torn =
      "a restore can tear its transactions, and part them from their offsets, since it ends at no "
      "cut: " +
      chosen.held_back;
  if (chosen.cut) {
    job.remark(word::kTransaction, subject,
               "its cut is older than its backup: " + chosen.held_back);
  } else if (command == wire::TierCommand::kRestore && !job.request().latest) {
    name_loss(job, word::kTransaction, subject, torn);
  } else if (command == wire::TierCommand::kStatus) {
    job.alarm(word::kTransaction, subject, torn);
  } else {
    job.remark(word::kTransaction, subject, torn);
  }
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
