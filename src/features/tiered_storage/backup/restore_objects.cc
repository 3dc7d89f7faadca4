// This step of a restore names the objects that the new manifests need and the store lacks.
// Where the old cluster's folder has such an object again, it copies that.
#include <utility>
#include <vector>

#include <fmt/core.h>

#include "backup/object_walk.h"
#include "backup/restore.h"
#include "backup/restore_orphans.h"
#include "backup/shortfall.h"
#include "base/result.h"
#include "tier/names.h"
#include "tiering/orphans.h"

namespace moldau::backup {
namespace {

class Completion {
 public:
  Completion(Job* job, std::string name, base::TopicIdPartition old, base::TopicId made)
      : job_(job),
        name_(std::move(name)),
        from_(job->archive(tier::partition_prefix(job->request().from, old))),
        to_(job->archive(tier::partition_prefix(job->node()->cluster_id(), {made, old.partition}))),
        sizes_(job) {}

  // Below that offset lies what was restored.
  rt::Task<objects::Result<void>> run(base::Offset end);

 private:
  [[nodiscard]] std::string lack(const tier::ObjectId& id, base::Offset end,
                                 std::string_view suffix) const;
  rt::Task<objects::Result<std::vector<tier::Segment>>> complete_page(tier::PageRef ref);
  rt::Task<objects::Result<void>> complete_object(tier::Segment segment, std::string_view suffix);
  rt::Task<objects::Result<void>> tell_orphans();

  Job* job_;
  std::string name_;
  tiering::Archive from_;
  tiering::Archive to_;
  ListedSizes sizes_;
  tier::Manifest old_;
};

std::string Completion::lack(const tier::ObjectId& id, base::Offset end,
                             std::string_view suffix) const {
  return fmt::format(
      "offsets {} to {}: the store has lost {}. Put it back and run the restore again. {}",
      id.base.value(), end.value() - 1, tier::object_key(from_.prefix(), id, suffix),
      how_to_give_up(name_, id.base));
}

// Yields its segments, if it can be had.
rt::Task<objects::Result<std::vector<tier::Segment>>> Completion::complete_page(tier::PageRef ref) {
  if (!CO_TRY(co_await is_in_use(&to_, ref.id))) co_return {};
  tier::PageRef source = ref;
  for (const tier::PageRef& one : old_.pages) {
    if (one.id.nonce == ref.id.nonce) source.id = one.id;
  }
  auto read = co_await from_.read_page(source);
  if (!read && tiering::is_loss(read.error())) {
    job_->alarm(word::kMissing, name_, lack(source.id, ref.end, tier::kPageSuffix));
    co_return {};
  }
  tier::Page page = CO_TRY(std::move(read));
  if (!ref.id.home.empty()) co_return co_await segments_of_page(&to_, ref);
  for (tier::Segment& segment : page.segments) segment.id.home.clear();
  CO_TRY(co_await objects::put_bytes(job_->store(),
                                     tier::object_key(to_.prefix(), ref.id, tier::kPageSuffix),
                                     tier::encode(page), job_->limit()));
  co_return co_await segments_of_page(&to_, ref);
}

rt::Task<objects::Result<void>> Completion::complete_object(tier::Segment segment,
                                                            std::string_view suffix) {
  const std::string key = tier::object_key(to_.prefix(), segment.id, suffix);
  if (CO_TRY(co_await sizes_.of(key))) co_return {};
  if (!CO_TRY(co_await is_in_use(&to_, segment.id))) co_return {};
  tier::ObjectId source = segment.id;
  // What was taken over has a home, and is read where it lies.
  if (source.home.empty()) {
    const auto old = (co_await from_.segment_at(&old_, source.base)).value_or(std::nullopt);
    if (old && old->id.nonce == source.nonce) source = old->id;
    auto copied = co_await job_->store()->copy(tier::object_key(from_.prefix(), source, suffix),
                                               key, job_->limit());
    if (copied || copied.error().kind != objects::Error::Kind::kAbsent) co_return copied;
  }
  if (suffix == tier::kBatchesSuffix || segment.has_aborted) {
    job_->alarm(word::kMissing, name_, lack(source, segment.end(), suffix));
  } else {
    job_->remark(word::kNote, name_,
                 "the store has lost " + tier::object_key(from_.prefix(), source, suffix) +
                     ", which consumers do not need");
  }
  co_return {};
}

rt::Task<objects::Result<void>> Completion::tell_orphans() {
  if (tier::is_rescue_folder(job_->request().from)) co_return {};
  const auto keys = co_await from_.list_orphans(old_);
  if (!keys && !tiering::is_loss(keys.error())) co_return std::unexpected(keys.error());
  if (keys && tiering::segments_among(*keys).empty()) co_return {};
  job_->remark(word::kOrphaned, name_,
               from_.prefix() + " may have records that its manifest does not name; " +
                   how_to_restore_orphans(job_->request().from));
  co_return {};
}

rt::Task<objects::Result<void>> Completion::run(base::Offset end) {
  old_ = CO_TRY(co_await from_.load()).manifest;
  CO_TRY(co_await tell_orphans());
  const tier::Manifest made = CO_TRY(co_await to_.load()).manifest;
  for (std::size_t part = 0; part < parts_of(made); ++part) {
    auto read = co_await segments_of_part(&to_, &made, part);
    if (!read && tiering::is_loss(read.error())) read = co_await complete_page(made.pages.at(part));
    const std::vector<tier::Segment> segments = CO_TRY(std::move(read));
    for (const tier::Segment& segment : segments) {
      if (segment.id.base >= end) co_return {};
      if (segment.inline_index.empty()) {
        CO_TRY(co_await complete_object(segment, tier::kIndexSuffix));
      }
      CO_TRY(co_await complete_object(segment, tier::kBatchesSuffix));
    }
  }
  co_return {};
}

struct Completions {
  rt::Task<> complete_nth(std::size_t index);

  Job* job = nullptr;
  const RestoredTopics* topics = nullptr;
  std::vector<base::TopicIdPartition> partitions;  // of the old cluster
};

rt::Task<> Completions::complete_nth(std::size_t index) {
  const base::TopicIdPartition old = partitions[index];
  const RestoredTopic& topic = topics->at(old.topic_id);
  const auto place = static_cast<std::size_t>(old.partition.value());
  const std::string name = partition_text(topic.name, place);
  Completion completion(job, name, old, topic.id);
  const auto done = co_await completion.run(topic.partitions[place].end_offset);
  job->step();
  if (done) co_return;
  job->alarm(word::kNotRead, name,
             "it may lack objects: " + done.error().message + "; run the restore again");
}

}  // namespace

rt::Task<> restore_missing_objects(Job* job, const RestoredTopics* topics) {
  Completions all{.job = job, .topics = topics};
  for (const auto& [old_id, topic] : *topics) {
    for (std::size_t i = 0; i < topic.partitions.size(); ++i) {
      all.partitions.push_back({old_id, base::PartitionIndex(static_cast<std::int32_t>(i))});
    }
  }
  job->begin_phase("looking for missing objects", all.partitions.size());
  co_await for_each_index(job, all.partitions.size(), kStoreCallsAtOnce, &all,
                          &Completions::complete_nth);
}

}  // namespace moldau::backup
