// The faults that hit one connection, port, name, disk or clock, and leave the others alone.
#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "base/result.h"
#include "rt/net.h"
#include "rt/scope.h"
#include "rt/sleep.h"
#include "sim_runtime/code_of_test.h"
#include "sim_runtime/node.h"
#include "sim_runtime/run_task.h"
#include "sim_runtime/simulation.h"

namespace moldau::sim {
namespace {

using namespace std::chrono_literals;

constexpr std::uint16_t kFaultPort = 7;

// One end of a connection, and what it has received.
struct Party {
  rt::ConnectionPtr connection;
  std::string heard;
  std::optional<rt::IoErrorCode> end;
};

rt::Task<> hear_all(Party* party) {
  for (;;) {
    std::byte byte{};
    const auto count = co_await party->connection->receive(base::MutableBytes(&byte, 1));
    if (!count) {
      party->end = count.error().code;
      co_return;
    }
    party->heard += static_cast<char>(byte);
  }
}

rt::Task<> say(Party* party, std::string text) {
  const auto sent = co_await party->connection->send(base::as_bytes(text));
  EXPECT_TRUE(sent.has_value());
}

rt::Task<rt::IoResult<void>> make_synced_file(rt::Disk* disk, std::string directory) {
  CO_TRY(co_await disk->make_directories(directory));
  const rt::FileRef file = CO_TRY(co_await disk->open(directory + "/f", rt::OpenMode::kCreate));
  CO_TRY(co_await disk->sync(file));
  CO_TRY(co_await disk->sync_directory(directory));
  co_return co_await disk->sync_directory("/");
}

rt::Task<> note_wake(rt::Loop* loop, std::chrono::minutes after, std::vector<int>* woken) {
  co_await rt::sleep_for(*loop, after);
  woken->push_back(static_cast<int>(after.count()));
}

struct SimFaults : ::testing::Test {
  struct Call {
    Party caller;
    Party callee;
  };

  rt::IoResult<rt::ConnectionPtr> dial(Node& from) {
    return run_task(world, from.loop(0), from.loop(0).net().connect({"b", kFaultPort}, 1s, {}));
  }
  Call& call() {
    Call& made = *calls.emplace_back(std::make_unique<Call>());
    made.caller.connection = dial(a).value();
    made.callee.connection = run_task(world, b.loop(0), listener->accept({})).value();
    on_a.spawn(hear_all(&made.caller));
    on_b.spawn(hear_all(&made.callee));
    return made;
  }
  void exchange(Call& over, const std::string& request) {
    run_task(world, a.loop(0), say(&over.caller, request));
    run_task(world, b.loop(0), say(&over.callee, "ok"));
    world.run_for(1s);
  }
  void silence_at_x(Silence silence) {
    world.silence_connections([silence](const Node&, const Node&, base::Bytes bytes) {
      return base::as_text(bytes) == "x" ? std::optional(silence) : std::nullopt;
    });
  }
  std::string address_of_b(Node& asker) {
    return run_task(world, asker.loop(0), asker.loop(0).net().resolve({"b", 1})).value().at(0).host;
  }
  void make_file(const std::string& directory) {
    EXPECT_TRUE(run_task(world, c.loop(0), make_synced_file(&c.disk(), directory)).has_value());
  }

  Simulation world{{.seed = 1}};
  Node& a = world.add_node({.name = "a"});
  Node& b = world.add_node({.name = "b"});
  Node& c = world.add_node({.name = "c"});
  std::unique_ptr<rt::Listener> listener =
      run_task(world, b.loop(0), b.loop(0).net().listen({"", kFaultPort})).value();
  std::vector<std::unique_ptr<Call>> calls;
  rt::Scope on_a{a.loop(0)};
  rt::Scope on_b{b.loop(0)};
};

TEST_F(SimFaults, OneConnectionIsSilentAndItsBytesArriveLate) {
  silence_at_x({.length = 1min});
  Call& silent = call();
  Call& other = call();
  exchange(silent, "x");
  exchange(other, "y");
  world.heal(a, b);
  world.run_for(1s);
  EXPECT_EQ(silent.callee.heard + silent.caller.heard, "");
  EXPECT_EQ(other.callee.heard + other.caller.heard, "yok");
  world.run_for(1min);
  EXPECT_EQ(silent.callee.heard + silent.caller.heard, "xok");
}

TEST_F(SimFaults, ASilenceMayLoseOnlyTheResponse) {
  silence_at_x({.length = 1min, .requests_pass = true, .ends_by_reset = true});
  Call& silent = call();
  exchange(silent, "x");
  EXPECT_EQ(silent.callee.heard, "x");
  EXPECT_EQ(silent.caller.end, std::nullopt);
  world.run_for(1min);
  EXPECT_EQ(silent.caller.heard, "");
  EXPECT_EQ(silent.caller.end, rt::IoErrorCode::kReset);
}

TEST_F(SimFaults, APortRefusesOneNode) {
  const Call& open = call();
  world.refuse(a, b, kFaultPort, true);
  EXPECT_EQ(code_of(dial(a)), rt::IoErrorCode::kRefused);
  EXPECT_EQ(open.caller.end, rt::IoErrorCode::kReset);
  EXPECT_TRUE(dial(c).has_value());
  world.refuse(a, b, kFaultPort, false);
  EXPECT_TRUE(dial(a).has_value());
}

TEST_F(SimFaults, ANameMovesAndOneCacheIsStale) {
  world.move_name("b", c);
  world.misdirect(a, "b", &b);
  EXPECT_EQ(address_of_b(b), c.address());
  EXPECT_EQ(address_of_b(a), b.address());
  world.misdirect(a, "b", nullptr);
  EXPECT_EQ(address_of_b(a), c.address());
}

TEST_F(SimFaults, OneDiskHangs) {
  const base::Instant end = world.now() + 1min;
  c.disk_faults().hangs_until = end;
  c.disk_faults().hung_path = "/hung";
  make_file("/well");
  EXPECT_LT(world.now(), end);
  make_file("/hung");
  EXPECT_GE(world.now(), end);
}

TEST_F(SimFaults, AWipedDiskStaysEmptyAfterAPowerLoss) {
  make_file("/one");
  make_file("/two");
  c.crash(CrashKind::kProcess);
  c.wipe("/one");
  c.restart();
  c.crash(CrashKind::kPower);
  EXPECT_TRUE(c.files("/one").empty());
  EXPECT_EQ(c.files("/two").size(), 1U);
}

TEST_F(SimFaults, SkippedTimeFiresTheTimersThatAreDueInOrder) {
  std::vector<int> woken;
  for (const auto after : {50min, 61min, 10min}) on_a.spawn(note_wake(&a.loop(0), after, &woken));
  world.run_for(1s);
  const base::Timestamp before = a.wall_now();
  a.skip_time(1h);
  EXPECT_EQ(a.wall_now() - before, 1h / 1ms);
  world.run_for(1s);
  EXPECT_EQ(woken, (std::vector{10, 50}));
  world.run_for(1min);
  EXPECT_EQ(woken, (std::vector{10, 50, 61}));
}

}  // namespace
}  // namespace moldau::sim
