// moldau topic hold and lock: keep a topic's records from being removed. A lock is only shown
// without --execute, because nobody can take it back.
#include "cmd/moldau/admin/topic_protect.h"

#include <algorithm>
#include <chrono>
#include <iostream>
#include <memory>

#include "base/number_text.h"
#include "client/protection_admin.h"
#include "client/settings_admin.h"
#include "cmd/moldau/common/client_options.h"
#include "cmd/moldau/common/output.h"
#include "cmd/moldau/common/text_escape.h"
#include "cmd/moldau/common/topic_lookup.h"
#include "config/protection_rules.h"
#include "survey/protection_text.h"
#include "survey/units.h"

namespace moldau::cmd {
namespace {

// Added to the notice: the request takes time, and this machine's clock is not the cluster's.
constexpr base::Milliseconds64 kNoticeMargin = std::chrono::minutes(1);

struct ProtectOptions {
  ClientOptions client;
  std::string topic;
  std::string hold;
  bool release = false;
  std::string minimum;
  bool end = false;
  bool execute = false;
};

rt::Task<client::ClientResult<config::Protection>> read_protection(client::Cluster* cluster,
                                                                   std::string topic) {
  const auto settings =
      co_await client::SettingsAdmin(*cluster).describe_one(client::ConfigResource::kTopic, topic);
  if (settings) co_return client::protection_in(*settings);
  co_return std::unexpected(
      co_await with_similar_topic(cluster, base::TopicName(topic), settings.error()));
}

// Another broker may not have read yet what the last command has confirmed at the leaders.
rt::Task<client::ClientResult<config::Protection>> read_confirmed(client::Cluster* cluster,
                                                                  std::string topic) {
  const config::Protection told = CO_TRY(co_await read_protection(cluster, topic));
  const auto any = [](const config::Protection&) { return true; };
  co_return (co_await client::protection_at_leaders(cluster, topic, any)).value_or(told);
}

// Yields the protection that the leaders have afterwards.
rt::Task<client::ClientResult<config::Protection>> change_protection(
    client::Cluster* cluster, std::string topic, std::vector<client::SettingChange> changes,
    client::ProtectionTest test) {
  CO_TRY(co_await client::SettingsAdmin(*cluster).change(client::ConfigResource::kTopic, topic,
                                                         std::move(changes)));
  co_return co_await client::await_protection(cluster, std::move(topic), std::move(test));
}

void print_protection(const ProtectOptions& options, const config::Protection& protection,
                      base::Timestamp now, bool done) {
  if (options.client.json) {
    print_json(boost::json::object{{"topic", options.topic},
                                   {"done", done},
                                   {"retention", retention_document(protection, now)}});
    return;
  }
  const std::string text = survey::protection_text(protection, now);
  std::cout << "topic " << options.topic << (done ? ": " : " would have: ")
            << (text.empty() ? "not protected" : printable(text)) << "\n";
}

rt::Task<int> hold_topic(client::Cluster* cluster, const ProtectOptions* options) {
  if (const auto valid = config::check_hold_name(options->hold); !valid) {
    print_error(valid.error());
    co_return kExitUsage;
  }
  const auto has_hold = [name = options->hold](const config::Protection& protection) {
    return std::ranges::count(protection.holds, name) > 0;
  };
  // A leader that hangs must not delay a new hold.
  const auto read = options->release ? &read_confirmed : &read_protection;
  const auto before = co_await read(cluster, options->topic);
  if (!before) co_return failed(before.error());
  if (options->release && !has_hold(*before)) {
    print_error("topic " + options->topic + " has no hold " + options->hold +
                "; `moldau topic describe " + options->topic + "` lists its holds");
    co_return kExitFailed;
  }
  using Edit = client::SettingChange::Edit;
  std::vector<client::SettingChange> changes{
      {.name = std::string(config::kHoldsKey),
       .value = options->hold,
       .edit = options->release ? Edit::kSubtract : Edit::kAppend}};
  const auto after =
      co_await change_protection(cluster, options->topic, std::move(changes),
                                 [has_hold, release = options->release](const auto& told) {
                                   return has_hold(told) != release;
                                 });
  if (!after) co_return failed(after.error());
  print_protection(*options, *after, cluster->loop().wall_now(), true);
  if (!after->is_held() && !options->client.json) {
    std::cout << "Its retention and compaction count again, and may delete records at once.\n";
  }
  co_return kExitDone;
}

// The protection that `topic lock` asks for.
client::ClientResult<config::Protection> planned_lock(const ProtectOptions& options,
                                                      config::Protection protection,
                                                      base::Timestamp now) {
  if (!options.end) {
    // A bare number is too easily taken for days or seconds.
    const std::string plain = survey::plain_value(config::kMinRetentionKey, options.minimum);
    const std::int64_t ms = base::parse_integer(plain).value_or(-1);
    if (ms < 0 || (plain == options.minimum && ms != 0)) {
      return client::fail(client::ClientErrorKind::kUsage,
                          "--for needs a time with its unit, such as 1825d or 12h");
    }
    if (ms < protection.minimum.count()) {
      const std::string key(config::kMinRetentionKey);
      const std::string advice =
          protection.is_locked(now)
              ? "under its lock it can only rise"
              : "a lock never lowers it; to lower it, run first: moldau config set topic " +
                    options.topic + " " + key + "=" + options.minimum;
      return client::fail(
          wire::ErrorCode::kPolicyViolation,
          "topic " + options.topic + " has " + key + "=" +
              survey::explained_value(key, std::to_string(protection.minimum.count())) + ", and " +
              advice);
    }
    protection.minimum = base::Milliseconds64(ms);
    protection.lock_end = config::kEndlessLock;
    return protection;
  }
  if (!protection.lock_end) {
    return client::fail(wire::ErrorCode::kInvalidRequest,
                        "topic " + options.topic + " has no lock to end");
  }
  // A repeated command does not put the end off.
  if (protection.lock_end != config::kEndlessLock) return protection;
  const base::Timestamp from = now + kNoticeMargin.count();
  if (protection.minimum.count() >= INT64_MAX - from.value()) {
    return client::fail(wire::ErrorCode::kInvalidRequest,
                        "the minimum of topic " + options.topic + " is too long for an end");
  }
  protection.lock_end = from + protection.minimum.count();
  return protection;
}

rt::Task<int> lock_topic(client::Cluster* cluster, const ProtectOptions* options) {
  const auto before = co_await read_confirmed(cluster, options->topic);
  if (!before) co_return failed(before.error());
  const base::Timestamp now = cluster->loop().wall_now();
  auto planned = planned_lock(*options, *before, now);
  if (!planned) co_return failed(planned.error());
  const base::Timestamp end = planned->lock_end.value_or(config::kEndlessLock);
  std::vector<client::SettingChange> changes{
      {.name = std::string(config::kRetentionLockKey),
       .value = options->end ? std::to_string(end.value()) : "true"}};
  if (!options->end) {
    changes.push_back({.name = std::string(config::kMinRetentionKey),
                       .value = std::to_string(planned->minimum.count())});
  }
  if (options->execute) {
    planned = co_await change_protection(
        cluster, options->topic, std::move(changes),
        [end, minimum = planned->minimum](const config::Protection& told) {
          return told.lock_end == end && told.minimum >= minimum;
        });
    if (!planned) co_return failed(planned.error());
  } else {
    const auto valid = co_await client::SettingsAdmin(*cluster).change(
        client::ConfigResource::kTopic, options->topic, std::move(changes), true);
    if (!valid) co_return failed(valid.error());
  }
  print_protection(*options, *planned, now, options->execute);
  if (options->execute || options->client.json) co_return kExitDone;
  if (!options->end) {
    std::cout << "Nobody can then lower the minimum, trim the topic or delete it, not even a super "
                 "user. The lock ends one minimum after --end. The disks must hold all records "
                 "meanwhile.\n";
  }
  std::cout << "Nothing was changed. Add --execute to do it.\n";
  co_return kExitDone;
}

void add_topic_hold(CLI::App& topic, Action& action) {
  auto options = std::make_shared<ProtectOptions>();
  CLI::App* command = add_client_command(
      topic, "hold", "Keep all records of a topic until a release", options, &hold_topic, action);
  command->add_option("topic", options->topic, "Name of the topic")->required();
  command->add_option("name", options->hold, "Name of the hold, such as that of a case")
      ->required();
  command->add_flag("--release", options->release,
                    "Release this hold; after the last one, retention counts again");
  command->footer(
      "Examples:\n"
      "  moldau topic hold bets case-2027-14\n"
      "  moldau topic hold bets case-2027-14 --release");
}

void add_topic_lock(CLI::App& topic, Action& action) {
  auto options = std::make_shared<ProtectOptions>();
  CLI::App* command =
      add_client_command(topic, "lock", "Keep each record for a time that nobody can shorten",
                         options, &lock_topic, action);
  command->add_option("topic", options->topic, "Name of the topic")->required();
  CLI::Option* minimum =
      command->add_option("--for", options->minimum, "How long each record stays, such as 1825d");
  command->add_flag("--end", options->end, "Give notice: the lock ends one minimum from now")
      ->excludes(minimum);
  command->add_flag("--execute", options->execute, "Do it (default: only show the plan)");
  command->parse_complete_callback([options, minimum] {
    if (minimum->empty() && !options->end) throw CLI::RequiredError("--for or --end");
  });
  command->footer(
      "Examples:\n"
      "  moldau topic lock ledger --for 1825d --execute\n"
      "  moldau topic lock ledger --end");
}

}  // namespace

boost::json::object retention_document(const config::Protection& protection, base::Timestamp now) {
  const base::Timestamp end = protection.lock_end.value_or(config::kEndlessLock);
  return {{"holds", boost::json::array(protection.holds.begin(), protection.holds.end())},
          {"min_ms", protection.minimum.count()},
          {"locked", protection.is_locked(now)},
          {"lock_ends", end == config::kEndlessLock ? boost::json::value() : end.value()}};
}

void add_topic_protection(CLI::App& topic, Action& action) {
  add_topic_hold(topic, action);
  add_topic_lock(topic, action);
}

}  // namespace moldau::cmd
