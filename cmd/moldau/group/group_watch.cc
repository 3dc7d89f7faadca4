// moldau group watch: a group as it changes, line by line: members that come and go, partitions
// that change hands, and how far the group is behind.
#include <algorithm>
#include <iostream>
#include <unistd.h>

#include "cmd/moldau/command.h"
#include "cmd/moldau/common/output.h"
#include "cmd/moldau/common/text_escape.h"
#include "cmd/moldau/group/group.h"
#include "cmd/moldau/group/group_changes.h"
#include "rt/sleep.h"
#include "survey/group_lag.h"

namespace moldau::cmd {
namespace {

namespace json = boost::json;

std::string or_nobody(const std::string& member) {
  return member.empty() ? std::string("nobody") : escaped(short_member(member));
}

bool is_gone(const client::ClientError& error) {
  return error.code == wire::ErrorCode::kGroupIdNotFound;
}

class GroupWatch {
 public:
  GroupWatch(client::Cluster& cluster, const GroupOptions& options)
      : cluster_(&cluster), options_(&options), terminal_(is_terminal(STDOUT_FILENO)) {}

  rt::Task<int> run(rt::StopToken interrupted) {
    const auto interval = std::chrono::duration_cast<base::Duration>(
        std::chrono::duration<double>(options_->interval_seconds));
    while (!interrupted.stop_requested()) {
      const auto group =
          co_await survey::group_lag(*cluster_, base::GroupId(options_->names[0]), false);
      if (group || is_gone(group.error())) {
        look_at(group ? *group : survey::GroupLag{});
      } else if (!lag_ || !client::Cluster::worth_retrying(group.error())) {
        co_return interrupted.stop_requested() ? kExitDone : failed(group.error());
      } else {
        tell_trouble(group.error().message);
      }
      if (!std::cout) co_return kExitFailed;  // Nobody reads any more.
      co_await rt::sleep_for(cluster_->loop(), interval, interrupted);
    }
    if (terminal_) std::cout << "\n";
    co_return kExitDone;
  }

 private:
  void look_at(const survey::GroupLag& group) {
    GroupSnapshot now{.state = group.group.state};
    for (const client::DescribedMember& member : group.group.members)
      now.members[member.id] = member.host;
    // While members join, the coordinator tells no assignment: what counts is who had it before.
    const bool joining = now.state.ends_with("Rebalance");
    if (joining) now.owners = last_.owners;
    std::int64_t lag = 0;
    for (const survey::PartitionLag& partition : group.partitions) {
      lag += partition.records().value_or(0);
      // The partitions of a share group have no owners.
      if (joining || partition.members.empty() || group.group.type == "share") continue;
      now.owners[partition.partition] = group.group.members[partition.members.front()].id;
    }
    // At first there is nothing before it that a missing group would differ from.
    if (!lag_ && now.state.empty()) tell({.kind = GroupChange::Kind::kState}, now);
    if (group.group.last_rebalance) tell_rebalance(*group.group.last_rebalance);
    for (const GroupChange& change : changes_between(last_, now)) tell(change, now);
    tell_lag(now, lag);
    std::cout.flush();
    last_ = std::move(now);
    trouble_.clear();
  }

  // Not that which was over before the watch began.
  void tell_rebalance(const wire::LastRebalance& last) {
    if (std::exchange(rebalance_, last) == last || !lag_) return;
    if (options_->client.json) {
      return print_json(
          json::object{{"time", time()}, {"event", "rebalance"}, {"reason", last.reason}});
    }
    std::cout << (terminal_ ? "\r\x1b[K" : "") << time() << "  cause   " << escaped(last.reason)
              << "\n";
  }

  // A broker that restarts ends no watch.
  void tell_trouble(const std::string& message) {
    if (std::exchange(trouble_, message) == message) return;
    if (terminal_) std::cout << "\r\x1b[K" << std::flush;
    print_error(message);
  }

  [[nodiscard]] std::string time() const { return iso_time(cluster_->loop().wall_now()); }

  void tell(const GroupChange& change, const GroupSnapshot& now) {
    if (options_->client.json) {
      print_json(document(change, now));
      return;
    }
    if (terminal_) std::cout << "\r\x1b[K";
    std::cout << time() << "  ";
    switch (change.kind) {
      case GroupChange::Kind::kState:
        std::cout << (change.now.empty() ? "there is no such group" : change.now);
        break;
      case GroupChange::Kind::kJoined:
        std::cout << "joined  " << or_nobody(change.now) << " from "
                  << escaped(now.members.at(change.now));
        break;
      case GroupChange::Kind::kLeft:
        std::cout << "left    " << or_nobody(change.now);
        break;
      case GroupChange::Kind::kMoved:
        std::cout << "moved   " << short_list(change.partitions) << ": " << or_nobody(change.before)
                  << " -> " << or_nobody(change.now);
        break;
    }
    std::cout << "\n";
  }

  [[nodiscard]] json::object document(const GroupChange& change, const GroupSnapshot& now) const {
    const auto or_null = [](const std::string& text) {
      return text.empty() ? json::value(nullptr) : json::value(text);
    };
    json::object event{{"time", time()}};
    switch (change.kind) {
      case GroupChange::Kind::kState:
        event["event"] = "state";
        event["state"] = or_null(change.now);
        break;
      case GroupChange::Kind::kJoined:
        event["event"] = "joined";
        event["member_id"] = change.now;
        event["host"] = now.members.at(change.now);
        break;
      case GroupChange::Kind::kLeft:
        event["event"] = "left";
        event["member_id"] = change.now;
        break;
      case GroupChange::Kind::kMoved: {
        json::array partitions;
        for (const base::TopicPartition& each : change.partitions) {
          partitions.push_back(
              json::object{{"topic", each.topic.value()}, {"partition", each.partition.value()}});
        }
        event["event"] = "moved";
        event["from"] = or_null(change.before);
        event["to"] = or_null(change.now);
        event["partitions"] = std::move(partitions);
        break;
      }
    }
    return event;
  }

  // The last line of a terminal is written over; elsewhere there is one when it says something new.
  void tell_lag(const GroupSnapshot& now, std::int64_t lag) {
    const bool news = std::exchange(lag_, lag) != lag;
    if (options_->client.json) {
      if (news) print_json(json::object{{"time", time()}, {"event", "lag"}, {"records", lag}});
      return;
    }
    if (!terminal_ && !news) return;
    const std::size_t members = now.members.size();
    std::cout << (terminal_ ? "\r\x1b[K" : "") << time() << "  lag     "
              << human_count(static_cast<std::uint64_t>(lag)) << ", " << members
              << (members == 1 ? " member" : " members") << (terminal_ ? "" : "\n");
  }

  client::Cluster* cluster_;
  const GroupOptions* options_;
  bool terminal_;
  GroupSnapshot last_;
  std::optional<std::int64_t> lag_;
  std::optional<wire::LastRebalance> rebalance_;
  std::string trouble_;  // told already
};

}  // namespace

rt::Task<int> watch_group(client::Cluster& cluster, const GroupOptions& options,
                          rt::StopToken interrupted) {
  GroupWatch watch(cluster, options);
  co_return co_await watch.run(interrupted);
}

}  // namespace moldau::cmd
