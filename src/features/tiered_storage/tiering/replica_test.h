// A test fixture with replicas of one partition, on simulated nodes that share a bucket. The test
// plays their broker: it appends, chooses the leader, and runs their copy cycles.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "config/protection_rules.h"
#include "record/builder.h"
#include "record/control.h"
#include "record/reader.h"
#include "sim_bucket/bucket.h"
#include "sim_runtime/node.h"
#include "sim_runtime/run_task.h"
#include "storage/format.h"
#include "storage/storage.h"
#include "tier/names.h"
#include "tiering/tiered_log.h"

namespace moldau::tiering::testing {

inline constexpr Memory kLeastMemory{
    .cache_bytes = 3 << 20, .segment_bytes = 1 << 20, .copies_at_once = 1};
using base::LeaderEpoch;
using base::Offset;
using namespace std::chrono_literals;
using Values = std::map<Offset, std::string>;

inline constexpr std::string_view kCluster = "4L6g3nShT-eMCtK--X86sw";
inline const base::TopicIdPartition kId{base::TopicId({.msb = 0x4000, .lsb = 0x8001}),
                                        base::PartitionIndex(0)};

struct World {
  explicit World(std::uint64_t seed = 1) : simulation({.seed = seed}), bucket(simulation) {
    config.remote_storage = true;
    config.segment_bytes = 2000;
    config.retention_time = base::Milliseconds64(-1);
    config.local_retention_bytes = 1;
    config.file_delete_delay = 1s;
    put_marker();
  }

  void put_marker() { bucket.objects().try_emplace(tier::marker_key(kCluster)); }

  [[nodiscard]] static std::string prefix() { return tier::partition_prefix(kCluster, kId); }
  [[nodiscard]] tier::Manifest manifest() {
    const auto& object = bucket.objects().at(tier::manifest_key(prefix()));
    return tier::decode<tier::Manifest>(object.bytes.span()).value();
  }
  [[nodiscard]] std::vector<tier::Manifest> rescued() {
    std::vector<tier::Manifest> found;
    for (const std::string& key : keys("/manifest")) {
      if (!key.starts_with(tier::rescue_folder(kCluster))) continue;
      found.push_back(tier::decode<tier::Manifest>(bucket.objects().at(key).bytes.span()).value());
    }
    return found;
  }
  void spoil(const std::string& key) {
    base::SharedBytes& object = bucket.objects().at(key).bytes;
    std::string bytes(object.text());
    bytes[7] ^= 1;  // A base offset, which no batch's checksum covers.
    object = base::SharedBytes::copy_of(bytes);
  }
  [[nodiscard]] std::vector<std::string> keys(std::string_view suffix) {
    std::vector<std::string> found;
    for (const auto& [key, object] : bucket.objects()) {
      if (key.ends_with(suffix)) found.push_back(key);
    }
    return found;
  }
  void set_fault(sim::BucketFault fault) {
    bucket.choose_fault = [fault](const auto&, auto, const auto&) { return fault; };
  }

  sim::Simulation simulation;
  sim::Bucket bucket;
  config::TopicConfig config;
  std::optional<std::int64_t> switches;
  std::size_t replicas = 0;
};

inline rt::Task<> spoil_first_batch(rt::Disk* disk, std::string directory) {
  const auto file =
      co_await disk->open(directory + "/00000000000000000000.log", rt::OpenMode::kReadWrite);
  const auto spoiled = co_await disk->write_at(file.value(), record::kBatchHeaderBytes + 8,
                                               base::as_bytes("spoiled"));
  EXPECT_TRUE(spoiled.has_value());
}

struct Record {
  std::string key;
  std::optional<std::string> value;
  base::ProducerId producer{-1};
  std::int32_t sequence = -1;
  bool transactional = false;
  std::optional<base::Timestamp> time;
};

class Replica final : private Pace {
 public:
  explicit Replica(World& world, std::vector<std::string> directories = {"/data"})
      : world_(&world),
        node_(&world.simulation.add_node(
            {.name = "n" + std::to_string(++world.replicas), .loops = 1})) {
    options_.log_dirs = std::move(directories);
    options_.node_id = base::BrokerId(1);
    options_.journal_bytes_max = std::size_t{1} << 20;
    for (const std::string& path : options_.log_dirs) {
      const base::DirectoryId id(base::Uuid::random(loop().rng()));
      run(storage::format_directory(node_->disk(), {.path = path,
                                                    .cluster_id = std::string(kCluster),
                                                    .node_id = base::BrokerId(1),
                                                    .directory_id = id}))
          .value();
    }
    start();
  }
  ~Replica() { stop(false); }

  template <class T>
  T run(rt::Task<T> task) {
    return sim::run_task(world_->simulation, loop(), std::move(task));
  }
  [[nodiscard]] rt::Loop& loop() const { return node_->loop(0); }
  [[nodiscard]] storage::Log& log() const { return *log_; }
  [[nodiscard]] storage::Storage& storage() const { return *storage_; }
  [[nodiscard]] TieredLog& tiered() const { return *tiered_; }
  [[nodiscard]] Tier& tier() const { return *tier_; }
  [[nodiscard]] Offset local_start() const { return log_->local_log_start_offset(); }

  void restart(bool cleanly) {
    stop(cleanly);
    start();
  }
  void configure() {
    log_->set_options(
        storage::log_options(config::protect(world_->config), storage::LogSync::kAck));
  }

  [[nodiscard]] Facts facts(bool leads = true) const {
    return {.tiered = world_->config.remote_storage,
            .leads = leads,
            .sole = !last_hope,
            .first = first,
            .last_hope = last_hope,
            .caught_up = true,
            .epoch = epoch,
            .config = std::make_shared<config::ProtectedConfig>(config::protect(world_->config)),
            .topic = base::TopicName("t"),
            .partitions = 1,
            .switches = world_->switches};
  }
  // Runs copy cycles until no work is left. Returns false if one fails.
  bool visit(bool leads = true) {
    auto outcome = TieredLog::Outcome::kMore;
    while (outcome == TieredLog::Outcome::kMore) outcome = run(tiered_->visit(facts(leads)));
    return outcome == TieredLog::Outcome::kDone;
  }
  bool sync() {
    tiered_->copy_now();
    return visit();
  }

  storage::AppendInfo append(const Record& spec) {
    const bool known = spec.producer != base::kNoProducerId;
    record::BatchBuilder builder({.producer_id = spec.producer,
                                  .producer_epoch = base::ProducerEpoch(known ? 0 : -1),
                                  .base_sequence = base::Sequence(spec.sequence),
                                  .transactional = spec.transactional});
    record::NewRecord one{.timestamp = spec.time.value_or(loop().wall_now()),
                          .key = base::as_bytes(spec.key)};
    if (spec.value) one.value = base::as_bytes(*spec.value);
    EXPECT_TRUE(builder.add(one).has_value());
    record::CodecContexts contexts;
    return commit(builder.finish(contexts).value(), logstate::AppendOrigin::kClient);
  }
  void end_transaction(base::ProducerId producer, bool committed) {
    commit(record::end_txn_batch({.committed = committed,
                                  .producer_id = producer,
                                  .producer_epoch = base::ProducerEpoch(0),
                                  .timestamp = loop().wall_now()}),
           logstate::AppendOrigin::kCoordinator);
  }
  // Appends records of about 200 bytes, and adds their values to `written` if that is given.
  void fill(int count, Values* written = nullptr) {
    for (int i = 0; i < count; ++i) {
      std::string value =
          std::to_string(epoch.value()) + ":" + std::to_string(log_->end_offset().value());
      value.resize(130, '.');
      const Offset offset = append({.key = "k", .value = value}).base_offset;
      if (written != nullptr) (*written)[offset] = value;
    }
  }
  void follow(Replica& leader, Offset upto) {
    EXPECT_TRUE(run(log_->prepare()).has_value());
    while (log_->end_offset() < upto) {
      const auto part = leader.run(leader.log().read({.from = log_->end_offset(), .upto = upto}));
      const auto batch = record::BatchView::parse(part.value().batches.flatten());
      EXPECT_TRUE(log_->append_as_follower({batch.value().stored()}).has_value());
    }
    settle();
  }

  // Returns what a consumer reads from the log start on. With `committed`, aborted records are left
  // out, as under read_committed.
  storage::Result<Values> read_all(bool committed = false) {
    Values values;
    record::CodecContexts contexts;
    const Offset upto = committed ? log_->last_stable_offset() : log_->end_offset();
    for (Offset from = log_->log_start_offset(); from < upto;) {
      const storage::ReadRequest request{.from = from, .upto = upto, .bytes_max = 700};
      const auto part = run(committed ? log_->read_committed(request) : log_->read(request));
      if (!part) return std::unexpected(part.error());
      if (part->next_offset == from) break;
      record::BatchIterator batches(part->batches.flatten());
      while (const auto batch = batches.next().value()) {
        const record::BatchHeader& header = batch->header();
        const auto hides = [&](const logstate::AbortedTxn& txn) {
          return txn.producer_id == header.producer_id && txn.first_offset <= header.base_offset &&
                 header.base_offset < txn.last_offset;
        };
        if (header.attributes.control() || std::ranges::any_of(part->aborted, hides)) continue;
        auto reader = record::RecordReader::open(*batch, contexts).value();
        for (record::RecordView one; reader.next(one).value();) {
          values[one.offset] = base::as_text(one.value.value_or(base::as_bytes("null")));
        }
      }
      from = part->next_offset;
    }
    return values;
  }

  LeaderEpoch epoch{0};
  bool first = false;
  bool last_hope = false;

 private:
  rt::Task<> admit(std::size_t /*bytes*/, rt::StopToken /*token*/) override { co_return; }

  void settle() {
    EXPECT_TRUE(run(log_->wait_durable(log_->end_offset())).has_value());
    log_->set_high_watermark(log_->end_offset());
  }
  storage::AppendInfo commit(record::StoredBatch batch, logstate::AppendOrigin origin) {
    EXPECT_TRUE(run(log_->prepare()).has_value());
    const auto info = log_->append_as_leader(std::move(batch), epoch, origin, true);
    settle();
    return info.value();
  }

  void start() {
    storage_ = run(storage::Storage::open(node_->loops(), options_)).value();
    const base::Uuid incarnation = base::Uuid::random(loop().rng());
    run(storage_->recover({.latest_registration = registration_,
                           .quorum_epoch = LeaderEpoch(starts_),
                           .incarnation = incarnation}))
        .value();
    storage_->start();
    run(storage_->raise_quorum_epoch(LeaderEpoch(++starts_))).value();
    registration_ = {.incarnation = incarnation, .epoch = base::BrokerEpoch(starts_)};
    const storage::LogSpec spec{
        .partition = {base::TopicName("t"), kId.partition},
        .topic_id = kId.topic_id,
        .options = storage::log_options(config::protect(world_->config), storage::LogSync::kAck)};
    log_ = run(storage_->store(0).open(*storage_->place(spec, {}).value(), spec, nullptr)).value();
    log_->set_high_watermark(log_->end_offset());
    store_ = world_->bucket.open(loop());
    tier_ = std::make_unique<Tier>(loop(), Tier::Parts{.store = store_.get(),
                                                       .cluster_id = std::string(kCluster),
                                                       .settings = {.enabled = true},
                                                       .memory = kLeastMemory,
                                                       .copy_pace = this,
                                                       .fetch_pace = this});
    tier_->update(tier_->settings(), {.judged = true});
    tiered_ = std::make_unique<TieredLog>(*tier_, kId, *log_, TieredLog::Hooks{[] {}, [] {}});
  }
  void stop(bool cleanly) {
    tiered_->close();
    run(tier_->downloads().scope().stop_and_join());
    if (cleanly) {
      EXPECT_TRUE(run(storage_->close(base::BrokerEpoch(starts_))).has_value());
    } else {
      node_->crash(sim::CrashKind::kPower);
    }
    tiered_.reset();
    storage_.reset();
    tier_.reset();
    store_.reset();
    if (!cleanly) node_->restart();
  }

  World* world_;
  sim::Node* node_;
  storage::StorageOptions options_;
  std::int32_t starts_ = 0;
  std::optional<storage::Registration> registration_;
  std::unique_ptr<storage::Storage> storage_;
  storage::Log* log_ = nullptr;
  std::unique_ptr<objects::Store> store_;
  std::unique_ptr<Tier> tier_;
  std::unique_ptr<TieredLog> tiered_;
};

}  // namespace moldau::tiering::testing
