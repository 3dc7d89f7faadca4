#include "tier_host/tier_host.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "apis/forward.h"
#include "base/backoff.h"
#include "metadata/deletion_debts.h"
#include "metadata/kafka_tier.h"
#include "objects/stores.h"
#include "rt/call.h"
#include "rt/sleep.h"
#include "storage/storage.h"
#include "tier/names.h"
#include "tier_host/era_keeper.h"
#include "tier_host/loop_tier.h"
#include "tier_host/older_disks.h"
#include "tier_host/pending_deletions.h"
#include "tier_host/store_proof.h"
#include "tier_host/tier_report.h"
#include "tier_host/topic_eraser.h"

namespace moldau::broker {
namespace {

constexpr base::Duration kProofPauseMin = std::chrono::milliseconds(100);
constexpr base::Duration kProofPauseMax = std::chrono::seconds(2);
// Neither the marker nor the list of deleted topics is read more often.
constexpr base::Duration kStoreLookMin = std::chrono::seconds(1);
constexpr base::Duration kDeletedLookEvery = std::chrono::hours(24);
constexpr base::Duration kFlushTime = std::chrono::seconds(2);
constexpr base::Duration kReportPauseMax = std::chrono::seconds(5);
constexpr std::string_view kNeedsOwnLevel =
    "moldau.version does not keep Apache Kafka out of the cluster yet. When all nodes run Moldau, "
    "run `moldau cluster features upgrade moldau.version=9`";

rt::Task<> begin_on_loop(ReplicaManager* replicas, OlderDisks* disks) {
  tiered_partitions_of(*replicas).tier().set_other_disks(disks);
  co_return;
}

rt::Task<> update_on_loop(ReplicaManager* replicas, config::TierSettings settings,
                          tiering::Trouble trouble) {
  tiered_partitions_of(*replicas).update(std::move(settings), std::move(trouble));
  co_return;
}

rt::Task<TierReport> report_on_loop(ReplicaManager* replicas, TierReport report) {
  report.add(tiered_partitions_of(*replicas));
  co_return report;
}

rt::Task<std::set<base::TopicId>> deleted_on_loop(ReplicaManager* replicas) {
  co_return tiered_partitions_of(*replicas).take_deleted();
}

class TierHost final : public Feature {
 public:
  explicit TierHost(BrokerServices& broker)
      : broker_(&broker),
        settings_(config::resolve_tier(broker.config().layers)),
        proof_(broker),
        eras_(broker, look_interval()),
        changed_(broker.loop0()),
        topics_changed_(broker.loop0()),
        scope_(broker.loop0()) {}

  std::unique_ptr<PartitionFeature> for_partitions(ReplicaManager& replicas) override {
    std::unique_ptr<RemoteStorage> storage = make_loop_tier(replicas);
    replicas.set_remote_storage(*storage);
    return storage;
  }

  rt::Task<std::expected<void, std::string>> start() override {
    if (!settings_.enabled || !broker_->config().is_broker) co_return {};
    disks_ = std::make_unique<OlderDisks>(*broker_, scope_.token());
    for (std::size_t i = 0; i < broker_->shard_count(); ++i) {
      ApiContext& shard = broker_->shard(i);
      co_await rt::call(loop(), shard.loop(), begin_on_loop(&shard.replicas(), disks_.get()));
    }
    const tiering::Tier& tier = *find_tier(broker_->shard(0).replicas());
    told_ = {
        .reading = tier.read_trouble(), .writing = tier.trouble(), .ownership = tier.ownership()};
    runs_ = true;
    co_return {};
  }

  void caught_up() override {
    if (runs_ || metadata::may_have_store(*broker_->image())) {
      watch_deletions();
      // The broker may have stopped before it had saved these.
      for (const auto& [name, ids] : broker_->publisher().deleted_topics()) {
        for (const base::TopicId& id : ids) pending_->add(id);
      }
    }
    if (!runs_) return;
    scope_.spawn(prove());
    scope_.spawn(report());
    scope_.spawn(erase_deleted());
  }

  void image_applied() override {
    const ImagePtr image = broker_->image();
    if (pending_ == nullptr && metadata::may_have_store(*image)) watch_deletions();
    if (pending_ != nullptr && !seen_->topic_names().same_as(image->topic_names())) {
      topics_changed_.notify_all();
    }
    if (!runs_) return;
    // Apart from prove(), which a store that stalls holds up.
    if (config::resolve_tier(broker_->publisher().layers()) != settings_)
      scope_.spawn(tell_loops());
    if (eras_.take_settings() || proof_.wanted_id() != proven_id_ || eras_.is_outdated()) {
      outdated_ = true;
      changed_.notify_all();
    }
  }

  // The broker may never come back, so the store gets a moment to take the notes.
  rt::Task<> flush() override {
    if (pending_ == nullptr) co_return;
    co_await save_deletions();
    const base::Instant deadline = loop().now() + kFlushTime;
    while (!pending_->topics().empty() && can_write() && !is_held() && erase_problem_.empty() &&
           loop().now() < deadline) {
      co_await rt::sleep_for(loop(), kProofPauseMin);
    }
    co_await pending_->save();
  }
  void stop() override { scope_.stop(); }
  rt::Task<> join() override { co_await scope_.stop_and_join(); }

  void check_health(Health& health) const override {
    if (runs_ && trouble_.judged && !trouble_.writing.empty() && !trouble_.ownership.is_waiting) {
      health.add(HealthKind::kTierStore, broker_->object_stores().url(), trouble_.writing);
    }
    if (is_held()) {
      health.add(HealthKind::kDeletionOwed, broker_->object_stores().url(), tiering::kHeldStore);
      health.add(HealthKind::kTierStore, "deletions are on hold", tiering::kHeldStore);
    }
    if (eras_.sees_other_store()) {
      health.add(
          HealthKind::kTierStore, broker_->object_stores().url(),
          "what other brokers write does not arrive in this store, so they use a copy of it. "
          "Give all brokers a moldau.tier.url that leads to the same bucket or directory");
    }
    health.merge(health_);
    if (can_write() && !erase_problem_.empty()) {
      health.add(HealthKind::kTierStore, "deleted topics",
                 "the objects of a deleted topic may still be in the store: " + erase_problem_);
    }
    const bool stuck = runs_ ? trouble_.judged && (!can_write() || !erase_problem_.empty())
                             : broker_->config().is_broker;
    if (stuck && pending_ != nullptr && (!pending_->topics().empty() || erasing_)) {
      health.add(HealthKind::kDeletionOwed, "deleted topics",
                 "this broker could not make sure that their objects are gone");
    }
    if (runs_ || !broker_->config().is_broker) return;
    const ImagePtr image = broker_->image();
    if (!metadata::has_own_tier(*image)) return;
    if (const auto topic = metadata::tiered_replica(*image, broker_->node_id())) {
      health.add(HealthKind::kTierStore, *topic,
                 "this broker has a replica of a tiered topic, and its tier is off: give it "
                 "remote.log.storage.system.enable=true and the moldau.tier.* settings of the "
                 "other brokers");
    }
  }

  rt::Task<MetricFamilies> metrics() override {
    if (!runs_) co_return MetricFamilies();
    const TierReport report = co_await gather();
    co_return report.metrics(can_write());
  }

 private:
  [[nodiscard]] rt::Loop& loop() const { return broker_->loop0(); }
  [[nodiscard]] objects::Store& store() const { return broker_->object_stores().of(loop()); }
  [[nodiscard]] bool can_write() const { return trouble_.judged && trouble_.writing.empty(); }
  [[nodiscard]] bool is_held() const { return trouble_.ownership.is_held; }
  [[nodiscard]] base::Duration look_interval() const {
    return std::max<base::Duration>(settings_.look_interval, kStoreLookMin);
  }

  rt::Task<TierReport> gather() {
    TierReport report;
    for (std::size_t i = 0; i < broker_->shard_count(); ++i) {
      ApiContext& shard = broker_->shard(i);
      report = co_await rt::call(loop(), shard.loop(),
                                 report_on_loop(&shard.replicas(), std::move(report)));
    }
    co_return report;
  }

  rt::Task<> report() {
    while (co_await rt::sleep_for(loop(), std::min(look_interval(), kReportPauseMax),
                                  scope_.token())) {
      TierReport report = co_await gather();
      eras_.take_changes(report.copied_segments + report.deleted_objects);
      health_ = std::move(report.health);
    }
  }

  rt::Task<> publish(tiering::Trouble trouble) {
    if ((trouble.writing != trouble_.writing || !trouble_.judged) && !scope_.stop_requested()) {
      if (trouble.writing.empty()) {
        LOG_INFO(loop().log(), "tier", "tiered storage uses {url}", store().url());
      } else if (trouble.ownership.is_copy && trouble.reading.empty()) {
        LOG_ERROR(loop().log(), "tier", "tiered storage is read-only: {error}", trouble.writing);
      } else if (trouble.ownership.is_waiting && trouble.reading.empty()) {
        LOG_INFO(loop().log(), "tier", "tiered storage waits: {cause}", trouble.writing);
      } else if (trouble_.writing.empty() || trouble_.ownership.is_waiting) {
        LOG_WARN(loop().log(), "tier",
                 "tiered storage cannot be used: {error}; local records stay until it can",
                 trouble.writing);
      }
    }
    if (trouble.ownership.is_held && !is_held()) {
      LOG_WARN(loop().log(), "tier", "deletions are on hold: {cause}", tiering::kHeldStore);
    }
    trouble_ = std::move(trouble);
    told_ = trouble_;
    co_await tell_loops();
  }

  rt::Task<> tell_loops() {
    settings_ = config::resolve_tier(broker_->publisher().layers());
    told_.marker = tier::marker_key(broker_->cluster_id());
    broker_->throttles().tier_copy.set_rate(settings_.copy_bytes_a_second);
    broker_->throttles().tier_fetch.set_rate(settings_.fetch_bytes_a_second);
    for (std::size_t i = 0; i < broker_->shard_count(); ++i) {
      ApiContext& shard = broker_->shard(i);
      co_await rt::call(loop(), shard.loop(), update_on_loop(&shard.replicas(), settings_, told_));
    }
  }

  // Partitions and readers need not wait for the rest of the first look.
  rt::Task<> tell_early() {
    if (trouble_.judged) co_return;
    told_ = {.writing = "this broker is probing the store",
             .judged = true,
             .ownership = eras_.ownership()};
    co_await tell_loops();
  }

  // Why this broker cannot write to a store that has the cluster's marker; empty when it can.
  rt::Task<std::string> check_writing() {
    // A controller of Apache Kafka takes the store's id, and stores no era.
    if (!metadata::has_own_tier(*broker_->image())) co_return std::string(kNeedsOwnLevel);
    bool may_own = co_await eras_.compare(scope_.token());
    co_await tell_early();
    if (eras_.ownership().is_parting && co_await eras_.part(scope_.token())) {
      may_own = co_await eras_.compare(scope_.token());
    }
    if (!may_own) co_return eras_.ownership().barred;
    if (std::string unfit = co_await proof_.check_conditions(scope_.token()); !unfit.empty()) {
      if (proof_.found_full()) eras_.allow_without_step();
      co_return unfit;
    }
    co_await eras_.step(scope_.token());
    co_return eras_.ownership().barred;
  }

  rt::Task<> prove() {
    base::Backoff backoff(kProofPauseMin, kProofPauseMax);
    while (!scope_.stop_requested()) {
      outdated_ = false;
      co_await eras_.report_move(scope_.token());
      proven_id_ = proof_.wanted_id();
      const std::string reading = co_await proof_.check_marker(scope_.token());
      // A new store has raised moldau.version.
      if (reading.empty() && proven_id_.empty()) co_await catch_up(broker_);
      const std::string writing = reading.empty() ? co_await check_writing() : reading;
      if (scope_.stop_requested()) co_return;
      co_await publish(
          {.reading = reading, .writing = writing, .judged = true, .ownership = eras_.ownership()});
      if (writing.empty()) backoff = base::Backoff(kProofPauseMin, kProofPauseMax);
      const base::Duration pause =
          writing.empty() ? std::min(look_interval(), kEraLookTime) : backoff.next();
      if (!outdated_) co_await changed_.wait(loop().now() + pause, scope_.token());
    }
  }

  // Also while this broker's tier is off: it may be off on all of them.
  void watch_deletions() {
    pending_ =
        std::make_unique<PendingDeletions>(loop(), broker_->storage().metadata_directory().path());
    seen_ = broker_->image();
    scope_.spawn(keep_saving_deletions());
  }

  rt::Task<> save_deletions() {
    const ImagePtr before = std::exchange(seen_, broker_->image());
    for (const base::TopicId& id : metadata::deleted_between(*before, *seen_)) pending_->add(id);
    // A loop may have seen a topic that came and went between those images.
    for (std::size_t i = 0; runs_ && i < broker_->shard_count(); ++i) {
      ApiContext& shard = broker_->shard(i);
      const auto ids = co_await rt::call(loop(), shard.loop(), deleted_on_loop(&shard.replicas()));
      for (const base::TopicId& id : ids) pending_->add(id);
    }
    co_await pending_->save();
  }

  // Apart from erase_deleted(), which a store that stalls holds up.
  rt::Task<> keep_saving_deletions() {
    base::Instant notes_due;
    while (!scope_.stop_requested()) {
      // The broker may have been away or lost its disk, and the store may go back to a copy.
      if (loop().now() >= notes_due) {
        notes_due = loop().now() + kDeletedLookEvery;
        for (const auto& note : metadata::deleted_topic_notes(*seen_)) pending_->add(note.id);
      }
      co_await save_deletions();
      if (!seen_->topic_names().same_as(broker_->image()->topic_names())) continue;
      co_await topics_changed_.wait(loop().now() + kStoreLookMin, scope_.token());
    }
  }

  rt::Task<> erase_deleted() {
    TopicEraser eraser(*broker_, *pending_, scope_.token());
    base::Instant due;
    while (co_await rt::sleep_for(loop(), kStoreLookMin, scope_.token())) {
      if (is_held()) continue;
      const bool writes = can_write();
      bool full = !writes && trouble_.judged && trouble_.reading.empty() && proof_.found_full();
      const bool urgent = writes && !pending_->topics().empty() && erase_problem_.empty();
      if ((!writes && !full) || (!urgent && loop().now() < due)) continue;
      if (writes) {
        const auto done = co_await eraser.erase();
        if (!done && erase_problem_.empty() && !scope_.stop_requested()) {
          LOG_WARN(loop().log(), "tier",
                   "cannot delete the objects of a deleted topic: {error}; trying again",
                   done.error().message);
        }
        erasing_ = eraser.has_unerased();
        erase_problem_ = done ? "" : done.error().message;
        full = !done && done.error().kind == objects::Error::Kind::kFull;
      }
      if (full && (co_await eraser.make_room()).value_or(false)) continue;
      due = loop().now() + look_interval();
    }
  }

  BrokerServices* broker_;
  config::TierSettings settings_;
  bool runs_ = false;
  bool outdated_ = false;  // the id or the era has changed since prove() has read it
  StoreProof proof_;
  EraKeeper eras_;
  std::unique_ptr<OlderDisks> disks_;
  std::string proven_id_;
  tiering::Trouble trouble_;
  tiering::Trouble told_;  // to the loops
  Health health_;
  std::unique_ptr<PendingDeletions> pending_;  // null in a cluster without a tier
  ImagePtr seen_;                              // pending_ has the deletions up to it
  std::string erase_problem_;
  bool erasing_ = false;  // a topic that the store has a note of
  rt::Signal changed_;
  rt::Signal topics_changed_;
  rt::Scope scope_;  // last: its frames use the members above
};

}  // namespace

std::unique_ptr<Feature> make_tier_host(BrokerServices& broker) {
  return std::make_unique<TierHost>(broker);
}

}  // namespace moldau::broker
