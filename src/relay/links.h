// Links are a loop's links to the brokers of its cluster: one to each, dialled when the first
// stream needs it, and again when it has ended. One loop.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "base/ids.h"
#include "client/channel.h"
#include "relay/link.h"
#include "rt/scope.h"

namespace moldau::relay {

// Until so long after a link was dialled, its end is that of new streams, too.
inline constexpr base::Duration kRedialPause = std::chrono::milliseconds(100);

class Links {
 public:
  // All are asked anew for each link.
  struct Options {
    // Where a broker's inter-broker listener is; nothing while the broker is unknown or fenced.
    std::function<std::optional<rt::Endpoint>(base::BrokerId)> locate;
    std::function<client::ChannelOptions()> channel;
    std::function<std::string()> cluster_id;
    base::BrokerId self{-1};
  };

  Links(rt::Loop& loop, Options options);

  // Never null, and at once: frames wait in the stream until the link is open. The stream ends when
  // the link cannot be opened.
  [[nodiscard]] StreamPtr open(base::BrokerId to, const Opening& opening);
  // Dials, unless there is a link.
  void warm(base::BrokerId to);
  // What the broker serves on its inter-broker listener; null while no link to it is open.
  [[nodiscard]] const wire::ApiVersionsResponse* versions_of(base::BrokerId broker) const;
  [[nodiscard]] const LinkStats& stats() const { return stats_; }

  // Ends all streams, and those that are opened later.
  rt::Task<> stop();

 private:
  struct Peer {
    std::shared_ptr<Link> link;
    std::optional<wire::ApiVersionsResponse> versions;
    base::Instant dialled;
    std::string told;  // the last failure in the log
  };

  Link& link_to(base::BrokerId broker);
  rt::Task<> keep(std::shared_ptr<Link> link, Hello hello);

  rt::Loop* loop_;
  Options options_;
  LinkStats stats_;
  std::map<base::BrokerId, Peer> peers_;
  rt::Scope scope_;  // last: its frames use the members above
};

}  // namespace moldau::relay
