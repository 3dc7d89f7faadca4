#include "client/log_piece.h"

#include <algorithm>
#include <utility>

#include "base/result.h"
#include "client/attempts.h"
#include "client/internal/fetch_error.h"
#include "client/list_offsets.h"
#include "wire/fetch_request.h"

namespace moldau::client {
namespace {

std::unexpected<ClientError> piece_refused(const PieceWanted& wanted, wire::ErrorCode code) {
  return fail(code, wanted.partition.to_string() + ": " + internal::fetch_error_text(code));
}

rt::Task<ClientResult<base::Offset>> piece_edge(Cluster* cluster, base::BrokerId leader,
                                                const PieceWanted* wanted, base::Timestamp edge) {
  const auto offset = co_await list_offset(
      cluster, leader, {.partition = wanted->partition, .timestamp = edge}, wanted->committed);
  if (offset || offset.error().kind != ClientErrorKind::kBroker) co_return offset;
  co_return piece_refused(*wanted, offset.error().code);
}

rt::Task<ClientResult<LogPiece>> piece_at(Cluster* cluster, base::BrokerId leader,
                                          const PieceWanted* wanted) {
  wire::FetchRequest request;
  request.max_wait_ms = base::Milliseconds32(0);
  request.min_bytes = 1;  // So the leader waits a little for a download from its tier.
  request.max_bytes = wanted->bytes_max;
  request.isolation_level = wanted->committed ? 1 : 0;
  auto& topic = request.topics.emplace_back();
  topic.topic = wanted->partition.topic;
  topic.topic_id = wanted->topic_id;
  auto& asked = topic.partitions.emplace_back();
  asked.partition = wanted->partition.partition;
  asked.fetch_offset = wanted->from;
  asked.partition_max_bytes = wanted->bytes_max;
  auto told = CO_TRY(co_await cluster->call_broker<wire::FetchResponse>(
      leader, std::move(request),
      wanted->topic_id.is_zero() ? wire::kFetchByNameVersion : wire::FetchRequest::kStableVersion));
  if (told.error_code != wire::ErrorCode::kNone) co_return piece_refused(*wanted, told.error_code);
  // A broker that throttles the client may leave the partition out.
  if (told.responses.size() != 1 || told.responses[0].partitions.size() != 1) {
    co_return piece_refused(*wanted, wire::ErrorCode::kThrottlingQuotaExceeded);
  }
  auto& said = told.responses[0].partitions[0];
  if (said.error_code != wire::ErrorCode::kNone) co_return piece_refused(*wanted, said.error_code);
  LogPiece piece{.start = std::max(said.log_start_offset, base::Offset(0)),
                 .end = wanted->committed ? said.last_stable_offset : said.high_watermark};
  if (said.records) piece.records = std::move(*said.records);
  if (said.aborted_transactions) piece.aborted = std::move(*said.aborted_transactions);
  co_return piece;
}

rt::Task<ClientResult<LogPiece>> piece_in_range(Cluster* cluster, base::BrokerId leader,
                                                PieceWanted wanted) {
  auto piece = co_await piece_at(cluster, leader, &wanted);
  if (piece || piece.error().code != wire::ErrorCode::kOffsetOutOfRange) co_return piece;
  const base::Offset start =
      CO_TRY(co_await piece_edge(cluster, leader, &wanted, wire::kEarliestTimestamp));
  if (start > wanted.from) {
    wanted.from = start;
    co_return co_await piece_at(cluster, leader, &wanted);
  }
  const base::Offset end =
      CO_TRY(co_await piece_edge(cluster, leader, &wanted, wire::kLatestTimestamp));
  co_return LogPiece{.start = start, .end = end};
}

}  // namespace

rt::Task<ClientResult<LogPiece>> fetch_piece(Cluster* cluster, PieceWanted wanted) {
  const base::TopicName name = wanted.partition.topic;
  const auto index = static_cast<std::size_t>(wanted.partition.partition.value());
  for (Attempts attempts(*cluster);;) {
    const TopicInfo info = CO_TRY(attempts.track(co_await cluster->topic(name)));
    if (info.id != wanted.topic_id) {
      cluster->mark_stale(name);
      co_return fail(wire::ErrorCode::kInconsistentTopicId,
                     "the topic " + name.value() + " was deleted and created again");
    }
    ClientResult<LogPiece> piece = LogPiece();
    if (index < info.partitions.size()) {
      piece = piece_refused(wanted, wire::ErrorCode::kLeaderNotAvailable);
      const base::BrokerId leader = info.partitions[index].leader;
      if (leader != base::kNoBroker) piece = co_await piece_in_range(cluster, leader, wanted);
    }
    if (piece) {
      piece->partitions = info.partitions.size();
      co_return piece;
    }
    piece = attempts.track(std::move(piece));
    // The start has moved once more.
    const bool passes = piece.error().code == wire::ErrorCode::kOffsetOutOfRange;
    if (!passes && !Cluster::worth_retrying(piece.error())) co_return piece;
    cluster->mark_stale(name);
    if (!co_await attempts.pause()) co_return piece;
  }
}

}  // namespace moldau::client
