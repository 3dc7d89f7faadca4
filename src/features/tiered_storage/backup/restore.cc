#include "backup/restore.h"

#include <algorithm>
#include <utility>

#include "apis/forward.h"
#include "backup/backup_file.h"
#include "backup/check_debts.h"
#include "backup/restore_losses.h"
#include "backup/restore_orphans.h"
#include "backup/take_over.h"
#include "backup/tiered.h"
#include "base/result.h"
#include "base/text.h"

namespace moldau::backup {
namespace {

constexpr std::size_t kUnguardedTopicsNamed = 5;

std::string why_nothing_follows(const OldCluster& old) {
  std::string text =
      "without the old ACLs the records might be open to clients that could not read them before. "
      "--topic NAME --accept-loss restores a topic all the same";
  for (std::size_t i = 0; i < std::min(old.topics.size(), kUnguardedTopicsNamed); ++i) {
    text += (i == 0 ? "; the store has " : ", ") + old.topics[i].topic.name.value();
  }
  if (old.topics.size() <= kUnguardedTopicsNamed) return text;
  return text + " and " + std::to_string(old.topics.size() - kUnguardedTopicsNamed) + " more";
}

void tell_rescued_schemas(Job& job, const RestoredTopics& topics) {
  for (const auto& [id, topic] : topics) {
    if (!topic.name.view().starts_with("_schemas.rescued-")) continue;
    job.remark(word::kNote, "topic " + topic.name.value(),
               "the registry does not read it. Run `moldau schema import " + topic.name.value() +
                   "`, so that records with its ids can be decoded");
  }
}

// After a take-over only this cluster's backup leads to the topics, and its timer would leave the
// restored offsets out of the store for minutes.
rt::Task<> back_up_restored(Job* job, BackupWriter* writer) {
  if (!has_tiered_topic(*job->node()->image(), job->node()->publisher().layers())) co_return;
  job->begin_phase("backing up what was restored");
  const auto silent = co_await writer->write(job->limit());
  if (silent && silent->empty()) co_return;
  job->remark(word::kNote, "backup",
              "this cluster's own backup may lack what was restored, so run `moldau tier sync`: " +
                  (silent ? "a group coordinator does not respond" : silent.error()));
}

}  // namespace

rt::Task<std::vector<wire::ChangeLinksResponse::Result>> change_cluster(
    Job* job, std::vector<wire::ChangeLinksRequest::Change> changes) {
  const wire::ChangeLinksRequest request{.changes = std::move(changes)};
  const base::Instant deadline = job->loop().now() + job->patience();
  for (;;) {
    auto response =
        co_await job->node()->controller_channel().call<wire::ChangeLinksResponse>(request);
    if (response && response->results.size() == request.changes.size()) {
      co_await broker::catch_up(job->node());
      for (auto& result : response->results) {
        if (result.error_message.empty()) result.error_message = wire::to_string(result.error_code);
      }
      co_return std::move(response->results);
    }
    const wire::ErrorCode error = response ? response->error_code : wire::ErrorCode::kNotController;
    if (error == wire::ErrorCode::kNotController && co_await job->pause(deadline)) continue;
    const wire::ChangeLinksResponse::Result failed{
        .error_code =
            error == wire::ErrorCode::kNone ? wire::ErrorCode::kUnknownServerError : error,
        .error_message = "the controller has not confirmed it: " +
                         (response ? wire::to_string(error) : response.error().message)};
    co_return std::vector(request.changes.size(), failed);
  }
}

rt::Task<Outcome<void>> restore_cluster(Job* job, BackupWriter* writer) {
  CO_TRY(co_await check_store(job->node(), job->limit()));
  CO_TRY(co_await gather_orphans(job));
  const std::optional<OldCluster> found = CO_TRY(co_await read_old_cluster(job));
  if (!found) co_return co_await list_clusters(job);
  const OldCluster* old = &*found;
  const wire::ManageTierRequest& request = job->request();
  for (const base::TopicName& name : request.topics) {
    const auto has_name = [&](const StoredTopic& one) { return one.topic.name == name; };
    if (std::ranges::any_of(old->topics, has_name)) continue;
    job->alarm(word::kNotRestored, "topic " + name.value(), "the store has no such topic to give");
  }
  const bool whole = request.topics.empty();
  if (!whole) co_await check_topic_acls(job, old);
  if (!co_await check_losses(job, old)) co_return Outcome<void>();
  if (request.take_over && !request.force) CO_TRY(co_await check_owner_is_gone(job, old));
  if (job->stopped()) co_return Outcome<void>();
  job->audit("began to restore cluster " + request.from +
             (request.take_over ? ", taking over its objects" : ", copying its objects"));
  if (whole) co_await restore_settings(job, &old->backup);
  if (whole && !co_await restore_access(job, old)) {
    if (job->stopped()) co_return Outcome<void>();
    job->alarm(word::kNotRestored, "topics, users, quotas, offsets and links",
               why_nothing_follows(*old));
    job->audit("gave up the restore of cluster " + request.from + " for lack of its ACLs");
    co_return Outcome<void>();
  }
  if (!whole && !co_await restore_topic_acls(job, old)) co_return Outcome<void>();
  const RestoredTopics topics = CO_TRY(co_await restore_topics(job, old));
  if (!job->stopped()) co_await restore_missing_objects(job, &topics);
  tell_rescued_schemas(*job, topics);
  if (was_held(old->backup)) {
    job->remark(word::kNote, "cluster " + request.from,
                "its deletions were on hold, so records that it trimmed meanwhile may be back. "
                "Trim them again");
  }
  if (!job->stopped()) co_await restore_offsets(job, old, &topics);
  if (whole && !job->stopped()) co_await restore_links(job, &old->backup);
  if (whole && request.take_over && !job->stopped()) co_await report_debts_of(job, old);
  if (whole && !job->stopped()) co_await restore_last_acls(job, &old->backup);
  if (!job->stopped()) co_await back_up_restored(job, writer);
  if (job->stopped()) co_return Outcome<void>();
  job->audit("ended the restore of cluster " + request.from + ", with " +
             base::counted(topics.size(), "topic"));
  co_return Outcome<void>();
}

}  // namespace moldau::backup
