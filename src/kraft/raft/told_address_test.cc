#include "raft/internal/told_address.h"

#include <gtest/gtest.h>

namespace moldau::raft::internal {
namespace {

TEST(ToldAddress, CountsOnlyForTheSameListener) {
  const HostPort address{.host = "a", .port = 9093};
  for (const char* sender : {"CONTROLLER", "QUORUM", "QUORUM2"}) {
    for (const char* receiver : {"CONTROLLER", "QUORUM", "QUORUM2"}) {
      const bool same = std::string_view(sender) == receiver;
      EXPECT_EQ(heard_address(told_address(address, sender), receiver),
                same ? std::optional(address) : std::nullopt)
          << sender << " to " << receiver;
    }
  }
}

}  // namespace
}  // namespace moldau::raft::internal
