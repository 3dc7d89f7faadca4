// A directory on a simulated disk. tests/tier has the calls one by one, and racing processes.
#include "objects/directory_store.h"

#include <algorithm>

#include <gtest/gtest.h>

#include "objects/probe.h"
#include "objects/rationed_store.h"
#include "sim_bucket/bucket.h"
#include "sim_runtime/node.h"
#include "sim_runtime/run_task.h"

namespace moldau::objects {
namespace {

struct DirectoryWorld {
  explicit DirectoryWorld(std::uint64_t seed) : world({.seed = seed}), node(world.add_node({})) {
    open();
  }
  void open() { store = open_directory(node.loop(0), "/new/store"); }
  template <class T>
  T run(rt::Task<T> task) {
    return sim::run_task(world, node.loop(0), std::move(task));
  }
  void lose_power() {
    node.crash(sim::CrashKind::kPower);
    node.restart();
    open();
  }
  std::string text_of(const std::string& key) {
    const auto object = run(store->get(key, {}));
    return std::string(object ? object->bytes.text() : to_string(object.error().kind));
  }

  sim::Simulation world;
  sim::Node& node;
  std::unique_ptr<Store> store;
};

base::SharedBytes content(std::string_view text) { return base::SharedBytes::copy_of(text); }

TEST(DirectoryStore, WhatACallHasDoneSurvivesAPowerLoss) {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    DirectoryWorld at(seed);
    ASSERT_TRUE(at.run(put_bytes(at.store.get(), "a/b/one", content("1"), {})));
    at.lose_power();
    ASSERT_TRUE(at.run(at.store->copy("a/b/one", "c/d/two", {})));
    at.lose_power();
    ASSERT_TRUE(at.run(at.store->remove("a/b/one", {})));
    at.lose_power();
    const auto version = at.run(at.store->put_if("m", content("old"), std::nullopt, {}));
    at.lose_power();
    ASSERT_TRUE(at.run(at.store->put_if("m", content("new"), version.value(), {})));
    at.lose_power();
    EXPECT_EQ(at.text_of("a/b/one") + at.text_of("c/d/two") + at.text_of("m"), "absent1new");
  }
}

rt::Task<> replace_content(Store* store, Version version) {
  std::ignore = co_await store->put_if("m", content("new"), version, {});
}

// A follower deletes records because of a manifest that it has read.
TEST(DirectoryStore, WhatWasReadSurvivesAlthoughItsWriterDied) {
  std::size_t swept = 0;
  for (std::uint64_t steps = 1; steps <= 100; ++steps) {
    DirectoryWorld at(steps);
    const auto version = at.run(at.store->put_if("m", content("old"), std::nullopt, {}));
    {
      rt::Scope writing(at.node.loop(0));
      writing.spawn(replace_content(at.store.get(), version.value()));
      for (std::uint64_t i = 0; i < steps / 3; ++i) at.world.step();
      at.node.crash(sim::CrashKind::kProcess);
    }
    at.node.restart();
    at.open();
    const std::string seen = at.text_of("m");
    EXPECT_TRUE(seen == "old" || seen == "new") << seen;
    at.lose_power();
    EXPECT_EQ(at.text_of("m"), seen) << steps;
    EXPECT_EQ(at.run(at.store->sweep("", std::chrono::hours(1), {})).value(), 0U);
    at.world.run_for(std::chrono::hours(2));
    swept += at.run(at.store->sweep("", std::chrono::hours(1), {})).value();
    EXPECT_LE(at.node.files("/new/store").size(), 2U);  // with the lock
  }
  EXPECT_GT(swept, 0U);
}

TEST(DirectoryStore, ListsEachKeyOnceAndInOrder) {
  DirectoryWorld at(1);
  std::vector<std::string> keys;
  for (std::size_t i = 0; i < kPageEntriesMax + 50; ++i) {
    keys.push_back("p/" + std::to_string(i % 7) + "/-."[i % 3] + std::to_string(i));
    ASSERT_TRUE(at.run(put_bytes(at.store.get(), keys.back(), {}, {})));
  }
  std::ranges::sort(keys);
  const Page first = at.run(at.store->list({.prefix = "p/"}, {})).value();
  const Page second = at.run(at.store->list({.prefix = "p/", .from = first.next}, {})).value();
  std::vector<std::string> listed;
  for (const Page& page : {first, second}) {
    for (const Entry& entry : page.entries) listed.push_back(entry.key);
  }
  EXPECT_EQ(listed, keys);
  EXPECT_EQ(second.next, "");
}

TEST(DirectoryStore, AFullDiskLeavesNoPartOfAnObject) {
  DirectoryWorld at(1);
  at.node.disk_options().capacity_bytes = 100'000;
  const auto put = at.run(put_bytes(at.store.get(), "a", content(std::string(200'000, 'x')), {}));
  ASSERT_FALSE(put);
  EXPECT_EQ(put.error().kind, Error::Kind::kFull);
  EXPECT_TRUE(at.node.files("/new/store").empty());
}

TEST(DirectoryStore, LeavesTheReserveToManifests) {
  DirectoryWorld at(1);
  at.node.disk_options().capacity_bytes = 1'000'000;
  at.store = open_directory(at.node.loop(0), "/new/store", 500'000);
  const base::SharedBytes segment = content(std::string(300'000, 'x'));
  ASSERT_TRUE(at.run(put_bytes(at.store.get(), "a", segment, {})));
  const auto put = at.run(put_bytes(at.store.get(), "b", segment, {}));
  ASSERT_FALSE(put);
  EXPECT_EQ(put.error().kind, Error::Kind::kFull);
  EXPECT_TRUE(at.run(at.store->put_if("manifest", segment, std::nullopt, {})));
}

rt::Task<> hang_in(Store* store) {
  std::ignore = co_await store->get("hangs", {.timeout = std::chrono::minutes(1)});
}

TEST(RationedStore, CallsThatHangOnOneLoopLeaveNoTurnForAnother) {
  sim::Simulation world({.seed = 1});
  const sim::Node& node = world.add_node({.loops = 2});
  sim::Bucket bucket(world);
  std::size_t begun = 0;
  bucket.choose_fault = [&begun](const rt::Loop&, sim::BucketCall, const std::string& key) {
    ++begun;
    return key == "hangs" ? sim::BucketFault::kStall : sim::BucketFault::kNone;
  };
  const auto calls = std::make_shared<std::atomic<std::size_t>>(0);
  const auto first = ration(node.loop(0), bucket.open(node.loop(0)), calls);
  const auto second = ration(node.loop(1), bucket.open(node.loop(1)), calls);
  rt::Scope hanging(node.loop(0));
  for (std::size_t i = 0; i < kRationedCallsMax; ++i) hanging.spawn(hang_in(first.get()));
  world.run_for(std::chrono::seconds(5));
  const auto ask = [&] { return sim::run_task(world, node.loop(1), second->get("a", {})); };
  EXPECT_EQ(ask().error().kind, Error::Kind::kUnavailable);
  EXPECT_EQ(begun, kRationedCallsMax);
  EXPECT_EQ(ask().error().kind, Error::Kind::kAbsent);  // The others end while it waits.
  sim::run_task(world, node.loop(0), hanging.join());
}

TEST(Probe, DoesNotJudgeAStoreThatFails) {
  DirectoryWorld at(1);
  rt::Loop& loop = at.node.loop(0);
  EXPECT_TRUE(at.run(probe_conditions(&loop, at.store.get(), "probes/", {})));
  sim::Bucket bucket(at.world);
  const auto store = bucket.open(loop);
  EXPECT_TRUE(at.run(probe_conditions(&loop, store.get(), "probes/", {})));
  bucket.choose_fault = [](auto&&...) { return sim::BucketFault::kLost; };
  const auto verdict = at.run(probe_conditions(&loop, store.get(), "probes/", {}));
  ASSERT_FALSE(verdict);
  EXPECT_EQ(verdict.error().kind, Error::Kind::kUnknown);
  EXPECT_TRUE(bucket.objects().empty());
}

}  // namespace
}  // namespace moldau::objects
