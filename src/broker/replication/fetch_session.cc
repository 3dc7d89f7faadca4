#include "replication/fetch_session.h"

#include <algorithm>
#include <functional>
#include <limits>
#include <string>
#include <utility>

#include "base/heap_bytes.h"

namespace moldau::broker {
namespace {

// So long the partitions of a connection without a session stay watched after its last fetch.
constexpr base::Duration kSessionlessIdleMax = std::chrono::seconds(30);

bool failed_or_diverged(const wire::FetchResponse::PartitionData& data) {
  return data.error_code != wire::ErrorCode::kNone ||
         data.diverging_epoch.epoch != base::kNoLeaderEpoch;
}

bool differs(const FetchSession::Entry& known, const wire::FetchResponse::PartitionData& data) {
  const bool has_records = data.records.has_value() && !data.records->empty();
  const bool moved = known.high_watermark != data.high_watermark ||
                     known.log_start_offset != data.log_start_offset;
  return has_records || moved || failed_or_diverged(data) ||
         data.preferred_read_replica != base::kNoBroker;
}

}  // namespace

std::vector<FetchTarget> targets_of(const wire::FetchRequest& request) {
  std::size_t count = 0;
  for (const auto& topic : request.topics) count += topic.partitions.size();
  std::vector<FetchTarget> targets;
  targets.reserve(count);
  for (const auto& topic : request.topics) {
    for (const auto& partition : topic.partitions) {
      targets.push_back({.topic = topic.topic,
                         .topic_id = topic.topic_id,
                         .partition = partition.partition,
                         .current_leader_epoch = partition.current_leader_epoch,
                         .fetch_offset = partition.fetch_offset,
                         .last_fetched_epoch = partition.last_fetched_epoch,
                         .log_start_offset = partition.log_start_offset,
                         .bytes_max = partition.partition_max_bytes});
    }
  }
  return targets;
}

std::vector<FetchTarget> FetchSession::targets() const {
  std::vector<FetchTarget> targets;
  targets.reserve(entries_.size());
  for (const Entry& entry : entries_) targets.push_back(entry.target);
  return targets;
}

std::size_t FetchSession::bytes_of(const base::TopicName& topic) {
  constexpr std::size_t kPartitionBytes =
      base::list_entry_bytes<Entries>() + base::map_entry_bytes<std::map<Key, Entries::iterator>>();
  // The entry and its key have the name.
  return kPartitionBytes + 2 * topic.view().size();
}

FetchSession::Key FetchSession::key_of(const base::TopicName& topic, const base::TopicId& topic_id,
                                       base::PartitionIndex partition) const {
  if (uses_topic_ids_) return {.topic = {}, .topic_id = topic_id, .partition = partition};
  return {.topic = topic, .topic_id = {}, .partition = partition};
}

void FetchSession::put(FetchTarget target) {
  const Key key = key_of(target.topic, target.topic_id, target.partition);
  if (const auto found = by_key_.find(key); found != by_key_.end()) {
    found->second->target = std::move(target);
    activate(found->second);
    return;
  }
  bytes_ += bytes_of(key.topic);
  entries_.push_back({.target = std::move(target)});
  by_key_.emplace(key, std::prev(entries_.end()));
}

void FetchSession::forget(const wire::FetchRequest& request) {
  for (const auto& topic : request.forgotten_topics_data) {
    for (const auto partition : topic.partitions) {
      const auto found = by_key_.find(key_of(topic.topic, topic.topic_id, partition));
      if (found == by_key_.end()) continue;
      activate(found->second);
      bytes_ -= bytes_of(found->first.topic);
      entries_.erase(found->second);
      by_key_.erase(found);
    }
  }
}

void FetchSession::let_rest(const SessionPlace& place) {
  const auto found = by_key_.find(place);
  if (found == by_key_.end() || std::exchange(found->second->quiet, true)) return;
  quiet_.splice(quiet_.end(), entries_, found->second);
}

const FetchTarget* FetchSession::wake(const SessionPlace& place) {
  const auto found = by_key_.find(place);
  if (found == by_key_.end() || !found->second->quiet) return nullptr;
  activate(found->second);
  return &found->second->target;
}

void FetchSession::activate(Entries::iterator entry) {
  if (std::exchange(entry->quiet, false)) entries_.splice(entries_.end(), quiet_, entry);
}

void FetchSession::wake_all() {
  for (Entry& entry : quiet_) entry.quiet = false;
  entries_.splice(entries_.end(), quiet_);
}

bool FetchSession::is_news(const base::TopicName& topic, const base::TopicId& topic_id,
                           const wire::FetchResponse::PartitionData& data) {
  const auto found = by_key_.find(key_of(topic, topic_id, data.partition_index));
  if (found == by_key_.end()) return true;
  Entry& entry = *found->second;
  const bool news = differs(entry, data);
  // After an error or a divergence the next good answer must be sent whatever it says.
  entry.high_watermark = failed_or_diverged(data) ? base::kNoOffset : data.high_watermark;
  entry.log_start_offset = data.log_start_offset;
  if (data.records && !data.records->empty()) {
    activate(found->second);  // Another fetch of the session may have let it rest meanwhile.
    entries_.splice(entries_.end(), entries_, found->second);
  }
  return news;
}

bool FetchSession::would_be_news(const base::TopicName& topic, const base::TopicId& topic_id,
                                 const wire::FetchResponse::PartitionData& data) const {
  const auto found = by_key_.find(key_of(topic, topic_id, data.partition_index));
  return found == by_key_.end() || differs(*found->second, data);
}

std::expected<FetchPlan, wire::ErrorCode> FetchSessionCache::plan(const wire::FetchRequest& request,
                                                                  std::int16_t version,
                                                                  base::Instant now) {
  const bool full =
      request.session_epoch == kInitialSessionEpoch || request.session_epoch == kFinalSessionEpoch;
  if (full) {
    erase(request.session_id);
    return FetchPlan{.targets = targets_of(request),
                     .wants_session = request.session_epoch == kInitialSessionEpoch};
  }
  FetchSession* session = find(request.session_id);
  if (session == nullptr) return std::unexpected(wire::ErrorCode::kFetchSessionIdNotFound);
  if (session->next_epoch_ != request.session_epoch) {
    return std::unexpected(wire::ErrorCode::kInvalidFetchSessionEpoch);
  }
  if (session->uses_topic_ids_ != (version >= kFetchTopicIdVersion)) {
    return std::unexpected(wire::ErrorCode::kFetchSessionTopicIdError);
  }
  const std::size_t before = bytes_;
  bytes_ -= session->bytes_;
  for (FetchTarget& target : targets_of(request)) session->put(std::move(target));
  session->forget(request);
  bytes_ += session->bytes_;
  session->last_used_ = now;
  if (bytes_ < before) byte_reserve_.gave_back(session->owner_, before - bytes_);
  if (bytes_ > before &&
      !byte_reserve_.try_take(session->owner_, bytes_ - before, {before, bytes_max_})) {
    session->bytes_ -= bytes_ - before;
    bytes_ = before;
    // The client begins again with a full fetch, which needs no session.
    erase(request.session_id);
    return std::unexpected(wire::ErrorCode::kFetchSessionIdNotFound);
  }
  if (session->by_key_.empty()) {
    erase(request.session_id);
    return FetchPlan{};
  }
  session->next_epoch_ = next_session_epoch(session->next_epoch_);
  std::shared_ptr<WatchedPartitions>& watched = session->watched_;
  const bool is_new =
      watched == nullptr || watched.use_count() > 1 || watched->is_outgrown_by(session->size());
  if (is_new) watched = std::make_shared<WatchedPartitions>();
  const bool may_rest = session->size() >= kQuietSessionPartitionsMin;
  if (is_new || !may_rest) session->wake_all();
  return FetchPlan{.targets = session->targets(),
                   .incremental = session->id(),
                   .leaves_out_quiet = may_rest,
                   .watched = watched};
}

std::int32_t FetchSessionCache::create(const FetchPlan& plan, const wire::FetchResponse& response,
                                       std::int16_t version, base::Instant now,
                                       base::PoolOwner owner) {
  std::size_t bytes = 0;
  for (const FetchTarget& target : plan.targets) bytes += FetchSession::bytes_of(target.topic);
  if (!make_room(owner, bytes, now)) return 0;
  std::int32_t id = 0;
  while (id == 0 || sessions_.contains(id)) {
    id = static_cast<std::int32_t>(rng_.below(std::numeric_limits<std::int32_t>::max())) + 1;
  }
  FetchSession& session = sessions_[id];
  session.id_ = id;
  session.owner_ = owner;
  session.uses_topic_ids_ = version >= kFetchTopicIdVersion;
  session.last_used_ = now;
  for (const FetchTarget& target : plan.targets) session.put(target);
  slot_reserve_.took(owner, 1, {sessions_.size() - 1, slots_});
  byte_reserve_.took(owner, session.bytes_, {bytes_, bytes_max_});
  bytes_ += session.bytes_;
  for (const auto& topic : response.responses) {
    for (const auto& data : topic.partitions) {
      session.is_news(topic.topic, topic.topic_id, data);
    }
  }
  return id;
}

FetchSession* FetchSessionCache::find(std::int32_t id) {
  const auto found = sessions_.find(id);
  return found == sessions_.end() ? nullptr : &found->second;
}

std::shared_ptr<WatchedPartitions> FetchSessionCache::watched_for(const rt::Endpoint& peer,
                                                                  std::size_t partitions,
                                                                  base::Instant now) {
  drop_idle_connections(now);
  const std::size_t key = (std::hash<std::string>()(peer.host) << 16U) + peer.port;
  const auto [at, is_first] = connections_.try_emplace(key);
  Sessionless& connection = at->second;
  std::shared_ptr<WatchedPartitions>& watched = connection.watched;
  if (watched.use_count() > 1) return nullptr;
  if (watched != nullptr && watched->is_outgrown_by(partitions)) watched.reset();
  const std::size_t entries = is_first ? 0 : std::max(partitions, watched ? watched->size() : 0);
  const std::size_t bytes = (entries + 1) * WatchedPartitions::kPartitionBytes;
  connection_bytes_ -= connection.bytes;
  if (bytes_ + connection_bytes_ + bytes > bytes_max_) {
    connections_.erase(at);
    return nullptr;
  }
  connection_bytes_ += connection.bytes = bytes;
  connection.last_used = now;
  if (!is_first && watched == nullptr) watched = std::make_shared<WatchedPartitions>();
  return watched;
}

void FetchSessionCache::drop_idle_connections(base::Instant now) {
  if (now - connections_swept_ < kSessionlessIdleMax) return;
  connections_swept_ = now;
  std::erase_if(connections_, [&](const auto& keyed) {
    const bool is_idle = now - keyed.second.last_used > kSessionlessIdleMax;
    if (is_idle) connection_bytes_ -= keyed.second.bytes;
    return is_idle;
  });
}

std::size_t FetchSessionCache::memory_bytes() const {
  return bytes_ + sessions_.size() * base::map_entry_bytes<std::map<std::int32_t, FetchSession>>();
}

void FetchSessionCache::erase(std::int32_t id) {
  const auto found = sessions_.find(id);
  if (found == sessions_.end()) return;
  slot_reserve_.gave_back(found->second.owner_, 1);
  byte_reserve_.gave_back(found->second.owner_, found->second.bytes_);
  bytes_ -= found->second.bytes_;
  sessions_.erase(found);
}

bool FetchSessionCache::make_room(base::PoolOwner owner, std::size_t bytes, base::Instant now) {
  if (bytes > bytes_max_) return false;
  while (slot_reserve_.room(owner, {sessions_.size(), slots_}) == 0 ||
         byte_reserve_.room(owner, {bytes_, bytes_max_}) < bytes) {
    const auto oldest = std::min_element(
        sessions_.begin(), sessions_.end(),
        [](const auto& a, const auto& b) { return a.second.last_used_ < b.second.last_used_; });
    if (oldest == sessions_.end()) return false;
    if (now - oldest->second.last_used_ < kSessionEvictableAfter) return false;
    erase(oldest->first);
    ++evictions_;
  }
  return true;
}

}  // namespace moldau::broker
