// Builds the three clusters, harms them, and acts as their operator and their producers.
#include "sim/scenario/regions.h"

#include <algorithm>
#include <utility>

#include <fmt/core.h>

#include "record/control.h"
#include "record/linked.h"
#include "record/reader.h"
#include "replication/route.h"
#include "sim/scenario/modes.h"
#include "sim/scenario/patient_client.h"
#include "sim/scenario/plan.h"
#include "sim/scenario/trial.h"

namespace moldau::sim {
namespace {

constexpr std::uint64_t kRegionsStream = 0x726567696F6E7300ULL;
constexpr base::Duration kRegionsLook = std::chrono::milliseconds(100);

rt::Task<std::optional<ReplicaLog>> read_replica_log(broker::Shard* shard,
                                                     base::TopicIdPartition id) {
  broker::Partition* partition = shard->partitions().find_awake(id);
  if (partition == nullptr) co_return std::nullopt;
  const broker::Partition::Use use(*partition);
  storage::Log* log = partition->log();
  if (log == nullptr || !co_await log->prepare()) co_return std::nullopt;
  ReplicaLog found{.start = log->log_start_offset(),
                   .end = log->high_watermark(),
                   .stable = log->last_stable_offset(),
                   .has_open_transactions = log->producers().has_open_transactions()};
  record::CodecContexts contexts;
  std::map<base::ProducerId, std::vector<base::Offset>> open;
  for (base::Offset at = found.start; at < found.end;) {
    const auto read = co_await log->read({.from = at, .upto = found.end, .bytes_max = 1 << 20});
    if (!read) co_return std::nullopt;
    if (read->next_offset == at) break;
    at = read->next_offset;
    record::BatchIterator batches(read->batches.flatten());
    while (const auto batch = batches.next().value_or(std::nullopt)) {
      const record::BatchHeader& header = batch->header();
      found.checksums[header.base_offset] = header.crc;
      auto reader = record::RecordReader::open(*batch, contexts);
      if (!reader) continue;
      for (record::RecordView one; reader->next(one).value_or(false);) {
        if (header.attributes.control()) {
          const auto type = record::parse_control_key(one.key.value_or(base::Bytes()));
          for (const base::Offset offset : std::exchange(open[header.producer_id], {})) {
            if (type == record::ControlType::kCommit) found.uncommitted.erase(offset);
          }
          continue;
        }
        if (header.attributes.transactional()) {
          open[header.producer_id].push_back(one.offset);
          found.uncommitted.insert(one.offset);
        }
        if (record::Origin::of(header)) found.imported.insert(one.offset);
        LoggedRecord& logged = found.records.emplace_back();
        logged.offset = one.offset;
        logged.key = base::as_text(one.key.value_or(base::Bytes()));
        if (one.value) logged.value = base::as_text(*one.value);
      }
    }
  }
  co_return found;
}

}  // namespace

Regions::Regions(const WorldOptions& options, const std::array<std::size_t, kRegions>& nodes,
                 const Adjust& adjust)
    : rng_(options.seed ^ kRegionsStream),
      world_({.seed = options.seed,
              .scheduling = {.steps_max = options.steps_max},
              .on_log = options.on_log}),
      clients_(&world_.add_node({.name = "clients", .loops = 1})),
      scope_(std::make_unique<rt::Scope>(loop())) {
  for (std::size_t region = 0; region < kRegions; ++region) {
    if (nodes.at(region) > 0) add_region(region, nodes.at(region), false, adjust);
  }
}

Regions::Regions(const WorldOptions& options, bool stray)
    : Regions(options, std::array<std::size_t, kRegions>()) {
  // One region is a single node: that is cheaper, and takes other paths.
  const std::size_t single = stray ? 1 + rng_.below(kRegions - 1) : rng_.below(kRegions);
  for (std::size_t region = 0; region < kRegions; ++region) {
    add_region(region, region == single ? 1 : 3, stray && region == 0);
  }
}

Regions::~Regions() {
  clients_->crash(CrashKind::kProcess);
  scope_.reset();
}

void Regions::add_region(std::size_t region, std::size_t nodes, bool stray, const Adjust& adjust) {
  Region& made = regions_.at(region);
  config::Properties properties = region_properties(region, nodes, rng_);
  const std::string cluster_id = base::Uuid::random(rng_).to_string();
  const base::Duration skew = up_to(rng_, std::chrono::seconds(20));
  const std::uint64_t seed = world_.options().seed;
  const std::size_t loops = 1 + rng_.below(2);
  for (std::size_t i = 0; i < nodes; ++i) {
    const std::string host = region_host(region, i);
    Node& machine = world_.add_node({.name = host, .loops = loops});
    machine.shift_wall_clock(skew + up_to(rng_, std::chrono::milliseconds(100)));
    set_region_node(properties, region, i, nodes);
    properties.set("broker.rack",
                   fmt::format("{}/{}", kRegionNames.at(stray && i == 2 ? 2 : region), i));
    if (adjust) adjust(properties, host);
    made.machines.push_back(&machine);
    made.processes.push_back(
        std::make_unique<BrokerProcess>(world_, machine, valid_config(with_modes(properties, seed)),
                                        broker::Guards(), store_options_of(seed)));
    made.processes.back()->format_as({.cluster_id = cluster_id, .ignore_formatted = true});
  }
  client::ClusterOptions options = client_options(region);
  options.channel.request_timeout = std::chrono::seconds(40);
  made.client = std::make_unique<client::Cluster>(loop(), std::move(options));
}

client::ClusterOptions Regions::client_options(std::size_t region) const {
  client::ClusterOptions options = patient_client(world_, "client");
  options.channel.request_timeout = std::chrono::seconds(1);
  options.bootstrap.clear();
  for (const Node* machine : machines(region)) {
    options.bootstrap.push_back({.host = machine->name(), .port = kServerPort});
  }
  return options;
}

bool Regions::fail(std::string problem) {
  problems_.add(std::move(problem));
  return false;
}

void Regions::note(const std::string& text) { LOG_INFO(loop().log(), "sim", "{text}", text); }

ClusterNodes Regions::nodes(std::size_t region) const {
  ClusterNodes found;
  for (const auto& process : regions_.at(region).processes) found.push_back(process.get());
  return found;
}

WorldReport Regions::report() {
  for (std::size_t i = 0; i < kRegions && !failed(); ++i) {
    const std::size_t region = (world_.options().seed + i) % kRegions;
    if (std::ranges::none_of(nodes(region), &BrokerProcess::running)) continue;
    std::string broken = broken_quiet_rule(nodes(region), client_options(region).bootstrap);
    if (!broken.empty()) fail(std::move(broken));
    break;
  }
  std::uint64_t acknowledged = 0;
  for (const auto& writer : writers_) acknowledged += writer->acknowledged.size();
  return report_of(world_, problems_, acknowledged, crashes_);
}

// --- Harm

void Regions::cut(std::size_t a, std::size_t b) {
  note(
      fmt::format("{} and {} are cut off from each other", kRegionNames.at(a), kRegionNames.at(b)));
  for (const Node* one : machines(a)) {
    for (const Node* other : machines(b)) world_.cut(*one, *other);
  }
}

void Regions::strike() {
  const std::size_t index = rng_.below(kRegions);
  Region& region = regions_.at(index);
  const std::size_t node = rng_.below(region.machines.size());
  BrokerProcess& process = *region.processes[node];
  Node& machine = *region.machines[node];
  const std::uint64_t kind = rng_.below(8);
  if (kind == 0 || kind == 1) return cut(index, (index + 1 + rng_.below(kRegions - 1)) % kRegions);
  if (!process.running()) return;
  if (kind == 2) {
    note(machine.name() + " is cut off from its cluster");
    for (const Node* other : region.machines) {
      if (other != &machine) world_.cut(machine, *other);
    }
  } else if (kind == 3 && process.serving()) {
    note(machine.name() + " is stopped");
    process.stop();
  } else if (kind == 4) {
    note(std::string(kRegionNames.at(index)) + " loses power");
    for (const auto& one : region.processes) {
      if (one->running()) one->crash(CrashKind::kPower);
    }
    ++crashes_;
  } else {
    note(machine.name() + " crashes");
    process.crash(power_or_process(rng_));
    ++crashes_;
  }
}

bool Regions::disturb(int troubles) {
  for (int left = troubles; left > 0; --left) {
    strike();
    const auto longest = one_of<base::Duration>(
        rng_, {std::chrono::milliseconds(50), std::chrono::seconds(2), std::chrono::seconds(5)});
    if (!run_for(up_to(rng_, longest)) || (watch_ && !watch_())) return false;
    if (rng_.chance(1, 2) && !heal()) return false;
  }
  return heal();
}

void Regions::crash(std::size_t region, std::size_t node) {
  BrokerProcess& process = *regions_.at(region).processes.at(node);
  if (!process.running()) return;
  note(machines(region)[node]->name() + " crashes");
  process.crash(power_or_process(rng_));
  ++crashes_;
}

std::vector<Backup> Regions::back_up(std::size_t region) const {
  std::vector<Backup> backups;
  for (Node* machine : machines(region)) backups.emplace_back(*machine, kDataDirectory);
  return backups;
}

void Regions::restore(std::size_t region, const std::vector<Backup>& backups) {
  for (std::size_t node = 0; node < backups.size(); ++node) {
    crash(region, node);
    backups[node].restore(*machines(region).at(node));
  }
}

void Regions::start_all() {
  for (Region& region : regions_) {
    for (std::size_t i = 0; i < region.machines.size(); ++i) {
      if (region.processes[i]->running()) continue;
      region.machines[i]->alive() ? region.processes[i]->start() : region.processes[i]->restart();
    }
  }
}

bool Regions::heal() {
  note("all is healed");
  start_all();
  std::vector<Node*> all;
  for (const Region& region : regions_) {
    all.insert(all.end(), region.machines.begin(), region.machines.end());
  }
  heal_between(world_, all);
  return recover();
}

bool Regions::recover() {
  start_all();
  return await([this] { return unsettled(); }, "the clusters do not recover");
}

std::string Regions::unsettled() const {
  for (const Region& region : regions_) {
    for (std::size_t i = 0; i < region.machines.size(); ++i) {
      const std::string& name = region.machines[i]->name();
      if (!region.processes[i]->serving()) return name + " does not serve";
      const broker::ImagePtr image = region.processes[i]->broker().image();
      std::size_t active = 0;
      for (const auto& [id, one] : image->brokers()) active += one.active() ? 1U : 0U;
      if (active < region.machines.size()) return name + " misses a broker";
      for (const auto& [id, topic] : image->topics()) {
        for (const auto& [index, partition] : topic->partitions) {
          const bool whole = partition.isr.size() == partition.replicas.size();
          if (partition.has_leader() && whole && !partition.reassigning()) continue;
          return fmt::format("{} says that {}-{} is not whole", name, topic->name.view(),
                             index.value());
        }
      }
    }
  }
  return {};
}

bool Regions::none_has_failed() {
  for (const Region& region : regions_) {
    for (const auto& process : region.processes) {
      if (const auto& why = process->failure()) return fail("the broker " + *why);
    }
  }
  return true;
}

bool Regions::run_for(base::Duration time) {
  world_.run_for(time);
  return none_has_failed();
}

bool Regions::await(const std::function<std::string()>& missing, const std::string& what) {
  const base::Instant deadline = world_.now() + std::chrono::minutes(2);
  for (std::string now = missing(); !now.empty(); now = missing()) {
    if (world_.now() >= deadline) return fail(what + ": " + now);
    if (!run_for(kRegionsLook)) return false;
  }
  return problems_.empty();
}

// --- An operator

bool Regions::create_topic(std::size_t region, const std::string& name, std::int32_t partitions,
                           Settings settings, std::int16_t replicas) {
  const client::NewTopic topic{
      .name = base::TopicName(name),
      .partitions = partitions,
      .replication_factor =
          replicas > 0 ? replicas : static_cast<std::int16_t>(machines(region).size()),
      .configs = std::move(settings)};
  client::Admin admin(cluster(region));
  const auto made = run(admin.create_topics({topic}));
  if (made && made->front().result) return true;
  return fail(
      name + " cannot be created: " + (made ? made->front().result.error() : made.error()).message);
}

bool Regions::link(std::size_t into, std::size_t from, const std::string& mode,
                   const Settings& more) {
  Settings settings{{"mode", mode}, {"topics", "[a-z]+"}};
  settings.insert(settings.end(), more.begin(), more.end());
  const auto made = run(client::manage_link(
      &cluster(into), new_link(std::string(kRegionNames.at(from)), machines(from), settings)));
  return made.has_value() || fail("a link cannot be created: " + made.error().message);
}

bool Regions::command(std::size_t into, std::size_t from, wire::LinkCommand command) {
  const auto request = client::link_request(command, std::string(kRegionNames.at(from)));
  note(fmt::format("{} gets the command {}", kRegionNames.at(into), request.command));
  return await(
      [&] {
        const auto done = run(client::manage_link(&cluster(into), request));
        return done ? "" : done.error().message;
      },
      "a command is refused");
}

wire::DescribeLinksResponse::Topic Regions::status(std::size_t into, std::size_t from,
                                                   const std::string& topic) {
  return run(linked_topic(&cluster(into), std::string(kRegionNames.at(from)), topic));
}

bool Regions::await_state(std::size_t into, std::size_t from, const std::string& topic,
                          std::string_view state) {
  return await(
      [&] {
        const auto now = status(into, from, topic);
        if (now.state == state && now.lag_records == 0) return std::string();
        return fmt::format("it is {} with a lag of {}. {}", now.state, now.lag_records,
                           now.problem);
      },
      fmt::format("{} from {} into {} does not become {}", topic, kRegionNames.at(from),
                  kRegionNames.at(into), state));
}

// --- Clients

RegionWriter& Regions::start_writer(std::size_t region, std::string topic, std::size_t keys) {
  return start_writer(region, RegionWriter{.topic = std::move(topic), .keys = keys});
}

RegionWriter& Regions::start_writer(std::size_t region, RegionWriter writer) {
  writers_.push_back(std::make_unique<RegionWriter>(std::move(writer)));
  scope_->spawn(write_records(&loop(), client_options(region), writers_.back().get(),
                              writers_.size(), rng_.fork()));
  return *writers_.back();
}

bool Regions::stop_writers() {
  for (const auto& writer : writers_) writer->stopping = true;
  return await(
      [this] {
        return std::ranges::any_of(writers_, [](const auto& one) { return one->running; })
                   ? "one waits"
                   : "";
      },
      "the producers do not come to their end");
}

// --- Looking into the nodes

broker::ImagePtr Regions::image(std::size_t region) const {
  const broker::Broker* newest = nullptr;
  for (const auto& process : regions_.at(region).processes) {
    if (!process->serving()) continue;
    const broker::Broker& node = process->broker();
    if (newest == nullptr || node.image_offset() > newest->image_offset()) newest = &node;
  }
  return newest == nullptr ? nullptr : newest->image();
}

std::vector<ReplicaLog> Regions::logs(std::size_t region, const std::string& topic,
                                      std::int32_t partition) {
  std::vector<ReplicaLog> found;
  base::LeaderEpoch newest(-1);
  for (const auto& process : regions_.at(region).processes) {
    if (!process->serving()) continue;
    const broker::Broker& node = process->broker();
    const broker::ImagePtr image = node.image();
    const metadata::Topic* known = image->topic(topic);
    if (known == nullptr) continue;
    const base::TopicIdPartition id{known->id, base::PartitionIndex(partition)};
    broker::Shard& shard = node.shard(broker::loop_of(id, node.shard_count()));
    broker::Partition* replica = shard.partitions().find_awake(id);
    if (replica == nullptr) continue;
    const base::LeaderEpoch epoch =
        replica->is_leader() ? replica->replica()->leader_epoch() : base::kNoLeaderEpoch;
    std::optional<ReplicaLog> log = run_task(world_, shard.loop(), read_replica_log(&shard, id));
    if (!log) continue;
    found.insert(epoch > newest ? found.begin() : found.end(), std::move(*log));
    newest = std::max(newest, epoch);
  }
  if (newest == base::kNoLeaderEpoch) found.clear();
  return found;
}

}  // namespace moldau::sim
