#include "sim/scenario/administrator.h"

#include <chrono>
#include <map>
#include <utility>

#include "client/admin.h"
#include "client/consumer.h"
#include "client/producer.h"
#include "client/settings_admin.h"
#include "rt/sleep.h"
#include "sim/scenario/patient_client.h"
#include "sim/scenario/plan.h"
#include "sim/scenario/topic_outcome.h"

namespace moldau::sim {
namespace {

using namespace std::chrono_literals;
using wire::ErrorCode;

// The setting that changes, from a value on that lets nothing expire.
constexpr std::string_view kSetting = "retention.ms";
constexpr std::uint64_t kLeastSetting = 1'000'000'000;
constexpr std::int32_t kPartitionsMax = 6;
constexpr std::uint64_t kRecordsAtATimeMax = 5;
constexpr base::Duration kAdminPauseMax = 30ms;

bool has_code(const client::ClientError& error, ErrorCode code) {
  return error.kind == client::ClientErrorKind::kBroker && error.code == code;
}

}  // namespace

Administrator::Administrator(rt::Loop& loop, AdministratorOptions options, base::Rng rng,
                             Problems& problems)
    : loop_(&loop),
      options_(std::move(options)),
      rng_(rng),
      problems_(&problems),
      ledger_(problems) {
  for (std::uint64_t i = 0; i < options_.topics; ++i) {
    names_.emplace_back(options_.name + "-" + std::to_string(i));
  }
}

std::vector<base::TopicName> Administrator::topics() {
  Names there;
  for (const base::TopicName& name : names_) {
    if (ledger_.find(name) != nullptr) there.push_back(name);
  }
  return there;
}

// A broker passes on a request even when its client has given up on it and asked another one, which
// would undo a later change.
client::ClusterOptions Administrator::client_options() const {
  client::ClusterOptions options = patient_client(options_.servers->world(), options_.name);
  if (options_.servers->is_cluster()) options.channel.request_timeout = 40s;
  return options;
}

std::string Administrator::next_setting() { return std::to_string(kLeastSetting + ++settings_); }

bool Administrator::goes_on(const std::string& what, const client::ClientError& error) {
  if (may_pass(error)) return true;
  problems_->add(options_.name + " cannot " + what + ": " + error.message);
  return false;
}

rt::Task<> Administrator::work() {
  client::Cluster cluster(*loop_, client_options());
  while (changes_ < options_.changes && problems_->empty()) {
    Names missing;
    Names there;
    for (const base::TopicName& name : names_) {
      if (rng_.chance(1, 2)) (ledger_.find(name) == nullptr ? missing : there).push_back(name);
    }
    co_await create(cluster, std::move(missing));
    if (rng_.chance(1, 3)) {
      co_await remove(cluster, std::move(there));
    } else {
      for (const base::TopicName& name : there) {
        switch (rng_.below(3)) {
          case 0:
            co_await enlarge(cluster, name);
            break;
          case 1:
            co_await set(cluster, name);
            break;
          default:
            co_await fill(cluster, name);
            break;
        }
      }
    }
    co_await rt::sleep_for(*loop_, up_to(rng_, kAdminPauseMax));
  }
  co_await cluster.close();
  done_ = true;
}

// --- Changes ------------------------------------------------------------------------------------

rt::Task<> Administrator::create(client::Cluster& cluster, Names names) {
  client::Admin admin(cluster);
  std::map<base::TopicName, TopicLedger::Topic> drawn;
  for (const base::TopicName& name : names) {
    drawn[name].partitions = static_cast<std::int32_t>(1 + rng_.below(3));
    drawn[name].setting = next_setting();
  }
  while (!names.empty()) {
    std::vector<client::NewTopic> wanted;
    for (const base::TopicName& name : names) {
      const TopicLedger::Topic& topic = drawn.at(name);
      wanted.push_back({.name = name,
                        .partitions = topic.partitions,
                        .configs = {{std::string(kSetting), topic.setting}}});
    }
    const auto outcomes = co_await admin.create_topics(std::move(wanted));
    if (!outcomes) {
      problems_->add(options_.name + " cannot create topics: " + outcomes.error().message);
      co_return;
    }
    for (const client::TopicOutcome& outcome : *outcomes) {
      const bool created = is_created(outcome);
      if (!created && goes_on("create a topic", outcome.result.error())) continue;
      std::erase(names, outcome.name);
      if (!created) continue;
      ++changes_;
      ledger_.created(outcome.name, drawn.at(outcome.name));
      co_await look(cluster, outcome.name);
    }
    if (!names.empty()) co_await rt::sleep_for(*loop_, kAdminPauseMax);
  }
}

rt::Task<> Administrator::remove(client::Cluster& cluster, Names names) {
  client::Admin admin(cluster);
  while (!names.empty()) {
    const auto outcomes = co_await admin.delete_topics(names);
    if (!outcomes) {
      problems_->add(options_.name + " cannot delete topics: " + outcomes.error().message);
      co_return;
    }
    for (const client::TopicOutcome& outcome : *outcomes) {
      const bool deleted =
          outcome.result || has_code(outcome.result.error(), ErrorCode::kUnknownTopicOrPartition);
      if (!deleted && goes_on("delete a topic", outcome.result.error())) continue;
      std::erase(names, outcome.name);
      if (!deleted) continue;
      ++changes_;
      ledger_.deleted(outcome.name);
      co_await look(cluster, outcome.name);
    }
    if (!names.empty()) co_await rt::sleep_for(*loop_, kAdminPauseMax);
  }
}

rt::Task<> Administrator::enlarge(client::Cluster& cluster, base::TopicName name) {
  const std::int32_t count = ledger_.find(name)->partitions + 1;
  if (count > kPartitionsMax) co_return;
  client::Admin admin(cluster);
  for (;;) {
    const auto outcomes = co_await admin.create_partitions({name}, count);
    const auto added = outcomes ? outcomes->front().result : std::unexpected(outcomes.error());
    // It has them already when an answer was lost.
    if (added || has_code(added.error(), ErrorCode::kInvalidPartitions)) break;
    if (!goes_on("add a partition", added.error())) co_return;
    co_await rt::sleep_for(*loop_, kAdminPauseMax);
  }
  ++changes_;
  ledger_.find(name)->partitions = count;
  co_await look(cluster, name);
}

rt::Task<> Administrator::set(client::Cluster& cluster, base::TopicName name) {
  const std::string value = next_setting();
  client::SettingsAdmin admin(cluster);
  for (;;) {
    const auto changed = co_await admin.change(client::ConfigResource::kTopic, name.value(),
                                               {{.name = std::string(kSetting), .value = value}});
    if (changed) break;
    if (!goes_on("set a topic", changed.error())) co_return;
    co_await rt::sleep_for(*loop_, kAdminPauseMax);
  }
  ++changes_;
  ledger_.find(name)->setting = value;
  co_await look_at_setting(cluster, name);
}

rt::Task<> Administrator::fill(client::Cluster& cluster, base::TopicName name) {
  client::ProducerOptions options;
  options.linger = 0ms;
  options.delivery_timeout = kPatience;
  options.request_timeout = 2s;
  client::Producer producer(cluster, options);
  const std::uint64_t count = 1 + rng_.below(kRecordsAtATimeMax);
  for (std::uint64_t i = 0; i < count; ++i) {
    const std::string value = options_.name + "'s " + std::to_string(++records_);
    const auto sent = co_await producer.send_and_wait(name, {.value = base::as_bytes(value)},
                                                      base::PartitionIndex(0));
    if (!sent) {
      problems_->add(name.value() + " does not take a record: " + sent.error().message);
      break;
    }
    ledger_.find(name)->records.push_back(value);
  }
  co_await producer.close();
  ++changes_;
  co_await read(cluster, name);
}

// --- Looks --------------------------------------------------------------------------------------

// One that should be there is waited for.
rt::Task<> Administrator::look(client::Cluster& cluster, base::TopicName name) {
  co_await options_.servers->await_metadata(loop_);
  if (ledger_.find(name) != nullptr) {
    cluster.mark_stale(name);
    const auto info = co_await cluster.topic(name);
    ledger_.told(name, info ? &*info : nullptr);
    co_return;
  }
  client::Admin admin(cluster);
  const auto told = co_await admin.describe_topics({name});
  if (!told) {
    problems_->add(options_.name + " cannot ask for a topic: " + told.error().message);
    co_return;
  }
  const auto& info = told->front().info;
  ledger_.told(name, info ? &*info : nullptr);
}

rt::Task<> Administrator::look_at_setting(client::Cluster& cluster, base::TopicName name) {
  co_await options_.servers->await_metadata(loop_);
  client::SettingsAdmin admin(cluster);
  for (;;) {
    const auto told = co_await admin.describe_one(client::ConfigResource::kTopic, name.value());
    if (!told) {
      if (!goes_on("ask for settings", told.error())) co_return;
      co_await rt::sleep_for(*loop_, kAdminPauseMax);
      continue;
    }
    std::optional<std::string> value;
    for (const auto& setting : told->configs) {
      if (setting.name == kSetting) value = setting.value;
    }
    ledger_.told_setting(name, value);
    co_return;
  }
}

rt::Task<> Administrator::read(client::Cluster& cluster, base::TopicName name) {
  co_await options_.servers->await_metadata(loop_);
  client::Consumer consumer(cluster, {.wait_max = 100ms});
  std::vector<std::string> records;
  const auto assigned = co_await consumer.assign(name, {base::PartitionIndex(0)}, {});
  if (!assigned) problems_->add(name.value() + " cannot be read: " + assigned.error().message);
  const base::Instant end = loop_->now() + kReadingLimit;
  while (assigned && !consumer.reached_ends() && loop_->now() < end) {
    auto batch = co_await consumer.poll(loop_->now() + 100ms);
    if (!batch) {
      problems_->add(name.value() + " cannot be read: " + batch.error().message);
      break;
    }
    if (!*batch) continue;
    record::RecordView record;
    while ((*batch)->next(record).value_or(false)) {
      records.emplace_back(base::as_text(record.value.value_or(base::Bytes())));
    }
  }
  co_await consumer.close();
  ledger_.told_records(name, records);
}

rt::Task<> Administrator::verify() {
  client::Cluster cluster(*loop_, client_options());
  for (const base::TopicName& name : names_) {
    co_await look(cluster, name);
    if (ledger_.find(name) == nullptr) continue;
    co_await look_at_setting(cluster, name);
    co_await read(cluster, name);
  }
  co_await cluster.close();
}

}  // namespace moldau::sim
