// The loop that reads batches, and the replay of each.
#include "coordinator/load_coordinator.h"

#include <cstdint>
#include <optional>

#include "base/result.h"
#include "record/control.h"
#include "record/piecewise_reader.h"
#include "record/reader.h"
#include "replication/replica_manager.h"
#include "rt/sleep.h"

namespace moldau::broker {
namespace {

// Records that are replayed before others have their turn: about a millisecond.
constexpr std::int32_t kRecordsInTurnMax = 1'000;

using Replayed = std::expected<void, std::string>;

std::unexpected<std::string> unreadable(const record::BatchView& batch, const std::string& why) {
  return std::unexpected("the batch at offset " +
                         std::to_string(batch.header().base_offset.value()) +
                         " cannot be read: " + why);
}

Replayed replay_marker(const record::BatchView& batch, RecordReplay& core) {
  const auto marker = record::read_end_txn(batch.header(), batch.body());
  if (!marker) return unreadable(batch, marker.error().message);
  const std::optional<record::EndTxnMarker>& end = *marker;
  if (!end) return {};
  core.replay_marker(end->producer_id, end->committed);
  return {};
}

Replayed replay(const record::BatchView& batch, base::Offset from, record::CodecContexts& contexts,
                RecordReplay& core) {
  if (batch.header().attributes.control()) return replay_marker(batch, core);
  auto reader = record::PiecewiseReader::open(batch, contexts);
  if (!reader) return unreadable(batch, reader.error().message);
  record::RecordView view;
  for (;;) {
    const auto more = reader->next(view);
    if (!more) return unreadable(batch, more.error().message);
    if (!*more) return {};
    if (view.offset < from || (!view.key && core.skips_keyless())) continue;
    if (!view.key) return unreadable(batch, "a record has no key");
    coord::LoadedRecord loaded{.record = {.key = reader->share(*view.key), .value = {}},
                               .producer_id = batch.header().producer_id,
                               .producer_epoch = batch.header().producer_epoch,
                               .offset = view.offset};
    if (view.value) loaded.record.value = reader->share(*view.value);
    if (auto replayed = core.replay(loaded); !replayed) {
      return unreadable(batch, replayed.error());
    }
  }
}

}  // namespace

rt::Task<std::expected<base::Offset, std::string>> load_coordinator(ReplicaManager* replicas,
                                                                    Partition* partition,
                                                                    RecordReplay* core,
                                                                    std::size_t bytes_max) {
  storage::Log& log = *partition->log();
  const auto prepared = co_await log.prepare();
  if (!prepared) co_return std::unexpected(prepared.error().message);
  const base::Offset end = partition->replica()->log_end();
  CO_TRY(co_await replay_range(replicas, partition, core, log.log_start_offset(), end, bytes_max));
  co_return end;
}

rt::Task<Replayed> replay_range(ReplicaManager* replicas, Partition* partition, RecordReplay* core,
                                base::Offset at, base::Offset end, std::size_t bytes_max) {
  while (at < end && partition->is_leader()) {
    at = CO_TRY(co_await replay_piece(replicas, partition, core, at, end, bytes_max));
    if (at < end) co_await rt::sleep_for(replicas->loop(), base::Duration(0));
  }
  co_return {};
}

rt::Task<std::expected<base::Offset, std::string>> replay_piece(ReplicaManager* replicas,
                                                                Partition* partition,
                                                                RecordReplay* core, base::Offset at,
                                                                base::Offset end,
                                                                std::size_t bytes_max) {
  storage::Log& log = *partition->log();
  const auto read = co_await log.read({.from = at, .upto = end, .bytes_max = bytes_max});
  if (!read) co_return std::unexpected(read.error().message);
  record::BatchIterator batches(read->batches.flatten());
  for (std::int32_t in_turn = 0;;) {
    const auto batch = batches.next();
    if (!batch) co_return std::unexpected(batch.error().message);
    const std::optional<record::BatchView>& view = *batch;
    if (!view) break;
    CO_TRY(replay(*view, at, replicas->codec_contexts(), *core));
    in_turn += view->header().record_count;
    if (in_turn < kRecordsInTurnMax) continue;
    in_turn = 0;
    co_await rt::sleep_for(replicas->loop(), base::Duration(0));
  }
  if (read->next_offset <= at) {
    co_return std::unexpected("there is nothing at offset " + std::to_string(at.value()));
  }
  co_return read->next_offset;
}

}  // namespace moldau::broker
