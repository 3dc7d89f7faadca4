// The store gets no placeholder for records that another replica may still have.
#include "tiering/replica_test.h"

namespace moldau::tiering::testing {
namespace {

// Guards: different-damage
TEST(TieredLog, CopiesOnlyUpToTheRecordsThatItStillAsksFor) {
  World world;
  Replica replica(world);
  replica.fill(30);
  replica.log().want(Offset(17));
  static_cast<void>(replica.sync());
  EXPECT_FALSE(replica.sync());
  EXPECT_EQ(world.manifest().end, Offset(17));
  EXPECT_TRUE(replica.tiered().status().error.contains("lost records at offset 17"));
  ASSERT_TRUE(replica.run(replica.log().forget_wanted({Offset(17)})));
  ASSERT_TRUE(replica.sync());
  EXPECT_EQ(world.manifest().end, Offset(30));
}

}  // namespace
}  // namespace moldau::tiering::testing
