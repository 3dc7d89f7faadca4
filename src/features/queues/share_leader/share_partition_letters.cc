// Writes the dead letters of a share partition, one batch after the other, until none is due. A
// batch that is refused for its content is tried in other forms. What fails in each form is tried
// again without end: the records stay in the state "archiving" meanwhile.
#include <algorithm>
#include <utility>

#include <fmt/core.h>

#include "base/backoff.h"
#include "config/letter_keys.h"
#include "record/placeholder.h"
#include "rt/sleep.h"
#include "rt/work.h"
#include "share_leader/dead_letters.h"
#include "share_leader/share_partition.h"

namespace moldau::broker::share_leader {
namespace {

constexpr std::int64_t kLetterOffsetsMax = share::kLettersInBatchMax;
constexpr std::size_t kLetterBatchBytes = std::size_t{512} << 10;
constexpr base::Duration kLetterPauseMin = std::chrono::milliseconds(50);
constexpr base::Duration kLetterPauseMax = std::chrono::seconds(2);
// A change of leader or a new topic takes less, and is no finding.
constexpr base::Duration kLetterPatience = std::chrono::seconds(1);
// No stored state waits for the letter about deleted records. The node's log has them too.
constexpr base::Duration kDeletionLetterTimeout = std::chrono::minutes(5);

void keep_letters_below(std::vector<share::DeadLetters>& letters, base::Offset end) {
  std::erase_if(letters, [end](const auto& range) { return range.offsets.first >= end; });
  if (!letters.empty()) letters.back().offsets.end = std::min(letters.back().offsets.end, end);
}

rt::Task<bool> send_deletion_letter(ApiContext* shard, base::TopicIdPartition source,
                                    LetterOrder* order) {
  const auto target = co_await find_letter_target(shard, {}, source);
  order->now = shard->loop().time_bounds().stamp;
  const auto batch = build_letters(*order);
  if (!target || !batch) co_return false;
  co_return (co_await send_letters(shard, *target, &*batch)).has_value();
}

}  // namespace

void SharePartition::trace_losses(const share::Tally& tally) {
  const share::Rules& rules = settings_->rules;
  if (tally.at_limit > 0 && !rules.letters_at_limit) {
    shares_->log().write(base::LogLevel::kWarn,
                         "{} has archived {} records at the delivery limit without dead letters; "
                         "run moldau cluster features upgrade share.version=2",
                         {name(), tally.at_limit});
  }
  if (tally.deleted == 0) return;
  shares_->counts().deleted += tally.deleted;
  const share::Offsets among = tally.deleted_among;
  LOG_WARN(shares_->loop().log(), "share",
           "retention or a trim has deleted up to {count} unfinished records of {partition}, from "
           "offset {first} to {last}",
           tally.deleted, name(), among.first, among.end - 1);
  deleted_.offsets = {deleted_.records == 0 ? among.first : deleted_.offsets.first, among.end};
  deleted_.records += tally.deleted;
  if (!shares_->scope().stop_requested() && !std::exchange(deleted_.writing, true)) {
    shares_->scope().spawn(write_deletion_letters(shared_from_this()));
  }
}

// One letter names all that was deleted since the last one. It goes to the default topic, since the
// readers of a group's own topic expect a letter for each failed record.
rt::Task<> SharePartition::write_deletion_letters(std::shared_ptr<SharePartition> self) {
  LoopShares& shares = *self->shares_;
  const rt::StopToken token = shares.scope().token();
  while (self->deleted_.records > 0) {
    const std::int64_t records = std::exchange(self->deleted_.records, 0);
    const share::Offsets among = self->deleted_.offsets;
    const ImagePtr image = shares.shard().image();
    const metadata::Topic* topic = image->topic(self->key_.topic);
    if (topic == nullptr || topic->name.view() == config::kDefaultLetterTopic) break;
    LetterOrder order{self->key_.group,
                      topic->name,
                      self->key_.partition,
                      {{.offsets = {among.first, among.first + 1}}},
                      {}};
    order.cause = fmt::format("Deleted unfinished: up to {} of the offsets {} to {}.", records,
                              among.first.value(), among.end.value() - 1);
    const base::Instant deadline = self->now() + kDeletionLetterTimeout;
    base::Backoff backoff(kLetterPauseMin, kLetterPauseMax);
    while (!co_await send_deletion_letter(&shares.shard(), self->id(), &order)) {
      ++shares.counts().letter_errors;
      if (self->now() >= deadline) break;
      if (!co_await rt::sleep_for(shares.loop(), backoff.next(), token)) co_return;
    }
  }
  self->deleted_ = {};
}

rt::Task<> SharePartition::write_letters(std::shared_ptr<SharePartition> self) {
  LoopShares& shares = *self->shares_;
  const rt::StopToken token = shares.scope().token();
  const std::string name = self->name();
  base::Backoff backoff(kLetterPauseMin, kLetterPauseMax);
  base::Instant progress = self->now();
  share::LetterAttempt attempt;
  while (self->look() != nullptr && !self->deliveries_->dead_letters(1).empty()) {
    if (!co_await shares.letter_writes().acquire(1, token)) break;
    const std::expected<void, LetterFailure> written = co_await self->write_batch(attempt);
    shares.letter_writes().release(1);
    if (written) {
      shares.report_letters(name, "");
      backoff.reset();
      progress = self->now();
      attempt = share::attempt_after_success(attempt);
    } else if (const auto next = share::next_attempt(attempt, written.error().refused)) {
      attempt = *next;
    } else {
      // The operator may mend the topic meanwhile, so that it takes the copy.
      attempt = {.letters_max = attempt.letters_max};
      ++shares.counts().letter_errors;
      if (self->now() - progress >= kLetterPatience) {
        shares.report_letters(name, written.error().cause);
      }
      co_await rt::sleep_for(shares.loop(), backoff.next(), token);
    }
  }
  shares.report_letters(name, "");
  self->writing_letters_ = false;
}

rt::Task<std::expected<void, LetterFailure>> SharePartition::write_batch(
    share::LetterAttempt attempt) {
  const Partition* partition = look();
  if (partition == nullptr) co_return {};
  const std::uint64_t load = load_;
  LetterOrder order{key_.group, partition->topic(), key_.partition,
                    deliveries_->dead_letters(kLetterOffsetsMax), attempt};
  if (order.letters.empty()) co_return {};
  // Otherwise the group has no such topic any more. What is due stays due at a lower share.version.
  const auto settings = settings_;
  const bool has_topic = !settings->own.dead_letter_topic.empty();
  if (has_topic || settings->rules.letters_at_limit) {
    ApiContext* shard = &shares_->shard();
    const auto target = co_await find_letter_target(shard, settings->own, id());
    if (!target) co_return std::unexpected(LetterFailure{target.error()});
    AnswerBudget::Hold hold(shard->answer_budget());
    CO_TRY(co_await read_originals(&order, &hold));
    // The read may have met damage, which ends the leadership.
    if (look() == nullptr || load != load_) co_return {};
    await_lost_originals(order);
    // The read may have waited for an object store, while an admin has turned the copies off.
    if (settings_->own != settings->own) co_return {};
    order.copies = has_topic && settings->own.dead_letter_copies_record;
    order.from_letter_topic = is_letter_topic(*shard->image(), order.topic.view());
    order.now = shares_->loop().time_bounds().stamp;
    order.bytes_max = kLetterBatchBytes;
    auto batch = co_await rt::run_work(shares_->loop(), [&order] { return build_letters(order); });
    if (!batch) co_return std::unexpected(LetterFailure{batch.error()});
    order.source.reset();
    hold.set(batch->bytes.size());
    if (load != load_) co_return {};
    if (batch->count > 0) CO_TRY(co_await send_letters(shard, *target, &*batch));
    if (batch->count > 0 && batch->first == attempt.without_copy) {
      shares_->log().write(base::LogLevel::kWarn,
                           "the dead letter for offset {} of {} has no copy of the record, which "
                           "its topic refuses with {}; read the record at that offset",
                           {batch->first.value(), name(), wire::name(attempt.copy_refused_with)});
    }
    shares_->counts().letters += batch->count;
    order.letters = std::move(batch->letters);
  }
  if (load != load_) co_return {};
  deliveries_->archive(order.letters);
  changed();
  co_return {};
}

// A placeholder gets no letter, so its offsets must not be archived with the others.
void SharePartition::await_lost_originals(const LetterOrder& order) {
  if (!order.source || !awaits_records()) return;
  record::BatchIterator batches(order.source->flatten());
  while (const std::optional<record::BatchView> batch = batches.next().value_or(std::nullopt)) {
    const record::BatchHeader& header = batch->header();
    if (!record::is_placeholder(header) || header.base_offset >= deliveries_->end()) continue;
    deliveries_->await({header.base_offset, header.next_offset()});
  }
}

// Also without copies, because only the log knows which offsets have records. It keeps only the
// letters that the read reaches. A record is never left out of its letter because of a failure that
// may end (KAFKA-20678).
rt::Task<std::expected<void, LetterFailure>> SharePartition::read_originals(
    LetterOrder* order, AnswerBudget::Hold* hold) {
  const Partition* partition = led_partition();
  if (partition == nullptr) co_return std::unexpected(LetterFailure{"the leader has changed"});
  const base::Offset from = order->letters.front().offsets.first;
  if (const base::Offset log_start = partition->replica()->log_start(); from < log_start) {
    keep_letters_below(order->letters, log_start);
    co_return {};
  }
  const std::int64_t span = std::min(order->letters.back().offsets.end - from, kLetterOffsetsMax);
  ReadOutcome read = co_await read_with_memory(
      {.position = {.fetch_offset = from, .current_leader_epoch = base::kNoLeaderEpoch},
       .bytes_max = std::min(static_cast<std::size_t>(span) * bytes_per_offset_, kLetterBatchBytes),
       .at_least_one_batch = true,
       .first_bytes_max = AnswerBudget::kBatchBytesUsual},
      hold, nullptr, &shares_->letter_writes());
  if (read.error == wire::ErrorCode::kCorruptMessage) {
    keep_letters_below(order->letters, from + 1);
    co_return {};
  }
  if (read.error != wire::ErrorCode::kNone || read.next_offset <= from) {
    const wire::ErrorCode error =
        read.error == wire::ErrorCode::kNone ? wire::ErrorCode::kOffsetNotAvailable : read.error;
    co_return std::unexpected(LetterFailure{"the read of offset " + std::to_string(from.value()) +
                                            " gives " + std::string(wire::name(error))});
  }
  keep_letters_below(order->letters, read.next_offset);
  order->source = std::move(read.records);
  co_return {};
}

}  // namespace moldau::broker::share_leader
