#include "sim/scenario/validating_reader.h"

#include <fmt/core.h>

#include "rt/sleep.h"
#include "wire/fetch_request.h"
#include "wire/offset_for_leader_epoch_request.h"
#include "wire/offset_for_leader_epoch_response.h"

namespace moldau::sim {

rt::Task<ValidatingReader::Polled> ValidatingReader::poll() {
  const auto topic = co_await cluster_->topic(partition_.topic);
  if (!topic) co_return failed(wire::ErrorCode::kLeaderNotAvailable);
  const auto& told = topic->partitions.at(static_cast<std::size_t>(partition_.partition.value()));
  const Leader leader(told.leader, told.leader_epoch);
  if (leader != leader_ && last_epoch_ != base::kNoLeaderEpoch) co_return co_await validate(leader);
  leader_ = leader;
  co_return co_await fetch(topic->id);
}

ValidatingReader::Polled ValidatingReader::failed(wire::ErrorCode error) {
  cluster_->mark_stale(partition_.topic);
  if (wire::is_retriable(error)) return {};
  return {.reset = fmt::format("offset {} gets {}", position_.value(), wire::to_string(error))};
}

rt::Task<ValidatingReader::Polled> ValidatingReader::validate(Leader leader) {
  wire::OffsetForLeaderEpochRequest request{.replica_id = base::kNoBroker};
  request.topics.push_back({.topic = partition_.topic});
  request.topics.front().partitions.push_back({.partition = partition_.partition,
                                               .current_leader_epoch = leader.second,
                                               .leader_epoch = last_epoch_});
  const auto told = co_await cluster_->call_broker<wire::OffsetForLeaderEpochResponse>(
      leader.first, std::move(request));
  if (!told) co_return failed(wire::ErrorCode::kNetworkException);
  const auto& end = told->topics.at(0).partitions.at(0);
  if (end.error_code != wire::ErrorCode::kNone) co_return failed(end.error_code);
  leader_ = leader;
  if (end.end_offset == base::kNoOffset || end.leader_epoch == base::kNoLeaderEpoch) {
    co_return {.reset = fmt::format("its leader does not know epoch {}", last_epoch_.value())};
  }
  if (end.end_offset >= position_) co_return {};
  position_ = end.end_offset;
  last_epoch_ = end.leader_epoch;
  co_return {.went_back = true};
}

rt::Task<ValidatingReader::Polled> ValidatingReader::fetch(base::TopicId topic) {
  wire::FetchRequest request{.isolation_level = 1};
  request.topics.push_back({.topic_id = topic});
  request.topics.front().partitions.push_back({.partition = partition_.partition,
                                               .current_leader_epoch = leader_.second,
                                               .fetch_offset = position_,
                                               .partition_max_bytes = 1 << 20});
  auto told =
      co_await cluster_->call_broker<wire::FetchResponse>(leader_.first, std::move(request));
  if (!told || told->responses.empty()) co_return failed(wire::ErrorCode::kNetworkException);
  auto& data = told->responses.front().partitions.at(0);
  if (data.error_code != wire::ErrorCode::kNone) co_return failed(data.error_code);
  std::optional<Statement> got = statement_of(std::move(data), position_, codecs_);
  if (!got) co_return failed(wire::ErrorCode::kInvalidRecord);
  std::erase_if(got->postings, [this](const Posting& one) { return one.offset < position_; });
  if (std::exchange(position_, got->next) != got->next) last_epoch_ = got->last_epoch;
  co_return {.records = std::move(got->postings), .at_end = position_ >= got->high_watermark};
}

rt::Task<std::expected<std::vector<Posting>, std::string>> read_to_end(
    client::Cluster* cluster, base::TopicPartition partition, base::Offset from) {
  constexpr int kIdlePollsMax = 3;
  ValidatingReader reader(*cluster, std::move(partition), from);
  std::vector<Posting> records;
  for (int idle = 0; idle < kIdlePollsMax;) {
    const base::Offset before = reader.position();
    const ValidatingReader::Polled polled = co_await reader.poll();
    if (!polled.reset.empty()) co_return std::unexpected(polled.reset);
    if (polled.went_back) break;
    records.insert(records.end(), polled.records.begin(), polled.records.end());
    if (polled.at_end) co_return records;
    idle = reader.position() == before ? idle + 1 : 0;
    if (idle > 0) co_await rt::sleep_for(cluster->loop(), std::chrono::milliseconds(100));
  }
  co_return std::unexpected(fmt::format("nothing comes at offset {}", reader.position().value()));
}

}  // namespace moldau::sim
