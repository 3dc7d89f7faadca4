#include "sim/scenario/holds.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include <fmt/core.h>

#include "base/result.h"
#include "client/admin.h"
#include "client/producer.h"
#include "client/tier_admin.h"
#include "config/protection_rules.h"
#include "sim/scenario/era_operator.h"
#include "sim/scenario/plan.h"
#include "sim/scenario/region_setup.h"
#include "tier/names.h"

namespace moldau::sim {
namespace {

using namespace std::chrono_literals;
using HoldDone = client::ClientResult<void>;
using HoldChanges = std::vector<client::SettingChange>;
using HoldEdit = client::SettingChange::Edit;

constexpr const char* kHeldTopic = "held";
constexpr const char* kLockedTopic = "locked";  // its producer's clock is two minimums behind
constexpr const char* kBriefTopic = "brief";    // its minimum passes within the world
constexpr const char* kPlainTopic = "plain";
constexpr const char* kRacedTopic = "raced";  // it is protected while its records expire
constexpr base::Milliseconds64 kLockedMinimum = 1h;
constexpr base::Milliseconds64 kBriefMinimum = 20s;
// Retention, the cleaner and the tier each have several turns in this time.
constexpr base::Duration kCleanUpTime = 4s;
constexpr base::Duration kSlowWriteMax = 20s;

client::SettingChange hold_change(std::string_view key, std::optional<std::string> value,
                                  HoldEdit edit = HoldEdit::kReplace) {
  return {.name = std::string(key), .value = std::move(value), .edit = edit};
}

rt::Task<HoldDone> alter_held(client::Cluster* cluster, std::string topic, HoldChanges changes) {
  co_return co_await client::SettingsAdmin(*cluster).change(client::ConfigResource::kTopic, topic,
                                                            std::move(changes));
}

rt::Task<HoldDone> delete_held(client::Cluster* cluster, std::string topic) {
  std::vector<base::TopicName> names{base::TopicName(topic)};
  CO_TRY(CO_TRY(co_await client::Admin(*cluster).delete_topics(std::move(names))).at(0).result);
  co_return HoldDone();
}

rt::Task<HoldDone> trim_held(client::Cluster* cluster, std::string topic) {
  const client::TopicInfo info = CO_TRY(co_await cluster->topic(base::TopicName(topic)));
  std::map<base::PartitionIndex, base::Offset> all{{base::PartitionIndex(0), base::Offset(-1)}};
  CO_TRY((co_await client::Admin(*cluster).delete_records(info, std::move(all))).begin()->second);
  co_return HoldDone();
}

rt::Task<HoldDone> send_held(client::Producer* producer, std::string topic, std::size_t number,
                             base::Timestamp time) {
  const std::string tag = record_tag(number);
  const std::string value(600, 'v');
  const record::NewHeader header{.key = "tag", .value = base::as_bytes(tag)};
  const record::NewRecord made{.timestamp = time,
                               .key = base::as_bytes(std::string_view("key")),
                               .value = base::as_bytes(value),
                               .headers = {&header, 1}};
  CO_TRY(co_await producer->send(base::TopicName(topic), made, base::PartitionIndex(0), number));
  co_return co_await producer->flush();
}

// Yields whether the record is acknowledged.
rt::Task<bool> write_held(client::Cluster* cluster, std::string topic, std::size_t number) {
  bool acknowledged = false;
  client::Producer producer(
      *cluster, {.delivery_timeout = 10s, .request_timeout = 2s},
      [&acknowledged](const client::Delivery& one) { acknowledged = one.base_offset.has_value(); });
  const std::int64_t behind = topic == kLockedTopic ? 2 * kLockedMinimum.count() : 0;
  const HoldDone sent =
      co_await send_held(&producer, topic, number, cluster->loop().wall_now() - behind);
  co_await producer.close();
  co_return sent&& acknowledged;
}

rt::Task<base::Timestamp> time_of_holder(client::Cluster* cluster) {
  co_return cluster->loop().wall_now();
}

class HoldScript {
 public:
  explicit HoldScript(const WorldOptions& options)
      : world_(options), site_(world_.add_twin(std::max<std::size_t>(options.nodes, 3))) {}

  WorldReport run() {
    bool well = begin();
    for (std::uint64_t left = 2 + rng().below(2); well && left > 0; --left) well = round();
    static_cast<void>(well && race() && restore() && end() && take_over());
    return world_.report();
  }

 private:
  base::Rng& rng() { return world_.rng(); }
  base::Instant now() { return world_.simulation().now(); }

  bool create(const char* name, RegionSettings settings) {
    settings.emplace_back("internal.segment.bytes", "1000");
    if (name == std::string_view(kLockedTopic) || name == std::string_view(kRacedTopic) ||
        rng().chance(2, 3))
      settings.emplace_back("remote.storage.enable", "true");
    return person_.create_topic(
        site_, {.name = base::TopicName(name), .partitions = 1, .configs = std::move(settings)});
  }

  bool begin() {
    site_.history.owns_store = true;
    const auto no_mark = [this] { return world_.stored_era() ? "" : "it has no mark"; };
    if (!world_.start(site_) || !world_.await(no_mark, "the store is not used")) return false;
    const std::string minimum(config::kMinRetentionKey);
    const bool compacted = rng().chance(1, 3);
    world_.mark(compacted ? "a compacted topic is held" : "an expiring topic is held");
    const bool created =
        create(kHeldTopic, {{"cleanup.policy", compacted ? "compact,delete" : "delete"},
                            {std::string(config::kHoldsKey), "first"},
                            {"min.cleanable.dirty.ratio", "0.01"},
                            {one_of(rng(), {"retention.ms", "retention.bytes"}), "1"}}) &&
        create(kLockedTopic, {{minimum, std::to_string(kLockedMinimum.count())},
                              {std::string(config::kRetentionLockKey), "true"},
                              {"message.timestamp.type", "LogAppendTime"},
                              {"retention.ms", "1"}}) &&
        create(kBriefTopic,
               {{minimum, std::to_string(kBriefMinimum.count())}, {"retention.ms", "1"}}) &&
        create(kPlainTopic, {{"retention.ms", "1"}});
    // Retention stops at the first young segment, so only the first records can show a wrong clock.
    attempt(site_, kLockedTopic, {hold_change(config::kTimestampTypeKey, std::nullopt)});
    return created && world_.run_for(1s);
  }

  void write(const char* topic) {
    for (std::uint64_t left = 2 + rng().below(4); left > 0; --left) {
      const std::size_t number = world_.ledger().add({.topic = topic, .key = "key"});
      const base::Instant before = now();
      if (!world_.ask(site_, &write_held, topic, number)) continue;
      world_.ledger().acknowledge(site_.history, number);
      written_[topic][number] = before;
    }
  }

  void note_outcome(const std::string& what, const HoldDone& done) {
    world_.note(what + ": " + (done ? "done" : done.error().message));
    if (!done && done.error().code == wire::ErrorCode::kPolicyViolation) world_.mark("refused");
  }

  void attempt(const EraSite& site, const std::string& topic, HoldChanges changes) {
    const std::string what = site.name() + " changes " + changes.front().name + " of " + topic;
    note_outcome(what, world_.ask(site, &alter_held, topic, std::move(changes)));
  }

  // The outcomes are not judged: what counts is whether the records stay.
  void try_to_remove(const EraSite& site) {
    const std::string topic = one_of(rng(), {kHeldTopic, kLockedTopic});
    note_outcome("trim of " + topic, world_.ask(site, &trim_held, topic));
    attempt(site, topic,
            {hold_change("remote.storage.enable", "false"),
             hold_change("remote.log.delete.on.disable", "true")});
    note_outcome("deletion of " + topic, world_.ask(site, &delete_held, topic));
    attempt(site, kHeldTopic,
            {hold_change(config::kHoldsKey,
                         rng().chance(1, 2) ? std::nullopt : std::optional<std::string>(""))});
  }

  void try_to_unlock(const EraSite& site) {
    const base::Timestamp soon = world_.ask(site, &time_of_holder) + 500;
    attempt(site, kLockedTopic, {hold_change(config::kRetentionLockKey, std::nullopt)});
    attempt(site, kLockedTopic,
            {hold_change(config::kRetentionLockKey, std::to_string(soon.value()))});
    static_cast<void>(world_.run_for(1s));
    attempt(site, kLockedTopic, {hold_change(config::kMinRetentionKey, "1")});
  }

  // The next hold is placed before the last one is released, so the topic is always held.
  void pass_hold_on() {
    const std::string next = "case-" + std::to_string(world_.crashes);
    const HoldChanges placing{hold_change(config::kHoldsKey, next, HoldEdit::kAppend)};
    if (next == hold_ || !world_.ask(site_, &alter_held, kHeldTopic, placing)) return;
    world_.mark("a hold is released beside another");
    attempt(site_, kHeldTopic,
            {hold_change(config::kHoldsKey, std::exchange(hold_, next), HoldEdit::kSubtract)});
  }

  bool round() {
    for (const char* topic : {kHeldTopic, kLockedTopic, kBriefTopic, kPlainTopic}) write(topic);
    if (!world_.run_for(up_to(rng(), kCleanUpTime))) return false;
    site_.process(rng().below(site_.shape().nodes)).crash(power_or_process(rng()));
    ++world_.crashes;
    pass_hold_on();
    try_to_remove(site_);
    try_to_unlock(site_);
    if (rng().chance(1, 3)) site_.crash(CrashKind::kPower);
    return world_.start(site_) && world_.run_for(kCleanUpTime) &&
           keeps(site_, {kHeldTopic, kLockedTopic, kBriefTopic});
  }

  bool read(const EraSite& site, Served& served) {
    const auto obstacle = [&] { return (served = world_.read(site)).obstacle; };
    return world_.await(obstacle, site.name() + " cannot be read");
  }

  bool keeps(const EraSite& site, const std::vector<std::string>& topics) {
    Served served;
    if (!read(site, served)) return false;
    for (const std::string& topic : topics) {
      for (const auto& [number, at] : written_[topic]) {
        if (served.offsets.contains(number)) continue;
        if (topic == kBriefTopic && now() - at >= kBriefMinimum) continue;
        return world_.fail(
            fmt::format("{}: the protected record {} of {} is gone", site.name(), number, topic));
      }
    }
    return true;
  }

  bool sync() {
    const auto unsynced = [this] {
      return alarms_of(person_.run(site_, client::tier_request(wire::TierCommand::kSync)));
    };
    return world_.await(unsynced, "the store lacks records");
  }

  // Lets the records expire, and returns when the store has put off one of the manifest's next
  // writes. For a while it takes no further one, which would fence that write.
  bool begin_slow_expiry() {
    const std::string folder =
        tier::topic_prefix(world_.cluster_id(), site_.image()->topic(kRacedTopic)->id);
    // The first write tells of the new setting.
    writes_before_delay_ = rng().chance(1, 4) ? 1 : 2;
    world_.store().choose_fault = [this, folder, usual = world_.store().choose_fault,
                                   outage = up_to(rng(), 2 * world_.store().late_max),
                                   until = base::Instant()](const rt::Loop& loop, BucketCall call,
                                                            const std::string& key) mutable {
      const BucketFault fault = usual(loop, call, key);
      if (call != BucketCall::kPutIf || !key.starts_with(folder)) return fault;
      if (writes_before_delay_ == 0) return now() < until ? BucketFault::kFail : fault;
      until = now() + outage;
      return --writes_before_delay_ == 0 ? BucketFault::kLate : fault;
    };
    if (!person_.set(site_, kRacedTopic, {hold_change("retention.ms", "1")})) return false;
    if (world_.simulation().run_until([this] { return writes_before_delay_ == 0; }, kCleanUpTime)) {
      world_.mark("a hold races with an expiry");
    }
    return true;
  }

  // What a reader gets once the protection has been confirmed stays.
  bool race() {
    if (!create(kRacedTopic, {{"retention.ms", "-1"}, {"local.retention.ms", "1"}})) return false;
    write(kRacedTopic);
    if (!sync() || !begin_slow_expiry()) return false;
    const HoldChanges protecting{
        rng().chance(1, 2)
            ? hold_change(config::kHoldsKey, "late", HoldEdit::kAppend)
            : hold_change(config::kMinRetentionKey, std::to_string(kLockedMinimum.count()))};
    const auto unconfirmed = [&] {
      const HoldDone done = world_.ask(site_, &alter_held, kRacedTopic, protecting);
      return done ? std::string() : done.error().message;
    };
    Served served;
    if (!world_.await(unconfirmed, "a protection is never confirmed") || !read(site_, served)) {
      return false;
    }
    std::erase_if(written_[kRacedTopic],
                  [&](const auto& one) { return !served.offsets.contains(one.first); });
    return world_.run_for(kSlowWriteMax) && keeps(site_, {kRacedTopic});
  }

  // The restored topic is the only copy, so its lock binds the new cluster.
  bool take_over() {
    if (rng().chance(1, 2)) return true;
    if (!sync()) return false;
    world_.discard(site_);
    EraSite& heir = world_.add_stranger("heir", &world_.store());
    heir.history.owns_store = true;
    wire::ManageTierRequest request = client::tier_request(wire::TierCommand::kRestore);
    request.from = world_.cluster_id();
    request.take_over = true;
    const auto alarms = [&] { return alarms_of(person_.run(heir, request)); };
    if (!world_.start(heir) || !world_.await(alarms, "the take-over fails")) return false;
    try_to_unlock(heir);
    try_to_remove(heir);
    if (!world_.run_for(kCleanUpTime) || !keeps(heir, {kLockedTopic})) return false;
    world_.mark("a take-over keeps the lock");
    return true;
  }

  bool restore() {
    EraSite& spare = world_.add_stranger("spare", &world_.store());
    if (!world_.start(spare) || !sync()) return false;
    wire::ManageTierRequest request = client::tier_request(wire::TierCommand::kRestore);
    request.from = world_.cluster_id();
    const auto says_unlocked = [](const auto& one) { return one.text.contains("not its lock"); };
    if (std::ranges::none_of(person_.run(spare, request).findings, says_unlocked))
      return world_.fail("the restore does not say that it drops the lock");
    try_to_remove(spare);
    std::vector<std::string> tiered{kLockedTopic};
    if (site_.setting(kHeldTopic, "remote.storage.enable") == "true") tiered.push_back(kHeldTopic);
    if (!world_.run_for(kCleanUpTime) || !keeps(spare, tiered)) return false;
    world_.mark("a restored cluster protects the records");
    // Without the lock, a drill can be cleaned up.
    const bool cleaned =
        person_.set(spare, kLockedTopic, {hold_change(config::kMinRetentionKey, {})}) &&
        world_.ask(spare, &delete_held, kLockedTopic).has_value();
    world_.discard(spare);
    return cleaned || world_.fail("the restored topic cannot be deleted");
  }

  bool end() {
    if (!keeps(site_, {kHeldTopic, kLockedTopic})) return false;
    const std::string holds = site_.setting(kHeldTopic, config::kHoldsKey);
    if (!person_.set(site_, kHeldTopic,
                     {hold_change(config::kHoldsKey, holds, HoldEdit::kSubtract)})) {
      return false;
    }
    // A size limit spares the newest segment.
    const auto unexpired = [this]() -> std::string {
      const Served served = world_.read(site_);
      for (const char* topic : {kHeldTopic, kBriefTopic, kPlainTopic}) {
        if (written_[topic].empty() || served.offsets.contains(written_[topic].begin()->first))
          return topic;
      }
      return served.obstacle;
    };
    return world_.await(unexpired, "a record without protection does not expire") &&
           keeps(site_, {kLockedTopic});
  }

  EraWorld world_;
  EraSite& site_;
  EraOperator person_{world_};
  std::string hold_ = "first";
  int writes_before_delay_ = 0;
  // The acknowledged records of each topic, with a time before their timestamps.
  std::map<std::string, std::map<std::size_t, base::Instant>> written_;
};

}  // namespace

WorldReport run_holds(const WorldOptions& options) { return HoldScript(options).run(); }

}  // namespace moldau::sim
