// The loops of a continuous query: chunk by chunk, record by record.
#include "sql/continuous.h"

#include <algorithm>

#include <fmt/core.h>

#include "base/result.h"
#include "client/group_admin.h"
#include "sql/inherited_rule.h"
#include "sql/internal/transactor.h"

namespace moldau::sql {
namespace {

using internal::Transactor;
using StartKind = client::StartAt::Kind;

// Rows are handed to the producer at this size, or when a tick has passed.
constexpr std::size_t kPieceBytes = std::size_t{256} << 10;
// While the stream is quiet, tables are brought up to date after so many empty chunks.
constexpr int kQuietChunks = 100;
constexpr base::Duration kRetryPause = std::chrono::milliseconds(500);
// A rule that is set while the query runs is noticed after so many ticks, as a link notices it.
constexpr std::uint64_t kRuleCheckTicks = 10;

Result<Offsets> offsets_of(Source& source, const base::TopicName& topic, client::StartAt from) {
  Offsets offsets = TRY(source.starts(topic));
  if (from.kind == StartKind::kEarliest) return offsets;
  const Offsets ends = TRY(source.ends(topic));
  Offsets at_time;
  if (from.kind == StartKind::kTimestamp) {
    at_time = TRY(source.offsets_at(topic, base::Timestamp(from.value)));
  }
  offsets.resize(ends.size());
  for (std::size_t i = 0; i < ends.size(); ++i) {
    base::Offset wanted = ends[i];
    if (from.kind == StartKind::kOffset) wanted = base::Offset(from.value);
    if (from.kind == StartKind::kBeforeEnd) wanted = ends[i] - from.value;
    if (i < at_time.size() && at_time[i] != base::kNoOffset) wanted = at_time[i];
    offsets[i] = std::max(offsets[i], std::min(wanted, ends[i]));
  }
  return offsets;
}

Result<void> prepare_if_due(Query& query, const Chunk& chunk, int& quiet) {
  if (chunk.rows.empty() && ++quiet < kQuietChunks) return {};
  quiet = 0;
  return query.prepare_for(chunk);
}

// A table that is not whole, or has no leader, holds the chunk up. Each attempt waits by itself.
Result<void> prepare_patiently(Query& query, Observer& observer, const Chunk& chunk, int& quiet) {
  Result<void> prepared = prepare_if_due(query, chunk, quiet);
  for (std::string said; !prepared && prepared.error().kind == ErrorKind::kTransient;) {
    const std::string why = prepared.error().message;
    if (std::exchange(said, why) != why) observer.notice(why + "; waiting");
    prepared = query.prepare_for(chunk);
  }
  return prepared;
}

class Enrichment {
 public:
  Enrichment(BlockingClient& client, Source& source, Observer& observer, Query& query,
             const EnrichmentOptions& options, EnrichmentCounts& committed)
      : client_(&client),
        source_(&source),
        observer_(&observer),
        query_(&query),
        options_(&options),
        transactor_(*client.cluster(), options, query.stream(), committed) {}
  Enrichment(const Enrichment&) = delete;
  Enrichment& operator=(const Enrichment&) = delete;
  ~Enrichment() { client_->run(transactor_.leave()); }

  Result<void> run() {
    TRY(check_rule_if_due());
    const internal::Target target = TRY(client_->call(transactor_.describe(options_->into)));
    internal::Output output = TRY(internal::Output::create(*query_, target));
    output_ = &output;
    if (options_->dead_letter) {
      dead_ = TRY(client_->call(transactor_.describe(*options_->dead_letter)));
      if (dead_.compacted) {
        return fail(ErrorKind::kQuery, "the dead-letter topic " + dead_.topic.value() +
                                           " is compacted, and would drop records; name another");
      }
    }
    const client::StartAt from = TRY(start_without_offset());
    first_offsets_ = TRY(offsets_of(*source_, query_->stream(), from));
    ends_ = TRY(source_->ends(query_->stream()));
    std::string said;
    for (;;) {
      const Result<bool> finished = term();
      output.clear();
      const bool last = finished ? *finished : finished.error().kind != ErrorKind::kTransient;
      client_->run(transactor_.end_term(last));
      if (last && finished) return {};
      if (last) return std::unexpected(finished.error());
      if (client_->cancel_requested()) return cancelled();
      if (finished) continue;
      const std::string& why = finished.error().message;
      if (std::exchange(said, why) != why)
        observer_->notice(why + "; going on from the last commit");
      client_->pause(kRetryPause);
    }
  }

 private:
  // --from is for a group that is new to the stream. For any other, a partition without an offset
  // was added since, and all of its records are unread. This is asked before the group is joined:
  // processes that start together then agree.
  Result<client::StartAt> start_without_offset() {
    if (options_->from.kind == StartKind::kEarliest) return options_->from;
    client::GroupAdmin admin(*client_->cluster());
    const auto is_of_stream = [this](const client::CommittedOffset& one) {
      return one.partition.topic == query_->stream();
    };
    const auto offsets = TRY(client_->call(admin.committed(options_->group)));
    if (std::ranges::none_of(offsets, is_of_stream)) return options_->from;
    return client::StartAt{.kind = StartKind::kEarliest};
  }

  Result<void> check_rule_if_due() {
    if (client_->ticks() < rule_due_) return {};
    std::vector<base::TopicName> outputs{options_->into};
    if (options_->dead_letter) outputs.push_back(*options_->dead_letter);
    TRY(client_->call(
        check_inherited_rule(client_->cluster(), query_->topics(), std::move(outputs))));
    rule_due_ = client_->ticks() + kRuleCheckTicks;
    return {};
  }

  Result<std::vector<Range>> ranges_from(const Transactor::Positions& committed) {
    std::vector<Range> ranges;
    for (const auto& [partition, offset] : committed) {
      const auto index = static_cast<std::size_t>(partition.value());
      // All of a partition that was added since is newer than whatever --from means.
      const bool added = index >= first_offsets_.size() || index >= ends_.size();
      Range range{.partition = partition, .from = offset};
      if (offset < base::Offset(0)) range.from = added ? base::Offset(0) : first_offsets_[index];
      untried_ = untried_ && offset <= base::Offset(0);
      if (!options_->follow) range.end = added ? range.from : ends_[index];
      ranges.push_back(range);
    }
    // A reader that has nothing to fetch would not notice.
    const Offsets ends = options_->follow ? Offsets() : TRY(source_->ends(query_->stream()));
    for (const Range& range : ranges) {
      const auto index = static_cast<std::size_t>(range.partition.value());
      if (index >= ends.size() || range.from <= ends[index]) continue;
      return fail(ErrorKind::kFailed,
                  fmt::format("group {} is at offset {} in partition {} of {}, which ends at {}; "
                              "`moldau group reset` moves a group's offsets",
                              options_->group.view(), range.from.value(), index,
                              query_->stream().view(), ends[index].value()));
    }
    return ranges;
  }

  // True at the end of the stream, false when a new term must go on from the last commit.
  Result<bool> term() {
    const auto committed = TRY(client_->call(transactor_.begin_term(client_->cancel_token())));
    const std::vector<Range> ranges = TRY(ranges_from(committed));
    piece_ = {.output = output_};
    // At once: with --from end, a successor would otherwise begin at a later end.
    for (const Range& range : ranges) piece_.positions[range.partition] = range.from;
    if (!TRY(hand_on(true))) return false;
    const std::unique_ptr<Reader> reader =
        ranges.empty() ? nullptr : source_->read(query_->stream(), ranges);
    int quiet = 0;
    for (;;) {
      if (reader == nullptr && options_->follow) client_->pause(BlockingClient::kTick);
      const Chunk chunk =
          reader != nullptr ? TRY(reader->next()) : Chunk{.last = !options_->follow};
      Result<void> prepared = prepare_if_due(*query_, chunk, quiet);
      if (prepared && !chunk.rows.empty()) prepared = check_rule_if_due();
      if (prepared && !observer_->carry_on(query_->progress())) prepared = cancelled();
      Result<bool> stays = prepared ? process(chunk) : std::unexpected(prepared.error());
      if (!stays && stays.error().kind != ErrorKind::kTransient && !write_failed_) {
        // What was done before a record that fails, or a cancellation, is kept.
        if (!TRY(hand_on(true)) && stays.error().kind != ErrorKind::kCancelled) return false;
      }
      if (!TRY(stays)) return false;
      if (chunk.last) return true;
    }
  }

  Result<void> add_rows_of(const Row& row) {
    // Later, a record with a schema is a stray one in a topic of JSON.
    const bool first = row.record.value && std::exchange(untried_, false);
    if (first) query_->suspect_query(options_->dead_letter.has_value());
    Result<void> made = output_->add_rows_of(row);
    if (first) query_->suspect_query(false);
    untried_ = untried_ || (!made && made.error().kind == ErrorKind::kQuery && first);
    if (made || made.error().kind != ErrorKind::kRecord) return made;
    if (client_->ticks() < settings_due_) return made;
    // No record fails by a setting that has been changed.
    client_->run(schema_client::refresh_settings(client_->cluster(), &output_->target()));
    if (options_->dead_letter) {
      client_->run(schema_client::refresh_settings(client_->cluster(), &dead_));
    }
    settings_due_ = client_->ticks() + kRuleCheckTicks;
    return output_->add_rows_of(row);
  }

  // Adds the record's rows or its dead letter.
  Result<void> take(const Row& row) {
    const auto known = refused_.find(row.partition);
    const bool was_refused = known != refused_.end() && known->second.offset == row.record.offset;
    internal::LetterForm form;
    if (was_refused) {
      reason_ = known->second.reason;
      form = known->second.form;
    } else {
      const std::size_t before = output_->records().size();
      Result<void> made = add_rows_of(row);
      piece_.counts.written += output_->records().size() - before;
      if (made || made.error().kind != ErrorKind::kRecord) return made;
      reason_ = std::move(made.error().message);
    }
    if (!options_->dead_letter) {
      return fail(ErrorKind::kRecord,
                  reason_ + "; --dead-letter TOPIC sets such records aside and goes on");
    }
    form.bytes_max = std::min(form.bytes_max, dead_.batch_bytes_max);
    form.restamped |= dead_.has_expired(row.record.timestamp, transactor_.time_of_last_write());
    output_->add_dead_letter(row, reason_, form);
    ++piece_.counts.dead;
    if (!std::exchange(told_of_dead_, true)) {
      observer_->notice(reason_ + "; such records go to " + dead_.topic.value());
    }
    return {};
  }

  // Decides what the next term does with the last record, which a topic has refused.
  Result<void> note_refusal(const Transactor::Refusal& refusal) {
    Row row{.partition = last_.first};
    row.record.offset = last_.second;
    const std::string why = refusal.error.message + ", at " + place_of(query_->stream(), row);
    Refused& refused = refused_[row.partition];
    if (refused.offset != row.record.offset) refused = {.offset = row.record.offset};
    refused.reason = refusal.of_dead_letter ? reason_ : "a row is refused by " + why;
    if (!refusal.of_dead_letter) return {};
    internal::LetterForm& form = refused.form;
    if (internal::is_too_large(refusal.error) && std::exchange(form.bytes_max, 0) != 0) return {};
    const bool of_time = refusal.error.code == wire::ErrorCode::kInvalidTimestamp;
    if (of_time && !std::exchange(form.restamped, true)) return {};
    return fail(ErrorKind::kFailed, "a dead letter is refused by " + why +
                                        "; name a dead-letter topic that takes any record");
  }

  Result<bool> process(const Chunk& chunk) {
    std::uint64_t tick = client_->ticks();
    for (const Row& row : chunk.rows) {
      TRY(take(row));
      last_ = {row.partition, row.record.offset};
      ++piece_.counts.read;
      piece_.positions[row.partition] = row.record.offset + 1;
      const bool full = output_->bytes() >= kPieceBytes || piece_.counts.read >= transactor_.room();
      if (!full && client_->ticks() == tick) continue;
      if (!TRY(hand_on(false))) return false;
      tick = client_->ticks();
    }
    for (const Range& range : chunk.rest) piece_.positions[range.partition] = range.from;
    return hand_on(chunk.last);
  }

  Result<bool> hand_on(bool commit_now) {
    piece_.commit_now = commit_now;
    Result<bool> stays = client_->call(transactor_.write(&piece_));
    // Some of its records may have been sent: nothing more may be committed in this term.
    write_failed_ = !stays.has_value();
    output_->clear();
    output_->set_time(transactor_.time_of_last_write());
    piece_ = {.output = output_};
    const std::optional<Transactor::Refusal>& refusal = transactor_.refusal();
    if (!refusal) return stays;
    if (refusal->alone) TRY(note_refusal(*refusal));
    return false;
  }

  struct Refused {
    base::Offset offset = base::kNoOffset;
    std::string reason;
    internal::LetterForm form;
  };

  BlockingClient* client_;
  Source* source_;
  Observer* observer_;
  Query* query_;
  const EnrichmentOptions* options_;
  Transactor transactor_;
  internal::Output* output_ = nullptr;
  Transactor::Piece piece_;
  Offsets first_offsets_;
  Offsets ends_;
  internal::Target dead_;
  std::map<base::PartitionIndex, Refused> refused_;     // the latest that a broker has refused
  std::pair<base::PartitionIndex, base::Offset> last_;  // the record that was taken last
  std::string reason_;                                  // of the last failure
  std::uint64_t settings_due_ = 0;                      // in ticks
  std::uint64_t rule_due_ = 0;                          // in ticks
  bool untried_ = true;  // the group has yet to take a record with a value
  bool write_failed_ = false;
  bool told_of_dead_ = false;
};

}  // namespace

Result<void> follow(Source& source, Observer& observer, Query& query, client::StartAt from,
                    const std::function<void()>& on_row) {
  std::vector<Range> ranges;
  for (const base::Offset offset : TRY(offsets_of(source, query.stream(), from))) {
    const base::PartitionIndex partition(static_cast<std::int32_t>(ranges.size()));
    ranges.push_back({.partition = partition, .from = offset});
  }
  std::unique_ptr<Reader> reader = source.read(query.stream(), ranges);
  for (int quiet = 0, chunks = 0; observer.carry_on(query.progress());) {
    const Chunk chunk = TRY(reader->next());
    TRY(prepare_patiently(query, observer, chunk, quiet));
    for (const Row& row : chunk.rows) {
      query.begin(row);
      while (TRY(query.step())) on_row();
    }
    if (++chunks < kQuietChunks) continue;
    chunks = 0;
    // Partitions may have been added. After a failure the next look finds them.
    const std::size_t count = source.ends(query.stream()).value_or(Offsets()).size();
    if (count <= chunk.rest.size()) continue;
    ranges = chunk.rest;
    while (ranges.size() < count) {
      const base::PartitionIndex partition(static_cast<std::int32_t>(ranges.size()));
      ranges.push_back({.partition = partition, .from = base::Offset(0)});
    }
    reader = source.read(query.stream(), ranges);
  }
  return cancelled();
}

Result<void> check_enrichment(Query& query, const EnrichmentOptions& options) {
  if (options.into == query.stream() || options.dead_letter == query.stream()) {
    return fail(ErrorKind::kQuery, "the query would read what it writes to " +
                                       query.stream().value() + "; write to another topic");
  }
  TRY(internal::Output::create(query, {}));
  return {};
}

Result<void> enrich(BlockingClient& client, Source& source, Observer& observer, Query& query,
                    const EnrichmentOptions& options, EnrichmentCounts& committed) {
  Result<void> done = Enrichment(client, source, observer, query, options, committed).run();
  if (done || done.error().kind == ErrorKind::kCancelled) query.finish();
  return done;
}

}  // namespace moldau::sql
