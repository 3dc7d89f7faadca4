#include "backup/adopt.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "backup/object_walk.h"
#include "base/result.h"
#include "tier/names.h"
#include "tiering/debts.h"

namespace moldau::backup {
namespace {

// A cluster that is alive replaces its manifest, and deletes objects, while they are adopted.
constexpr int kAdoptionAttemptsMax = 10;

struct ObjectCopy {
  tier::ObjectId id;
  std::string from;
  std::string to;
  std::uint64_t bytes = 0;
};

class Adopter {
 public:
  Adopter(Job* job, Adoption terms)
      : job_(job),
        terms_(std::move(terms)),
        from_(job->archive(terms_.from)),
        to_(job->archive(terms_.to)) {}

  rt::Task<objects::Result<tier::Manifest>> attempt();

 private:
  rt::Task<objects::Result<tier::Manifest>> take_over(tiering::Stored old);
  rt::Task<objects::Result<void>> check_present(tier::Manifest manifest);
  rt::Task<objects::Result<tier::Manifest>> copy(tier::Manifest manifest);
  rt::Task<objects::Result<void>> copy_segments(std::vector<tier::Segment> segments,
                                                ListedSizes* present, tier::Manifest* into);
  rt::Task<> copy_nth(std::size_t index);
  rt::Task<objects::Result<void>> do_without(tier::ObjectId id, objects::Error error);
  rt::Task<objects::Result<void>> name_lost_page(tier::PageRef lost, tier::Manifest* into);

  Job* job_;
  Adoption terms_;
  tiering::Archive from_;
  tiering::Archive to_;
  std::vector<ObjectCopy> copies_;
  std::optional<objects::Error> failure_;  // of a copy
};

rt::Task<objects::Result<void>> Adopter::check_present(tier::Manifest manifest) {
  ListedSizes present(job_);
  for (std::size_t part = 0; part < parts_of(manifest); ++part) {
    const auto segments = CO_TRY(co_await segments_of_part(&from_, &manifest, part));
    for (const tier::Segment& segment : segments) {
      const std::string key = tier::object_key(terms_.from, segment.id, tier::kBatchesSuffix);
      if (CO_TRY(co_await present.of(key))) continue;
      co_return tiering::refusal(key + " is gone: an earlier restore had taken it over");
    }
  }
  co_return objects::Result<void>();
}

rt::Task<objects::Result<tier::Manifest>> Adopter::take_over(tiering::Stored old) {
  const std::string& own = job_->node()->cluster_id();
  const bool taken = old.manifest.state == tier::State::kTakenOver;
  if (taken && old.manifest.heir != own) {
    co_return tiering::refusal("cluster " + old.manifest.heir +
                               " has taken it over: restore from that cluster");
  }
  if (!taken) {
    old.manifest.state = tier::State::kTakenOver;
    old.manifest.heir = own;
    old = CO_TRY(co_await from_.commit(std::move(old)));
  }
  tier::set_homes(old.manifest, terms_.from);
  // An earlier topic of this cluster has owned them, and may have deleted some.
  if (taken && !terms_.resumes) CO_TRY(co_await check_present(old.manifest));
  CO_TRY(co_await to_.note_inheritance(terms_.from));
  job_->step(old.manifest.bytes());
  co_return std::move(old.manifest);
}

// A restore goes on without an object that is lost. The new manifest names it all the same, so
// that readers get an error there, and a later run can copy it.
rt::Task<objects::Result<void>> Adopter::do_without(tier::ObjectId id, objects::Error error) {
  if (terms_.end || !tiering::is_loss(error)) co_return std::unexpected(std::move(error));
  if (!CO_TRY(co_await is_in_use(&from_, std::move(id)))) {
    co_return std::unexpected(std::move(error));
  }
  co_return objects::Result<void>();
}

rt::Task<objects::Result<void>> Adopter::name_lost_page(tier::PageRef lost, tier::Manifest* into) {
  // Only pages can come before a page.
  if (!into->segments.empty()) {
    const tier::Page page{.segments = std::exchange(into->segments, {})};
    into->pages.push_back(CO_TRY(co_await to_.write_page(page, lost.id.writer)));
  }
  lost.id.home.clear();
  into->pages.push_back(std::move(lost));
  co_return objects::Result<void>();
}

rt::Task<> Adopter::copy_nth(std::size_t index) {
  if (failure_ || !co_await job_->transfers().acquire(1, job_->limit().token)) co_return;
  const ObjectCopy& one = copies_[index];
  auto copied = co_await job_->store()->copy(one.from, one.to, job_->limit());
  job_->transfers().release(1);
  if (!copied) copied = co_await do_without(one.id, copied.error());
  if (!copied) {
    failure_ = std::move(copied.error());
  } else if (one.to.ends_with(tier::kBatchesSuffix)) {
    job_->step(one.bytes);
  }
}

rt::Task<objects::Result<void>> Adopter::copy_segments(std::vector<tier::Segment> segments,
                                                       ListedSizes* present, tier::Manifest* into) {
  copies_.clear();
  for (tier::Segment& segment : segments) {
    const tier::ObjectId old = segment.id;
    segment.id.home.clear();
    for (const auto suffix : {tier::kIndexSuffix, tier::kBatchesSuffix}) {
      if (suffix == tier::kIndexSuffix && !segment.inline_index.empty()) continue;
      ObjectCopy one{.id = old,
                     .from = tier::object_key(terms_.to, old, suffix),
                     .to = tier::object_key(terms_.to, segment.id, suffix),
                     .bytes = suffix == tier::kIndexSuffix ? segment.index_bytes : segment.bytes()};
      const std::optional<std::uint64_t> there = CO_TRY(co_await present->of(one.to));
      if (there != one.bytes) {
        copies_.push_back(std::move(one));
      } else if (suffix == tier::kBatchesSuffix) {
        job_->step(one.bytes);
      }
    }
    into->segments.push_back(std::move(segment));
  }
  failure_.reset();
  co_await for_each_index(job_, copies_.size(), kStoreCallsAtOnce, this, &Adopter::copy_nth);
  if (failure_) co_return std::unexpected(*failure_);
  if (job_->stopped()) co_return tiering::refusal("the job was stopped");
  co_return objects::Result<void>();
}

rt::Task<objects::Result<tier::Manifest>> Adopter::copy(tier::Manifest manifest) {
  tier::set_homes(manifest, terms_.from);
  manifest.garbage.clear();
  const base::LeaderEpoch writer = std::max(manifest.highest_epoch(), base::LeaderEpoch(0));
  if (terms_.end) {
    const base::Offset end = *terms_.end;
    if (manifest.start > end || manifest.end < end) {
      co_return tiering::refusal("the store does not have its records up to offset " +
                                 std::to_string(end.value()) + " any more");
    }
    manifest = CO_TRY(co_await to_.cut(std::move(manifest),
                                       {.end = end, .writer = writer, .inside_batch = true}));
    manifest.start = std::max(manifest.start, terms_.start);
  }
  tier::Manifest made = manifest;
  made.pages.clear();
  made.segments.clear();
  ListedSizes present(job_);
  for (std::size_t part = 0; part < parts_of(manifest); ++part) {
    auto segments = co_await segments_of_part(&to_, &manifest, part);
    if (!segments) {
      CO_TRY(co_await do_without(manifest.pages.at(part).id, segments.error()));
      CO_TRY(co_await name_lost_page(manifest.pages.at(part), &made));
      continue;
    }
    CO_TRY(co_await copy_segments(std::move(*segments), &present, &made));
    CO_TRY(co_await to_.seal_pages(&made, writer));
  }
  co_return made;
}

rt::Task<objects::Result<tier::Manifest>> Adopter::attempt() {
  tiering::Stored made = CO_TRY(co_await to_.load());
  if (made.manifest.state != tier::State::kLive) {
    co_return tiering::refusal("the new topic was deleted meanwhile");
  }
  tiering::Stored old = CO_TRY(co_await from_.load());
  if (terms_.was_off && (old.manifest.state == tier::State::kOff ||
                         tiering::is_of_removed_tier(old.manifest, terms_.switches))) {
    old = {};
  }
  // The old cluster may have gone on since an earlier run has made it.
  const bool outdated = !terms_.end && old.version && old.manifest.end != made.manifest.end &&
                        made.manifest.leader_epoch == base::kNoLeaderEpoch;
  if (made.version && !outdated) {
    job_->step(made.manifest.bytes());
    co_return std::move(made.manifest);
  }
  if (old.manifest.state == tier::State::kDeleted || old.manifest.state == tier::State::kOff) {
    co_return tiering::refusal("its records were deleted from the store meanwhile");
  }
  if (old.version && terms_.take_over) {
    made.manifest = CO_TRY(co_await take_over(std::move(old)));
  } else if (old.version || terms_.end) {
    made.manifest = CO_TRY(co_await copy(std::move(old.manifest)));
  }
  made.manifest.state = tier::State::kLive;
  made.manifest.heir.clear();
  made.manifest.leader_epoch = base::kNoLeaderEpoch;
  // By this time a restore tells a topic that is newer than the backup from one of another life.
  made.manifest.synced = job_->loop().wall_now();
  made.manifest.topic = terms_.topic;
  made.manifest.partitions = terms_.partitions;
  co_return CO_TRY(co_await to_.commit(std::move(made))).manifest;
}

}  // namespace

rt::Task<Outcome<tier::Manifest>> adopt(Job* job, Adoption terms) {
  Adopter adopter(job, std::move(terms));
  for (int attempts = 1;; ++attempts) {
    auto manifest = co_await adopter.attempt();
    const bool raced =
        !manifest && (manifest.error().kind == objects::Error::Kind::kAbsent ||
                      manifest.error().kind == objects::Error::Kind::kConditionFailed);
    if (!raced || attempts == kAdoptionAttemptsMax) co_return outcome_of(std::move(manifest));
  }
}

}  // namespace moldau::backup
