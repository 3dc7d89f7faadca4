// A simulated node that serves ApiVersions and Envelope, and can be slow, silent or another node
// than expected; and the fixture of the tests that dial it.
#pragma once

#include <list>
#include <memory>
#include <optional>
#include <string>

#include <gtest/gtest.h>

#include "peers/peer_dialer.h"
#include "rt/scope.h"
#include "sim_runtime/node.h"
#include "sim_runtime/run_task.h"
#include "sim_runtime/simulation.h"
#include "wire/envelope_request.h"
#include "wire/envelope_response.h"

namespace moldau::broker {

class FakePeer {
 public:
  static constexpr std::uint16_t kPort = 9093;

  // A connection keeps what was set when it was accepted, as it keeps its machine.
  struct Conduct {
    std::string cluster_id = "ours";
    base::BrokerId id{2};
    bool checks_target = true;
    wire::ErrorCode error = wire::ErrorCode::kNone;
    base::Duration delay{0};       // before an Envelope response
    base::Duration byte_delay{0};  // before each of its bytes
  };

  explicit FakePeer(rt::Loop& loop);

  // The connections that are open now never respond again.
  void silence_connections();
  [[nodiscard]] std::size_t accepted() const { return served_.size(); }
  [[nodiscard]] std::size_t open() const { return open_; }

  Conduct conduct;

 private:
  struct Served {
    rt::ConnectionPtr connection;
    Conduct conduct;
    bool silent = false;
  };

  rt::Task<> accept_all();
  rt::Task<> serve(Served* served);
  rt::Task<bool> serve_request(Served* served);

  rt::Loop* loop_;
  std::list<Served> served_;
  std::size_t open_ = 0;
  rt::Scope scope_;  // last: its frames use the members above
};

class PeersTest : public ::testing::Test {
 protected:
  using Enveloped = client::ClientResult<wire::EnvelopeResponse>;

  PeersTest() { world_.run_for(std::chrono::seconds(1)); }

  template <class T>
  T run(rt::Task<T> task) {
    const base::Instant began = world_.now();
    T result = sim::run_task(world_, loop_, std::move(task));
    seconds_ = std::chrono::duration<double>(world_.now() - began).count();
    return result;
  }
  [[nodiscard]] int logged(std::string_view text) const;

  std::string log_;
  sim::Simulation world_{{.on_log = [this](std::string_view line) { log_ += line; }}};
  sim::Node& here_ = world_.add_node({.name = "here"});
  sim::Node& there_ = world_.add_node({.name = "there"});
  rt::Loop& loop_ = here_.loop(0);
  FakePeer fake_{there_.loop(0)};
  Peer peer_{.id = base::BrokerId(2), .endpoint = {"there", FakePeer::kPort}, .epoch = 1};
  bool located_ = true;
  PeerSettings settings_{.self = base::BrokerId(1), .cluster_id = "ours"};
  double seconds_ = 0;  // that the last run() took
};

}  // namespace moldau::broker
