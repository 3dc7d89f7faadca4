// Another program fills the disk, and the node has not looked at it yet.
#include "quorum/replica_test.h"
#include "sim_runtime/file_system.h"

namespace moldau::broker::testing {
namespace {

// The space that is left decides which file meets the end of the disk: a segment, an index, a
// producer snapshot, the leader epochs or quorum-state.
// Guards: full-disk
TEST(MetadataOnAFullDisk, EveryWriteFallsBackOnTheReserve) {
  for (std::uint64_t left = 0; left < 4'000; left += 50) {
    SCOPED_TRACE(left);
    TestQuorum quorum(
        {.adjust = [](RaftDriverOptions& options) { options.segment_bytes = 1'024; }});
    quorum.start_all();
    ASSERT_TRUE(quorum.await([&] { return quorum.leader().has_value(); }));
    const std::string reserve = TestQuorum::path(1) + "/moldau.reserve";
    ASSERT_TRUE(quorum.run(
        rt::write_file_atomically(quorum.node->disk(), reserve, value(std::string(1 << 18, 'r')))));
    quorum.node->disk_options().capacity_bytes = quorum.node->file_system().used_bytes() + left;
    quorum.driver(1).resign(quorum.driver(1).leader_and_epoch().epoch);
    quorum.world.run_for(10s);
    for (int i = 0; i < 8; ++i) {
      ASSERT_TRUE(quorum.commit(1, {std::string(600, 'x')}))
          << quorum.driver(1).failed().value_or("");
    }
    EXPECT_FALSE(quorum.run(quorum.node->disk().info(reserve)));
  }
}

}  // namespace
}  // namespace moldau::broker::testing
