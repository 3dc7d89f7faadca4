// The lanes of a Puller: the fetches from one leader of the source.
#include <algorithm>
#include <bit>
#include <chrono>
#include <utility>

#include "linker/puller.h"
#include "linker/union_imports.h"
#include "rt/sleep.h"

namespace moldau::linker {
namespace {

constexpr base::Milliseconds32 kPullWait{500};
constexpr std::int32_t kPullBytesMin = 256 << 10;
constexpr std::int32_t kPullBytesMax = 16 << 20;
// Of a response, beside its records.
constexpr std::size_t kPullOverheadBytes = std::size_t{32} << 10;
constexpr std::int32_t kNearPullPartitionBytes = 4 << 20;
// Under a limit a fetch asks for the bytes of half a second. A first batch comes in any case.
constexpr std::int64_t kFetchesInLimitedSecond = 2;
// So soon a lane that waits for its limit notices a new one, or a pause.
constexpr base::Duration kLimitLook = std::chrono::milliseconds(200);
// A busy partition must not make each fetch cost a look at all idle ones.
constexpr base::Duration kIdlePullsLook = std::chrono::milliseconds(250);
// Local writes wait while so much is judged.
constexpr std::int32_t kTablePartitionBytesMax = 512 << 10;
constexpr std::int16_t kFetchEpochVersion = 12;
// Longer than a broker takes to learn that it leads.
constexpr base::Duration kWrongBrokerAfter = std::chrono::seconds(5);

bool disowns_a_partition(const wire::FetchResponse& response) {
  return std::ranges::any_of(response.responses, [](const auto& topic) {
    return std::ranges::any_of(topic.partitions, [](const auto& data) {
      return data.error_code == wire::ErrorCode::kNotLeaderOrFollower;
    });
  });
}

}  // namespace

rt::Task<> Puller::run_lane(base::BrokerId leader) {
  for (std::size_t round = 0; !scope_.stop_requested(); ++round) {
    std::vector<PullRef> pulls;
    for (const auto& [id, pull] : pulls_) {
      if (pull->leader != leader) continue;
      if (context_.link.paused()) pull->leader = base::kNoBroker;
      if (!context_.link.paused()) pulls.push_back(pull);
    }
    if (pulls.empty()) break;
    if (rate_ != nullptr && rate_->free_at() > loop_->now()) {
      co_await rt::sleep_until(*loop_, std::min(rate_->free_at(), loop_->now() + kLimitLook),
                               scope_.token());
      continue;
    }
    // Without a session the source fills its response in the order of the request, so each comes
    // first in turn.
    std::ranges::rotate(pulls, pulls.begin() + static_cast<std::ptrdiff_t>(round % pulls.size()));
    co_await fetch(leader, std::move(pulls));
  }
  lanes_.erase(leader);
}

wire::FetchRequest Puller::request_for(const std::vector<PullRef>& pulls,
                                       const client::Channel& channel, std::int16_t version) const {
  wire::FetchRequest request;
  request.max_wait_ms = kPullWait;
  request.min_bytes = 1;
  request.max_bytes = static_cast<std::int32_t>(
      std::clamp<std::int64_t>(fetch_bytes_max_, kPullBytesMin, kPullBytesMax));
  if (rate_ != nullptr) {
    request.max_bytes = static_cast<std::int32_t>(
        std::clamp<std::int64_t>(rate_->rate() / kFetchesInLimitedSecond, 1, request.max_bytes));
  }
  // A power of two changes seldom, and each change is sent for all partitions.
  const auto partition_bytes = static_cast<std::int32_t>(
      std::bit_ceil(static_cast<std::uint32_t>(channel.fetch_bytes(kNearPullPartitionBytes))));
  request.isolation_level = context_.kind == PullKind::kMirror ? 0 : 1;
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
        context_.kind == PullKind::kTable ? kTablePartitionBytesMax : partition_bytes;
  }
  return request;
}

rt::Task<> Puller::fetch(base::BrokerId leader, std::vector<PullRef> pulls) {
  const auto retry_all = [&](const std::string& problem) {
    for (const PullRef& pull : pulls) retry(*pull, problem);
  };
  const auto channel = co_await source_->channel(leader);
  if (!channel) co_return retry_all(channel.error().message);
  for (const PullRef& pull : pulls) {
    // A source may be restored between two fetches, and have the same leader epoch afterwards.
    if (pull->channel.lock() == *channel) continue;
    pull->channel = *channel;
    pull->begin_proof();
  }
  Session& session = sessions_[leader];
  std::string untold = co_await check_rollbacks(channel->get(), &session, &pulls);
  if (untold.empty()) untold = co_await ask_for_origins(channel->get(), &pulls);
  if (!untold.empty()) co_return retry_all(untold);
  const bool has_ids = std::ranges::none_of(
      pulls, [](const PullRef& pull) { return pull->target.source_id.is_zero(); });
  const std::int16_t newest = has_ids ? wire::FetchRequest::kStableVersion : kFetchEpochVersion;
  const std::int16_t version =
      (*channel)
          ->common_version(wire::ApiKey::kFetch, wire::FetchRequest::kMinVersion, newest)
          .value_or(newest);
  // Another process may respond on a new connection, and its silence says nothing.
  if (std::exchange(session.channel, *channel).lock() != *channel) {
    session.state.lose();
    session.disowned_since = base::kNever;
  }
  wire::FetchRequest request = request_for(pulls, **channel, version);
  session.state.shorten(request, version);
  std::shared_ptr<client::ResponseTurn> turn;
  if (large_turns_ != nullptr && fetch_bytes_max_ < kPullBytesMax) {
    turn = std::make_shared<client::ResponseTurn>(
        *large_turns_, static_cast<std::size_t>(fetch_bytes_max_) + kPullOverheadBytes);
    (*channel)->read_in_turn(turn);
  }
  const base::Instant asked = loop_->now();
  const base::Timestamp asked_at = loop_->wall_now();
  for (const PullRef& pull : pulls) pull->asked_at = asked_at;
  auto response = co_await (*channel)->call<wire::FetchResponse>(std::move(request), version);
  if (!response) {
    session.state.lose();
    co_return retry_all(response.error().message);
  }
  const bool kept = session.state.take(*response);
  if (kept && response->error_code != wire::ErrorCode::kNone) {
    co_return retry_all("The source responds with " + wire::to_string(response->error_code) + ".");
  }
  // The leader's name may have led to another broker when the connection was opened. A source
  // without KIP-1242 does not check that, so only a new connection helps.
  if (disowns_a_partition(*response)) {
    session.disowned_since = std::min(session.disowned_since, asked);
    if (asked - session.disowned_since >= kWrongBrokerAfter) (*channel)->close();
  }
  const base::Duration throttled = response->throttle_time_ms;
  // A source that does not wait must not make the lane spin.
  const bool in_vain = response->responses.empty() && loop_->now() - asked < kPullWait / 2;
  co_await take_all(&session, std::move(pulls), std::move(*response));
  turn.reset();
  if (throttled.count() > 0 || in_vain) {
    co_await rt::sleep_for(*loop_, std::max(throttled, kPullBackoffMin), scope_.token());
  }
}

rt::Task<> Puller::take_all(Session* session, std::vector<PullRef> pulls,
                            wire::FetchResponse response) {
  const links::PullSession& state = session->state;
  std::map<links::PullSession::Place, FetchedData*> fetched;
  for (auto& topic : response.responses) {
    for (FetchedData& data : topic.partitions) {
      fetched[state.place_of(topic.topic_id, topic.topic, data.partition_index)] = &data;
      if (rate_ != nullptr && data.records) rate_->charge(data.records->size(), loop_->now());
    }
  }
  const bool looks_at_idle = loop_->now() >= session->next_look;
  if (looks_at_idle) session->next_look = loop_->now() + kIdlePullsLook;
  for (const PullRef& pull : pulls) {
    const PullTarget& target = pull->target;
    const auto place = state.place_of(target.source_id, target.source_name, target.id.partition);
    if (const auto data = fetched.find(place); data != fetched.end()) {
      co_await take(pull, std::move(*data->second));
    } else if (auto same = looks_at_idle ? state.unchanged(place) : std::nullopt) {
      co_await take(pull, std::move(*same));
    }
  }
}

}  // namespace moldau::linker
