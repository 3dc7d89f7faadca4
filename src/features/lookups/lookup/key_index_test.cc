// A key index on a log of the simulated disk, against a map. The simulator's scenario lookups has
// the transactions and the clusters.
#include "lookup/key_index.h"

#include <map>
#include <memory>
#include <string>
#include <tuple>
#include <vector>

#include <gtest/gtest.h>

#include "record/builder.h"
#include "record/control.h"
#include "rt/scope.h"
#include "sim_runtime/node.h"
#include "sim_runtime/run_task.h"
#include "sim_runtime/simulation.h"
#include "storage/format.h"
#include "storage/key_files.h"
#include "storage/storage.h"

namespace moldau::lookup {
namespace {

using namespace std::chrono_literals;

constexpr int kTestKeys = 300;

class IndexedLog : public ::testing::Test, storage::LogListener {
 protected:
  IndexedLog() {
    options_.segment_bytes = 12'000;
    options_.retention_time = base::Milliseconds64(-1);
    options_.pins_indexes = true;
    EXPECT_TRUE(run(
        storage::format_directory(node_->disk(), {.path = "/data",
                                                  .cluster_id = "4L6g3nShT-eMCtK--X86sw",
                                                  .node_id = base::BrokerId(1),
                                                  .directory_id = base::DirectoryId(id_.uuid)})));
  }
  ~IndexedLog() override { crash(); }

  template <class T>
  T run(rt::Task<T> task) {
    return sim::run_task(world_, node_->loop(0), std::move(task));
  }

  void start() {
    storage::StorageOptions options;
    options.log_dirs = {"/data"};
    options.node_id = base::BrokerId(1);
    options.journal_bytes_max = std::size_t{1} << 20;
    options.store.tail_cache_bytes_max = 5'000;
    options.cleaner =
        storage::CleanerOptions{.dedupe_bytes = 100'000, .backoff = base::Milliseconds64(100)};
    storage_ = run(storage::Storage::open(node_->loops(), options)).value();
    const base::Uuid incarnation{.msb = 1, .lsb = static_cast<std::uint64_t>(++epoch_)};
    ASSERT_TRUE(run(storage_->recover({.latest_registration = registration_,
                                       .quorum_epoch = base::LeaderEpoch(0),
                                       .incarnation = incarnation})));
    registration_ = {.incarnation = incarnation, .epoch = base::BrokerEpoch(epoch_)};
    storage_->start();
    const storage::LogSpec spec{.partition = {base::TopicName("t"), base::PartitionIndex(0)},
                                .topic_id = id_,
                                .options = options_};
    log_ = run(storage_->store(0).open(**storage_->place(spec), spec, this)).value();
    log_->set_high_watermark(log_->end_offset());
    share_ = std::make_unique<IndexShare>(node_->loop(0), limits_);
    index_ = std::make_unique<KeyIndex>(*share_, *log_);
    scope_ = std::make_unique<rt::Scope>(node_->loop(0));
    scope_->spawn(index_->run());
  }
  void crash() {
    node_->crash(sim::CrashKind::kPower);
    scope_.reset();
    index_.reset();
    share_.reset();
    storage_.reset();
    node_->restart();
  }

  void write(int batches, bool commits = true) {
    record::CodecContexts contexts;
    for (; batches > 0; --batches) {
      const auto codec = rng_.chance(1, 4) ? record::Codec::kZstd : record::Codec::kNone;
      record::BatchBuilder builder({.compression = {.codec = codec}});
      base::Offset offset = log_->end_offset();
      for (std::uint64_t left = 1 + rng_.below(50); left > 0; --left, offset = offset + 1) {
        const std::string key = std::to_string(rng_.below(kTestKeys));
        const std::string value =
            std::to_string(rng_.next()) + std::string(rng_.chance(1, 50) ? 1500 : 80, 'v');
        ASSERT_TRUE(builder.add({.timestamp = base::Timestamp(offset.value()),
                                 .key = base::as_bytes(key),
                                 .value = base::as_bytes(value)}));
        model_[offset] = {key, value};
      }
      ASSERT_TRUE(log_->append_as_leader(*builder.finish(contexts), base::LeaderEpoch(epoch_),
                                         logstate::AppendOrigin::kClient));
      ASSERT_TRUE(run(log_->wait_durable(log_->end_offset())));
      if (commits) log_->set_high_watermark(log_->end_offset());
      index_->log_changed();
      world_.run_for(20ms);
    }
  }

  std::expected<Found, Failure> find_all(std::optional<base::Timestamp> at = std::nullopt) {
    std::vector<base::SharedBytes> keys;
    for (int i = 0; i <= kTestKeys; ++i)
      keys.push_back(base::SharedBytes::copy_of(std::to_string(i)));
    const base::Instant deadline = node_->loop(0).now() + 1min;
    return run(index_->find({.keys = keys, .at = at, .deadline = deadline}));
  }
  void expect_wait_for_high_watermark(const base::SharedBytes& key) {
    const base::Instant deadline = node_->loop(0).now() + 1s;
    const auto found = run(index_->find({.keys = {&key, 1}, .deadline = deadline}));
    ASSERT_FALSE(found.has_value());
    EXPECT_TRUE(found.error().passes);
    log_->set_high_watermark(log_->end_offset());
    expect_model();
  }
  // A record's time is its offset.
  void expect_model(std::optional<base::Timestamp> at = std::nullopt) {
    std::map<std::string, std::string> wanted;
    for (const auto& [offset, record] : model_) {
      if (!at || offset.value() <= at->value()) wanted[record.first] = record.second;
    }
    const auto found = find_all(at);
    ASSERT_TRUE(found.has_value()) << found.error().message;
    EXPECT_EQ(found->keys_done, kTestKeys + 1U);
    std::map<std::string, std::string> got;
    for (const auto& [key, version] : found->versions)
      got[std::to_string(key)] = version.value->text();
    EXPECT_TRUE(got == wanted) << got.size() << " keys, and " << wanted.size() << " in the model";
  }

  std::vector<rt::FileEntry> run_files() {
    auto files = run(node_->disk().list_files(log_->path())).value();
    std::erase_if(files,
                  [](const auto& file) { return !file.name.ends_with(storage::kKeyRunSuffix); });
    return files;
  }
  std::uint64_t marked(std::string_view name) {
    const auto found = world_.marks().find(name);
    return found == world_.marks().end() ? 0 : found->second;
  }

  void durable_end_moved(storage::Log&, base::Offset) override {}
  void log_start_moved(storage::Log&, base::Offset) override { index_->log_changed(); }
  void log_failed(storage::Log&, const storage::Error&) override {}
  void log_cleaned(storage::Log&) override { index_->log_changed(); }

  sim::Simulation world_{{.seed = 1}};
  sim::Node* node_ = &world_.add_node({.name = "n", .loops = 1});
  base::Rng rng_{1};
  base::TopicId id_{{.msb = 0x4000, .lsb = 0x8000}};
  storage::LogOptions options_;
  IndexLimits limits_;
  std::optional<storage::Registration> registration_;
  std::int32_t epoch_ = 0;
  std::unique_ptr<storage::Storage> storage_;
  storage::Log* log_ = nullptr;
  std::unique_ptr<IndexShare> share_;
  std::unique_ptr<KeyIndex> index_;
  std::unique_ptr<rt::Scope> scope_;
  std::map<base::Offset, std::pair<std::string, std::string>> model_;
};

TEST_F(IndexedLog, FindsTheNewestAndThePastThroughMergesAndCrashes) {
  start();
  expect_model();
  for (int round = 0; round < 3; ++round) {
    write(45);
    expect_model();
    expect_model(base::Timestamp(rng_.between(0, log_->end_offset().value())));
    crash();
    start();
    expect_model();
  }
  EXPECT_GT(marked("key runs merged"), 0U);
  world_.run_for(1s);
  EXPECT_EQ(run_files().size(), index_->run_count());
}

TEST_F(IndexedLog, FindsTheSameWhenFiltersHaveNoRoom) {
  for (const std::size_t bytes : {1000U, 0U, 1000U}) {
    limits_.filter_bytes_max = bytes;
    start();
    write(45);
    expect_model();
    expect_model(base::Timestamp(rng_.between(0, log_->end_offset().value())));
    EXPECT_LE(share_->filter_bytes, bytes);
    crash();
  }
  EXPECT_GT(marked("key run without filter"), 0U);
  EXPECT_GT(marked("key runs merged"), 0U);
}

TEST_F(IndexedLog, ARunThatIsDamagedOrGoneIsBuiltAnew) {
  start();
  write(25);
  const rt::FileEntry first = run_files().front();
  const std::string path = log_->path() + "/" + first.name;
  const std::vector<rt::FileWrite> spoil(
      1, {.path = path, .position = 5, .bytes = base::SharedBytes::copy_of("spoiled")});
  ASSERT_TRUE(run(node_->disk().write_files(spoil)));
  expect_model(base::Timestamp(50));
  EXPECT_EQ(marked("key run damaged"), 1U);
  world_.run_for(1s);
  ASSERT_TRUE(run(node_->disk().remove(log_->path() + "/" + run_files().back().name)));
  expect_model();
}

TEST_F(IndexedLog, ForgetsWhatATruncationTakes) {
  start();
  write(30);
  ASSERT_TRUE(run(log_->truncate_to(base::Offset(200))));
  model_.erase(model_.lower_bound(log_->end_offset()), model_.end());
  ++epoch_;
  write(30);
  expect_model();
  EXPECT_GT(marked("key runs loaded"), 0U);
}

TEST_F(IndexedLog, RunsGoWithTheirRecords) {
  start();
  write(25);
  const std::size_t before = run_files().size();
  const base::Offset start = log_->end_offset() - 30;
  ASSERT_TRUE(run(log_->delete_records_to(start)));
  model_.erase(model_.begin(), model_.lower_bound(start));
  expect_model();
  world_.run_for(1s);
  EXPECT_GT(before, 2U);
  EXPECT_LE(run_files().size(), 1U);
}

TEST_F(IndexedLog, ShrinksWithCompaction) {
  start();
  write(60);
  const auto bytes = [this] {
    std::uint64_t sum = 0;
    for (const rt::FileEntry& file : run_files()) sum += file.info.size;
    return sum;
  };
  const std::uint64_t before = bytes();
  options_.cleanup_compact = true;
  log_->set_options(options_);
  for (int i = 0; i < 100 && marked("key runs rebuilt") == 0; ++i) {
    expect_model();
    world_.run_for(20ms);
  }
  world_.run_for(2s);
  expect_model();
  EXPECT_LT(bytes(), before / 2);
}

TEST_F(IndexedLog, WaitsForTheHighWatermarkInsteadOfGivingAnOlderValue) {
  start();
  write(3);
  write(1, false);
  const base::SharedBytes key = base::SharedBytes::copy_of(model_.rbegin()->second.first);
  expect_wait_for_high_watermark(key);
}

TEST_F(IndexedLog, ACommitCountsOnceItsMarkerIsBelowTheHighWatermark) {
  start();
  const base::ProducerId producer(7);
  const base::LeaderEpoch epoch(epoch_);
  record::CodecContexts contexts;
  record::BatchBuilder builder({.producer_id = producer,
                                .producer_epoch = base::ProducerEpoch(0),
                                .base_sequence = base::Sequence(0),
                                .transactional = true});
  const base::SharedBytes key = base::SharedBytes::copy_of("1");
  ASSERT_TRUE(
      builder.add({.timestamp = base::Timestamp(0), .key = key.span(), .value = key.span()}));
  model_[base::Offset(0)] = {"1", "1"};
  ASSERT_TRUE(log_->append_as_leader(*builder.finish(contexts), epoch,
                                     logstate::AppendOrigin::kClient, true));
  const record::EndTxnMarker commit{.committed = true,
                                    .producer_id = producer,
                                    .producer_epoch = base::ProducerEpoch(0),
                                    .timestamp = base::Timestamp(1)};
  ASSERT_TRUE(log_->append_as_leader(record::end_txn_batch(commit), epoch,
                                     logstate::AppendOrigin::kCoordinator, true));
  ASSERT_TRUE(run(log_->wait_durable(log_->end_offset())));
  log_->set_high_watermark(base::Offset(1));
  expect_wait_for_high_watermark(key);
}

}  // namespace
}  // namespace moldau::lookup
