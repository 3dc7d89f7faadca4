// The scenario "residency": the topic "patients" may be in eu and uk. The third broker of eu's
// cluster stands in us.
#include "config/residency.h"

#include <algorithm>

#include "rt/disk.h"
#include "sim/scenario/linked_regions.h"
#include "sim/scenario/regions.h"
#include "wire/alter_partition_reassignments_request.h"
#include "wire/alter_partition_reassignments_response.h"
#include "wire/fetch_request.h"
#include "wire/fetch_response.h"

namespace moldau::sim {
namespace {

constexpr std::size_t kHome = 0;
constexpr std::size_t kAllowed = 1;
constexpr std::size_t kForbidden = 2;
// A record's value begins with its topic and its writer; compression leaves the first one as it is.
// The name alone would not do: in the metadata log a random id follows it.
constexpr std::string_view kSecretBytes = "patients:1:";

// As a link in the forbidden region that does not ask first. Yields the bytes that it gets.
rt::Task<std::size_t> fetch_from_outside(client::ClusterOptions options, rt::Loop* loop) {
  options.channel.client_id = config::LinkCaller{.link = "bold", .region = "us"}.client_id();
  client::Cluster cluster(*loop, std::move(options));
  const auto info = co_await cluster.topic(base::TopicName("patients"));
  std::size_t bytes = 0;
  for (std::size_t i = 0; info && i < info->partitions.size(); ++i) {
    wire::FetchRequest request;
    request.topics.emplace_back().topic_id = info->id;
    auto& asked = request.topics.back().partitions.emplace_back();
    asked.partition = base::PartitionIndex(static_cast<std::int32_t>(i));
    asked.partition_max_bytes = 1 << 20;
    const auto response =
        co_await cluster.call_broker<wire::FetchResponse>(info->partitions[i].leader, request);
    if (!response) continue;
    for (const auto& topic : response->responses) {
      for (const auto& data : topic.partitions) bytes += data.records ? data.records->size() : 0;
    }
  }
  co_await cluster.close();
  co_return bytes;
}

class ResidencyWorld {
 public:
  explicit ResidencyWorld(const WorldOptions& options) : world_(options, true) {}

  WorldReport run() {
    static_cast<void>(world_.heal() && begin() && world_.disturb(3) && move_outside() &&
                      world_.disturb(3) && world_.run_for(std::chrono::seconds(4)) &&
                      world_.stop_writers() && judge());
    return world_.report();
  }

 private:
  bool begin() {
    if (!world_.create_topic(kHome, "patients", 3,
                             {{"moldau.residency", "eu,uk"}, {"min.insync.replicas", "1"}}, 2) ||
        !world_.create_topic(kHome, "weather", 1, {})) {
      return false;
    }
    world_.start_writer(kHome, "patients");
    world_.start_writer(kHome, "weather");
    // The last one tries to get it by way of an allowed region.
    return world_.link(kAllowed, kHome, "mirror") && world_.link(kForbidden, kHome, "mirror") &&
           world_.link(kForbidden, kAllowed, "mirror");
  }

  bool move_outside() {
    client::Admin admin(world_.cluster(kHome));
    const auto grown = world_.run(admin.create_partitions({base::TopicName("patients")}, 6));
    if (!grown || !grown->front().result) return world_.fail("the topic cannot grow");
    wire::AlterPartitionReassignmentsRequest request;
    request.topics.push_back({.name = base::TopicName("patients")});
    request.topics.front().partitions.push_back(
        {.partition_index = base::PartitionIndex(0),
         .replicas = std::vector{base::BrokerId(1), base::BrokerId(3)}});
    client::Cluster& cluster = world_.cluster(kHome);
    const auto response = world_.run(cluster.call_any<wire::AlterPartitionReassignmentsResponse>(
        request, cluster.default_deadline()));
    if (response && !response->responses.empty() &&
        response->responses[0].partitions[0].error_code == wire::ErrorCode::kPolicyViolation) {
      world_.loop().mark("reassignment refused");
    }
    return true;
  }

  bool holds_secret(Node* machine) {
    for (const std::string& path : machine->files(kDataDirectory)) {
      const auto content =
          run_task(world_.world(), machine->loop(0), rt::read_file(machine->disk(), path));
      if (content && content->text().contains(kSecretBytes)) return true;
    }
    return false;
  }

  bool judge() {
    if (!world_.await_state(kAllowed, kHome, "patients", wire::link_word::kMirroring) ||
        !world_.await_state(kAllowed, kHome, "weather", wire::link_word::kMirroring)) {
      return false;
    }
    const auto holds = [this](Node* machine) { return holds_secret(machine); };
    if (std::ranges::none_of(world_.machines(kAllowed), holds)) {
      return world_.fail("the topic's bytes are not found even where they are");
    }
    std::vector<Node*> outside = world_.machines(kForbidden);
    outside.push_back(world_.machines(kHome).back());
    for (Node* machine : outside) {
      if (holds_secret(machine)) return world_.fail(machine->name() + " has forbidden bytes");
    }
    for (const std::size_t region : {kHome, kAllowed}) {
      if (world_.run(fetch_from_outside(world_.client_options(region), &world_.loop())) > 0) {
        return world_.fail("a link has fetched forbidden bytes");
      }
      if (!world_.await_state(kForbidden, region, "patients", wire::link_word::kRefused))
        return false;
      if (!world_.status(kForbidden, region, "patients")
               .problem.contains("moldau.residency=eu,uk")) {
        return world_.fail("a refusal does not name the rule");
      }
      world_.loop().mark("link refused");
    }
    return true;
  }

  Regions world_;
};

}  // namespace

WorldReport run_residency(const WorldOptions& options) { return ResidencyWorld(options).run(); }

}  // namespace moldau::sim
