// The newest common batch of two logs that have parted, and that compaction has thinned.
#include "links/common_batch.h"

#include <gtest/gtest.h>

#include "record/builder.h"
#include "record/filter.h"

namespace moldau::links {
namespace {

class AtOffset final : public record::RecordChoice {
 public:
  explicit AtOffset(std::int64_t offset) : offset_(offset) {}
  bool keep(const record::RecordView& record) override { return record.offset == offset_; }

 private:
  base::Offset offset_;
};

class LinkCommonBatch : public testing::Test {
 protected:
  static record::BatchView view(const record::StoredBatch& batch) {
    base::ByteChain bytes;
    batch.append_to(bytes);
    return whole_batches(bytes)->at(0);
  }
  record::BatchView batch(std::int64_t offset, std::string_view value, int records = 1) {
    record::BatchBuilder builder({.base_offset = base::Offset(offset)});
    for (int i = 0; i < records; ++i) {
      EXPECT_TRUE(
          builder.add({base::Timestamp(7), base::as_bytes("key"), base::as_bytes(value), {}}));
    }
    return view(*builder.finish(contexts_));
  }
  record::BatchView thinned(const record::BatchView& whole, std::int64_t kept) {
    AtOffset choice(kept);
    return view(record::filter_batch(whole, choice, {}, contexts_)->batch.value());
  }
  // A fetch yields three batches.
  std::int64_t common(const Batches& own, const Batches& theirs, std::int64_t end) {
    CommonBatchSearch search(base::Offset(0), base::Offset(end));
    for (fetches_ = 0; const std::optional<base::Offset> at = search.next(); ++fetches_) {
      const auto fetch = [&](const Batches& log) {
        Batches some;
        for (const record::BatchView& one : log) {
          if (one.header().next_offset() > *at && some.size() < 3) some.push_back(one);
        }
        return some;
      };
      search.take(fetch(own), fetch(theirs));
    }
    return search.result().value();
  }

  record::CodecContexts contexts_;
  int fetches_ = 0;
};

TEST_F(LinkCommonBatch, ItIsFoundWhereverTheLogsPartAndWhateverHolesTheyHave) {
  for (int parted = 0; parted <= 40; ++parted) {
    Batches own;
    Batches theirs;
    std::int64_t wanted = 0;
    for (int i = 0; i < 45; ++i) {
      if (i % 3 != 1) own.push_back(batch(i, i < parted ? "both" : "own"));
      if (i % 4 != 2) theirs.push_back(batch(i, "both"));
      if (i < parted && i % 3 != 1 && i % 4 != 2) wanted = i + 1;
    }
    EXPECT_EQ(common(own, theirs, 40), wanted) << parted;
  }
  EXPECT_EQ(fetches_, 1) << "logs that have not parted";
}

TEST_F(LinkCommonBatch, AThinnedBatchCountsOnlyWithARecordThatBothHave) {
  const record::BatchView whole = batch(0, "both", 5);
  EXPECT_EQ(common({whole}, {thinned(whole, 2)}, 5), 5);
  EXPECT_EQ(common({thinned(whole, 3)}, {whole}, 5), 5);
  EXPECT_EQ(common({thinned(whole, 3)}, {thinned(whole, 2)}, 5), 0);
  EXPECT_EQ(common({batch(0, "own", 5)}, {thinned(whole, 2)}, 5), 0);
  EXPECT_EQ(common({whole}, {whole}, 4), 0) << "it reaches beyond the boundary";
  EXPECT_EQ(common({whole}, {}, 5), 0);
}

}  // namespace
}  // namespace moldau::links
