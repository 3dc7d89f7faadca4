// The lanes of a Puller: the fetches from one leader of the source.
#include <algorithm>
#include <utility>

#include "linker/puller.h"
#include "rt/sleep.h"

namespace moldau::linker {
namespace {

constexpr base::Milliseconds32 kPullWait{500};
constexpr std::int32_t kPullBytesMin = 256 << 10;
constexpr std::int32_t kPullBytesMax = 16 << 20;
constexpr std::int32_t kPullPartitionBytesMax = 4 << 20;
// Local writes wait while so much is judged.
constexpr std::int32_t kTablePartitionBytesMax = 512 << 10;
constexpr std::int16_t kFetchEpochVersion = 12;
constexpr std::int16_t kFetchByIdVersion = 13;

}  // namespace

rt::Task<> Puller::run_lane(base::BrokerId leader) {
  for (std::size_t round = 0; !scope_.stop_requested(); ++round) {
    std::vector<PullRef> pulls;
    for (const auto& [id, pull] : pulls_) {
      if (pull->leader != leader) continue;
      if (link_.paused()) pull->leader = base::kNoBroker;
      if (!link_.paused()) pulls.push_back(pull);
    }
    if (pulls.empty()) break;
    // The source fills its response in the order of the request, so each comes first in turn.
    std::ranges::rotate(pulls, pulls.begin() + static_cast<std::ptrdiff_t>(round % pulls.size()));
    co_await fetch(leader, std::move(pulls));
  }
  lanes_.erase(leader);
}

wire::FetchRequest Puller::request_for(const std::vector<PullRef>& pulls,
                                       std::int16_t version) const {
  wire::FetchRequest request;
  request.max_wait_ms = kPullWait;
  request.min_bytes = 1;
  request.max_bytes = static_cast<std::int32_t>(
      std::clamp<std::int64_t>(fetch_bytes_max_, kPullBytesMin, kPullBytesMax));
  request.isolation_level = kind_ == PullKind::kMirror ? 0 : 1;
  for (const PullRef& pull : pulls) {
    if (request.topics.empty() || request.topics.back().topic != pull->target.source_name) {
      request.topics.emplace_back().topic = pull->target.source_name;
      request.topics.back().topic_id = pull->target.source_id;
    }
    auto& asked = request.topics.back().partitions.emplace_back();
    asked.partition = pull->target.id.partition;
    asked.current_leader_epoch = pull->leader_epoch;
    asked.fetch_offset = pull->cursor;
    if (version >= kFetchEpochVersion) asked.last_fetched_epoch = pull->fetched_epoch;
    asked.partition_max_bytes =
        kind_ == PullKind::kTable ? kTablePartitionBytesMax : kPullPartitionBytesMax;
  }
  return request;
}

rt::Task<> Puller::fetch(base::BrokerId leader, std::vector<PullRef> pulls) {
  const auto retry_all = [&](const std::string& problem) {
    for (const PullRef& pull : pulls) retry(*pull, problem);
  };
  const auto channel = co_await source_->channel(leader);
  if (!channel) co_return retry_all(channel.error().message);
  const bool has_ids = std::ranges::none_of(
      pulls, [](const PullRef& pull) { return pull->target.source_id.is_zero(); });
  const std::int16_t newest = has_ids ? wire::FetchRequest::kStableVersion : kFetchEpochVersion;
  const std::int16_t version =
      (*channel)
          ->common_version(wire::ApiKey::kFetch, wire::FetchRequest::kMinVersion, newest)
          .value_or(newest);
  auto response =
      co_await (*channel)->call<wire::FetchResponse>(request_for(pulls, version), version);
  if (!response) co_return retry_all(response.error().message);
  if (response->error_code != wire::ErrorCode::kNone) {
    co_return retry_all("The source responds with " + wire::to_string(response->error_code) + ".");
  }
  const bool by_id = version >= kFetchByIdVersion;
  std::map<std::tuple<base::TopicId, std::string_view, base::PartitionIndex>, FetchedData*> fetched;
  for (auto& topic : response->responses) {
    for (FetchedData& data : topic.partitions) {
      fetched[{topic.topic_id, topic.topic.view(), data.partition_index}] = &data;
    }
  }
  for (const PullRef& pull : pulls) {
    const PullTarget& target = pull->target;
    const auto data = fetched.find({by_id ? target.source_id : base::TopicId(),
                                    by_id ? "" : target.source_name.view(), target.id.partition});
    if (data != fetched.end()) co_await take(pull, std::move(*data->second));
  }
  if (response->throttle_time_ms.count() > 0 || fetched.empty()) {
    const auto pause = std::max<base::Duration>(response->throttle_time_ms, kPullBackoffMin);
    co_await rt::sleep_for(*loop_, pause, scope_.token());
  }
}

}  // namespace moldau::linker
