#include "replication/partition.h"

#include <algorithm>

#include "replication/append_time.h"
#include "replication/commit_terms.h"
#include "replication/inherited_batch.h"
#include "replication/record_rules.h"
#include "replication/replica_manager.h"
#include "rt/work.h"

namespace moldau::broker {
namespace {

// Compressed batches up to this size are unpacked on the loop, as long as they do not unpack to
// more than kInlineUnpackedBytesMax: a few KiB may hold hundreds of MiB, and all partitions of the
// loop would wait for them.
constexpr std::size_t kInlineCompressedBytesMax = std::size_t{16} << 10;
constexpr std::size_t kInlineUnpackedBytesMax = std::size_t{1} << 20;
// In place of that, when a topic's rules read every byte.
constexpr std::size_t kInlineCheckedBytesMax = std::size_t{64} << 10;

// Whether a validation on the loop has met the limits that hold there.
bool is_for_worker(const Validation& validation, const BatchCheck* check) {
  return (!validation && validation.error().code == record::Error::kMessageTooLarge) ||
         (check != nullptr && check->needs_worker());
}

std::optional<record::Compression> compression_of(const config::TopicConfig& config) {
  using config::CompressionType;
  switch (config.compression_type) {
    case CompressionType::kProducer:
      return std::nullopt;
    case CompressionType::kUncompressed:
      return record::Compression{record::Codec::kNone, std::nullopt};
    case CompressionType::kGzip:
      return record::Compression{record::Codec::kGzip, config.gzip_level};
    case CompressionType::kSnappy:
      return record::Compression{record::Codec::kSnappy, std::nullopt};
    case CompressionType::kLz4:
      return record::Compression{record::Codec::kLz4, config.lz4_level};
    case CompressionType::kZstd:
      return record::Compression{record::Codec::kZstd, config.zstd_level};
  }
  UNREACHABLE();
}

wire::ErrorCode to_wire(storage::ErrorCode code) {
  return static_cast<wire::ErrorCode>(static_cast<std::int16_t>(code));
}

void tell_role(storage::Log& log, bool leads) {
  storage::LogOptions options = log.options();
  if (std::exchange(options.follows, !leads) == leads) log.set_options(options);
}

void take(storage::Result<storage::ReadResult> result, ReadOutcome& outcome) {
  if (!result) {
    outcome.error = to_wire(result.error().code);
    return;
  }
  outcome.records = std::move(result->batches);
  outcome.next_offset = result->next_offset;
  outcome.withheld_bytes = result->withheld_bytes;
  outcome.awaits_tier = result->awaits_tier;
  if (outcome.aborted) outcome.aborted = std::move(result->aborted);
}

}  // namespace

struct Partition::Ticker {
  Ticker(rt::Loop& on, Partition& of) : loop(&on), owner(&of), timer(*this) {}
  Ticker(const Ticker&) = delete;
  Ticker& operator=(const Ticker&) = delete;
  ~Ticker() {
    if (timer.armed()) loop->disarm(timer);
    if (timer.queue != nullptr) loop->withdraw(timer);
  }
  struct Fire : rt::Timer {
    explicit Fire(Ticker& of) : Timer(&Fire::fire), ticker(&of) {}
    static void fire(rt::Job& job) {
      Partition& partition = *static_cast<Fire&>(job).ticker->owner;
      partition.apply(partition.replica_->step(replica::Tick{}, partition.now()));
    }
    Ticker* ticker;
  };

  rt::Loop* loop;
  Partition* owner;
  Fire timer;
};

void FetchWatch::leave() {
  if (partition_ == nullptr) return;
  (before_ == nullptr ? partition_->watches_ : before_->after_) = after_;
  if (after_ != nullptr) after_->before_ = before_;
  partition_ = nullptr;
  before_ = nullptr;
  after_ = nullptr;
}

Partition::Partition(ReplicaManager& replicas, base::TopicIdPartition id, base::TopicName topic,
                     std::shared_ptr<const config::ProtectedConfig> config)
    : replicas_(&replicas),
      id_(id),
      topic_(std::move(topic)),
      config_(std::move(config)),
      policy_(&replicas.default_append_policy()),
      turn_(replicas.loop()),
      unused_(replicas.loop()),
      traffic_(replicas.topic_traffic().of(id.topic_id, *replicas.image())),
      transactions_(*this, replicas.loop(), turn_) {
  for (const auto& feature : replicas.features()) feature->configure(*this);
}

Partition::~Partition() {
  while (watches_ != nullptr) watches_->leave();
  leader_.drop_watches();
  detach();
}

void Partition::detach() {
  if (log_ != nullptr) log_->set_listener(nullptr);
  log_ = nullptr;
  ticker_.reset();
  replica_.reset();
}

base::Instant Partition::now() const { return replicas_->loop().now(); }

rt::Task<> Partition::idle() {
  while (users_ > 0) co_await unused_.wait();
}

rt::Task<> Partition::pause_for(base::Duration time) {
  const base::Instant until = now() + time;
  while (!state_.stopped() && now() < until) {
    rt::TimedEvent pause(replicas_->loop(), until);
    FetchWatch stopping(pause);
    watch(stopping);
    co_await pause.wait();
  }
}

void Partition::opened(storage::Log& log) {
  log_ = &log;
  state_.step(Event::kLogOpened);
  failure_.reset();
  replica_.emplace(
      replica::ReplicaOptions{.self = replicas_->node_id(),
                              .min_insync_replicas = config_->min_insync_replicas,
                              .replica_lag_time_max = replicas_->replica_lag_time_max(),
                              .wait_for_logs = replica::kWaitForLogs},
      log_offsets());
  open_remote_log();
  notify(&PartitionObserver::setup_changed);
}

storage::LogOptions Partition::log_options() const {
  storage::LogOptions options = replicas_->log_options(*config_);
  options.follows = !is_leader();
  for (const auto& feature : replicas_->features()) feature->adjust_log_options(*this, options);
  return options;
}

replica::LogOffsets Partition::log_offsets() const {
  return {.log_start = log_->log_start_offset(),
          .log_end = log_->end_offset(),
          .durable_end = log_->durable_end(),
          .high_watermark = log_->high_watermark()};
}

void Partition::failed_to_open(std::string why) {
  failure_ = std::make_unique<std::string>(std::move(why));
  state_.step(Event::kOpenFailed);
  turn_.notify_all();
}

void Partition::opening_done() {
  state_.step(Event::kLoaded);
  turn_.notify_all();
}

rt::Task<> Partition::wait_open() {
  while (state_.opening()) co_await turn_.wait();
}

void Partition::set_registration(const metadata::Partition& registration) {
  replicated_ = registration.replicas.size() > 1;
  follower_.note_registration(registration);
  const ImagePtr image = replicas_->image();
  const metadata::Minimum minimum = metadata::minimum_of(*image, topic_.view(), *config_);
  recovery_.repair.set_isr_has_spare(metadata::can_commit_without(
      registration.isr.span(), replicas_->node_id(), metadata::racks_in(*image), minimum));
  const bool on_request = recovery_.claims.is_elected_on_request(registration);
  if (!state_.live() || state_.withdrawn()) return;
  if (recovery_.repair.withdraws_for_loss(registration)) return;
  if (state_.truncating()) {
    deferred_ = std::make_unique<metadata::Partition>(registration);
    end_outdated_check(registration);
    return;
  }
  if (checks_remote_first(registration)) return;
  // The registration that ends the epoch is on its way to this loop.
  if (replicated_ && registration.leader == replicas_->node_id() &&
      epoch_has_ended(*image, id_, registration.leader_epoch)) {
    return;
  }
  recovery_.claims.sync_unshared();
  auto told = registration_for_core(*image, id_, registration, minimum, replicas_->node_id());
  told.elected_on_request = on_request;
  apply(replica_->step(told, now()));
  // An unreachable leader is better than none. Alone in the ISR, it would only be elected back.
  if (replica_->leader() == base::kNoBroker || (is_leader() && registration.isr.size() > 1))
    leader_.end_handover();
  if (replicated_) leader_.brokers_changed(*replicas_->image());
  if (replicated_) recovery_.keeper.note_holders();
  recovery_.repair.seek_wanted();
  // A consumer that waits here has to go back to the leader.
  if (!is_leader() && !follower_.in_isr()) wake_watches();
}

void Partition::set_config(std::shared_ptr<const config::ProtectedConfig> config) {
  config_ = std::move(config);
  for (const auto& feature : replicas_->features()) feature->configure(*this);
  if (log_ != nullptr) {
    log_->set_options(log_options());
    open_remote_log();
  }
  notify(&PartitionObserver::setup_changed);
  if (!replica_ || epoch_has_ended(*replicas_->image(), id_, replica_->leader_epoch())) return;
  const auto minimum = metadata::minimum_of(*replicas_->image(), topic_.view(), *config_);
  apply(replica_->step(replica::MinIsrChanged{minimum.replicas, minimum.by_replicas}, now()));
}

void Partition::cut_moved() {
  log_->set_options(log_options());
  wake_watches();
  notify(&PartitionObserver::partition_changed);
}

void Partition::stop(wire::ErrorCode error) {
  state_.step(Event::kStop);
  notify(&PartitionObserver::setup_changed);
  turn_.notify_all();
  if (replica_) apply(replica_->stop(error));
  wake_watches();
}

// Order matters: the epoch is known to the log before anybody who is woken here appends.
void Partition::apply(const replica::Output& output) {
  if (output.epoch_started) {
    log_->assign_epoch_start(output.epoch_started->epoch, output.epoch_started->start_offset);
  }
  if (output.role_changed && log_ != nullptr) tell_role(*log_, is_leader());
  if (output.high_watermark_moved) log_->set_high_watermark(replica_->high_watermark());
  for (const replica::Released& released : output.released) {
    auto& parked = *reinterpret_cast<ParkedProduce*>(released.token);
    parked.outcome->error = released.error;
    if (--parked.wait->parked == 0) parked.wait->done.set();
  }
  if (output.high_watermark_moved || output.role_changed || output.low_watermark_moved)
    wake_watches();
  if (output.role_changed || output.isr_changed || output.high_watermark_moved) {
    leader_.notify_followers(output.role_changed || replicas_->serves_from_followers());
  }
  if (!is_leader()) recovery_.claims.forget_missed_deletion();
  if (output.role_changed) notify(&PartitionObserver::role_changed);
  if (output.role_changed) transactions_.role_changed();
  if (output.isr_changed || output.role_changed || output.alter_partition)
    leader_.count_isr_change(output);
  if (output.role_changed) follower_.change_fetcher();
  if (output.alter_partition) {
    recovery_.keeper.note_holders(&*output.alter_partition);
    replicas_->alter_partition(id_, *output.alter_partition);
  }
  recovery_.claims.resolve_if_due();
  if (output.high_watermark_moved || output.role_changed) {
    notify(&PartitionObserver::partition_changed);
  }
  notify(&PartitionObserver::log_changed);
  rearm();
}

// A timer that is too early stays: a tick with nothing due does no harm, and under load the
// deadline comes and goes with each batch.
void Partition::rearm() {
  const base::Instant at = replica_->wake_at();
  if (at == base::kNever) return;
  if (ticker_ == nullptr) ticker_ = std::make_unique<Ticker>(replicas_->loop(), *this);
  rt::Timer& timer = ticker_->timer;
  if (timer.armed()) {
    if (timer.at <= at) return;
    replicas_->loop().disarm(timer);
  }
  replicas_->loop().arm(timer, at);
}

base::Offset Partition::readable_end(bool committed) const {
  if (!replica_) return base::kNoOffset;
  const auto isolation =
      committed ? replica::Isolation::kCommitted : replica::Isolation::kHighWatermark;
  return replica_->fetchable_end(
      isolation, committed && log_->prepared() ? log_->first_unstable_offset() : std::nullopt);
}

void Partition::watch(FetchWatch& watch) {
  ASSERT(watch.partition_ == nullptr);
  watch.partition_ = this;
  watch.after_ = watches_;
  if (watches_ != nullptr) watches_->before_ = &watch;
  watches_ = &watch;
}

void Partition::wake_watches() {
  while (watches_ != nullptr) {
    FetchWatch& watch = *watches_;
    watch.leave();
    watch.woken();
  }
}

void Partition::durable_end_moved(storage::Log&, base::Offset durable_end) {
  if (state_.held()) return;  // The core hears of all offsets afterwards.
  apply(replica_->step(replica::Synced{durable_end}, now()));
}

void Partition::log_start_moved(storage::Log&, base::Offset log_start) {
  if (!replica_ || state_.held()) return;
  apply(replica_->step(replica::LogStartAdvanced{log_start}, now()));
  wake_watches();
  leader_.notify_followers(true);
}

void Partition::log_failed(storage::Log& log, const storage::Error& error) {
  if (!error.offline && recovery_.repair.may_withdraw())
    return recovery_.repair.withdraw(error.message);
  if (!error.offline && log.prepared() && replica_ && replica_->is_sole() && !replicated_) {
    ++tails_lost_;
    apply(replica_->step(replica::AppendsLost{}, now()));
    notify(&PartitionObserver::records_lost);
    return;
  }
  // Nothing can be read; or followers have what is lost here, and they cut it off with a new leader
  // epoch only.
  if (!error.offline) {
    LOG_ERROR(replicas_->loop().log(), "partition",
              "{topic}-{partition} is not served any more: {error}; restart the node once the disk "
              "is well",
              topic_, id_.partition, error.message);
  }
  state_.step(Event::kLogFailed);
  failure_ = std::make_unique<std::string>(error.message);
  stop(wire::ErrorCode::kKafkaStorageError);
}

void Partition::records_lost(storage::Log& log) { recovery_.repair.check_for_loss(log); }

void Partition::directory_changed(storage::Log& log) {
  replicas_->tell_directory(id_, log.directory_id());
  notify(&PartitionObserver::log_changed);
}

void Partition::log_cleaned(storage::Log& /*log*/) {
  notify(&PartitionObserver::log_changed);
  leader_.notify_followers(false);
}

wire::ErrorCode Partition::unavailable() const {
  if (state_.failed()) return wire::ErrorCode::kKafkaStorageError;
  const bool serves = replica_ && !state_.opening() && !state_.held();
  return serves ? wire::ErrorCode::kNone : wire::ErrorCode::kNotLeaderOrFollower;
}

wire::ErrorCode Partition::check_read(base::LeaderEpoch current_leader_epoch,
                                      bool leader_only) const {
  if (state_.failed()) return wire::ErrorCode::kKafkaStorageError;
  if (!replica_) return wire::ErrorCode::kLeaderNotAvailable;
  return replica_->check_read(current_leader_epoch, leader_only);
}

record::ValidateOptions Partition::validate_options(const ProduceTerms& terms) const {
  record::ValidateOptions options;
  options.now = terms.arrived;
  options.timestamp_type = config_->timestamp_type == config::TimestampType::kLogAppendTime
                               ? record::TimestampType::kLogAppendTime
                               : record::TimestampType::kCreateTime;
  // Either bound may be the right time, so a timestamp has to fit only one.
  const rt::TimeBounds time = replicas_->loop().time_bounds();
  const auto widened = [](base::Milliseconds64 limit, std::int64_t by_ms) {
    return std::min(limit.count(), INT64_MAX - by_ms) + by_ms;
  };
  // The arrival was stamped by bounds that a verdict may have moved since.
  const auto gap = [](std::int64_t ms) { return ms > rt::kClockErrorMax.count() ? ms : 0; };
  const base::Timestamp earliest = time.is_known() ? time.earliest : time.likely;
  options.timestamp_before_max_ms =
      widened(config_->timestamp_before_max, gap(terms.arrived - earliest));
  options.timestamp_after_max_ms =
      widened(config_->timestamp_after_max, gap(time.latest - terms.arrived));
  options.message_bytes_max = config_->message_bytes_max;
  options.decompressed_bytes_max =
      std::min(record::kDecompressedBytesMax,
               static_cast<std::size_t>(config_->decompressed_message_bytes_max));
  options.held_bytes_max = std::max(replicas_->held_bytes_max(),
                                    4 * static_cast<std::size_t>(config_->message_bytes_max));
  options.segment_bytes_max = config_->segment_bytes;
  options.compacted = config_->cleanup_compact;
  options.zstd_allowed = terms.zstd_allowed;
  options.compression = compression_of(*config_);
  return options;
}

bool Partition::validates_off_loop(const base::SharedBytes& records) const {
  if (records.size() <= kInlineCompressedBytesMax) return false;
  if (records.size() > kInlineCheckedBytesMax && rules_ && rules_->reads_all_bytes()) return true;
  const auto attributes =
      std::to_integer<unsigned>(records.data()[record::kAttributesPosition + 1]);
  const auto target = compression_of(*config_);
  return (attributes & record::BatchAttributes::kCodecMask) != 0 ||
         (target && target->codec != record::Codec::kNone);
}

Validation Partition::validate_here(const base::SharedBytes& records,
                                    const record::ValidateOptions& options) {
  return record::validate(records, options, replicas_->codec_contexts());
}

std::size_t Partition::inline_unpacked_bytes_max() const {
  return rules_ && rules_->reads_all_bytes() ? kInlineCheckedBytesMax : kInlineUnpackedBytesMax;
}

void Partition::set_record_rules(std::unique_ptr<RecordRules> rules) {
  ASSERT(rules_ == nullptr);
  rules_ = std::move(rules);
}

std::unique_ptr<BatchCheck> Partition::new_check() {
  return rules_ ? rules_->new_check() : nullptr;
}

bool Partition::is_next_of_producer(const base::SharedBytes& records, ProduceOutcome& outcome) {
  if (!rules_ || rules_->postponed().empty()) return true;
  const auto header = record::parse_header(records.span());
  if (!header || !rules_->postponed().overtakes(*header, now())) return true;
  outcome.error = wire::ErrorCode::kNotEnoughReplicas;
  outcome.message = "An earlier batch of this producer could not be checked yet.";
  return false;
}

void Partition::note_judgement(const base::SharedBytes& records, bool postponed) {
  if (!rules_ || (!postponed && rules_->postponed().empty())) return;
  const auto header = record::parse_header(records.span());
  if (!header) return;
  if (postponed) return rules_->postponed().postpone(*header, now());
  rules_->postponed().settle(*header);
}

rt::Task<> Partition::validate_ahead(base::SharedBytes records, ProduceTerms terms,
                                     ValidationAhead* ahead) {
  const std::unique_ptr<BatchCheck> check = new_check();
  const std::size_t sent_bytes = records.size();
  Validation validation = co_await validate(std::move(records), terms, check.get());
  // In the topic's codec it may be far larger. Without room it is validated again in its turn.
  const bool grew = validation && validation->batch.body.size() > sent_bytes;
  if (grew) ahead->growth = replicas_->charge_growth(validation->batch.body.size() - sent_bytes);
  const bool fits = !grew || ahead->growth;
  if (fits && (!check || !check->undecided())) ahead->result.emplace(std::move(validation));
  ahead->done.set();
}

rt::Task<Validation> Partition::validate(base::SharedBytes records, ProduceTerms terms,
                                         BatchCheck* check) {
  const Use use(*this);
  record::ValidateOptions options = validate_options(terms);
  options.check = check;
  if (!validates_off_loop(records)) {
    const std::size_t bytes_max = options.decompressed_bytes_max;
    options.decompressed_bytes_max = std::min(bytes_max, inline_unpacked_bytes_max());
    if (check != nullptr) check->begin(true);
    auto validated = validate_here(records, options);
    if (!is_for_worker(validated, check)) co_return validated;
    options.decompressed_bytes_max = bytes_max;
  }
  if (check != nullptr) check->begin(false);
  co_return co_await rt::run_work(replicas_->loop(), [records = std::move(records), options] {
    // A decoder can take 16 MiB, so each worker has one, and not each job.
    thread_local record::CodecContexts contexts;
    return record::validate(records, options, contexts);
  });
}

bool Partition::may_append(const ProduceTerms& terms, ProduceOutcome& outcome) const {
  if (state_.failed() || !replica_) {
    outcome.error = state_.failed() ? wire::ErrorCode::kKafkaStorageError
                                    : wire::ErrorCode::kNotLeaderOrFollower;
    return false;
  }
  outcome.leader = replica_->leader();
  outcome.leader_epoch = replica_->leader_epoch();
  outcome.error = replica_->check_append(terms.acks);
  if (outcome.error == wire::ErrorCode::kNotEnoughReplicas) {
    outcome.message = replica_->rack_shortage();
  }
  if (outcome.error != wire::ErrorCode::kNone) return false;
  if (const storage::Error* failure = log_->failure(); failure != nullptr) {
    outcome.error = wire::ErrorCode::kKafkaStorageError;
    outcome.message = failure->message;
  }
  return outcome.error == wire::ErrorCode::kNone;
}

rt::Task<bool> Partition::ready_to_append(const ProduceTerms& terms, ProduceOutcome& outcome) {
  co_await wait_open();
  if (!may_append(terms, outcome)) co_return false;
  if (!log_->prepared()) {
    const auto prepared = co_await log_->prepare();
    if (!prepared) {
      outcome.error = to_wire(prepared.error().code);
      outcome.message = prepared.error().message;
      co_return false;
    }
  }
  while (!replicas_->log_store().has_room()) co_await replicas_->log_store().room({});
  co_return may_append(terms, outcome);  // It may have changed meanwhile.
}

bool Partition::try_produce(std::uint64_t ticket, const base::SharedBytes& records,
                            const ProduceTerms& terms, ParkedProduce& parked) {
  if (serving_ticket_ != ticket || state_.opening() || validates_off_loop(records)) return false;
  if (needs_new_append_time(replicas_->loop(), *config_, terms.arrived)) return false;
  if (may_append(terms, *parked.outcome) && is_next_of_producer(records, *parked.outcome)) {
    if (!log_->prepared() || !replicas_->log_store().has_room() || !policy_->prepared())
      return false;
    log_->prefetch();  // It comes while the checksum is computed.
    record::ValidateOptions options = validate_options(terms);
    options.decompressed_bytes_max =
        std::min(options.decompressed_bytes_max, inline_unpacked_bytes_max());
    const std::unique_ptr<BatchCheck> check = new_check();
    options.check = check.get();
    if (check) check->begin(true);
    Validation validation = validate_here(records, options);
    if (is_for_worker(validation, check.get()) || (check && check->undecided())) return false;
    if (validation && inherited_namesake(*log_, validation->batch.header)) return false;
    note_judgement(records, false);
    append(std::move(validation), SequenceVerdict::kNone, terms, parked);
  }
  next_turn();
  return true;
}

rt::Task<> Partition::produce(std::uint64_t ticket, ProduceInput input, ProduceTerms terms,
                              ParkedProduce& parked) {
  const Use use(*this);
  while (serving_ticket_ != ticket) co_await turn_.wait();
  co_await produce_in_turn(std::move(input), terms, parked);
  next_turn();
}

void Partition::next_turn() {
  ++serving_ticket_;
  turn_.notify_all();
}

rt::Task<> Partition::produce_in_turn(ProduceInput input, ProduceTerms terms,
                                      ParkedProduce& parked) {
  const bool renews = needs_new_append_time(replicas_->loop(), *config_, terms.arrived);
  if (renews) terms.arrived = co_await renewed_append_time(&replicas_->loop(), terms.arrived);
  if (!co_await ready_to_append(terms, *parked.outcome)) co_return;
  if (!policy_->prepared()) co_await policy_->prepare();
  if (!is_next_of_producer(input.records, *parked.outcome)) co_return;
  std::optional<Validation> validation;
  if (input.ahead != nullptr) {
    co_await input.ahead->done.wait();
    if (!renews) validation = std::move(input.ahead->result);
    input.ahead->growth = {};
  }
  if (!validation) {
    const std::unique_ptr<BatchCheck> check = new_check();
    validation = co_await validate(input.records, terms, check.get());
    while (check && check->undecided()) {
      auto fetched = co_await check->fetch_missing(terms.deadline);
      if (!fetched) {
        note_judgement(input.records, true);
        // With this code all clients send the batch again, without asking for metadata first.
        parked.outcome->error = wire::ErrorCode::kNotEnoughReplicas;
        parked.outcome->message = std::move(fetched).error();
        co_return;
      }
      validation = co_await validate(input.records, terms, check.get());
    }
  }
  note_judgement(input.records, false);
  SequenceVerdict verdict = SequenceVerdict::kNone;
  if (*validation && inherited_namesake(*log_, (*validation)->batch.header)) {
    verdict = co_await judge_sequence(&replicas_->loop(), log_, (*validation)->batch);
    if (verdict == SequenceVerdict::kUnread) {
      parked.outcome->error = wire::ErrorCode::kNotEnoughReplicas;
      parked.outcome->message = "an earlier batch has this sequence, and cannot be read now";
      co_return;
    }
  }
  append(*std::move(validation), verdict, terms, parked);
}

void Partition::append(Validation validation, SequenceVerdict verdict, const ProduceTerms& terms,
                       ParkedProduce& parked) {
  ProduceOutcome& outcome = *parked.outcome;
  if (!validation) {
    record::Refusal& refusal = validation.error();
    outcome.error = static_cast<wire::ErrorCode>(static_cast<std::int16_t>(refusal.code));
    outcome.message = std::move(refusal.message);
    outcome.record_errors = std::move(refusal.record_errors);
    // Kafka tells it only with errors of single records.
    if (!outcome.record_errors.empty()) outcome.log_start_offset = log_->log_start_offset();
    // Nobody has checked this node's clock yet, so the producer's may be the right one.
    const rt::ClusterTime time = replicas_->loop().cluster_time();
    if (outcome.error == wire::ErrorCode::kInvalidTimestamp && time.low != time.high) {
      outcome.error = wire::ErrorCode::kNotEnoughReplicas;
      outcome.message += "; this broker's clock may be wrong: most nodes have not agreed on a time";
      outcome.record_errors.clear();
    }
    return;
  }
  if (!may_append(terms, outcome)) return;
  if (auto admitted = policy_->admit(*this, *validation, terms.arrived); !admitted) {
    outcome.error = admitted.error().error;
    outcome.message = std::move(admitted.error().message);
    return;
  }
  const bool verified = transactions_.is_verified(validation->batch.header, terms.guard);
  const bool conflicts = verdict == SequenceVerdict::kConflict;
  if (conflicts || (verified && transactions_.overtakes_unverified(validation->batch.header))) {
    outcome.error = wire::ErrorCode::kOutOfOrderSequenceNumber;
    outcome.message = conflicts ? "an earlier batch has this sequence, and may have other records"
                                : "an earlier batch of the transaction has not been appended";
    outcome.log_start_offset = log_->log_start_offset();
    // At a gap librdkafka aborts its transaction, although the earlier batch may only lack room.
    const base::LimitUse room = replicas_->log_store().producer_limit_use();
    if (!conflicts && room.refusals > 0 && now() - room.last_refusal < std::chrono::seconds(30))
      outcome.error = wire::ErrorCode::kNotEnoughReplicas;
    return;
  }
  const base::ProducerId producer = validation->batch.header.producer_id;
  if (replica_->appends_unshared()) {
    log_->begin_unshared(replica_->leader_epoch());
    recovery_.claims.sync_unshared();
  }
  // As for a coordinator, the log does not look at the sequence then.
  const auto origin = verdict == SequenceVerdict::kBeginsAnew ? logstate::AppendOrigin::kCoordinator
                                                              : logstate::AppendOrigin::kClient;
  const auto info = log_->append_as_leader(std::move(validation->batch), replica_->leader_epoch(),
                                           origin, verified, terms.owner);
  if (!info) {
    outcome.error = to_wire(info.error().code);
    outcome.message = info.error().message;
    // As Kafka, for whatever is not wrong with batch or disk: a producer's epoch or sequence.
    if (outcome.error != wire::ErrorCode::kKafkaStorageError) {
      outcome.log_start_offset = log_->log_start_offset();
    }
    recovery_.repair.append_failed(info.error());
    return;
  }
  if (verified) transactions_.note_opened(producer);
  outcome.base_offset = info->base_offset;
  outcome.log_start_offset = info->log_start_offset;
  // A retry is told what its first copy was told, or, with CreateTime, that copy's timestamp.
  outcome.log_append_time = info->duplicate ? info->timestamp : validation->log_append_time;
  for (Traffic* traffic : {traffic_.get(), &replicas_->traffic()}) {
    traffic->count_append(validation->input_bytes,
                          static_cast<std::uint64_t>(validation->record_count));
  }
  park(*info, terms, parked);
}

void Partition::park(const storage::AppendInfo& info, const ProduceTerms& terms,
                     ParkedProduce& parked) {
  if (!info.duplicate) {
    apply(replica_->step(replica::Appended{log_->end_offset()}, now()));
    leader_.notify_followers(true);
  }
  if (terms.acks == 0) return;
  ++parked.wait->parked;
  apply(replica_->step(replica::ParkProduce{.token = reinterpret_cast<std::uint64_t>(&parked),
                                            .required = info.last_offset + 1,
                                            .acks = terms.acks,
                                            .deadline = terms.deadline},
                       now()));
}

std::expected<base::Offset, wire::ErrorCode> Partition::append_own(record::StoredBatch batch,
                                                                   const OwnTerms& terms) {
  const auto info = append_for_coordinator(std::move(batch), terms);
  if (!info) return std::unexpected(info.error());
  apply(replica_->step(replica::Appended{log_->end_offset()}, now()));
  leader_.notify_followers(true);
  return info->last_offset + 1;
}

std::optional<storage::ReadRequest> Partition::check_read_terms(const ReadTerms& terms,
                                                                ReadOutcome& outcome) const {
  // A log that was loaded after this leader's epoch began knows only the epochs of its records.
  if (replica_->is_leader() && log_->prepared() &&
      log_->latest_epoch() != replica_->leader_epoch()) {
    log_->assign_epoch_start(replica_->leader_epoch(), replica_->epoch_start());
  }
  outcome.leader = replica_->leader();
  outcome.leader_epoch = replica_->leader_epoch();
  outcome.next_offset = terms.position.fetch_offset;
  outcome.decision =
      replica_->check_fetch(terms.position, log_->epochs(), log_->first_unstable_offset());
  outcome.error = outcome.decision.error;
  if (outcome.error != wire::ErrorCode::kNone || outcome.decision.diverging) return std::nullopt;
  if (terms.position.replica >= base::BrokerId(0) &&
      terms.position.fetch_offset < log_->local_log_start_offset() && remote_log() != nullptr) {
    outcome.error = wire::ErrorCode::kOffsetMovedToTieredStorage;
    return std::nullopt;
  }
  if (terms.position.isolation == replica::Isolation::kCommitted) outcome.aborted.emplace();
  if (outcome.decision.upto <= terms.position.fetch_offset) return std::nullopt;
  if (terms.bytes_max == 0 && !terms.at_least_one_batch) return std::nullopt;  // No need to look.
  return storage::ReadRequest{.from = terms.position.fetch_offset,
                              .upto = outcome.decision.upto,
                              .bytes_max = terms.bytes_max,
                              .at_least_one_batch = terms.at_least_one_batch,
                              .mapped_upto = outcome.decision.high_watermark,
                              .first_bytes_max = terms.first_bytes_max,
                              .waits_for_tier = terms.waits_for_tier};
}

void Partition::count_refused_append(const ProduceOutcome& outcome, std::size_t bytes) {
  for (Traffic* traffic : {traffic_.get(), &replicas_->traffic()}) {
    traffic->count_refused_append(
        outcome.error, bytes,
        outcome.base_offset != base::kNoOffset || outcome.by_transaction_check);
  }
}

void Partition::count(const ReadTerms& terms, const ReadOutcome& outcome) {
  if (outcome.withheld_bytes > 0 || outcome.awaits_tier) return;  // It is read again.
  const bool of_follower = terms.position.replica != base::kNoBroker;
  for (Traffic* traffic : {traffic_.get(), &replicas_->traffic()}) {
    traffic->count_read(outcome.records.size(), outcome.error, of_follower);
  }
}

std::optional<ReadOutcome> Partition::try_read(const ReadTerms& terms) {
  const bool committed = terms.position.isolation == replica::Isolation::kCommitted;
  const bool needs_state = committed || terms.position.last_fetched_epoch != base::kNoLeaderEpoch;
  if (state_.opening() || state_.failed() || !replica_ || (needs_state && !log_->prepared()))
    return std::nullopt;
  ReadOutcome outcome;
  const auto request = check_read_terms(terms, outcome);
  if (request) {
    if (committed) return std::nullopt;
    auto cached = log_->read_cached(*request);
    if (!cached) return std::nullopt;
    take(*std::move(cached), outcome);
  }
  count(terms, outcome);
  return outcome;
}

rt::Task<ReadOutcome> Partition::read(ReadTerms terms) {
  const Use use(*this);
  co_await wait_open();
  ReadOutcome outcome;
  const bool committed = terms.position.isolation == replica::Isolation::kCommitted;
  const bool needs_state = committed || terms.position.last_fetched_epoch != base::kNoLeaderEpoch;
  if (state_.failed() || !replica_) {
    outcome.error = state_.failed() ? wire::ErrorCode::kKafkaStorageError
                                    : wire::ErrorCode::kNotLeaderOrFollower;
  } else if (needs_state && !log_->prepared()) {
    const auto prepared = co_await log_->prepare();
    if (!prepared) outcome.error = to_wire(prepared.error().code);
  }
  if (outcome.error == wire::ErrorCode::kNone) {
    if (const auto request = check_read_terms(terms, outcome)) {
      take(committed ? co_await log_->read_committed(*request) : co_await log_->read(*request),
           outcome);
      // Meanwhile the log may have been truncated for a new leader, or found damaged. A
      // partition that has stopped does not withdraw for damage, and its reader would skip records.
      if (replicated_ && (state_.stopped() || state_.withdrawn() ||
                          replica_->leader_epoch() != outcome.leader_epoch)) {
        outcome = {.error = wire::ErrorCode::kNotLeaderOrFollower};
      }
    }
  }
  count(terms, outcome);
  co_return outcome;
}

}  // namespace moldau::broker
