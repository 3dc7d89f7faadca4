#include "node/first_request.h"

#include <array>
#include <set>
#include <utility>

#include "base/endian.h"
#include "base/result.h"
#include "node/empty_voters.h"
#include "quorum/named_nodes.h"
#include "raft/voter_set.h"
#include "security/digest.h"
#include "security/scram.h"

namespace moldau::broker {
namespace {

std::string needs_cluster_id(const config::BrokerConfig& config, const NamedNode& other) {
  return "the data directories are empty and the settings name another node, " +
         other.address.to_string() +
         ", so this node does not found a cluster by itself. Start it with --cluster-id ID or "
         "CLUSTER_ID, or run moldau storage format --cluster-id ID: the id that moldau storage "
         "info shows on a node of the cluster, or for a new cluster one from moldau storage "
         "random-uuid on all nodes" +
         (config.quorum.voters.empty()
              ? ". A new cluster needs its first voters too: format with --standalone or "
                "--initial-controllers, or set KAFKA_INITIAL_CONTROLLERS"
              : "");
}

// Not one default for all, as in Apache's image: clusters with other voters must differ. Frozen,
// since an emptied node has to arrive at the id of its cluster.
std::string cluster_id_of_voters(const std::vector<NamedNode>& voters) {
  std::set<std::string> entries;
  for (const NamedNode& voter : voters) {
    entries.insert(std::to_string(voter.id.value_or(base::kNoBroker).value()) + "@" +
                   voter.address.to_string());
  }
  std::string text;
  for (const std::string& entry : entries) text += entry + ",";
  const std::string digest = security::digest_of(security::Digest::kSha256, text);
  const std::byte* bytes = base::as_bytes(digest).data();
  // Without its first bit the text does not begin with a hyphen.
  return base::Uuid{.msb = base::load_be<std::uint64_t>(bytes) >> 1U,
                    .lsb = base::load_be<std::uint64_t>(bytes + sizeof(std::uint64_t))}
      .to_string();
}

std::expected<std::vector<NamedNode>, std::string> first_voters(const config::BrokerConfig& config,
                                                                const std::string& initial) {
  std::vector<NamedNode> named;
  for (const config::Voter& voter : config.quorum.voters) {
    named.push_back({voter.id, {.host = voter.address.host, .port = voter.address.port}});
  }
  if (initial.empty()) return named;
  const std::string& listener = config.network.controller_listener_names.front();
  raft::VoterSet voters;
  if (const auto problem = raft::parse_initial_voters(initial, listener, voters)) {
    return std::unexpected("KAFKA_INITIAL_CONTROLLERS: " + *problem);
  }
  for (const auto& [id, voter] : voters.by_id()) {
    if (const auto address = raft::address_of(voter.endpoints, listener)) {
      named.push_back({id, {.host = address->host, .port = address->port}});
    }
  }
  return named;
}

VoterMeeting meeting_with(const config::BrokerConfig& config, const std::string& cluster_id,
                          std::vector<NamedNode> others) {
  VoterMeeting meeting{
      .cluster_id = cluster_id,
      .self = config.node_id,
      .listener = {},
      .others = std::move(others),
      .remedy = "To join a quorum that has other voters by now, unset KAFKA_INITIAL_CONTROLLERS"};
  for (const config::Listener& listener : config.network.controller_listeners) {
    if (listener.name != config.network.controller_listener_names.front()) continue;
    meeting.listener = {.host = listener.host, .port = listener.port};
  }
  if (!config.quorum.voters.empty()) {
    meeting.is_static = true;
    meeting.remedy =
        "If most voters have lost their disks, recover the quorum as the manual says, with the "
        "cluster's id in CLUSTER_ID";
  }
  return meeting;
}

void add_first_users(rt::Loop& loop, const std::vector<config::FirstUser>& users,
                     FormatRequest& request) {
  for (const config::FirstUser& user : users) {
    // The start refuses a mechanism that is not served.
    const auto mechanism = security::scram_named(user.mechanism);
    if (!mechanism) continue;
    std::array<std::byte, security::kScramRandomBytes> salt{};
    loop.fill_random(salt);
    request.users.push_back(
        security::scram_record(*mechanism, user.name, user.password.reveal(), base::as_text(salt)));
  }
}

}  // namespace

rt::Task<std::expected<std::optional<FormatRequest>, std::string>> first_request(
    rt::Loop* loop, const config::BrokerConfig* config, config::FirstFormat first,
    rt::StopToken token) {
  if (first.forbidden) {
    co_return std::unexpected(
        "the data directories are empty, and KAFKA_SKIP_KRAFT_STORAGE_INIT forbids to format "
        "them: mount the node's volume, or run moldau storage format");
  }
  const bool fixed = !config->quorum.voters.empty();
  if (fixed) first.initial_controllers.clear();
  const bool listed = !first.initial_controllers.empty();
  const std::vector<NamedNode> others = co_await other_named_nodes(loop, config);
  std::vector<NamedNode> voters = CO_TRY(first_voters(*config, first.initial_controllers));
  const bool alone = others.empty() && config->combined() && voters.size() <= 1;
  const bool derived = !first.cluster_id && !alone && (listed || (fixed && first.id_from_voters));
  if (derived) first.cluster_id = cluster_id_of_voters(voters);
  if (!first.cluster_id && !others.empty()) {
    co_return std::unexpected(needs_cluster_id(*config, others.front()));
  }
  FormatRequest request{.cluster_id =
                            first.cluster_id ? *first.cluster_id : random_cluster_id(*loop)};
  add_first_users(*loop, first.users, request);
  const bool votes =
      std::erase_if(voters, [&](const NamedNode& each) { return each.id == config->node_id; }) > 0;
  if (votes && config->is_controller && (listed || derived)) {
    const MetVoters met = CO_TRY(co_await meet_voters(
        loop, meeting_with(*config, request.cluster_id, std::move(voters)), token));
    if (met == MetVoters::kStopped) co_return std::nullopt;
    if (met == MetVoters::kAllEmpty && listed) {
      request.initial_controllers = first.initial_controllers;
    }
  }
  request.standalone = !fixed && !listed && config->is_controller && others.empty();
  request.no_initial_controllers = !fixed && !request.standalone && !request.initial_controllers;
  co_return request;
}

bool may_meet_voters(const config::BrokerConfig& config, const config::FirstFormat& first) {
  if (!config.is_controller) return false;
  return config.quorum.voters.empty() ? !first.initial_controllers.empty()
                                      : first.id_from_voters && !first.cluster_id;
}

rt::Task<std::expected<void, std::string>> wait_for_founders(rt::Loop* loop,
                                                             const config::BrokerConfig* config,
                                                             config::FirstFormat first,
                                                             std::string cluster_id,
                                                             rt::StopToken token) {
  if (!config->quorum.voters.empty()) first.initial_controllers.clear();
  std::vector<NamedNode> voters = CO_TRY(first_voters(*config, first.initial_controllers));
  if (std::erase_if(voters, [&](const NamedNode& each) { return each.id == config->node_id; }) >
      0) {
    VoterMeeting meeting = meeting_with(*config, cluster_id, std::move(voters));
    meeting.is_founder = true;
    CO_TRY(co_await meet_voters(loop, std::move(meeting), token));
  }
  co_return {};
}

}  // namespace moldau::broker
