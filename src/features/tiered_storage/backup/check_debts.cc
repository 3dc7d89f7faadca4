#include "backup/check_debts.h"

#include <map>
#include <set>

#include <fmt/core.h>

#include "backup/copies.h"
#include "backup/tiered.h"
#include "base/result.h"
#include "metadata/deletion_debts.h"
#include "tier/names.h"
#include "tiering/debts.h"

namespace moldau::backup {
namespace {

// A topic of which the store should have no record.
struct Debtor {
  std::string folder;
  std::string subject;
  std::string text;
};

struct DebtCheck {
  rt::Task<Outcome<bool>> has_records(std::string folder) const;
  rt::Task<> check_nth(std::size_t index);

  Job* job = nullptr;
  std::vector<Debtor> debtors;
};

rt::Task<Outcome<bool>> DebtCheck::has_records(std::string folder) const {
  const objects::Page all = CO_TRY(co_await job->list(folder));
  for (const std::string& prefix : all.folders) {
    const tiering::Archive archive = job->archive(prefix);
    if (CO_TRY(outcome_of(co_await tiering::has_records(&archive, job->store(), job->limit())))) {
      co_return true;
    }
  }
  co_return false;
}

rt::Task<> DebtCheck::check_nth(std::size_t index) {
  const Debtor& debtor = debtors[index];
  const Outcome<bool> owes = co_await has_records(debtor.folder);
  job->step();
  if (!owes) {
    job->alarm(word::kNotRead, debtor.subject, "its deletion was not checked: " + owes.error());
  } else if (*owes) {
    job->remark(word::kOwed, debtor.subject, debtor.text);
  }
}

// The topics that the metadata or the store has as deleted, by id, with a name for each.
rt::Task<Outcome<std::map<std::string, std::string>>> noted_deletions(Job* job) {
  std::map<std::string, std::string> names;
  for (const auto& note : metadata::deleted_topic_notes(*job->node()->image())) {
    if (job->is_about(base::TopicName(note.name))) names[note.id.to_string()] = note.name;
  }
  if (!job->request().topics.empty()) co_return names;
  const auto noted = CO_TRY(co_await job->deleted_topics(job->node()->cluster_id()));
  for (const base::TopicId& id : noted) names.try_emplace(id.to_string(), id.to_string());
  co_return names;
}

std::string debt_of_untiered(const metadata::Image& image, const metadata::Topic& topic) {
  if (metadata::tier_switches(image, topic.id)) return std::string(tiering::kRemovedTierDebt);
  return "it is not tiered, and the store has records of it: an older release has turned its tier "
         "off, or the cluster has gone back to older metadata. A restore of the earlier life into "
         "another cluster brings back what was written since. The brokers delete them only while "
         "the topic has remote.log.delete.on.disable=true";
}

// Rescued records may be the last copy of acknowledged ones, so no broker deletes them.
rt::Task<Outcome<void>> add_rescued(Job* job, std::string rescued, std::vector<Debtor>* debtors) {
  const objects::Page all = CO_TRY(co_await job->list(tier::cluster_prefix(rescued)));
  for (const std::string& folder : all.folders) {
    const auto stored = co_await job->archive(folder + "0/").load();
    const std::string name = stored && stored->version ? stored->manifest.topic.value() : folder;
    // The name of a rescued topic is that of its source with one suffix.
    if (!job->is_about(base::TopicName(name.substr(0, name.rfind('.'))))) continue;
    debtors->emplace_back(
        folder, name,
        fmt::format(
            "no deletion in their topic reaches these rescued records. `moldau tier restore --from "
            "{0}` brings them back, and after that `moldau tier remove {0}` deletes them",
            rescued));
  }
  co_return Outcome<void>();
}

}  // namespace

rt::Task<Outcome<void>> check_debts(Job* job) {
  const broker::ImagePtr image = job->node()->image();
  const Goals partitions = tiered_partitions(*job);
  std::set<base::TopicId> tiered;
  for (const auto& [id, goal] : partitions) tiered.insert(id.topic_id);
  const PartitionReports reports =
      co_await ask_leaders(job->node(), std::vector(tiered.begin(), tiered.end()), false);
  for (const auto& [id, goal] : partitions) {
    const auto told = reports.find(id);
    if (told == reports.end() || told->second.owed.empty()) continue;
    job->remark(word::kOwed, goal.name, told->second.owed);
  }
  const auto deleted = CO_TRY(co_await noted_deletions(job));
  const std::string prefix = tier::cluster_prefix(job->node()->cluster_id());
  const objects::Page all = CO_TRY(co_await job->list(prefix));
  DebtCheck check{.job = job};
  for (const std::string& folder : all.folders) {
    const auto id = base::Uuid::parse(folder_name(folder));
    if (!id || tiered.contains(base::TopicId(*id))) continue;
    const metadata::Topic* topic = image->topic(base::TopicId(*id));
    const auto name = deleted.find(id->to_string());
    if (topic != nullptr && job->is_about(topic->name)) {
      check.debtors.emplace_back(folder, "topic " + topic->name.value(),
                                 debt_of_untiered(*image, *topic));
    } else if (topic == nullptr && name != deleted.end()) {
      check.debtors.emplace_back(folder, "topic " + name->second,
                                 "it is deleted, and the brokers have yet to empty " + folder);
    }
  }
  const std::set<std::string> rescued = CO_TRY(outcome_of(
      co_await tiering::rescue_folders(job->store(), job->node()->cluster_id(), job->limit())));
  for (const std::string& one : rescued) CO_TRY(co_await add_rescued(job, one, &check.debtors));
  job->begin_phase("checking deletions", check.debtors.size());
  co_await for_each_index(job, check.debtors.size(), kStoreCallsAtOnce, &check,
                          &DebtCheck::check_nth);
  co_return Outcome<void>();
}

rt::Task<> report_debts_of(Job* job, const OldCluster* old) {
  std::set<base::TopicId> deleted(old->backup.deleted_topics.begin(),
                                  old->backup.deleted_topics.end());
  auto notes = co_await job->deleted_topics(job->request().from);
  if (!notes) {
    job->remark(word::kNotRead, "deleted topics", notes.error());
    co_return;
  }
  deleted.merge(*notes);
  for (const StoredTopic& stored : old->topics) {
    deleted.erase(stored.topic.id);
    if (!stored.topic.tiered && stored.switches > 0) deleted.insert(stored.topic.id);
  }
  DebtCheck check{.job = job};
  for (const base::TopicId& id : deleted) {
    const std::string folder = tier::topic_prefix(job->request().from, id);
    check.debtors.emplace_back(folder, folder,
                               "the old cluster has deleted that topic or its tier, and has not "
                               "emptied this folder. No broker of this cluster will. Unless "
                               "another life has the topic, `moldau tier remove " +
                                   job->request().from + " --topic " + id.to_string() +
                                   "` shows what is left");
  }
  job->begin_phase("checking deletions", check.debtors.size());
  co_await for_each_index(job, check.debtors.size(), kStoreCallsAtOnce, &check,
                          &DebtCheck::check_nth);
}

}  // namespace moldau::backup
