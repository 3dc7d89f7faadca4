#include "backup/backup_writer.h"

#include <algorithm>
#include <chrono>
#include <ranges>
#include <utility>

#include "apis/activity.h"
#include "apis/forward.h"
#include "apis/metadata_barrier.h"
#include "backup/backup_file.h"
#include "backup/reports.h"
#include "backup/tiered.h"
#include "base/result.h"
#include "base/trace.h"
#include "config/link_settings.h"
#include "metadata/deletion_debts.h"
#include "metadata/era_of.h"
#include "replication/topic_lookup.h"
#include "rt/call_all.h"
#include "rt/work.h"
#include "tier_host/era_chain.h"
#include "wire/link_commands.h"

namespace moldau::backup {
namespace {

// Backups that cannot be read may be this cluster's own. A new life would make each restore choose.
constexpr base::Duration kUnreadableLifePatience = std::chrono::seconds(20);
// After a change of topics, settings or access, and after a failure.
constexpr base::Duration kBackupPauseMin = std::chrono::seconds(10);
// `moldau tier remove` takes a cluster that has written nothing for a day for lost.
constexpr base::Duration kBackupPauseMax = std::chrono::hours(12);
// Between two looks at the open transactions that keep the store from the newest cut.
constexpr int kCutLooksInSyncTime = 30;
constexpr base::Duration kCutLookPauseMin = std::chrono::milliseconds(100);
constexpr int kBackupRacesMax = 5;
// An idle cluster renews its backup so often, which shows that it runs and can write.
constexpr base::Milliseconds64 kIdleBackupTime = std::chrono::minutes(45);

std::unexpected<std::string> no_newest_metadata(const broker::BrokerServices& node) {
  return std::unexpected("broker " + std::to_string(node.node_id().value()) +
                         " cannot learn the newest metadata from a controller");
}

bool is_first_broker(const metadata::Image& image, base::BrokerId own) {
  for (const auto& [id, broker] : image.brokers()) {
    if (broker.active()) return id == own;
  }
  return false;
}

// No backup has the ledger of a link, which changes with each cut.
bool same_but_for_ledger(const metadata::ConfigResource& resource, const config::Values& a,
                         const config::Values& b) {
  const auto kept = std::views::filter(
      [](const auto& one) { return !one.first.starts_with(wire::link_setting::kLedgerPrefix); });
  return std::to_underlying(resource.type) == config::kLinkResourceType &&
         std::ranges::equal(a | kept, b | kept);
}

// Each backup brings a step of the era, which must not call for the next backup.
bool same_settings(const metadata::Image& a, const metadata::Image& b) {
  if (a.configs().same_as(b.configs())) return true;
  if (a.configs().size() != b.configs().size()) return false;
  auto other = b.configs().begin();
  for (const auto& [resource, values] : a.configs()) {
    if (resource != (*other).key) return false;
    if (resource.type != metadata::kEraResource && !(values == (*other).value) &&
        !same_but_for_ledger(resource, *values, *(*other).value)) {
      return false;
    }
    ++other;
  }
  return metadata::era_epoch_of(a) == metadata::era_epoch_of(b);
}

// After it, disks that lack something of this image are behind the store.
rt::Task<Outcome<void>> step_beyond(broker::BrokerServices* node, broker::ImagePtr image,
                                    objects::Limit limit) {
  // A step vouches for the brokers that have moved, and this may be one of them.
  const bool unvouched =
      tier_of(*node).ownership().is_held && metadata::doubt_of(*image) != metadata::kHeldDoubt;
  if (unvouched) co_return Outcome<void>();
  const broker::EraChain eras(*node, limit);
  co_return outcome_of(co_await eras.step_beyond(image));
}

bool restores_alike(const metadata::Image& a, const metadata::Image& b) {
  return a.topic_names().same_as(b.topic_names()) && a.partition_count() == b.partition_count() &&
         same_settings(a, b) && a.acls().same_as(b.acls()) && a.scram().same_as(b.scram()) &&
         a.quotas().same_as(b.quotas()) && a.tokens().same_as(b.tokens());
}

// Without what changes while the cluster is idle.
std::pair<wire::TierBackup, std::vector<wire::Cut>> substance_of(wire::TierBackup backup) {
  std::vector<wire::Cut> cuts = cuts_in(backup);
  for (wire::Cut& cut : cuts)
    cut = {.topics = std::move(cut.topics), .groups = std::move(cut.groups)};
  for (auto& one : backup.coordinators) {
    if (one.time == backup.time) one.time = {};
  }
  std::erase_if(backup.resources,
                [](const auto& one) { return one.type == config::kEraResourceType; });
  backup.cuts.clear();
  backup.time = {};
  backup.metadata_offset = {};
  backup.next_producer_id = {};  // Each cut raises it. A restore goes by its clock too.
  return {std::move(backup), std::move(cuts)};
}

// A step beyond the last backup's own counts as a change.
bool is_still_current(const wire::TierBackup& last, const wire::TierBackup& next) {
  const std::optional<config::Era> then = era_in(last);
  const std::optional<config::Era> now = era_in(next);
  return then && now && now->step == then->step + 1 && was_held(last) == was_held(next) &&
         last.time <= next.time && next.time - kIdleBackupTime.count() < last.time &&
         substance_of(last) == substance_of(next);
}

// Yields the partitions that did not respond.
rt::Task<std::vector<std::int32_t>> add_groups(broker::BrokerServices* node, broker::ImagePtr image,
                                               wire::TierBackup* backup) {
  std::vector<std::int32_t> silent;
  const metadata::Topic* topic = image->topic(broker::kOffsetsTopic);
  backup->coordinators.resize(topic == nullptr ? 0 : topic->partitions.size());
  if (topic == nullptr) co_return silent;
  rt::CallAll<wire::ReportTierResponse> calls(node->loop0());
  for (const auto& [index, partition] : topic->partitions) {
    calls.add(node->loop0(), ask_broker(node, partition.leader, {.offsets_of = index}));
  }
  std::vector<wire::ReportTierResponse> responses = co_await calls;
  for (std::size_t i = 0; i < responses.size(); ++i) {
    if (responses[i].error_code == wire::ErrorCode::kNone) {
      backup->coordinators[i] = {.time = backup->time, .groups = std::move(responses[i].groups)};
    } else {
      silent.push_back(static_cast<std::int32_t>(i));
    }
  }
  co_return silent;
}

}  // namespace

rt::Task<Outcome<NewestBackup>> own_backup(broker::BrokerServices* node,
                                           BackupFolder* backup_folder) {
  if (!co_await broker::catch_up(node)) co_return no_newest_metadata(*node);
  NewestBackup none{
      .life = backup_folder->lives().empty() ? 1 : backup_folder->lives().rbegin()->first + 1};
  for (const auto& [life, numbers] : backup_folder->lives() | std::views::reverse) {
    NewestBackup found = CO_TRY(co_await backup_folder->newest(life));
    if (found.backup && continues(*found.backup, *node->image(), node->image_offset())) {
      co_return found;
    }
    if (found.backup || life + 1 != none.life) continue;
    none.damaged = std::move(found.damaged);
    if (none.damaged.empty()) {
      none.damaged.push_back("the store lists backups of life " + std::to_string(life) +
                             ", and yields none of them");
    }
  }
  co_return none;
}

base::Timestamp offsets_time(const wire::TierBackup& backup) {
  base::Timestamp time = backup.time;
  for (const auto& coordinator : backup.coordinators) time = std::min(time, coordinator.time);
  return std::max(time, base::Timestamp(0));
}

BackupWriter::BackupWriter(broker::BrokerServices& node, cuts::Cuts& taker)
    : node_(&node), taker_(&taker), changed_(node.loop0()), scope_(node.loop0()) {}

bool BackupWriter::is_due_here() const {
  const broker::ImagePtr image = node_->image();
  return !scope_.stop_requested() && is_first_broker(*image, node_->node_id()) &&
         has_tiered_topic(*image, node_->publisher().layers());
}

void BackupWriter::image_applied() {
  if (!tier_is_on(*node_)) return;
  const broker::ImagePtr image = node_->image();
  const bool alike = seen_ != nullptr && restores_alike(*seen_, *image);
  if (alike && seen_->brokers().same_as(image->brokers())) {
    seen_ = image;  // The next comparison is then cheap.
    return;
  }
  if (seen_ != nullptr) {
    for (const base::TopicId& id : metadata::deleted_between(*seen_, *image)) {
      deleted_.push_front(id);
    }
    deleted_.resize(std::min(deleted_.size(), kDeletedTopicsMax));
  }
  seen_ = image;
  outdated_ = outdated_ || !alike;
  changed_.notify_all();
  if (running_ || !is_due_here()) return;
  running_ = true;
  scope_.spawn(keep_writing());
}

rt::Task<> BackupWriter::keep_writing() {
  rt::Loop& loop = node_->loop0();
  written_ = loop.wall_now();
  node_->activity().record_backup(base::Timestamp(0));
  std::optional<base::Instant> began;
  const base::Duration look = std::max(sync_time(*node_) / kCutLooksInSyncTime, kCutLookPauseMin);
  Ends awaited;
  std::size_t rounds_behind = 0;
  while (is_due_here()) {
    awaited = co_await copy_upto(node_, std::move(awaited));
    // The last quarter is for the backup to reach the store.
    base::Duration pause = std::min(sync_time(*node_) / 4 * 3, kBackupPauseMax);
    if (outdated_) pause = std::min(pause, kBackupPauseMin);
    if (began && loop.now() < *began + pause) {
      const base::Instant next_look = awaited.empty() ? base::kNever : loop.now() + look;
      co_await changed_.wait(std::min(*began + pause, next_look), scope_.token());
      continue;
    }
    began = loop.now();
    outdated_ = false;
    const auto silent = co_await write({.token = scope_.token()}, true);
    outdated_ = outdated_ || (silent && !silent->empty()) || !cuts_.problem.empty();
    awaited = cuts_.awaited;
    // A restore takes the offsets from a backup whose records are all in the store. Frequent
    // changes of the metadata must not push the last such backup out.
    rounds_behind = cuts_.uncopied.empty() ? 0 : rounds_behind + 1;
    if (rounds_behind > 0 && rounds_behind % (kBackupsKept / 2) == 0) {
      awaited.insert(cuts_.uncopied.begin(), cuts_.uncopied.end());
    }
  }
  running_ = false;
}

rt::Task<Outcome<std::optional<std::vector<std::int32_t>>>> BackupWriter::write_once(
    objects::Limit limit, bool if_changed) {
  CO_TRY(co_await check_store(node_, limit));
  BackupFolder backup_folder(node_->loop0(), tier_of(*node_).store(), node_->cluster_id(), limit);
  CO_TRY(co_await backup_folder.list());
  const base::Timestamp time = node_->loop0().wall_now();
  const auto quorum_epoch = node_->raft().leader_and_epoch().epoch;
  NewestBackup last = CO_TRY(co_await own_backup(node_, &backup_folder));
  if (last.backup || last.damaged.empty()) {
    new_life_at_.reset();
  } else {
    const base::Instant now = node_->loop0().now();
    new_life_at_ = new_life_at_.value_or(now + kUnreadableLifePatience);
    if (now < *new_life_at_) co_return std::unexpected(last.damaged.front());
  }
  // The metadata of a deposed controller is older than the last backup too. The comparison is not
  // repeated after the barrier: a cluster that has gone back could reach that backup's offset.
  if (!last.backup && !backup_folder.lives().empty()) {
    if (!co_await broker::pass_metadata_barrier(node_)) co_return no_newest_metadata(*node_);
    if (node_->raft().leader_and_epoch().epoch != quorum_epoch) co_return std::nullopt;
  }
  const broker::ImagePtr image = node_->image();
  const base::Offset offset = node_->image_offset();
  if (last.backup && !continues(*last.backup, *image, offset)) co_return std::nullopt;
  wire::TierBackup backup =
      co_await rt::run_work(node_->loop0(), [image, layers = node_->publisher().layers(), &last] {
        wire::TierBackup made = backup_of(*image, layers, last.backup ? &*last.backup : nullptr);
        if (!last.backup) return made;
        made.coordinators = last.backup->coordinators;
        made.cuts = last.backup->cuts;
        return made;
      });
  add_deleted_topics(backup, {deleted_.begin(), deleted_.end()});
  backup.cluster_id = node_->cluster_id();
  backup.time = time;
  backup.metadata_offset = offset;
  backup.sync_ms = std::chrono::duration_cast<base::Milliseconds64>(sync_time(*node_));
  // The cut is taken after the offsets are read, so it has all that the groups had written by then.
  std::vector<std::int32_t> silent = co_await add_groups(node_, image, &backup);
  RenewedCuts renewed = co_await renew_cuts(node_, taker_, &backup, cuts_.uncopied, limit.token);
  // Only the backups show a restore for how long the store has lacked records.
  const bool stays = if_changed && last.damaged.empty() && renewed.uncopied.empty() &&
                     co_await rt::run_work(node_->loop0(), [&] {
                       return last.backup && is_still_current(*last.backup, backup);
                     });
  if (!stays) {
    CO_TRY(co_await step_beyond(node_, image, limit));
    const bool held = tier_of(*node_).ownership().is_held;
    if (!CO_TRY(co_await backup_folder.append(last.life, std::move(backup), held)))
      co_return std::nullopt;
  }
  if (stays && silent.empty()) tier_of(*node_).counters().backed_up = time;
  cuts_ = std::move(renewed);
  if (silent.empty()) {
    written_ = std::max(written_, time);
    node_->activity().record_backup(time);
  }
  co_return std::move(silent);
}

rt::Task<Outcome<std::vector<std::int32_t>>> BackupWriter::write(objects::Limit limit,
                                                                 bool if_changed) {
  std::string problem = "other brokers have written a backup first, again and again";
  for (int race = 0; race < kBackupRacesMax; ++race) {
    auto written = co_await write_once(limit, if_changed);
    if (!written) {
      problem = std::move(written.error());
      break;
    }
    std::optional<std::vector<std::int32_t>> silent = std::move(*written);
    if (!silent) continue;
    problem_.clear();
    co_return std::move(*silent);
  }
  if (!limit.token.stop_requested()) {
    if (problem != problem_) {
      LOG_WARN(node_->loop0().log(), "tier", "cannot back up the metadata: {problem}", problem);
    }
    problem_ = problem;
    ++failures_;
    outdated_ = true;
    changed_.notify_all();
  }
  co_return std::unexpected(std::move(problem));
}

void BackupWriter::check_health(broker::Health& health) const {
  if (!running_) return;
  const base::Milliseconds64 age(node_->loop0().wall_now().value() - written_.value());
  if (problem_.empty() && age <= overdue_after(*node_)) return;
  health.add(
      broker::HealthKind::kTierBackup, tier_of(*node_).store().url(),
      problem_.empty() ? "the store is slow, or a group coordinator does not respond" : problem_);
}

broker::MetricFamilies BackupWriter::metrics() const {
  if (!running_) return {};
  broker::MetricFamilies families = {
      {"moldau_tier_backup_age_seconds",
       "Age of the last whole backup of the metadata and the groups' offsets, on the broker that "
       "writes them."},
      {"moldau_tier_backup_failures_total", "Backups that did not reach the store."}};
  families[0].add({},
                  static_cast<double>(node_->loop0().wall_now().value() - written_.value()) / 1000);
  families[1].add({}, failures_);
  return families;
}

}  // namespace moldau::backup
