// The comparison of batches, and the search in logs that were forked, compacted and damaged.
#include "record/compare.h"

#include <map>
#include <set>

#include <gtest/gtest.h>

#include "base/rng.h"
#include "record/builder.h"
#include "record/divergence.h"
#include "record/filter.h"
#include "record/placeholder.h"

namespace moldau::record {
namespace {

class KeptOffsets final : public RecordChoice {
 public:
  explicit KeptOffsets(std::set<std::int64_t> kept) : kept_(std::move(kept)) {}
  bool keep(const RecordView& record) override { return kept_.contains(record.offset.value()); }

 private:
  std::set<std::int64_t> kept_;
};

class BatchComparison : public testing::Test {
 protected:
  struct WornLog {
    std::vector<BatchView> batches;
    std::map<std::int64_t, base::Offset> readable;  // each record's offset, and its batch's end
  };

  BatchView batch(std::int64_t offset, std::int64_t records, std::string_view value,
                  std::int64_t time = 7, std::string_view header = "h") {
    BatchBuilder builder({.base_offset = base::Offset(offset)});
    const std::vector<NewHeader> headers = {{.key = header}};
    for (std::int64_t i = 0; i < records; ++i) {
      EXPECT_TRUE(builder.add(
          {base::Timestamp(time), base::as_bytes("key"), base::as_bytes(value), headers}));
    }
    return *BatchView::parse(builder.finish(contexts_)->flatten());
  }
  BatchView thinned(const BatchView& whole, std::set<std::int64_t> kept) {
    KeptOffsets choice(std::move(kept));
    const auto filtered = filter_batch(whole, choice, {}, contexts_);
    return *BatchView::parse(filtered->batch.value_or(whole.stored()).flatten());
  }
  std::int64_t draw(std::uint32_t below) { return static_cast<std::int64_t>(random_.below(below)); }
  std::int64_t grow(std::vector<BatchView>& log, std::int64_t batches, std::string_view value) {
    std::int64_t end = log.empty() ? 0 : log.back().header().next_offset().value();
    for (; batches > 0; --batches) {
      end = log.emplace_back(batch(end, 1 + draw(4), value)).header().next_offset().value();
    }
    return end;
  }
  // Trims, compacts and damages the log.
  WornLog worn(const std::vector<BatchView>& log) {
    WornLog left;
    const base::Offset start(draw(2) * draw(30));
    const std::int64_t compacted_tenths = draw(10);
    for (const BatchView& whole : log) {
      const base::Offset end = whole.header().next_offset();
      std::set<std::int64_t> kept;
      for (base::Offset at = whole.header().base_offset; at < end; at += 1) {
        if (draw(10) >= compacted_tenths) kept.insert(at.value());
      }
      if (kept.empty() || end <= start) continue;
      if (const std::int64_t fate = draw(12); fate == 0) {
        left.batches.push_back(*BatchView::parse(
            placeholder_batch({whole.header().base_offset, end}, kPlaceholderBytes)));
      } else if (fate == 1) {
        StoredBatch flipped = whole.stored();
        flipped.header.crc ^= 1U;
        left.batches.push_back(*BatchView::parse(flipped.flatten()));
      } else {
        for (const std::int64_t offset : kept) left.readable[offset] = end;
        left.batches.push_back(thinned(whole, kept));
      }
    }
    return left;
  }
  DivergenceSearch searched(const std::vector<BatchView>& a, const std::vector<BatchView>& b,
                            std::int64_t upto, int reads_max = INT32_MAX) {
    DivergenceSearch search(base::Offset(0), base::Offset(upto), reads_max);
    for (reads_ = 0; const std::optional<base::Offset> at = search.next(); ++reads_) {
      const auto read = [&, from = *at](std::span<const BatchView> log) {
        while (!log.empty() && log.front().header().next_offset() <= from) log = log.subspan(1);
        return log.first(std::min(log.size(), static_cast<std::size_t>(1 + draw(3))));
      };
      search.take(compare_reads(read(a), read(b), base::Offset(upto)));
    }
    return search;
  }

  CodecContexts contexts_;
  base::Rng random_{0};
  int reads_ = 0;
};

TEST_F(BatchComparison, ACompactedBatchCountsOnlyWithARecordThatBothHave) {
  const BatchView whole = batch(0, 5, "both");
  const BatchView third = thinned(whole, {2});
  EXPECT_EQ(compare(whole.header(), third.header()), Match::kUnknown);
  EXPECT_EQ(compare(whole, third), Match::kSame);
  EXPECT_EQ(compare(thinned(whole, {3}), third), Match::kUnknown);
  EXPECT_EQ(compare(batch(0, 5, "other"), third), Match::kDifferent);
  EXPECT_EQ(compare(batch(0, 4, "both").header(), third.header()), Match::kDifferent);
  EXPECT_EQ(compare(batch(5, 5, "both"), whole), Match::kUnknown);
  EXPECT_EQ(searched({whole}, {whole}, 4).common_end(), std::nullopt) << "it ends too late";
}

TEST_F(BatchComparison, TimestampsAndHeadersCountUnlessTheyAreLeftOut) {
  const BatchView first = batch(0, 2, "v");
  EXPECT_EQ(compare_records(first, batch(0, 3, "v", 8), {}), Match::kDifferent);
  EXPECT_EQ(compare_records(first, batch(0, 3, "v", 8), {.timestamps = false}), Match::kSame);
  EXPECT_EQ(compare_records(first, batch(0, 2, "v", 7, "x"), {}), Match::kDifferent);
  EXPECT_EQ(compare_records(first, batch(0, 2, "v", 7, "x"), {.headers = false}), Match::kSame);
}

TEST_F(BatchComparison, ReadsWithoutACommonOffsetTellWhereToGoOnAndWhetherDamageIsTheCause) {
  const std::vector own = {batch(1, 1, "b"), batch(5, 1, "f")};
  std::vector theirs = {batch(0, 1, "a"), batch(2, 1, "c")};
  const base::Offset upto(9);
  EXPECT_EQ(compare_reads(own, theirs, upto).end, base::Offset(5));
  EXPECT_EQ(compare_reads(own, {}, upto).end, upto);
  EXPECT_FALSE(compare_reads(own, theirs, upto).damaged);
  theirs.push_back(
      *BatchView::parse(placeholder_batch({base::Offset(3), upto}, kPlaceholderBytes)));
  EXPECT_EQ(compare_reads(own, theirs, upto).match, Match::kUnknown);
  EXPECT_TRUE(compare_reads(own, theirs, upto).damaged);
}

// Guards: link-source
TEST_F(BatchComparison, TheSearchFindsTheNewestCommonBatchOfAnyTwoLogs) {
  for (std::uint32_t seed = 0; seed < 500; ++seed) {
    SCOPED_TRACE(seed);
    random_ = base::Rng(seed);
    std::vector<BatchView> one;
    const std::int64_t fork = grow(one, draw(30), "both");
    std::vector<BatchView> other = one;
    const std::int64_t end = grow(one, draw(2) * draw(20), "one");
    const std::int64_t upto = std::min(end, grow(other, draw(20), "other"));
    const WornLog a = worn(one);
    const WornLog b = worn(other);
    std::optional<base::Offset> common;
    bool must_differ = false;
    for (const auto& [offset, batch_end] : a.readable) {
      if (!b.readable.contains(offset)) continue;
      if (offset < fork) common = batch_end;
      must_differ = offset >= fork;
    }
    const DivergenceSearch search = searched(a.batches, b.batches, upto);
    EXPECT_EQ(search.common_end(), common);
    EXPECT_TRUE(search.differs() ? upto > fork : !must_differ);
    EXPECT_LE(searched(a.batches, b.batches, upto, 1).common_end(), common);
  }
}

TEST_F(BatchComparison, TheSearchTakesFewReads) {
  std::vector<BatchView> one;
  const std::int64_t fork = grow(one, 300, "both");
  std::vector<BatchView> other = one;
  EXPECT_EQ(searched(one, other, fork).common_end(), base::Offset(fork));
  EXPECT_EQ(reads_, 1);
  const std::int64_t upto = std::min(grow(one, 500, "one"), grow(other, 500, "other"));
  EXPECT_EQ(searched(one, other, upto).common_end(), base::Offset(fork));
  EXPECT_LE(reads_, 24);
}

}  // namespace
}  // namespace moldau::record
