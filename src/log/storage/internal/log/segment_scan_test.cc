#include "storage/internal/log/segment_scan.h"

#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "storage/internal/world_test.h"

namespace moldau::storage::internal {
namespace {

using namespace testing;

struct ScannedBatches final : BatchVisitor {
  std::vector<std::string> seen;
  bool visit(const ScannedBatch& batch) override {
    seen.push_back(std::to_string(batch.header.base_offset.value()) + " at " +
                   std::to_string(batch.position) + " with " + std::to_string(batch.size));
    return true;
  }
};

struct ScannedFile {
  std::vector<std::string> seen;
  ScanEnd end;
};

rt::Task<ScannedFile> scan_bytes(rt::Loop& loop, std::string bytes, std::uint64_t crc_from) {
  const auto file = co_await loop.disk().open("/data/scanned", rt::OpenMode::kCreateTruncate);
  std::ignore = co_await loop.disk().write_at(*file, 0, base::as_bytes(bytes));
  ScannedBatches visitor;
  auto end = co_await scan_segment(
      loop, *file, {.from = 0, .upto = bytes.size(), .crc_from = crc_from, .offset_min = Offset(0)},
      visitor);
  co_return ScannedFile{.seen = std::move(visitor.seen), .end = std::move(*end)};
}

// Batches of such sizes, with offsets without gaps.
std::string log_of(const std::vector<std::size_t>& sizes) {
  std::string bytes;
  Offset next(0);
  for (const std::size_t size : sizes) {
    auto batch = make_batch({.value_bytes = size});
    batch.assign(next, LeaderEpoch(0));
    next = batch.header.next_offset();
    bytes += batch.flatten().text();
  }
  return bytes;
}

void expect_same_scan(World& world, const std::string& bytes, std::size_t batches) {
  rt::Loop& loop = world.node->loop(0);
  const ScannedFile whole = world.run(0, scan_bytes(loop, bytes, 0));
  const ScannedFile headers = world.run(0, scan_bytes(loop, bytes, kNoCrc));
  EXPECT_EQ(whole.seen.size(), batches);
  EXPECT_EQ(headers.seen, whole.seen);
  EXPECT_EQ(headers.end.position, whole.end.position);
  EXPECT_EQ(headers.end.fault, whole.end.fault);
  EXPECT_EQ(headers.end.out_of_order, whole.end.out_of_order);
}

// Large ones are known by their headers, small ones are read with what is around them: there is no
// telling from what the scan says.
TEST(SegmentScan, SeesTheSameWithAndWithoutChecksums) {
  World world(1);
  const std::string bytes =
      log_of({10, 20'000, 30'000, 10, 10, 8'100, 1'500'000, 10, 20'000, 1'100'000, 100'000});
  expect_same_scan(world, bytes, 11);
  expect_same_scan(world, bytes.substr(0, bytes.size() - 1), 10);
  expect_same_scan(world, bytes.substr(0, bytes.size() - 100'000), 10);
  expect_same_scan(world, bytes + std::string(50'000, '\0'), 11);
  expect_same_scan(world, bytes + log_of({20'000}), 11);  // Its offset was passed.
  expect_same_scan(world, "", 0);
}

}  // namespace
}  // namespace moldau::storage::internal
