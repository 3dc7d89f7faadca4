// Edge starts and stops the parts of an edge. It keeps nothing on a disk. One loop.
#pragma once

#include <array>
#include <chrono>
#include <expected>
#include <string>
#include <vector>

#include "edge/edge_http.h"
#include "edge/edge_session.h"
#include "edge/edge_settings.h"
#include "edge/remote_accounts.h"
#include "edge/uplinks.h"
#include "node/node_security.h"
#include "server/admissions.h"
#include "server/listeners.h"
#include "server/logins.h"

namespace moldau::edge {

// How long a stopping edge waits for the responses that its clients still expect.
inline constexpr base::Duration kHandBackTimeMax = std::chrono::seconds(5);

class Edge {
 public:
  Edge(rt::Loop& loop, EdgeSettings settings);

  // Does not wait for a tunnel. The error is a sentence for the operator.
  rt::Task<std::expected<void, std::string>> start();
  // Also after a start that has failed.
  rt::Task<> stop();

 private:
  std::array<rt::Loop*, 1> loops_;
  EdgeSettings settings_;
  rt::StopSource stopping_;
  Uplinks uplinks_;
  RemoteAccounts accounts_;
  broker::Logins logins_;
  broker::NodeSecurity security_;
  broker::Admissions admissions_;
  EdgeProcessor clients_;
  std::vector<broker::Processor*> processors_{&clients_};
  broker::Listeners listeners_;
  EdgeHttp http_;
  rt::Scope scope_;  // last: its frames use the members above
};

}  // namespace moldau::edge
