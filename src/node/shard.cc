#include "node/shard.h"

#include <algorithm>
#include <vector>

#include "node/broker.h"
#include "replication/topic_lookup.h"
#include "rt/call.h"
#include "wire/alter_partition_request.h"
#include "wire/alter_partition_response.h"

namespace moldau::broker {
namespace {

// Request frames of one loop, unless queued.max.request.bytes says otherwise.
constexpr std::size_t kFrameBytesDefault = std::size_t{256} << 20;
// Codec memory that waits for the next job off the loop; a decoder of it can be 16 MiB.
constexpr std::size_t kWorkContextsKeptMax = 2;
// Lines in half a minute about what peers do wrong.
constexpr std::uint32_t kPeerLinesMax = 10;
// And about what admin requests change.
constexpr std::uint32_t kAdminLinesMax = 100;
// Of these, about deleted records.
constexpr std::uint32_t kPurgeLinesMax = 10;

NetworkLimits limits_of(const config::BrokerConfig& config, std::size_t loops) {
  NetworkLimits limits;
  limits.request_bytes_max = static_cast<std::size_t>(config.network.request_bytes_max);
  const std::int64_t queued = config.network.queued_request_bytes_max;
  limits.frame_bytes_max =
      queued > 0 ? static_cast<std::size_t>(queued) / loops + 1 : kFrameBytesDefault / loops;
  limits.answer_bytes_max = static_cast<std::size_t>(config.network.answer_bytes_max);
  limits.parked_max = static_cast<std::size_t>(config.network.parked_requests_max);
  limits.idle_max = config.network.connection_idle_max;
  return limits;
}

rt::Task<Admission> admit_on_loop0(Broker& broker, Arrival arrival) {
  co_return co_await broker.admissions().admit(std::move(arrival), broker.token());
}

rt::Task<> leave_on_loop0(Broker& broker, Arrival arrival) {
  broker.admissions().leave(arrival);
  co_return;
}

using Altered = client::ClientResult<wire::AlterPartitionResponse>;

rt::Task<Altered> ask_alter_partition(Broker& broker, wire::AlterPartitionRequest request) {
  request.broker_epoch = broker.lifecycle().broker_epoch();
  for (auto& topic : request.topics) {
    for (auto& partition : topic.partitions) {
      for (auto& member : partition.new_isr_with_epochs) {
        if (member.broker_id == broker.node_id()) member.broker_epoch = request.broker_epoch;
      }
    }
  }
  co_return co_await broker.controller_channel().call<wire::AlterPartitionResponse>(
      std::move(request));
}

rt::Task<> tell_on_loop0(Broker& broker, base::TopicIdPartition id, base::DirectoryId directory) {
  broker.replica_directories().tell(id, directory);
  co_return;
}

Quotas::Windows windows_of(const config::QuotaSettings& quotas) {
  return {.clients = {.count = quotas.window_count, .length = quotas.window_length},
          .mutations = {.count = quotas.mutation_window_count,
                        .length = quotas.mutation_window_length}};
}

}  // namespace

Shard::Shard(Broker& broker, rt::Loop& loop)
    : broker_(&broker),
      loop_(&loop),
      limits_(limits_of(broker.config(), broker.loops().size())),
      frame_budget_(loop, limits_.frame_bytes_max),
      answer_budget_(loop, limits_.answer_bytes_max),
      long_answers_(loop),
      fetch_sessions_(
          static_cast<std::size_t>(broker.config().fetch.session_slots_max) / broker.loops().size(),
          base::Rng(loop.rng().next())),
      peer_log_(loop, "network", kPeerLinesMax),
      admin_log_(loop, "admin", kAdminLinesMax),
      purge_log_(loop, "admin", kPurgeLinesMax),
      parked_log_(loop, "network", 1),
      slow_requests_(loop),
      quotas_(*this, windows_of(broker.config().quotas)),
      partitions_(*this),
      groups_(*this, broker.config()),
      background_(loop) {}

record::CodecContexts Shard::take_work_contexts() {
  if (work_contexts_.empty()) return {};
  record::CodecContexts contexts = std::move(work_contexts_.back());
  work_contexts_.pop_back();
  return contexts;
}

void Shard::give_back_work_contexts(record::CodecContexts contexts) {
  if (work_contexts_.size() < kWorkContextsKeptMax) work_contexts_.push_back(std::move(contexts));
}

base::BrokerId Shard::node_id() const { return broker_->node_id(); }
const Authorizer& Shard::authorizer() const { return broker_->authorizer(); }
ImagePtr Shard::image() const { return broker_->image(); }

base::Duration Shard::replica_lag_time_max() const {
  return broker_->config().replication.lag_time_max;
}

storage::LogStore& Shard::log_store() const { return broker_->storage().store(loop_->index()); }

storage::LogOptions Shard::log_options(const config::TopicConfig& config) const {
  const auto& log = broker_->config().log;
  return storage::log_options(
      config, log.sync == config::LogSync::kOs ? storage::LogSync::kOs : storage::LogSync::kAck);
}

rt::Task<storage::Result<storage::Log*>> Shard::open_log(base::TopicName topic,
                                                         base::TopicIdPartition id, bool is_new,
                                                         const config::TopicConfig& config,
                                                         storage::LogListener& listener) {
  const base::TopicPartition partition{.topic = std::move(topic), .partition = id.partition};
  storage::LogSpec spec{.partition = partition,
                        .topic_id = id.topic_id,
                        .options = log_options(config),
                        .is_internal = is_internal_topic(partition.topic.view())};
  storage::ReplicaOrigin origin{.is_new = is_new};
  if (const auto* registration = image()->partition(id); registration != nullptr) {
    origin.assigned = registration->directory_of(node_id());
  }
  storage::DataDirectory* directory = CO_TRY(broker_->storage().place(spec, origin));
  auto opened = co_await log_store().open(*directory, spec, &listener);
  if (opened || opened.error().code != storage::ErrorCode::kInconsistentTopicId) co_return opened;
  // A topic of the same name lived here before and its files were not deleted.
  LOG_WARN(loop_->log(), "partition", "{error}; its files are set aside", opened.error().message);
  CO_TRY(co_await log_store().set_aside(*directory, partition));
  if (!is_new) {
    origin.not_in = directory;
    directory = CO_TRY(broker_->storage().place(spec, origin));
  }
  co_return co_await log_store().open(*directory, spec, &listener);
}

// Whether the files of a partition of the topic are in the directory that the controller knows, and
// those in this one are of former times.
bool Shard::is_outdated(const storage::DataDirectory& directory, const base::TopicPartition& name,
                        const metadata::Topic& topic) const {
  const auto id_in = [&](const storage::DataDirectory& one) {
    const auto found = one.partitions().find(name);
    const bool counts = found != one.partitions().end() && !found->second.outdated;
    return counts ? found->second.topic_id : std::nullopt;
  };
  if (directory.partitions().at(name).outdated) return true;
  const std::optional<base::TopicId> id = id_in(directory);
  if (!id) return false;  // No other has the name.
  if (*id != topic.id) return true;
  const auto assigned = topic.partitions.find(name.partition)->directory_of(node_id());
  const storage::DataDirectory* known = broker_->storage().find_directory(assigned);
  return known != nullptr && known != &directory && id_in(*known) == topic.id;
}

rt::Task<> Shard::clear_strays() {
  const ImagePtr image = this->image();
  const MetadataPublisher::DeletedTopics deleted = broker_->publisher().deleted_topics();
  for (const auto& directory : broker_->storage().directories()) {
    if (directory->outage().cause() != nullptr) continue;
    std::vector<storage::Stray> strays;
    for (const auto& [name, found] : directory->partitions()) {
      const metadata::Topic* topic = image->topic(name.topic.view());
      const metadata::Partition* partition =
          topic == nullptr ? nullptr : topic->partitions.find(name.partition);
      const bool mine = partition != nullptr && partition->replicas.contains(node_id()) &&
                        !is_outdated(*directory, name, *topic);
      const auto of_name = deleted.find(name.topic);
      if (mine && of_name == deleted.end()) continue;
      storage::Stray& stray = strays.emplace_back();
      stray.partition = name;
      stray.name_in_use = mine;
      if (of_name != deleted.end()) stray.deleted = of_name->second;
    }
    const auto cleared = co_await log_store().clear_strays(*directory, std::move(strays));
    if (cleared || cleared.error().offline) continue;
    LOG_ERROR(loop_->log(), "partition", "{error}", cleared.error().message);
  }
}

void Shard::alter_partition(const base::TopicIdPartition& id,
                            const replica::AlterPartition& change) {
  background_.spawn(send_alter_partition(id, change));
}

void Shard::tell_directory(const base::TopicIdPartition& id, const base::DirectoryId& directory) {
  const auto version = image()->metadata_version();
  if (!version || !version->directory_assignment()) return;
  background_.spawn(rt::call(*loop_, broker_->loop0(), tell_on_loop0(*broker_, id, directory)));
}

rt::Task<> Shard::send_alter_partition(base::TopicIdPartition id, replica::AlterPartition change) {
  wire::AlterPartitionRequest request;
  request.broker_id = node_id();
  auto& topic = request.topics.emplace_back();
  topic.topic_id = id.topic_id;
  auto& asked = topic.partitions.emplace_back();
  asked.partition_index = id.partition;
  asked.leader_epoch = change.leader_epoch;
  asked.partition_epoch = change.partition_epoch;
  for (const replica::IsrMember& member : change.new_isr) {
    auto& broker = asked.new_isr_with_epochs.emplace_back();
    broker.broker_id = member.id;
    broker.broker_epoch = member.epoch;
  }
  const Altered answer = co_await rt::call(*loop_, broker_->loop0(),
                                           ask_alter_partition(*broker_, std::move(request)));
  replica::AlterPartitionAnswer outcome{.change_id = change.change_id,
                                        .error = wire::ErrorCode::kNetworkException};
  if (answer && answer->error_code != wire::ErrorCode::kNone) outcome.error = answer->error_code;
  if (answer && answer->error_code == wire::ErrorCode::kNone && !answer->topics.empty() &&
      !answer->topics.front().partitions.empty()) {
    const auto& data = answer->topics.front().partitions.front();
    outcome.error = data.error_code;
    outcome.leader_epoch = data.leader_epoch;
    outcome.partition_epoch = data.partition_epoch;
    outcome.isr = data.isr;
  }
  Partition* partition = partitions_.find(id);
  if (partition != nullptr) partition->altered(outcome);
}

void Shard::tell_parks_too_many() {
  parked_log_.write(base::LogLevel::kWarn,
                    "a fetch is answered before there are records for it: {} requests wait on this "
                    "core, and moldau.parked.requests.max is {}; look for consumers that nobody "
                    "needs, or raise it and restart the node",
                    {requests_parked_, limits_.parked_max});
}

void Shard::count_request(const ServedRequest& request, const PhaseTimes& phases,
                          const rt::Endpoint& peer) {
  ApiStats& api = stats_.of(request.api_key);
  api.count(phases);
  if (!slow_requests_.is_slow(phases, request.waiting)) return;
  ++api.slow;
  slow_requests_.report(request, phases, peer);
}

rt::Task<Admission> Shard::admit(Arrival arrival) {
  const Admission admission =
      co_await rt::call(*loop_, broker_->loop0(), admit_on_loop0(*broker_, std::move(arrival)));
  ++connections_;
  ++connections_accepted_;
  co_return admission;
}

rt::Task<> Shard::leave(Arrival arrival) {
  --connections_;
  co_await rt::call(*loop_, broker_->loop0(), leave_on_loop0(*broker_, std::move(arrival)));
}

rt::Task<> Shard::stop() {
  co_await partitions_.stop();
  co_await groups_.stop();
  co_await background_.stop_and_join();
}

}  // namespace moldau::broker
