#include "backup/older_rules.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include <fmt/core.h>

#include "backup/backup_file.h"
#include "backup/tiered.h"
#include "base/result.h"
#include "config/link_settings.h"
#include "config/protection_rules.h"
#include "config/topic_config.h"
#include "metadata/era_of.h"
#include "rt/call.h"
#include "rt/disk.h"
#include "rt/work.h"
#include "storage/storage.h"
#include "tier_host/era_chain.h"
#include "tier_host/loop_tier.h"
#include "tiering/tier.h"

namespace moldau::backup {
namespace {

constexpr base::Milliseconds64 kWayBackPatience = std::chrono::seconds(30);

rt::Task<> introduce_original(broker::ApiContext* shard, tiering::Original* original) {
  broker::find_tier(shard->replicas())->set_original(original);
  co_return;
}

config::Era present_era(const broker::BrokerServices& node) {
  return metadata::era_of(*node.image()).value_or(config::Era());
}

bool owns_store(const broker::BrokerServices& node) {
  return !present_era(node).is_copy && tier_of(node).ownership().barred.empty();
}

// The file outlasts a deleted user, and the salt is enough to tell a password that was set since.
wire::TierBackup without_keys(wire::TierBackup backup) {
  for (base::SharedBytes& bytes : backup.access) {
    auto item = metadata::decode_item(bytes.text());
    auto* user = item ? std::get_if<metadata::UserItem>(&*item) : nullptr;
    if (user == nullptr) continue;
    for (auto& credential : user->credentials) credential.stored_key = credential.server_key = {};
    bytes = base::SharedBytes::copy_of(metadata::encode_item(*user));
  }
  return backup;
}

// The retention of other tiered topics waits for the store, where a copy deletes nothing.
bool deletes_without_store(const config::Layers& layers, const config::Values& settings) {
  const config::TopicConfig topic = config::resolve_topic(layers, settings);
  return topic.cleanup_compact || topic.remote_copy_disabled || !topic.remote_storage;
}

// The end of compaction must put no retention in force that deletes what only this cluster has.
config::Values sparing_own_records(const config::Values& here, config::Values needed) {
  config::Values then = needed;
  then.insert(here.begin(), here.end());
  for (const auto& [key, value] : settings_that_keep(then, here)) needed[key] = value;
  return needed;
}

std::string step_to_set(const metadata::Topic& topic, const config::Values& needed, bool mirror) {
  std::string text = "run `moldau config set topic " + topic.name.value();
  for (const auto& [key, value] : needed) text += fmt::format(" {}={}", key, value);
  return text + (mirror ? "` while its link is paused, or let the link bring them" : "`");
}

}  // namespace

OlderRules::OlderRules(broker::BrokerServices& node)
    : node_(&node), noting_(node.loop0()), looking_(node.loop0()), scope_(node.loop0()) {}

std::string OlderRules::path() const {
  return node_->storage().metadata_directory().path() + "/moldau.tier-inherited";
}

rt::Task<> OlderRules::start() {
  if (!node_->config().is_broker || !tier_is_on(*node_)) co_return;
  const broker::ListenerInfo none;
  job_ = std::make_unique<Job>(*node_, broker::RequestContext{.listener = &none},
                               wire::ManageTierRequest{.timeout_ms = kWayBackPatience});
  for (std::size_t i = 0; i < node_->shard_count(); ++i) {
    broker::ApiContext* shard = &node_->shard(i);
    co_await rt::call(node_->loop0(), shard->loop(), introduce_original(shard, this));
  }
  // Without the file, all rules that the broker finds at its start count as inherited.
  const auto bytes = co_await rt::read_file(node_->loop0().disk(), path(), kBackupBytesMax);
  if (!bytes) co_return;
  const auto saved = from_object<wire::TierBackup>(*bytes);
  if (!saved) co_return;
  inherited_ = Rules::of(*saved);
  inherited_in_ = base::Uuid::parse(saved->cluster_id).value_or(base::Uuid());
}

void OlderRules::stop() {
  scope_.stop();
  if (job_ != nullptr) job_->stop();
}

void OlderRules::image_applied() {
  if (!tier_is_on(*node_) || scope_.stop_requested()) return;
  if (own_image_ == nullptr || owns_store(*node_)) {
    const broker::ImagePtr before = std::exchange(own_image_, node_->image());
    if (before == nullptr || !before->configs().same_as(own_image_->configs())) {
      own_layers_ = node_->publisher().layers();
    }
  }
  const config::Era era = present_era(*node_);
  if (era.is_copy && era.id != inherited_in_) scope_.spawn(note_inherited());
}

rt::Task<> OlderRules::note_inherited() {
  const auto turn = co_await noting_.lock();
  const config::Era era = present_era(*node_);
  if (!era.is_copy || era.id == inherited_in_ || own_image_ == nullptr) co_return;
  rt::Loop& loop = node_->loop0();
  auto [rules, bytes] =
      co_await rt::run_work(loop, [image = own_image_, layers = own_layers_, era] {
        wire::TierBackup backup = without_keys(backup_of(*image, layers, nullptr));
        backup.cluster_id = era.id.to_string();
        return std::pair(Rules::of(backup), to_object(backup).value_or(base::SharedBytes()));
      });
  inherited_ = std::move(rules);
  inherited_in_ = era.id;
  const auto written = co_await rt::write_file_atomically(loop.disk(), path(), std::move(bytes));
  if (written) co_return;
  LOG_WARN(loop.log(), "tier",
           "{file} cannot be written, so after a restart this broker takes your changes of rules "
           "for older ones: {error}",
           path(), written.error().to_string());
}

// A cluster that was formatted with the same id has no topic in common with this one.
rt::Task<Outcome<void>> OlderRules::read_original(BackupFolder* backup_folder) {
  CO_TRY(co_await backup_folder->list());
  const base::Uuid era = present_era(*node_).id;
  // An original that runs may yet reach its newest cut. The records of a new owner must not count.
  const bool may_reach_more = present_era(*node_).is_copy && !way_back_->held_back.empty();
  if (backup_folder->lives() == lives_ && era == read_in_ && !may_reach_more)
    co_return Outcome<void>();
  NewestBackup found;
  for (const auto& [life, numbers] : backup_folder->lives() | std::views::reverse) {
    NewestBackup last = CO_TRY(co_await backup_folder->newest(life));
    const broker::ImagePtr image = node_->image();
    const auto is_here = [&](const auto& topic) { return image->topic(topic.topic_id) != nullptr; };
    if (last.backup && std::ranges::none_of(last.backup->topics, is_here)) continue;
    if (!last.damaged.empty() && present_era(*node_).is_copy) {
      co_return std::unexpected(
          last.damaged.front() +
          ". It may have stricter rules than these disks. Put it back, or check the ACLs, users "
          "and retention yourself and move it out of its folder");
    }
    if (!last.backup) continue;
    // A copy of a stopped cluster is in its original's era until it takes over.
    const bool doubted = tier_of(*node_).ownership().is_copy || tier_of(*node_).ownership().is_held;
    if (!doubted && continues(*last.backup, *image, node_->image_offset())) continue;
    found = std::move(last);
    break;
  }
  if (!found.backup || found.backup->time != way_back_->old.backup.time || may_reach_more) {
    way_back_ =
        std::make_shared<WayBack>(CO_TRY(co_await find_way_back(job_.get(), std::move(found))));
  }
  original_ = co_await rt::run_work(node_->loop0(),
                                    [way = way_back_] { return Rules::of(way->old.backup); });
  lives_ = backup_folder->lives();
  read_in_ = era;
  co_return Outcome<void>();
}

// All who have asked before a look began share it.
rt::Task<objects::Result<void>> OlderRules::look(objects::Limit limit) {
  const std::uint64_t before = looks_;
  co_await note_inherited();
  const auto turn = co_await looking_.lock();
  if (looks_ == before) {
    ++looks_;
    BackupFolder backup_folder(node_->loop0(), tier_of(*node_).store(), node_->cluster_id(), limit);
    last_look_ = co_await read_original(&backup_folder);
  }
  if (last_look_) co_return objects::Result<void>();
  co_return tiering::refusal("the original's last backup cannot be read: " + last_look_.error());
}

// Either of the manifest and the backup may be the newer.
config::Values OlderRules::needed_by(const config::Values& settings, const Topic& topic) const {
  const config::Layers& layers = node_->publisher().layers();
  config::Values backed_up = original_.settings_of(topic.id);
  backed_up.insert(settings.begin(), settings.end());
  config::Values written = topic.written_with;
  written.insert(backed_up.begin(), backed_up.end());
  const config::Values here = settings_in_force(layers, settings);
  config::Values needed = settings_that_keep(here, settings_in_force(layers, backed_up));
  needed.merge(settings_that_keep(here, settings_in_force(layers, written)));
  config::Values raised = settings;
  for (const config::Values* other : {&backed_up, &written}) {
    for (const auto& [key, value] : config::missing_protection(raised, *other)) {
      needed[key] = raised[key] = value;
    }
  }
  return needed;
}

OlderRules::Steps OlderRules::steps_for(const Topic& topic) const {
  Steps steps;
  const broker::ImagePtr image = node_->image();
  const metadata::Topic* found = image->topic(topic.id);
  if (found == nullptr) return steps;
  const bool parted = present_era(*node_).is_copy;
  if (parted) {
    RuleSides sides{.here = image.get(),
                    .inherited = &inherited_,
                    .original = original_.topics.empty() ? nullptr : &original_,
                    .now = node_->loop0().wall_now()};
    const config::AccessSettings& access = node_->config().access;
    if (access.acls)
      sides.policy = metadata::AclPolicy{access.super_users, access.open_without_acls};
    steps.to_go_on = steps_to_guard(sides, *found, topic.written_with);
  }
  const config::Layers& layers = node_->publisher().layers();
  const config::Values& own = image->configs(metadata::ResourceType::kTopic, found->name.view());
  const config::Values needed = needed_by(own, topic);
  if (needed.empty()) return steps;
  config::Values here = settings_in_force(layers, own);
  here.insert(own.begin(), own.end());
  const config::Values inherited = inherited_.settings_of(topic.id);
  const bool older =
      parted && std::ranges::any_of(needed, [&](const auto& setting) {
        return config::text_at(here, setting.first) == config::text_at(inherited, setting.first);
      });
  // What a link has brought since is newer than the backup.
  const bool mirror = config::is_copying(config::topic_link_of(own).state);
  const std::string step = step_to_set(*found, sparing_own_records(here, needed), mirror);
  if (older || !mirror) steps.to_take_over.insert(step);
  if (older && config::resolve_topic(layers, own).cleanup_compact) steps.to_go_on.insert(step);
  return steps;
}

rt::Task<objects::Result<void>> OlderRules::check_on_loop0(Topic topic) {
  if (owns_store(*node_)) co_return objects::Result<void>();
  if (!present_era(*node_).is_copy) {
    // The broker may have failed to read the mark, and so not know that it is a copy.
    const broker::EraChain eras(*node_, {.token = scope_.token()});
    if (CO_TRY(co_await eras.read()).parted()) {
      co_return tiering::refusal("the store has a later state than this broker's metadata");
    }
    if (!present_era(*node_).is_copy) co_return objects::Result<void>();
  }
  CO_TRY(co_await look({.token = scope_.token()}));
  const std::set<std::string> steps = steps_for(topic).to_go_on;
  const broker::ImagePtr image = node_->image();
  const metadata::Topic* found = image->topic(topic.id);
  if (steps.empty() || found == nullptr) {
    logged_.erase(topic.id);
    co_return objects::Result<void>();
  }
  const std::string why = fmt::format("{}. First {}; `moldau tier status` lists all steps",
                                      kWaitsForRules, *steps.begin());
  if (std::exchange(logged_[topic.id], why) != why) {
    LOG_ERROR(node_->loop0().log(), "tier", "{topic}: {error}", found->name, why);
  }
  co_return tiering::refusal(why);
}

rt::Task<objects::Result<bool>> OlderRules::compare_on_loop0(Topic topic) {
  const config::Values inherited = inherited_.settings_of(topic.id);
  if (inherited.empty() || !deletes_without_store(node_->publisher().layers(), inherited)) {
    co_return false;
  }
  CO_TRY(co_await look({.token = scope_.token()}));
  co_return !needed_by(inherited, topic).empty();
}

// Where other disks may be current, they have the rest of each transaction, and the log takes all.
rt::Task<objects::Result<base::Offset>> OlderRules::end_unnoticed(Resumption log) {
  const auto doubt_is = [this](auto word) { return metadata::doubt_of(*node_->image()) == word; };
  const bool only_disk =
      node_->image()->brokers().size() == 1 && node_->storage().directories().size() == 1;
  const base::Offset end = log.manifest.end;
  const bool may_be_older =
      only_disk || !doubt_is(metadata::kNoDoubt) || present_era(*node_).is_copy;
  if (!may_be_older) co_return end;
  // A step precedes each backup, so every commit that these disks lack is behind the last cut.
  WayBack before_commits;
  before_commits.old.cut.emplace();
  if (CO_TRY(co_await before_commits.end_for(job_.get(), std::move(log))) == end) co_return end;
  const base::Instant deadline = node_->loop0().now() + kWayBackPatience;
  while (!only_disk && doubt_is(metadata::kOpenDoubt)) {
    if (tier_of(*node_).ownership().is_copy || !co_await job_->pause(deadline))
      co_return tiering::refusal("the store's owner is in doubt");
  }
  const bool all_older = only_disk || doubt_is(metadata::kHeldDoubt);
  const broker::EraChain eras(*node_, {.token = scope_.token()});
  const broker::EraChain::Sides sides = CO_TRY(co_await eras.read());
  if (!sides.own || (!all_older && !sides.own->is_copy)) co_return end;
  if (!sides.own->is_copy) CO_TRY(co_await eras.begin(sides, true));
  co_return tiering::refusal("the store has transactions that these disks lack");
}

rt::Task<objects::Result<base::Offset>> OlderRules::end_on_loop0(Resumption log) {
  if (log.unnoticed) co_return co_await end_unnoticed(std::move(log));
  CO_TRY(co_await look({.token = scope_.token()}));
  const std::shared_ptr<const WayBack> way = way_back_;
  co_return co_await way->end_for(job_.get(), std::move(log));
}

rt::Task<objects::Result<base::Offset>> OlderRules::end_for(rt::Loop* loop, Resumption log) {
  co_return co_await rt::call(*loop, node_->loop0(), end_on_loop0(std::move(log)));
}

rt::Task<objects::Result<void>> OlderRules::check_rules(rt::Loop* loop, Topic topic) {
  co_return co_await rt::call(*loop, node_->loop0(), check_on_loop0(std::move(topic)));
}

rt::Task<objects::Result<bool>> OlderRules::has_kept_more(rt::Loop* loop, Topic topic) {
  co_return co_await rt::call(*loop, node_->loop0(), compare_on_loop0(std::move(topic)));
}

}  // namespace moldau::backup
