// Voters in containers start and crash in seeded orders. The first step of each start is real. What
// follows is a stand-in that leaves a file and responds to requests, as a node that runs does.
#include <array>
#include <memory>

#include <gtest/gtest.h>

#include "node/format_node.h"
#include "rt/net.h"
#include "rt/scope.h"
#include "sim_runtime/node.h"
#include "sim_runtime/run_task.h"
#include "sim_runtime/simulation.h"

namespace moldau::broker {
namespace {

using namespace std::chrono_literals;

class Containers {
 public:
  Containers(std::uint64_t seed, std::size_t count, bool is_static)
      : world({.seed = seed, .log_level = base::LogLevel::kError}), voters_(count) {
    std::string named;
    std::string servers;
    for (std::size_t i = 0; i < count; ++i) {
      const std::string comma = i == 0 ? "" : ",";
      const std::string host = "n" + std::to_string(i);
      servers += comma + host + ":9093";
      named += comma + std::to_string(i) + "@" + host + ":9093";
      if (!is_static) named += ":" + base::Uuid{.msb = 7, .lsb = i}.to_string();
    }
    first_.id_from_voters = is_static;
    if (!is_static) first_.initial_controllers = named;
    for (std::size_t i = 0; i < count; ++i) {
      const std::string host = "n" + std::to_string(i);
      config::Properties properties;
      properties.set("process.roles", "controller");
      properties.set("node.id", std::to_string(i));
      properties.set("log.dirs", "/data");
      properties.set("listeners", "CONTROLLER://" + host + ":9093");
      properties.set("controller.listener.names", "CONTROLLER");
      properties.set(is_static ? "controller.quorum.voters" : "controller.quorum.bootstrap.servers",
                     is_static ? named : servers);
      auto loaded = config::load(properties);
      EXPECT_TRUE(loaded.ok());
      voters_[i].config = std::move(loaded.config);
      voters_[i].machine = &world.add_node({.name = host, .loops = 1});
      voters_[i].machine->crash(sim::CrashKind::kProcess);
    }
  }
  ~Containers() {
    for (std::size_t i = 0; i < voters_.size(); ++i) crash(i);
  }

  void start(std::size_t i) {
    Voter& voter = voters_[i];
    if (voter.process) return;
    voter.machine->restart();
    voter.process = std::make_unique<rt::Scope>(voter.machine->loop(0));
    voter.process->spawn(run(&voter));
  }
  void crash(std::size_t i) {
    Voter& voter = voters_[i];
    if (!voter.process) return;
    voter.machine->crash(sim::CrashKind::kProcess);
    voter.process.reset();
    voter.runs = false;
  }
  void wipe(std::size_t i) {
    crash(i);
    voters_[i].machine->wipe("/data");
  }
  // Pauses from a moment, which falls into a format, to longer than any timeout.
  void shuffle(base::Rng& rng) {
    constexpr std::array<std::uint64_t, 4> kPausesMs{20, 100, 600, 8'000};
    for (std::uint64_t steps = rng.below(8 * voters_.size()); steps > 0; --steps) {
      const std::size_t i = rng.below(voters_.size());
      if (voters_[i].process) {
        crash(i);
        if (rng.chance(1, 2)) start(i);
      } else {
        start(i);
      }
      world.run_for(std::chrono::milliseconds(rng.below(kPausesMs.at(rng.below(4)))));
    }
  }
  bool all_come_to_run() {
    for (std::size_t i = 0; i < voters_.size(); ++i) start(i);
    return world.run_until([&] { return std::ranges::all_of(voters_, &Voter::runs); }, 30s);
  }
  // Those that would vote: a voter of a dynamic quorum is formatted with the first snapshot.
  [[nodiscard]] std::size_t voting() const {
    return static_cast<std::size_t>(std::ranges::count_if(voters_, [&](const Voter& voter) {
      return std::ranges::any_of(voter.machine->files("/data"), [&](const std::string& file) {
        return file.ends_with(first_.id_from_voters ? "/meta.properties"
                                                    : "-0000000000.checkpoint");
      });
    }));
  }

  sim::Simulation world;

 private:
  struct Voter {
    config::BrokerConfig config;
    sim::Node* machine = nullptr;
    std::unique_ptr<rt::Scope> process;
    bool runs = false;
  };

  static rt::Task<> respond(rt::ConnectionPtr connection) {
    std::array<std::byte, 64> request{};
    if (co_await connection->receive(request)) {
      static_cast<void>(co_await connection->send(base::as_bytes(std::string_view("response"))));
    }
  }

  rt::Task<> run(Voter* voter) {
    rt::Loop& loop = voter->machine->loop(0);
    const auto formatted = co_await format_first_start(loop, voter->config, first_);
    EXPECT_TRUE(formatted.has_value()) << formatted.error();
    EXPECT_TRUE(co_await rt::write_file_atomically(loop.disk(), "/data/moldau.journal",
                                                   base::SharedBytes::copy_of("x")));
    const auto listener =
        co_await loop.net().listen({.host = voter->machine->name(), .port = 9093});
    voter->runs = listener.has_value();
    while (voter->runs) {
      auto connection = co_await (*listener)->accept(voter->process->token());
      if (connection) voter->process->spawn(respond(std::move(*connection)));
    }
  }

  config::FirstFormat first_;
  std::vector<Voter> voters_;
};

class Founding : public ::testing::TestWithParam<std::tuple<std::size_t, bool>> {};

TEST_P(Founding, SucceedsInAnyOrderOfStartsAndRestarts) {
  const auto [count, is_static] = GetParam();
  for (std::uint64_t seed = 1; seed <= 150; ++seed) {
    base::Rng rng(seed);
    Containers cluster(seed, count, is_static);
    cluster.shuffle(rng);
    ASSERT_TRUE(cluster.all_come_to_run()) << "seed " << seed;
    ASSERT_GT(2 * cluster.voting(), count) << "seed " << seed;
  }
}

TEST_P(Founding, SurvivesAFounderThatIsWipedWhileTheLastVotersAreAway) {
  const auto [count, is_static] = GetParam();
  for (std::uint64_t seed = 1; seed <= 30; ++seed) {
    Containers cluster(seed, count, is_static);
    for (std::size_t i = 0; i < count; ++i) cluster.start(i);
    ASSERT_TRUE(cluster.world.run_until([&] { return cluster.voting() > 0; }, 30s));
    // As if they had died before their format.
    for (std::size_t i = count / 2 + 1; i < count; ++i) cluster.wipe(i);
    cluster.world.run_for(5s);
    cluster.wipe(1);
    ASSERT_TRUE(cluster.all_come_to_run()) << "seed " << seed;
    ASSERT_GT(2 * cluster.voting(), count) << "seed " << seed;
  }
}

// Guards: emptied-containers
TEST_P(Founding, IsNotRepeatedWhileOneVoterHasItsDisk) {
  const auto [count, is_static] = GetParam();
  for (std::uint64_t seed = 1; seed <= 30; ++seed) {
    base::Rng rng(seed);
    Containers cluster(seed, count, is_static);
    ASSERT_TRUE(cluster.all_come_to_run()) << "seed " << seed;
    ASSERT_EQ(cluster.voting(), count) << "seed " << seed;
    for (std::size_t i = 1; i < count; ++i) cluster.wipe(i);
    cluster.shuffle(rng);
    EXPECT_EQ(cluster.all_come_to_run(), !is_static) << "seed " << seed;
    ASSERT_EQ(cluster.voting(), 1U) << "seed " << seed;
  }
}

INSTANTIATE_TEST_SUITE_P(VotersAndStatic, Founding,
                         ::testing::Combine(::testing::Values(3UZ, 5UZ), ::testing::Bool()));

}  // namespace
}  // namespace moldau::broker
