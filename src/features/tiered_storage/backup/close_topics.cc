#include "backup/close_topics.h"

#include <string>
#include <vector>

#include "backup/tiered.h"
#include "base/result.h"
#include "metadata/deletion_debts.h"
#include "tier/names.h"
#include "tiering/debts.h"

namespace moldau::backup {
namespace {

struct TopicClosing {
  rt::Task<objects::Result<void>> close_partition(base::TopicId topic, std::string prefix) const;
  rt::Task<Outcome<void>> close(base::TopicId topic) const;
  rt::Task<> close_nth(std::size_t index);

  Job* job = nullptr;
  std::vector<metadata::DeletedTopicNote> topics;
  bool failed = false;  // the store would take its time for each topic
};

rt::Task<objects::Result<void>> TopicClosing::close_partition(base::TopicId topic,
                                                              std::string prefix) const {
  const tiering::Archive archive = job->archive(prefix);
  tiering::Stored stored = CO_TRY(co_await archive.load());
  if (!stored.version || stored.manifest.state != tier::State::kLive)
    co_return objects::Result<void>();
  // Brokers take a deleted manifest as proof that the store has had this note.
  CO_TRY(co_await tiering::note_deletion(job->store(), job->node()->cluster_id(), topic,
                                         job->limit()));
  CO_TRY(co_await archive.close(std::move(stored)));
  co_return objects::Result<void>();
}

rt::Task<Outcome<void>> TopicClosing::close(base::TopicId topic) const {
  const std::string folder = tier::topic_prefix(job->node()->cluster_id(), topic);
  const objects::Page all = CO_TRY(co_await job->list(folder));
  if (all.folders.empty()) co_return Outcome<void>();
  // Most topics were erased long ago, and everybody goes through the folders in this order.
  const tiering::Archive last = job->archive(all.folders.back());
  const auto stored = co_await last.load();
  if (stored && stored->manifest.state == tier::State::kDeleted) co_return Outcome<void>();
  for (const std::string& prefix : all.folders) {
    const auto closed = co_await close_partition(topic, prefix);
    // Nobody serves from a damaged manifest.
    if (!closed && !closed.error().is_damage) co_return std::unexpected(closed.error().message);
  }
  co_return Outcome<void>();
}

rt::Task<> TopicClosing::close_nth(std::size_t index) {
  const base::TopicId topic = topics[index].id;
  if (failed || job->node()->image()->topic(topic) != nullptr) co_return;
  const base::Instant deadline = job->loop().now() + job->patience();
  Outcome<void> closed = co_await close(topic);
  while (!closed && co_await job->pause(deadline)) closed = co_await close(topic);
  job->step();
  if (closed) co_return;
  failed = true;
  job->alarm(word::kStore, "topic " + topics[index].name,
             "it is deleted, but its manifests may not say so: " + closed.error() +
                 "; run the command again");
}

}  // namespace

rt::Task<> close_deleted_topics(Job* job, broker::ImagePtr image) {
  TopicClosing closing{.job = job, .topics = metadata::deleted_topic_notes(*image)};
  job->begin_phase("closing deleted topics", closing.topics.size());
  co_await for_each_index(job, closing.topics.size(), kStoreCallsAtOnce, &closing,
                          &TopicClosing::close_nth);
}

}  // namespace moldau::backup
