// The observer that starts, feeds and stops the key index of one partition.
#include "key_lookup/key_indexes.h"

#include <memory>

#include "key_lookup/shadowed_keys.h"
#include "lookup/index_share.h"

namespace moldau::broker {
namespace {

class KeyIndexObserver final : public PartitionObserver {
 public:
  KeyIndexObserver(ReplicaManager& replicas, lookup::IndexShare& share, Partition& partition)
      : replicas_(&replicas), share_(&share), partition_(&partition) {}

  [[nodiscard]] lookup::KeyIndex* index() const {
    return index_ == nullptr || index_->stopped() ? nullptr : index_.get();
  }

  void setup_changed() override {
    const bool wanted = partition_->config().lookup && partition_->live();
    if (index_ != nullptr) {
      if (!wanted) index_->stop();
    } else if (wanted) {
      index_ = std::make_unique<lookup::KeyIndex>(*share_, *partition_->log());
      replicas_->spawn(run(std::make_unique<Partition::Use>(*partition_)));
    }
  }
  void log_changed() override {
    if (index_ != nullptr) index_->log_changed();
  }

 private:
  rt::Task<> run(std::unique_ptr<Partition::Use> use) {
    co_await index_->run();
    if (!partition_->config().lookup) co_await index_->remove_files();
    index_.reset();
    setup_changed();  // The setting may be on again.
    use.reset();
  }

  ReplicaManager* replicas_;
  lookup::IndexShare* share_;
  Partition* partition_;
  std::unique_ptr<lookup::KeyIndex> index_;
};

class KeyIndexes final : public PartitionFeature {
 public:
  KeyIndexes(ReplicaManager& replicas, lookup::IndexLimits limits)
      : replicas_(&replicas),
        share_(replicas.loop(), limits),
        shadowed_(std::make_unique<ShadowedKeys>(replicas)) {}

  void configure(Partition& partition) override {
    if (!partition.config().lookup || partition.attached<KeyIndexObserver>() != nullptr) return;
    partition.attach(std::make_unique<KeyIndexObserver>(*replicas_, share_, partition));
  }
  void adjust_log_options(const Partition& partition, storage::LogOptions& options) const override {
    if (partition.config().lookup) options.tombstone_judge = shadowed_.get();
  }

 private:
  ReplicaManager* replicas_;
  lookup::IndexShare share_;
  std::unique_ptr<ShadowedKeys> shadowed_;
};

}  // namespace

std::unique_ptr<PartitionFeature> make_key_indexes(ReplicaManager& replicas,
                                                   lookup::IndexLimits limits) {
  return std::make_unique<KeyIndexes>(replicas, limits);
}

lookup::KeyIndex* key_index_of(const Partition& partition) {
  const auto* observer = partition.attached<KeyIndexObserver>();
  return observer == nullptr ? nullptr : observer->index();
}

}  // namespace moldau::broker
