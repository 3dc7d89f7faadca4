// A Router serves the requests of one connection of a routed listener: each by its content, never
// by the node that the client meant. It serves here what this node leads, and relays the rest. It
// never retries: errors of leaders and coordinators go to the client, and when the fate of a
// request is unknown the connection closes, as if its broker had died. The loop of the connection.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "gateway/internal/moved_topics.h"
#include "gateway/internal/produce_order.h"
#include "gateway/internal/split.h"
#include "gateway/internal/targets.h"
#include "gateway/internal/view.h"
#include "gateway/newest_metadata.h"
#include "rt/task.h"
#include "server/request.h"
#include "share/session.h"
#include "tunnel/tunnels.h"

namespace moldau::broker::gateway {

inline constexpr std::size_t kShareSessionsOfConnectionMax = 4;

struct RelayedSession {
  share::Session session;
  std::set<base::BrokerId> leaders;  // they have been asked, and have to hear of its end
};
// By group and member.
using ShareSessions = std::map<std::pair<base::GroupId, std::string>, RelayedSession>;

class Router {
 public:
  Router(ApiContext& shard, tunnel::Tunnels& tunnels, NewestMetadata& newest,
         ClientConnection& connection);

  rt::Task<Answer> serve(Request request);

  // For the relay functions below.
  [[nodiscard]] ApiContext& shard() const { return *shard_; }
  [[nodiscard]] Targets& targets() { return targets_; }
  [[nodiscard]] ProduceOrder& produce_order() { return produce_order_; }
  [[nodiscard]] MovedTopics& moved_topics() { return moved_topics_; }
  [[nodiscard]] ShareSessions& share_sessions() { return share_sessions_; }
  [[nodiscard]] NewestMetadata& newest_metadata() { return *newest_; }
  [[nodiscard]] View view(const RequestContext& context) const;
  // Closes the connection, and serves none of the requests that it has sent meanwhile.
  [[nodiscard]] Answer give_up(const RequestContext& context, base::BrokerId node,
                               std::string_view why);

 private:
  void hear_introduction(const Request& request);
  rt::Task<Answer> serve_through_view(Request request);
  rt::Task<Answer> serve_parts(Request request, Routing routing);
  rt::Task<Answer> finish_part(const Request* request, Part part, std::optional<Targets::Sent> sent,
                               Routing routing);

  ApiContext* shard_;
  tunnel::Tunnels* tunnels_;
  NewestMetadata* newest_;
  Targets targets_;
  MovedTopics moved_topics_;
  ProduceOrder produce_order_;
  ShareSessions share_sessions_;
  // As the client has told in ApiVersions.
  std::optional<bool> copes_;
  bool bears_unlisted_ = true;
  base::BrokerId intended_ = base::kNoBroker;
  bool given_up_ = false;
};

inline constexpr std::string_view kPartUnwritable =
    "the request has tagged fields that are out of order";
inline constexpr std::string_view kPartUnreadable = "its response cannot be read";

rt::Task<Answer> relay_produce(Router* router, Request request);
rt::Task<Answer> relay_fetch(Router* router, Request request);
rt::Task<Answer> relay_share_fetch(Router* router, Request request);
rt::Task<Answer> relay_share_acknowledge(Router* router, Request request);

}  // namespace moldau::broker::gateway
