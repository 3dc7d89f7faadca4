#include "tier_host/topic_eraser.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <optional>
#include <utility>

#include "apis/forward.h"
#include "base/result.h"
#include "replication/replica_manager.h"
#include "tier/names.h"
#include "tier_host/era_chain.h"
#include "tier_host/loop_tier.h"
#include "tiering/archive.h"
#include "tiering/debts.h"
#include "tiering/tier.h"

namespace moldau::broker {
namespace {

// An upload that its leader has given up may still arrive, so a topic is erased twice.
constexpr base::Duration kEraseAgainAfter = std::chrono::minutes(2);
// Of a partition, before a full store is asked again to take the note.
constexpr std::size_t kUnnotedRemovalsMax = 64;
// Since its last object. A client creates the topic within minutes of that, or never.
constexpr base::Milliseconds64 kForkFailedAfter = std::chrono::hours(24);
constexpr base::Duration kForksLookEvery = std::chrono::minutes(10);

}  // namespace

objects::Store& TopicEraser::store() const {
  return find_tier(broker_->shard(0).replicas())->store();
}

std::string TopicEraser::prefix_of(const base::TopicId& topic) const {
  return tier::topic_prefix(broker_->cluster_id(), topic);
}

std::string TopicEraser::note_of(const base::TopicId& topic) const {
  return tier::deletions_prefix(broker_->cluster_id()) + topic.to_string();
}

rt::Task<objects::Result<std::vector<std::string>>> TopicEraser::folders_of(base::TopicId topic) {
  co_return CO_TRY(co_await tiering::list_all(&store(), prefix_of(topic), true, limit_)).folders;
}

rt::Task<objects::Result<std::vector<base::TopicId>>> TopicEraser::noted() {
  const std::string prefix = tier::deletions_prefix(broker_->cluster_id());
  // A note stays for minutes, so those of the first page would hold up all others.
  const objects::Page page = CO_TRY(co_await tiering::list_all(&store(), prefix, false, limit_));
  std::vector<base::TopicId> topics;
  for (const objects::Entry& entry : page.entries) {
    const std::optional<base::Uuid> id = base::Uuid::parse(entry.key.substr(prefix.size()));
    if (!id) continue;
    const auto exists = [&] { return broker_->image()->topic(base::TopicId(*id)) != nullptr; };
    if (!exists()) {
      topics.emplace_back(*id);
    } else if (co_await catch_up(broker_) && exists()) {
      // Of an earlier era, in a store that has gone back. A restore would leave the topic out.
      CO_TRY(co_await store().remove(entry.key, limit_));
    }
  }
  co_return topics;
}

rt::Task<objects::Result<void>> TopicEraser::note(base::TopicId topic) {
  // A cluster that has gone back to older metadata has the topic again.
  if (broker_->image()->topic(topic) != nullptr) co_return objects::Result<void>();
  CO_TRY(co_await tiering::note_deletion(&store(), broker_->cluster_id(), topic, limit_));
  has_unerased_ = true;
  co_return objects::Result<void>();
}

// Most topics of a start were erased long ago. One deleted manifest proves that the store has had
// their note, which stays until all are deleted. But an upload may have come even later.
rt::Task<objects::Result<bool>> TopicEraser::needs_note(base::TopicId topic) {
  const auto folders = CO_TRY(co_await folders_of(topic));
  if (folders.empty()) co_return false;
  const tiering::Archive first(broker_->loop0(), store(), folders.front(), limit_);
  const auto stored = co_await first.load();
  if (!stored || stored->manifest.state != tier::State::kDeleted) co_return true;
  co_return !CO_TRY(co_await tiering::has_only_manifests(&store(), prefix_of(topic), limit_));
}

rt::Task<objects::Result<void>> TopicEraser::note_pending() {
  while (!pending_->topics().empty()) {
    const base::TopicId topic = *pending_->topics().begin();
    const bool needed = CO_TRY(co_await needs_note(topic));
    CO_TRY(
        co_await tiering::find_marker(&store(), tier::marker_key(broker_->cluster_id()), limit_));
    if (needed) CO_TRY(co_await note(topic));
    pending_->remove(topic);
  }
  co_return objects::Result<void>();
}

rt::Task<objects::Result<TopicEraser::Fork>> TopicEraser::judge_fork(base::TopicId topic,
                                                                     base::Timestamp began) {
  if (broker_->image()->topic(topic) != nullptr) co_return Fork::kMade;
  rt::Loop& loop = broker_->loop0();
  const base::Timestamp young = loop.time_bounds().earliest - kForkFailedAfter.count();
  if (began > young) co_return Fork::kUnderWay;
  const auto folders = CO_TRY(co_await folders_of(topic));
  for (const std::string& folder : folders) {
    const tiering::Archive archive(loop, store(), folder, limit_);
    const tiering::Stored stored = CO_TRY(co_await archive.load());
    // It has records of its own, perhaps in metadata that the cluster has lost.
    if (stored.manifest.leader_epoch != base::kNoLeaderEpoch) co_return Fork::kMade;
  }
  objects::ListRequest request{.prefix = prefix_of(topic)};
  do {
    objects::Page page = CO_TRY(co_await store().list(request, limit_));
    for (const objects::Entry& entry : page.entries) {
      if (entry.modified > young) co_return Fork::kUnderWay;
    }
    request.from = std::move(page.next);
  } while (!request.from.empty());
  co_return co_await catch_up(broker_) ? Fork::kFailed : Fork::kUnderWay;
}

rt::Task<objects::Result<void>> TopicEraser::note_failed_forks() {
  if (broker_->loop0().now() < forks_due_ || !broker_->loop0().time_bounds().is_known())
    co_return objects::Result<void>();
  objects::ListRequest request{.prefix = tier::forks_prefix(broker_->cluster_id())};
  do {
    objects::Page page = CO_TRY(co_await store().list(request, limit_));
    for (const objects::Entry& entry : page.entries) {
      const auto id = base::Uuid::parse(entry.key.substr(request.prefix.size()));
      if (!id) continue;
      const base::TopicId topic(*id);
      const Fork fork = CO_TRY(co_await judge_fork(topic, entry.modified));
      if (fork == Fork::kUnderWay) continue;
      if (fork == Fork::kFailed) CO_TRY(co_await note(topic));
      CO_TRY(co_await store().remove(entry.key, limit_));
    }
    request.from = std::move(page.next);
  } while (!request.from.empty());
  forks_due_ = broker_->loop0().now() + kForksLookEvery;
  co_return objects::Result<void>();
}

rt::Task<objects::Result<void>> TopicEraser::erase_topic(base::TopicId topic, bool again) {
  objects::Result<void> outcome;
  const auto folders = CO_TRY(co_await folders_of(topic));
  for (const std::string& folder : folders) {
    const tiering::Archive archive(broker_->loop0(), store(), folder, limit_);
    auto erased = co_await archive.erase();
    if (erased) continue;
    // A damaged manifest concerns only its partition.
    if (erased.error().kind != objects::Error::Kind::kRefused) co_return erased;
    outcome = std::move(erased);
  }
  if (!outcome || !again) co_return outcome;
  // The unfinished uploads of a broker that has crashed hold records, too.
  CO_TRY(co_await store().sweep(prefix_of(topic), kEraseAgainAfter / 2, limit_));
  co_return co_await store().remove(note_of(topic), limit_);
}

rt::Task<objects::Result<void>> TopicEraser::erase() {
  rt::Loop& loop = broker_->loop0();
  objects::Result<void> outcome = co_await note_pending();
  if (outcome) outcome = co_await note_failed_forks();
  std::map<base::TopicId, base::Instant> still_noted;
  const auto topics = CO_TRY(co_await noted());
  if (!std::ranges::all_of(topics, [this](const auto& id) { return erased_.contains(id); })) {
    has_unerased_ = true;
    // Disks from before a deletion must find that they are a copy: only a new era lets their
    // leaders use a manifest that says "deleted".
    const EraChain eras(*broker_, limit_);
    CO_TRY(co_await eras.step_beyond(broker_->image()));
  }
  has_unerased_ = false;
  for (const base::TopicId& topic : topics) {
    const auto first = erased_.find(topic);
    const bool again = first != erased_.end();
    if (again) still_noted.insert(*first);
    if (again && loop.now() < first->second + kEraseAgainAfter) continue;
    auto erased = co_await erase_topic(topic, again);
    if (erased && again) still_noted.erase(topic);
    if (erased && !again) still_noted.emplace(topic, loop.now());
    // A condition fails when another broker does the same.
    if (erased || erased.error().kind == objects::Error::Kind::kConditionFailed) continue;
    has_unerased_ = true;
    if (outcome || erased.error().kind == objects::Error::Kind::kFull) outcome = std::move(erased);
  }
  erased_ = std::move(still_noted);
  co_return outcome;
}

// Pages stay, since they may name objects under other prefixes.
rt::Task<objects::Result<bool>> TopicEraser::remove_some_segments(std::string folder) {
  const tiering::Archive archive(broker_->loop0(), store(), folder, limit_);
  const auto stored = co_await archive.load();
  if (!stored || stored->manifest.state == tier::State::kTakenOver) co_return false;
  const objects::Page page = CO_TRY(co_await store().list({.prefix = folder}, limit_));
  std::size_t count = 0;
  for (const objects::Entry& entry : page.entries) {
    if (!tier::parse_object_key(entry.key) || entry.key.ends_with(tier::kPageSuffix)) continue;
    CO_TRY(co_await store().remove(entry.key, limit_));
    if (++count == kUnnotedRemovalsMax) break;
  }
  co_return count > 0;
}

rt::Task<objects::Result<bool>> TopicEraser::make_room() {
  auto topics = CO_TRY(co_await noted());
  topics.insert(topics.end(), pending_->topics().begin(), pending_->topics().end());
  for (const base::TopicId& topic : topics) {
    if (broker_->image()->topic(topic) != nullptr) continue;
    const auto folders = CO_TRY(co_await folders_of(topic));
    for (const std::string& folder : folders) {
      if (CO_TRY(co_await remove_some_segments(folder))) co_return true;
    }
  }
  co_return false;
}

}  // namespace moldau::broker
