#include "sim/scenario/era_site.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include <fmt/core.h>

#include "config/link_settings.h"
#include "replication/partition.h"
#include "sim/scenario/modes.h"
#include "sim/scenario/plan.h"
#include "sim/scenario/region_setup.h"
#include "sim/scenario/scenario.h"
#include "sim_runtime/file_system.h"
#include "storage/dropped_files.h"

namespace moldau::sim {

EraSite::EraSite(Simulation& world, Shape shape, base::Rng& rng) : shape_(std::move(shape)) {
  std::string voters;
  for (std::size_t id = 1; id <= shape_.nodes; ++id) {
    const std::string host = fmt::format("{}-{}", name(), id);
    machines_.push_back(&world.add_node({.name = host, .loops = 1}));
    voters += fmt::format("{}{}@{}:{}", id == 1 ? "" : ",", id, host, kControllerPort);
  }
  config::Properties properties =
      with_modes(region_properties(0, shape_.nodes, rng), world.options().seed);
  const RegionSettings settings{
      {"controller.quorum.voters", voters},
      {"remote.log.storage.system.enable", shape_.store != nullptr ? "true" : "false"},
      {"moldau.tier.sync.ms", one_of(rng, {"2000", "5000"})},
      {"log.segment.delete.delay.ms", one_of(rng, {"0", "2000"})},
      {"log.cleaner.backoff.ms", "500"},
      {"log.retention.check.interval.ms", "1000"},
      {"transaction.abort.timed.out.transaction.cleanup.interval.ms", "1000"}};
  for (const auto& [key, value] : settings) properties.set(key, value);
  for (Node* machine : machines_) {
    properties.set("node.id", std::to_string(processes_.size() + 1));
    properties.set("advertised.listeners",
                   fmt::format("PLAINTEXT://{0}:{1},CONTROLLER://{0}:{2}", machine->name(),
                               kServerPort, kControllerPort));
    BrokerProcess& made = *processes_.emplace_back(
        std::make_unique<BrokerProcess>(world, *machine, valid_config(properties), broker::Guards(),
                                        store_options_of(world.options().seed)));
    made.format_as({.cluster_id = shape_.cluster_id, .ignore_formatted = true});
    if (Bucket* store = shape_.store) {
      made.use_stores([store](rt::Loop& loop) { return store->open(loop); });
    }
    machine->crash(CrashKind::kProcess);
  }
}

bool EraSite::has(const rt::Loop& loop) const {
  return std::ranges::any_of(
      machines_, [&loop](const Node* one) { return one->alive() && &one->loop(0) == &loop; });
}

client::ClusterOptions EraSite::client_options() const {
  client::ClusterOptions options{.backoff_max = std::chrono::milliseconds(300),
                                 .call_timeout = std::chrono::seconds(15)};
  options.channel.request_timeout = std::chrono::seconds(15);
  for (const Node* machine : machines_) {
    options.bootstrap.push_back({.host = machine->name(), .port = kServerPort});
  }
  return options;
}

void EraSite::start() {
  deferred_.clear();
  for (const auto& one : processes_) {
    if (!one->running()) one->restart();
  }
}

void EraSite::crash(CrashKind kind) {
  deferred_ = deferred();
  for (const auto& one : processes_) {
    if (one->running()) one->crash(kind);
  }
}

std::string EraSite::failure() const {
  for (const auto& one : processes_) {
    if (const auto& why = one->failure()) return *why;
  }
  return {};
}

std::string EraSite::unsettled() const {
  for (const auto& one : processes_) {
    if (!one->serving()) return "a node does not serve";
    const broker::ImagePtr known = one->broker().image();
    std::size_t active = 0;
    for (const auto& [id, broker] : known->brokers()) active += broker.active() ? 1U : 0U;
    if (active < shape_.nodes) return "a broker is not active";
  }
  return {};
}

std::vector<std::string> EraSite::topics() const {
  std::vector<std::string> names;
  const broker::ImagePtr known = image();
  for (const auto& [id, topic] : known->topics()) {
    if (!topic->name.view().starts_with('_')) names.push_back(topic->name.value());
  }
  std::ranges::sort(names);
  return names;
}

std::string EraSite::setting(std::string_view topic, std::string_view key) const {
  return std::string(config::text_at(image()->configs(metadata::ResourceType::kTopic, topic), key));
}

EraSite::Disks EraSite::back_up() const {
  Disks disks{.deferred = deferred()};
  for (Node* machine : machines_) disks.backups.emplace_back(*machine, kDataDirectory);
  return disks;
}

void EraSite::restore(const Disks& disks) {
  for (std::size_t i = 0; i < disks.backups.size(); ++i) disks.backups[i].restore(*machines_[i]);
  deferred_ = disks.deferred;
}

RecordSet EraSite::deferred() const {
  RecordSet found = deferred_;
  for (const auto& one : processes_) {
    if (!one->serving()) continue;
    const broker::PartitionHost& host = one->broker().shard(0).partitions();
    for (const base::TopicIdPartition& id : host.ids()) {
      const broker::Partition* copy = host.find_awake(id);
      if (copy == nullptr || copy->log() == nullptr) continue;
      const base::SharedBytes batches = copy->log()->deferred_batches().flatten();
      found += records_in(batches.text());
    }
  }
  return found;
}

RecordSet EraSite::in_files(std::initializer_list<std::string_view> suffixes) const {
  RecordSet found;
  for (Node* machine : machines_) {
    for (const std::string& path : machine->files(kDataDirectory)) {
      const auto fits = [&path](std::string_view suffix) { return path.ends_with(suffix); };
      if (std::ranges::none_of(suffixes, fits) || path.contains("-delete/")) continue;
      const InodeRef file = *machine->file_system().find(path);
      std::vector<std::byte> bytes(file->content.size());
      static_cast<void>(file->content.read(0, bytes));
      found += records_in(base::as_text(bytes));
    }
  }
  return found;
}

RecordSet EraSite::set_aside() const {
  return in_files({storage::kDroppedSuffix, storage::kUnconfirmedSuffix});
}

}  // namespace moldau::sim
