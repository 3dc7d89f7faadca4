// A follower that has to begin from the store, while its leader keeps freeing local segments.
#include <gtest/gtest.h>

#include "sim/scenario/cluster_world.h"
#include "sim_bucket/bucket.h"

namespace moldau::sim {
namespace {

using namespace std::chrono_literals;

void keep_little(WorkloadOptions& options, base::Rng& /*rng*/) {
  options.topics = {{.name = base::TopicName("kept"), .partitions = 1}};
  options.topics.front().configs = {{"remote.storage.enable", "true"},
                                    {"internal.segment.bytes", "1000"},
                                    {"local.retention.bytes", "1"}};
  options.value_bytes_max = 40;
  options.batch_bytes = 150;
}

// The outage makes the follower's pauses as long as they get.
TEST(MovingLocalStart, KeepsNoFollowerOutOfTheIsrAfterAnOutageOfTheStore) {
  ClusterWorld world({.seed = 1, .nodes = 3, .on_log = {}},
                     {.more = {{"remote.log.storage.system.enable", "true"},
                               {"remote.log.manager.task.interval.ms", "100"}},
                      .change_workload = &keep_little});
  Trial& trial = world.trial();
  Bucket bucket(trial.world());
  BucketFault fault = BucketFault::kNone;
  bucket.choose_fault = [&fault](auto&&...) { return fault; };
  world.servers().use_stores([&bucket](rt::Loop& loop) { return bucket.open(loop); });
  const auto script = [&] {
    world.crash(0, CrashKind::kProcess);
    if (!trial.run_for(3s)) return false;
    fault = BucketFault::kFail;
    trial.start();
    const bool ran = trial.run_for(4s);
    fault = BucketFault::kNone;
    return ran;
  };
  const WorldReport report = world.run_then(script, [] {});
  EXPECT_EQ(report.problems, std::vector<std::string>());
  EXPECT_TRUE(report.marks.contains("follower begins from the store"));
}

}  // namespace
}  // namespace moldau::sim
