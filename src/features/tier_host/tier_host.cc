#include "tier_host/tier_host.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/backoff.h"
#include "base/result.h"
#include "metadata/kafka_tier.h"
#include "objects/stores.h"
#include "rt/call.h"
#include "rt/sleep.h"
#include "tier/names.h"
#include "tier_host/store_proof.h"
#include "tier_host/tier_report.h"

namespace moldau::broker {
namespace {

constexpr base::Duration kProofPauseMin = std::chrono::milliseconds(100);
constexpr base::Duration kProofPauseMax = std::chrono::seconds(2);
// Neither the marker nor the list of deleted topics is read more often.
constexpr base::Duration kStoreLookMin = std::chrono::seconds(1);
// An upload that its leader has given up may still arrive, so a topic is erased twice.
constexpr base::Duration kEraseAgainAfter = std::chrono::minutes(2);
constexpr base::Duration kReportPauseMax = std::chrono::seconds(5);

rt::Task<> begin_on_loop(ReplicaManager* replicas) {
  static_cast<void>(replicas->tiered_partitions());
  co_return;
}

rt::Task<> update_on_loop(ReplicaManager* replicas, config::TierSettings settings,
                          tiering::Trouble trouble) {
  replicas->tiered_partitions().update(std::move(settings), std::move(trouble));
  co_return;
}

rt::Task<TierReport> report_on_loop(ReplicaManager* replicas, TierReport report) {
  report.add(replicas->tiered_partitions());
  co_return report;
}

rt::Task<std::set<base::TopicId>> deleted_on_loop(ReplicaManager* replicas) {
  co_return replicas->tiered_partitions().take_deleted();
}

// The last name in a key or folder.
std::string_view last_name(std::string_view key) {
  if (key.ends_with('/')) key.remove_suffix(1);
  return key.substr(key.rfind('/') + 1);
}

class TierHost final : public Feature {
 public:
  explicit TierHost(BrokerServices& broker)
      : broker_(&broker),
        settings_(config::resolve_tier(broker.config().layers)),
        proof_(broker),
        changed_(broker.loop0()),
        scope_(broker.loop0()) {}

  rt::Task<std::expected<void, std::string>> start() override {
    if (!settings_.enabled || !broker_->config().is_broker) co_return {};
    for (std::size_t i = 0; i < broker_->shard_count(); ++i) {
      ApiContext& shard = broker_->shard(i);
      co_await rt::call(loop(), shard.loop(), begin_on_loop(&shard.replicas()));
    }
    const tiering::Tier& tier = *broker_->shard(0).replicas().tier();
    told_ = {.reading = tier.read_trouble(), .writing = tier.trouble()};
    runs_ = true;
    co_return {};
  }

  void caught_up() override {
    if (!runs_) return;
    // The broker may have stopped before it had noted these in the store.
    for (const auto& [name, ids] : broker_->publisher().deleted_topics()) {
      deleted_.insert(ids.begin(), ids.end());
    }
    scope_.spawn(prove());
    scope_.spawn(report());
    scope_.spawn(erase_deleted());
  }

  void image_applied() override {
    if (!runs_) return;
    // Apart from prove(), which a store that stalls holds up.
    if (config::resolve_tier(broker_->publisher().layers()) != settings_)
      scope_.spawn(tell_loops());
    if (proof_.wanted_id() != proven_id_) {
      outdated_ = true;
      changed_.notify_all();
    }
  }

  rt::Task<> flush() override {
    if (!runs_ || !trouble_.judged) co_return;
    co_await collect_deleted();
    if (trouble_.writing.empty()) std::ignore = co_await note_deleted(kProofPauseMax);
  }
  void stop() override { scope_.stop(); }
  rt::Task<> join() override { co_await scope_.stop_and_join(); }

  void check_health(Health& health) const override {
    if (runs_ && trouble_.judged && !trouble_.writing.empty()) {
      health.add(HealthKind::kTierStore, broker_->object_stores().url(), trouble_.writing);
    }
    health.merge(health_);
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
    co_return report.metrics(trouble_.judged && trouble_.writing.empty());
  }

 private:
  [[nodiscard]] rt::Loop& loop() const { return broker_->loop0(); }
  [[nodiscard]] objects::Store& store() const { return broker_->object_stores().of(loop()); }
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
      health_ = (co_await gather()).health;
    }
  }

  rt::Task<> publish(tiering::Trouble trouble) {
    if (trouble.writing != trouble_.writing && !scope_.stop_requested()) {
      if (trouble.writing.empty()) {
        LOG_INFO(loop().log(), "tier", "tiered storage uses {url}", store().url());
      } else if (trouble_.writing.empty()) {
        LOG_WARN(loop().log(), "tier",
                 "tiered storage cannot be used: {error}; local records stay until it can",
                 trouble.writing);
      }
    }
    trouble_ = std::move(trouble);
    told_ = trouble_;
    co_await tell_loops();
  }

  rt::Task<> tell_loops() {
    settings_ = config::resolve_tier(broker_->publisher().layers());
    broker_->throttles().tier_copy.set_rate(settings_.copy_bytes_a_second);
    broker_->throttles().tier_fetch.set_rate(settings_.fetch_bytes_a_second);
    for (std::size_t i = 0; i < broker_->shard_count(); ++i) {
      ApiContext& shard = broker_->shard(i);
      co_await rt::call(loop(), shard.loop(), update_on_loop(&shard.replicas(), settings_, told_));
    }
  }

  rt::Task<> prove() {
    base::Backoff backoff(kProofPauseMin, kProofPauseMax);
    while (!scope_.stop_requested()) {
      outdated_ = false;
      proven_id_ = proof_.wanted_id();
      const std::string reading = co_await proof_.check_marker(scope_.token());
      // Readers need not wait for the probe.
      if (reading.empty() && !trouble_.judged) {
        told_ = {.writing = "this broker is probing the store", .judged = true};
        co_await tell_loops();
      }
      const std::string writing =
          reading.empty() ? co_await proof_.check_conditions(scope_.token()) : reading;
      if (scope_.stop_requested()) co_return;
      co_await publish({.reading = reading, .writing = writing, .judged = true});
      if (writing.empty()) backoff = base::Backoff(kProofPauseMin, kProofPauseMax);
      const base::Duration pause = writing.empty() ? look_interval() : backoff.next();
      if (!outdated_) co_await changed_.wait(loop().now() + pause, scope_.token());
    }
  }

  rt::Task<> collect_deleted() {
    for (std::size_t i = 0; i < broker_->shard_count(); ++i) {
      ApiContext& shard = broker_->shard(i);
      deleted_.merge(co_await rt::call(loop(), shard.loop(), deleted_on_loop(&shard.replicas())));
    }
  }

  [[nodiscard]] std::string topic_prefix(const base::TopicId& topic) const {
    return tier::cluster_prefix(broker_->cluster_id()) + topic.to_string() + "/";
  }

  // From then on any broker can finish the deletion.
  rt::Task<objects::Result<void>> note_deleted(base::Duration timeout) {
    while (!deleted_.empty()) {
      const base::TopicId topic = *deleted_.begin();
      const objects::Limit limit{.token = scope_.token(), .timeout = timeout};
      const objects::Page page =
          CO_TRY(co_await store().list({.prefix = topic_prefix(topic), .shallow = true}, limit));
      if (!page.folders.empty() || !page.next.empty()) {
        CO_TRY(co_await objects::put_bytes(
            &store(), tier::deletions_prefix(broker_->cluster_id()) + topic.to_string(),
            base::SharedBytes::copy_of("deleted\n"), limit));
      }
      deleted_.erase(topic);
    }
    co_return objects::Result<void>();
  }

  rt::Task<objects::Result<void>> erase_topic(base::TopicId topic) {
    const objects::Limit limit{.token = scope_.token()};
    objects::ListRequest request{.prefix = topic_prefix(topic), .shallow = true};
    do {
      objects::Page page = CO_TRY(co_await store().list(request, limit));
      for (const std::string& folder : page.folders) {
        const tiering::Archive archive(loop(), store(), folder, limit);
        CO_TRY(co_await archive.erase());
      }
      request.from = std::move(page.next);
    } while (!request.from.empty());
    co_return objects::Result<void>();
  }

  // A topic that cannot be erased does not keep the others from it.
  rt::Task<objects::Result<void>> erase_noted() {
    const objects::Page page = CO_TRY(co_await store().list(
        {.prefix = tier::deletions_prefix(broker_->cluster_id())}, {.token = scope_.token()}));
    objects::Result<void> outcome;
    std::map<base::TopicId, base::Instant> still_noted;
    for (const objects::Entry& entry : page.entries) {
      const std::optional<base::Uuid> id = base::Uuid::parse(last_name(entry.key));
      if (!id || broker_->image()->topic(base::TopicId(*id)) != nullptr) continue;
      const base::TopicId topic(*id);
      if (const auto first = erased_.find(topic); first != erased_.end()) {
        still_noted.insert(*first);
        if (loop().now() < first->second + kEraseAgainAfter) continue;
      }
      auto erased = co_await erase_topic(topic);
      if (erased && !still_noted.emplace(topic, loop().now()).second) {
        erased = co_await store().remove(entry.key, {.token = scope_.token()});
      }
      // Another broker does the same.
      if (!erased && erased.error().kind != objects::Error::Kind::kConditionFailed) {
        outcome = std::move(erased);
      }
    }
    erased_ = std::move(still_noted);
    co_return outcome;
  }

  rt::Task<> erase_deleted() {
    base::Instant due;
    bool failed = false;
    while (co_await rt::sleep_for(loop(), kStoreLookMin, scope_.token())) {
      co_await collect_deleted();
      const bool urgent = !deleted_.empty() && !failed;
      if (!trouble_.judged || !trouble_.writing.empty() || (!urgent && loop().now() < due))
        continue;
      auto done = co_await note_deleted(objects::Limit().timeout);
      if (done) done = co_await erase_noted();
      if (!done && !failed && !scope_.stop_requested()) {
        LOG_WARN(loop().log(), "tier",
                 "cannot delete the objects of a deleted topic: {error}; trying again",
                 done.error().message);
      }
      failed = !done;
      due = loop().now() + look_interval();
    }
  }

  BrokerServices* broker_;
  config::TierSettings settings_;
  bool runs_ = false;
  bool outdated_ = false;  // the id has changed since prove() has read it
  StoreProof proof_;
  std::string proven_id_;
  tiering::Trouble trouble_;
  tiering::Trouble told_;  // to the loops
  Health health_;
  std::set<base::TopicId> deleted_;                // the store does not know of them yet
  std::map<base::TopicId, base::Instant> erased_;  // once, at that time
  rt::Signal changed_;
  rt::Scope scope_;  // last: its frames use the members above
};

}  // namespace

std::unique_ptr<Feature> make_tier_host(BrokerServices& broker) {
  return std::make_unique<TierHost>(broker);
}

}  // namespace moldau::broker
