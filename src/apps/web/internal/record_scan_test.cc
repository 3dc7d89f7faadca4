// Scans against a model of a log: with gaps, aborted transactions, and fetches that are cut short.
#include "web/internal/record_scan.h"

#include <algorithm>

#include <gtest/gtest.h>

#include "base/rng.h"
#include "record/builder.h"
#include "record/control.h"

namespace moldau::web {
namespace {

struct ModelLog {
  std::vector<record::StoredBatch> batches;
  std::vector<wire::FetchResponseAbortedTransaction> aborted;
  std::vector<std::pair<std::int64_t, std::string>> visible;  // offset, value
  base::Offset end{0};
  std::size_t fetched_bytes = 0;

  // The time of a record is its offset.
  void append(const std::vector<std::string>& values, bool aborts = false) {
    const base::ProducerId producer(end.value());
    record::BatchBuilder builder({.base_offset = end,
                                  .producer_id = producer,
                                  .producer_epoch = base::ProducerEpoch(0),
                                  .base_sequence = base::Sequence(0),
                                  .transactional = aborts});
    if (aborts) aborted.push_back({.producer_id = producer, .first_offset = end});
    for (const std::string& value : values) {
      ASSERT_TRUE(builder.add({.timestamp = base::Timestamp(end.value()),
                               .key = base::as_bytes(std::string_view(value).substr(0, 1)),
                               .value = base::as_bytes(value)}));
      if (!aborts) visible.emplace_back(end.value(), value);
      end += 1;
    }
    record::CodecContexts contexts;
    batches.push_back(*builder.finish(contexts));
    if (!aborts) return;
    batches.push_back(record::end_txn_batch({.producer_id = producer,
                                             .producer_epoch = base::ProducerEpoch(0),
                                             .timestamp = base::Timestamp(end.value())}));
    batches.back().assign(end, base::LeaderEpoch(0));
    end += 1;
  }

  wire::FetchResponse::PartitionData fetch(const RecordScan::Ask& ask) {
    base::ByteChain chain;
    for (const record::StoredBatch& batch : batches) {
      if (batch.header.next_offset() <= ask.offset) continue;
      if (!chain.empty() && std::cmp_greater(chain.size() + batch.size(), ask.bytes)) break;
      batch.append_to(chain);
    }
    fetched_bytes += chain.size();
    wire::FetchResponse::PartitionData data;
    data.high_watermark = end;
    data.aborted_transactions = aborted;
    data.records = std::move(chain);
    return data;
  }
};

using Found = std::vector<std::vector<std::pair<std::int64_t, std::string>>>;  // by partition

// One page, as a view makes it. It leaves in `ranges` what its cursor would say.
std::vector<ShownRecord> page_of(std::vector<ModelLog>& logs, std::vector<ScanRange>& ranges,
                                 const ScanOptions& options, int rounds_max = 10'000,
                                 std::set<serde::SchemaName>* fetched = nullptr) {
  RecordScan scan(ranges, options);
  std::vector<ShownRecord> records;
  for (int round = 0; records.size() < options.limit;) {
    if (auto record = scan.pop()) {
      records.push_back(std::move(*record));
      continue;
    }
    const auto asks = scan.asks();
    if (asks.empty() || ++round > rounds_max) break;
    for (const RecordScan::Ask& ask : asks) scan.take(ask.lane, logs[ask.lane].fetch(ask));
    if (fetched != nullptr) fetched->merge(scan.take_awaited());
  }
  for (std::size_t lane = 0; lane < ranges.size(); ++lane) {
    EXPECT_EQ(scan.failure(lane), "");
    ranges[lane] = scan.rest(lane);
  }
  return records;
}

std::vector<ScanRange> whole_ranges(const std::vector<ModelLog>& logs) {
  std::vector<ScanRange> ranges;
  for (const ModelLog& log : logs) {
    ranges.push_back(
        {base::PartitionIndex(static_cast<std::int32_t>(ranges.size())), base::Offset(0), log.end});
  }
  return ranges;
}

TEST(RecordScanTest, WaitsForEachSchemaAndLosesNoRecord) {
  std::vector<ModelLog> logs(2);
  for (int batch = 0; batch < 20; ++batch) {
    logs[batch % 2 == 0].append(
        {"#" + std::to_string(batch / 3), "plain", "#" + std::to_string(batch)});
  }
  logs[0].append({"#99"});
  for (const bool backward : {false, true}) {
    std::set<serde::SchemaName> fetched;
    ScanOptions options{.backward = backward, .limit = 7, .text = "decoded"};
    options.decode = [&](base::Bytes bytes, std::optional<base::Bytes>) -> std::optional<Decoding> {
      const std::string text(base::as_text(bytes));
      if (text.size() < 2 || text[0] != '#') return std::nullopt;
      const serde::SchemaName name(std::stoi(text.substr(1)));
      if (!fetched.contains(name)) return Decoding{.schema = name};
      if (text == "#99") return Decoding{.state = Decoding::State::kFailed, .schema = name};
      return Decoding{.state = Decoding::State::kDone, .schema = name, .text = "\"decoded\""};
    };
    std::vector<ScanRange> ranges = whole_ranges(logs);
    std::multiset<std::pair<base::PartitionIndex, base::Offset>> found;
    for (int page = 0; page < 8; ++page) {
      for (const ShownRecord& record : page_of(logs, ranges, options, 1000, &fetched)) {
        EXPECT_NE(record.offset.value() % 3, 1);
        EXPECT_EQ(found.count({record.partition, record.offset}), 0U);
        found.emplace(record.partition, record.offset);
      }
    }
    EXPECT_EQ(found.size(), 40U);
  }
}

std::vector<ModelLog> random_logs(base::Rng& rng) {
  std::vector<ModelLog> logs(1 + rng.below(4));
  for (ModelLog& log : logs) {
    for (auto batches = rng.below(20); batches > 0; --batches) {
      if (rng.below(5) == 0) log.end += static_cast<std::int64_t>(rng.below(5000));
      std::vector<std::string> values(1 + rng.below(8));
      for (std::string& value : values) {
        value = rng.below(4) == 0 ? "a NeedLe" : "hay";
        if (rng.below(30) == 0) value += std::string(40'000, '.');
      }
      log.append(values, rng.below(6) == 0);
    }
  }
  return logs;
}

TEST(RecordScan, PagesShowEachCommittedRecordOnceAndInOrder) {
  for (std::uint64_t seed = 0; seed < 60; ++seed) {
    SCOPED_TRACE(seed);
    base::Rng rng(seed);
    std::vector<ModelLog> logs = random_logs(rng);
    ScanOptions options{.backward = seed % 2 == 0, .limit = 1 + rng.below(30), .bytes_max = 8};
    if (seed % 3 == 1) options.text = "needle";
    if (seed % 3 == 2) options.key = "h";
    Found expected(logs.size());
    for (std::size_t lane = 0; lane < logs.size(); ++lane) {
      for (const auto& [offset, value] : logs[lane].visible) {
        if (seed % 3 != 0 && value[0] != (seed % 3 == 1 ? 'a' : 'h')) continue;
        expected[lane].emplace_back(offset, value.substr(0, 8));
      }
      if (options.backward) std::ranges::reverse(expected[lane]);
    }
    Found found(logs.size());
    std::vector<base::Timestamp> times;
    std::vector<ScanRange> ranges = whole_ranges(logs);
    const auto is_open = [](const ScanRange& range) { return range.from < range.to; };
    for (int pages = 0; std::ranges::any_of(ranges, is_open); ++pages) {
      ASSERT_LT(pages, 1000);
      // Some pages run out of time.
      for (const ShownRecord& one : page_of(logs, ranges, options, rng.below(3) == 0 ? 1 : 100)) {
        found[static_cast<std::size_t>(one.partition.value())].emplace_back(one.offset.value(),
                                                                            one.value->first);
        times.push_back(one.time);
      }
    }
    EXPECT_EQ(found, expected);
    if (options.backward) std::ranges::reverse(times);
    EXPECT_TRUE(options.filters() || std::ranges::is_sorted(times));
  }
}

TEST(RecordScan, TheNewestRecordsBehindAGapCostLittleOfALongLog) {
  std::vector<ModelLog> logs(1);
  for (int i = 0; i < 1000; ++i) logs[0].append({std::string(100'000, 'x')});
  logs[0].end += 1'000'000;
  logs[0].append({"last"});
  std::vector<ScanRange> ranges = whole_ranges(logs);
  const auto records = page_of(logs, ranges, {.limit = 3});
  ASSERT_EQ(records.size(), 3U);
  EXPECT_EQ(records[2].offset, base::Offset(998));
  EXPECT_EQ(records[2].value->size, 100'000U);
  EXPECT_EQ(records[2].value->first.size(), 4096U);
  EXPECT_LT(logs[0].fetched_bytes, 40'000'000U);
}

TEST(RecordScan, ADamagedBatchEndsItsPartitionAndIsNamed) {
  ModelLog log;
  log.append({"a"});
  log.batches[0].header.crc ^= 1;
  RecordScan scan(whole_ranges({log}), {});
  scan.take(0, log.fetch(scan.asks().at(0)));
  EXPECT_TRUE(scan.failure(0).starts_with("the batch at offset 0 cannot be read"));
  EXPECT_TRUE(scan.asks().empty());
  EXPECT_FALSE(scan.pop());
}

TEST(RecordScan, GoesOnWhereRetentionHasLeftTheLog) {
  RecordScan scan({{base::PartitionIndex(0), base::Offset(0), base::Offset(9)}},
                  {.backward = false});
  EXPECT_FALSE(scan.begins_at(0, base::Offset(0)));
  EXPECT_TRUE(scan.begins_at(0, base::Offset(5)));
  EXPECT_EQ(scan.asks().at(0).offset, base::Offset(5));
}

TEST(ScanCursor, ReadsBackAndRefusesOtherText) {
  const ScanCursor cursor{base::Offset(0), std::nullopt, base::Offset(9'223'372'036'854'775'807)};
  EXPECT_EQ(parse_cursor(cursor_text(cursor)), cursor);
  for (const char* text : {"", ".", "1.", "-1", "1,2", "zzzzzzzzzzzzzzzz"}) {
    EXPECT_EQ(parse_cursor(text), std::nullopt) << text;
  }
}

}  // namespace
}  // namespace moldau::web
