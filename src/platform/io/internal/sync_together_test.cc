#include "io/internal/sync_together.h"

#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "io/internal/operation_list.h"
#include "io/internal/testing.h"

namespace moldau::io::internal {
namespace {

// /dev/full opens like a file and cannot be synced.
rt::Task<> sync_with_one_that_fails(rt::Loop& loop, std::string folder) {
  std::vector<std::string> paths = {folder + "/a", folder + "/b", "/dev/full", folder + "/c"};
  std::vector<rt::DiskOperation> operations(paths.size());
  OperationList list;
  for (std::size_t i = 0; i < paths.size(); ++i) {
    auto file = co_await loop.disk().open(paths[i], rt::OpenMode::kCreate);
    CO_ASSERT(file.has_value());
    EXPECT_TRUE(paths[i] == "/dev/full" ||
                (co_await loop.disk().write_at(*file, 0, base::as_bytes("x"))).has_value());
    operations[i].kind = rt::DiskOperation::Kind::kSync;
    operations[i].file = *file;
    list.push(operations[i]);
  }
  sync_together(list.first());
  for (std::size_t i = 0; i < paths.size(); ++i) {
    const bool fails = paths[i] == "/dev/full";
    EXPECT_EQ(operations[i].result.has_value(), !fails) << paths[i];
    EXPECT_EQ(operations[i].sync_failed, fails) << paths[i];
  }
}

TEST(SyncTogether, TellsEachFileItsOwnOutcome) {
  const TemporaryFolder folder;
  const auto runtime = make_runtime(1, DiskBackend::kWorkers);
  EXPECT_EQ(runtime->run(as_main(sync_with_one_that_fails(runtime->loop(0), folder.path()))), 0);
}

}  // namespace
}  // namespace moldau::io::internal
