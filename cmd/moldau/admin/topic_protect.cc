// moldau topic hold and lock: keep a topic's records from being removed. A lock is only shown
// without --execute, because nobody can take it back.
#include "cmd/moldau/admin/topic_protect.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <iostream>
#include <memory>
#include <set>

#include "base/number_text.h"
#include "client/admin.h"
#include "client/settings_admin.h"
#include "cmd/moldau/common/client_options.h"
#include "cmd/moldau/common/output.h"
#include "cmd/moldau/common/text_escape.h"
#include "cmd/moldau/common/topic_lookup.h"
#include "config/protection_rules.h"
#include "survey/protection_text.h"
#include "survey/units.h"
#include "wire/describe_configs_request.h"

namespace moldau::cmd {
namespace {

constexpr auto kLeaderProbeInterval = std::chrono::milliseconds(20);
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

using ProtectionTest = std::function<bool(const config::Protection&)>;

rt::Task<client::ClientResult<config::Protection>> read_protection(client::Cluster* cluster,
                                                                   std::string topic) {
  const auto settings =
      co_await client::SettingsAdmin(*cluster).describe_one(client::ConfigResource::kTopic, topic);
  if (settings) co_return survey::protection_in(*settings);
  co_return std::unexpected(
      co_await with_similar_topic(cluster, base::TopicName(topic), settings.error()));
}

// Nothing unless each broker that leads a partition now tells a protection that passes the test. A
// later leader has read the change, since its election follows it in the metadata.
rt::Task<std::optional<config::Protection>> protection_at_leaders(client::Cluster* cluster,
                                                                  std::string topic,
                                                                  ProtectionTest test) {
  const auto described = co_await client::Admin(*cluster).describe_topics({base::TopicName(topic)});
  if (!described || !described->front().info) co_return std::nullopt;
  std::set<base::BrokerId> leaders;
  for (const client::PartitionInfo& partition : described->front().info->partitions) {
    if (partition.leader != base::kNoBroker) leaders.insert(partition.leader);
  }
  wire::DescribeConfigsRequest request;
  request.resources.push_back({.resource_type = std::to_underlying(client::ConfigResource::kTopic),
                               .resource_name = topic,
                               .configuration_keys = std::nullopt});
  auto told = (co_await read_protection(cluster, topic)).value_or(config::Protection());
  for (const base::BrokerId leader : leaders) {
    const auto said = co_await cluster->call_broker<wire::DescribeConfigsResponse>(leader, request);
    if (!said || said->results.size() != 1 || said->results[0].error_code != wire::ErrorCode::kNone)
      co_return std::nullopt;
    told = survey::protection_in(said->results[0]);
    if (!test(told)) co_return std::nullopt;
  }
  co_return test(told) ? std::optional(told) : std::nullopt;
}

// Another broker may not have read yet what the last command has confirmed at the leaders.
rt::Task<client::ClientResult<config::Protection>> read_confirmed(client::Cluster* cluster,
                                                                  std::string topic) {
  const config::Protection told = CO_TRY(co_await read_protection(cluster, topic));
  const auto any = [](const config::Protection&) { return true; };
  co_return (co_await protection_at_leaders(cluster, topic, any)).value_or(told);
}

// Yields the protection that the leaders have afterwards.
rt::Task<client::ClientResult<config::Protection>> change_protection(
    client::Cluster* cluster, std::string topic, std::vector<client::SettingChange> changes,
    ProtectionTest test) {
  CO_TRY(co_await client::SettingsAdmin(*cluster).change(client::ConfigResource::kTopic, topic,
                                                         std::move(changes)));
  const base::Instant deadline = cluster->default_deadline();
  do {
    if (auto told = co_await protection_at_leaders(cluster, topic, test)) co_return *told;
  } while (co_await cluster->pause(kLeaderProbeInterval, deadline));
  co_return client::fail(client::ClientErrorKind::kTimeout,
                         "the change of topic " + topic +
                             " is stored, but not every leader has confirmed it; see `moldau "
                             "cluster` and `moldau topic describe`");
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
      topic, "hold", "Keep all records of a topic until a release (experimental)", options,
      &hold_topic, action);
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
  CLI::App* command = add_client_command(
      topic, "lock", "Keep each record for a time that nobody can shorten (experimental)", options,
      &lock_topic, action);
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
