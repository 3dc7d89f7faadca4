#include "links/pull_session.h"

#include <limits>
#include <utility>
#include <vector>

#include "wire/topic_entry.h"

namespace moldau::links {
namespace {

constexpr std::int16_t kTopicIdsInFetchFrom = 13;

}  // namespace

PullSession::Place PullSession::place_of(const base::TopicId& id, const base::TopicName& name,
                                         base::PartitionIndex partition) const {
  if (version_ >= kTopicIdsInFetchFrom) return {id, base::TopicName(), partition};
  return {base::TopicId(), name, partition};
}

void PullSession::shorten(wire::FetchRequest& request, std::int16_t version) {
  if (std::exchange(version_, version) != version) lose();
  ++requests_;
  // With epoch 0 the id names an old session, which the source closes.
  request.session_id = id_;
  request.session_epoch = epoch_;
  for (auto& topic : request.topics) {
    std::vector<wire::FetchRequest::FetchPartition> changed;
    for (auto& asked : topic.partitions) {
      const auto [at, is_new] =
          entries_.try_emplace(place_of(topic.topic_id, topic.topic, asked.partition));
      at->second.wanted_in = requests_;
      if (!is_new && at->second.asked == asked) continue;
      at->second.asked = asked;
      changed.push_back(std::move(asked));
    }
    topic.partitions = std::move(changed);
  }
  std::erase_if(request.topics, [](const auto& topic) { return topic.partitions.empty(); });
  forget_unwanted(request);
}

void PullSession::forget_unwanted(wire::FetchRequest& request) {
  auto& forgotten = request.forgotten_topics_data;
  for (auto at = entries_.begin(); at != entries_.end();) {
    if (at->second.wanted_in == requests_) {
      ++at;
      continue;
    }
    const auto& [id, name, partition] = at->first;
    wire::entry_of_topic(forgotten, name, id).partitions.push_back(partition);
    at = entries_.erase(at);
  }
}

bool PullSession::take(const wire::FetchResponse& response) {
  using enum wire::ErrorCode;
  const bool incremental = epoch_ != 0;
  const wire::ErrorCode error = response.error_code;
  if (error != kNone || response.session_id == 0) {
    lose();
    if (error == kNone || error == kFetchSessionIdNotFound) id_ = 0;
    return !incremental ||
           (error != kFetchSessionIdNotFound && error != kInvalidFetchSessionEpoch &&
            error != kFetchSessionTopicIdError);
  }
  id_ = response.session_id;
  epoch_ = epoch_ == std::numeric_limits<std::int32_t>::max() ? 1 : epoch_ + 1;
  // A source that throttles responds with nothing, whatever it has.
  const bool withheld = response.throttle_time_ms.count() > 0 && response.responses.empty();
  tells_by_silence_ = incremental && !withheld;
  for (const auto& topic : response.responses) {
    for (const auto& data : topic.partitions) {
      const auto at = entries_.find(place_of(topic.topic_id, topic.topic, data.partition_index));
      if (at == entries_.end()) continue;
      at->second.told.reset();
      if (data.error_code != kNone || data.diverging_epoch.end_offset != base::kNoOffset) continue;
      at->second.told = Marks{.high_watermark = data.high_watermark,
                              .last_stable_offset = data.last_stable_offset,
                              .log_start_offset = data.log_start_offset};
    }
  }
  return true;
}

void PullSession::lose() {
  entries_.clear();
  epoch_ = 0;
  tells_by_silence_ = false;
}

std::optional<wire::FetchResponse::PartitionData> PullSession::unchanged(const Place& place) const {
  const auto at = entries_.find(place);
  if (!tells_by_silence_ || at == entries_.end()) return std::nullopt;
  const std::optional<Marks>& told = at->second.told;
  if (!told) return std::nullopt;
  wire::FetchResponse::PartitionData data;
  data.partition_index = at->second.asked.partition;
  data.high_watermark = told->high_watermark;
  data.last_stable_offset = told->last_stable_offset;
  data.log_start_offset = told->log_start_offset;
  return data;
}

}  // namespace moldau::links
