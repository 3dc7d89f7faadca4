// Network joins the nodes of a world: names, listeners, connections, cuts. Addresses: each node has
// a name and a numeric address; localhost, 127.0.0.1 and ::1 mean the node itself. A listener bound
// to one of these is reached only from its node. One thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "base/rng.h"
#include "base/time.h"
#include "rt/net.h"
#include "rt/sync.h"
#include "sim_runtime/internal/link.h"
#include "sim_runtime/simulation.h"

namespace moldau::sim {

class Node;
class SimLoop;

// A listening socket: shared by the listener that a task holds and the network.
struct ListenerState {
  ListenerState(SimLoop& owner, rt::Loop& contract, rt::Endpoint endpoint, bool only_local)
      : loop(&owner), address(std::move(endpoint)), local_only(only_local), arrived(contract) {}

  SimLoop* loop;
  rt::Endpoint address;
  bool local_only;
  bool closed = false;
  std::deque<std::shared_ptr<Link>> backlog;
  rt::Signal arrived;
};

class Network {
 public:
  explicit Network(Simulation& simulation);

  [[nodiscard]] Simulation& simulation() const { return *simulation_; }
  [[nodiscard]] base::Rng& rng() { return rng_; }

  // No bytes pass in this direction until heal(), which is for both; connections stay.
  void cut(const Node& from, const Node& to);
  [[nodiscard]] bool is_cut(const Node& from, const Node& to) const;
  void heal(const Node& a, const Node& b);
  void clog(const Node& a, const Node& b, base::Duration lag);
  // Resets every connection between the two.
  void reset_connections(const Node& a, const Node& b);
  void set_silencer(Silencer silencer) { silencer_ = std::move(silencer); }
  [[nodiscard]] const Silencer& silencer() const { return silencer_; }
  void refuse(const Node& from, const Node& to, std::uint16_t port, bool refused);
  [[nodiscard]] bool is_refused(const Node& from, const Node& to, std::uint16_t port) const;
  void move_name(const std::string& name, Node& node) { moved_names_[name] = &node; }
  void misdirect(const Node& asker, const std::string& name, Node* node);

  // The node that a host means when asked from another; null when none.
  [[nodiscard]] Node* find(std::string_view host, Node& asker) const;
  [[nodiscard]] bool listening(const Node& node, std::uint16_t port) const;
  void listen(Node& node, const std::shared_ptr<ListenerState>& listener);
  void stop_listening(Node& node, ListenerState& listener);
  // One of the listeners of the endpoint, by seed; null when there is none.
  [[nodiscard]] std::shared_ptr<ListenerState> pick(Node& node, std::uint16_t port, bool local);
  [[nodiscard]] std::shared_ptr<Link> connect(Link::Ends ends);
  void node_died(Node& node);
  [[nodiscard]] base::Duration delay(const Node& a, const Node& b);

 private:
  using Port = std::pair<std::size_t, std::uint16_t>;

  [[nodiscard]] std::vector<std::shared_ptr<Link>> links_of(const Node& node);

  Simulation* simulation_;
  base::Rng rng_;
  std::map<Port, std::vector<std::shared_ptr<ListenerState>>> listeners_;
  std::map<std::uint64_t, std::weak_ptr<Link>> links_;  // in the order of their making
  std::uint64_t link_ids_ = 0;
  std::set<std::pair<std::size_t, std::size_t>> cuts_;  // from, to
  std::map<std::pair<std::size_t, std::size_t>, base::Duration> clogs_;
  Silencer silencer_;
  std::set<std::tuple<std::size_t, std::size_t, std::uint16_t>> refused_;  // from, to, port
  std::map<std::string, Node*, std::less<>> moved_names_;
  std::map<std::pair<std::size_t, std::string>, Node*> stale_names_;  // by asker and name
};

}  // namespace moldau::sim
