#include "registry_host/registry_router.h"

#include <algorithm>
#include <utility>

#include "apis/broker_services.h"
#include "apis/forward.h"
#include "apis/internal_replicas.h"
#include "apis/on_partition.h"
#include "metadata/schemas_topic.h"
#include "registry_host/registry_host.h"
#include "registry_host/registry_leader.h"
#include "rt/sleep.h"
#include "rt/work.h"
#include "wire/change_schemas_request.h"
#include "wire/change_schemas_response.h"
#include "wire/create_topics_request.h"
#include "wire/create_topics_response.h"
#include "wire/read_schemas_request.h"
#include "wire/read_schemas_response.h"

namespace moldau::broker {
namespace {

constexpr base::Duration kRegistryPauseMin = std::chrono::milliseconds(10);
constexpr base::Duration kRegistryPauseMax = std::chrono::milliseconds(500);

rt::Task<RegistryReply> serve_on_partition(Located at, const RegistryQuestion* question) {
  Partition* partition = at.shard->partitions().find(at.id);
  if (partition == nullptr) co_return not_done("The leader of _schemas has not opened it yet.");
  const Partition::Use use(*partition);
  co_await partition->wait_open();
  co_return co_await partition->attached<RegistryLeader>()->serve(at.shard, question);
}

// Loop 0. Why it cannot be created; empty once it exists.
rt::Task<std::string> create_schemas_topic(BrokerServices* broker) {
  wire::CreateTopicsRequest request;
  request.timeout_ms = std::chrono::seconds(10);
  if (!co_await await_starting_brokers(broker, broker->loop0().now() + request.timeout_ms)) {
    co_return "further brokers may be starting";
  }
  auto& topic = request.topics.emplace_back();
  topic.name = base::TopicName(std::string(metadata::kSchemasTopic));
  topic.num_partitions = 1;
  for (const auto& [key, value] :
       {std::pair("cleanup.policy", "compact"), std::pair("max.message.bytes", "8388608"),
        std::pair("unclean.leader.election.enable", "false")}) {
    topic.configs.emplace_back().name = key;
    topic.configs.back().value = value;
  }
  std::string why;
  // Only the controller knows how many brokers a residency rule and cordoned disks leave.
  for (auto replicas =
           std::min<std::size_t>(kSchemasReplicasMax, broker->image()->brokers().size());
       replicas > 0; --replicas) {
    topic.replication_factor = static_cast<std::int16_t>(replicas);
    const auto response =
        co_await broker->controller_channel().call<wire::CreateTopicsResponse>(request);
    if (!response || response->topics.empty()) co_return "the controller does not respond";
    const wire::ErrorCode error = response->topics.front().error_code;
    if (error == wire::ErrorCode::kNone || error == wire::ErrorCode::kTopicAlreadyExists) {
      co_await catch_up(broker);
      co_return "";
    }
    why = response->topics.front().error_message.value_or(std::string(name(error)));
    if (error != wire::ErrorCode::kInvalidReplicationFactor &&
        error != wire::ErrorCode::kPolicyViolation) {
      break;
    }
  }
  co_return why;
}

}  // namespace

rt::Task<RegistryReply> RegistryRouter::ask(const RegistryQuestion* question,
                                            base::Instant deadline) {
  rt::Loop& loop = shard_->loop();
  bool unknown = false;
  for (base::Duration pause = kRegistryPauseMin;; pause = std::min(2 * pause, kRegistryPauseMax)) {
    RegistryReply reply = co_await attempt(question);
    unknown = unknown || reply.fate == CallStatus::kUnknown;
    const bool is_last = !reply.failed() || (unknown && !question->call.may_repeat()) ||
                         loop.now() + pause >= deadline ||
                         (question->caller && question->caller->peer_gone.stop_requested());
    if (!is_last && co_await rt::sleep_for(loop, pause, rt::StopToken(stop_))) continue;
    if (unknown && reply.fate == CallStatus::kNotDone) {
      co_return outcome_unknown(registry::message_of(reply.response));
    }
    if (unknown && reply.change.empty()) reply.fate = CallStatus::kUnknown;
    co_return reply;
  }
}

rt::Task<RegistryReply> RegistryRouter::attempt(const RegistryQuestion* question) {
  if (stop_.stop_requested()) co_return not_done("The broker is stopping.");
  const ImagePtr image = shard_->image();
  if (!metadata::registry_is_on(*image)) {
    co_return refused_call(registry::Code::kOff,
                           "The cluster's schema registry is off. Set moldau.registry.listener on "
                           "the brokers, unless another registry writes _schemas.");
  }
  const metadata::Topic* topic = image->topic(metadata::kSchemasTopic);
  if (topic == nullptr) co_return co_await without_topic(question);
  const metadata::Partition* partition = topic->partitions.find(base::PartitionIndex(0));
  if (partition == nullptr || !partition->has_leader()) {
    co_return not_done("The topic _schemas has no leader. Run moldau check.");
  }
  const base::BrokerId leader = partition->leader;
  if (leader == shard_->node_id()) co_return co_await ask_here(question);
  if (question->call.changes()) {
    co_return co_await forward_to<wire::ChangeSchemasRequest, wire::ChangeSchemasResponse>(
        leader, question);
  }
  co_return co_await forward_to<wire::ReadSchemasRequest, wire::ReadSchemasResponse>(leader,
                                                                                     question);
}

rt::Task<RegistryReply> RegistryRouter::ask_here(const RegistryQuestion* question) {
  const ImagePtr image = shard_->image();
  const auto at = locate(*shard_, image->topic(metadata::kSchemasTopic),
                         wire::ErrorCode::kUnknownTopicOrPartition, base::PartitionIndex(0));
  if (!at) co_return not_done("The leader of _schemas is changing.");
  co_return co_await rt::call(shard_->loop(), at->shard->loop(), serve_on_partition(*at, question));
}

// A read creates nothing, so that a standby cluster can still mirror the topic.
rt::Task<RegistryReply> RegistryRouter::without_topic(const RegistryQuestion* question) {
  BrokerServices& broker = shard_->broker();
  rt::Loop& loop = shard_->loop();
  const bool current = co_await rt::call(loop, broker.loop0(), catch_up(&broker));
  if (!current || shard_->image()->topic(metadata::kSchemasTopic) != nullptr) {
    co_return not_done("The broker's metadata is behind the controller's.");
  }
  registry::Circumstances circumstances;
  circumstances.built_bytes_max = built_schema_bytes_max(broker);
  registry::Outcome outcome = co_await rt::run_work(loop, [question, &circumstances] {
    return registry::respond(registry::State(), question->call, question->body.text(),
                             circumstances);
  });
  RegistryReply reply = reply_of(*shard_, *question, outcome);
  if (reply.fate != CallStatus::kDecided || outcome.records.empty()) co_return reply;
  const std::string why = co_await rt::call(loop, broker.loop0(), create_schemas_topic(&broker));
  co_return not_done(why.empty() ? "The topic _schemas is being created."
                                 : "The topic _schemas cannot be created: " + why);
}

template <class Request, class Response>
rt::Task<RegistryReply> RegistryRouter::forward_to(base::BrokerId leader,
                                                   const RegistryQuestion* question) {
  Request request;
  request.method = question->method;
  request.target = question->target;
  request.body = question->body;
  request.forwarded = true;
  if (question->caller) {
    request.principal = question->caller->principal.to_string();
    request.host = question->caller->peer.host;
  }
  rt::Turns::Turn turn;
  if (question->call.is_heavy()) {
    const base::Instant deadline = shard_->loop().now() + kRegistryPatience;
    turn = co_await heavy_turns_.take();
    // Else each call in the line would wait in its turn for a leader that is silent.
    if (shard_->loop().now() > deadline) {
      co_return not_done("The leader of _schemas has not finished the calls before this one.");
    }
  }
  if (stop_.stop_requested()) co_return not_done("The broker is stopping.");
  auto response = co_await channels_for(question->call).call<Response>(leader, std::move(request));
  if (response) {
    if (rt::Bill* bill = co_await rt::CurrentBill())
      bill->add(std::chrono::nanoseconds(response->busy_ns));
    co_return RegistryReply{
        .response = {.status = response->status, .body = std::string(response->body.text())},
        .fate = static_cast<CallStatus>(response->fate),
        .change = std::move(response->change),
        .subjects = std::move(response->subjects)};
  }
  const std::string who = "Broker " + std::to_string(leader.value()) + " leads _schemas and ";
  if (response.error().kind == client::ClientErrorKind::kUnsupported) {
    co_return refused_call(
        registry::Code::kNoLeader,
        who + "has no schema registry. Replace it with Moldau, or move the leadership.");
  }
  const std::string why = who + "does not respond: " + response.error().message + ".";
  co_return question->call.changes() ? outcome_unknown(why) : not_done(why);
}

BrokerChannels& RegistryRouter::channels_for(const registry::Call& call) {
  std::unique_ptr<BrokerChannels>& own = call.is_heavy() ? heavy_ : light_;
  if (own != nullptr) return *own;
  BrokerChannels* common = &shard_->replicas().brokers();
  own = std::make_unique<BrokerChannels>(
      shard_->loop(), [common](base::BrokerId broker) { return common->locate(broker); },
      [common] { return common->settings(); });
  common->on_brokers_changed([channels = own.get()] { channels->brokers_changed(); });
  return *own;
}

rt::Task<> RegistryRouter::stop() {
  stop_.request_stop();
  if (light_ != nullptr) co_await light_->stop();
  if (heavy_ != nullptr) co_await heavy_->stop();
}

}  // namespace moldau::broker
