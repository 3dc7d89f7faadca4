// Fetched batches: their checks, their origin, and which of a table's records win.
#include "links/versions.h"

#include <map>

#include <gtest/gtest.h>

#include "base/rng.h"
#include "record/builder.h"
#include "record/control.h"
#include "record/reader.h"

namespace moldau::links {
namespace {

using Contents = std::map<std::string, std::string>;

record::BatchView viewed(const record::StoredBatch& batch) {
  return *record::BatchView::parse(batch.flatten());
}

// Each letter is a key.
record::BatchView keyed_batch(std::string_view keys, std::string_view value,
                              const record::BuilderOptions& options) {
  record::BatchBuilder builder(options);
  for (std::size_t i = 0; i < keys.size(); ++i) {
    EXPECT_TRUE(builder.add(
        {base::Timestamp(1), base::as_bytes(keys.substr(i, 1)), base::as_bytes(value), {}}));
  }
  record::CodecContexts contexts;
  return viewed(*builder.finish(contexts));
}

Contents contents_of(const Batches& batches) {
  Contents contents;
  record::CodecContexts contexts;
  for (const record::BatchView& batch : batches) {
    auto reader = record::RecordReader::open(batch, contexts);
    for (record::RecordView one; reader->next(one).value_or(false);) {
      contents[std::string(base::as_text(one.key.value_or(base::Bytes())))] =
          base::as_text(one.value.value_or(base::Bytes()));
    }
  }
  return contents;
}

struct TableReplica {
  [[nodiscard]] base::Offset end() const {
    return log.empty() ? base::Offset(0) : log.back().header().next_offset();
  }

  // As a leader does it: later than all that its log has.
  void write(std::string_view keys, std::string_view value, std::int64_t clock) {
    base::Timestamp time(clock);
    for (const auto& batch : log) time = std::max(time, batch.header().max_timestamp + 1);
    log.push_back(keyed_batch(keys, value,
                              {.compression = {.codec = record::Codec::kLz4},
                               .timestamp_type = record::TimestampType::kLogAppendTime,
                               .log_append_time = time,
                               .base_offset = end()}));
  }

  // All of the peer's log, so most of it for a second time. Yields the writes that have lost.
  Contents import_from(const TableReplica& peer, bool narrowed = false,
                       const CompactedPast& past = {}) {
    VersionWindow window({});
    window.keep_history();
    window.begin(base::Timestamp(0), base::Offset(0));
    EXPECT_TRUE(window.scan({}, base::Offset(0), origin));
    EXPECT_TRUE(!narrowed || window.narrow_to(peer.log, peer.origin));
    EXPECT_TRUE(window.scan(log, end(), origin));
    const auto judged = window.judge(
        peer.log, {.peer_origin = peer.origin, .offset = end(), .keeps_losers = true}, past);
    for (const record::StoredBatch& winner : judged->winners) log.push_back(viewed(winner));
    Batches losers;
    for (const record::StoredBatch& loser : judged->losers) losers.push_back(viewed(loser));
    return contents_of(losers);
  }

  base::ProducerId origin;
  Batches log{};
};

TEST(LinkVersions, TheLaterWriteWinsKeyByKeyAndNothingComesBack) {
  TableReplica eu{origin_id("eu", {})};
  TableReplica us{origin_id("us", {})};
  eu.write("ab", "eu", 100);
  us.write("bc", "us", 200);
  EXPECT_EQ(us.import_from(eu), (Contents{{"b", "eu"}}));
  EXPECT_EQ(eu.import_from(us), Contents());
  EXPECT_EQ(contents_of(us.log), (Contents{{"a", "eu"}, {"b", "us"}, {"c", "us"}}));
  EXPECT_EQ(contents_of(eu.log), contents_of(us.log));
  us.import_from(eu);
  EXPECT_EQ(us.log.size(), 2U);
  EXPECT_TRUE(us.log.back().check_crc());
}

TEST(LinkVersions, RecordsWithoutAKeyArriveOnce) {
  TableReplica eu{origin_id("eu", {})};
  TableReplica us{origin_id("us", {})};
  TableReplica asia{origin_id("asia", {})};
  record::CodecContexts contexts;
  for (int i = 0; i < 2; ++i) {
    record::BatchBuilder builder({.base_offset = eu.end()});
    EXPECT_TRUE(builder.add({.timestamp = base::Timestamp(1), .value = base::as_bytes("v")}));
    eu.log.push_back(viewed(*builder.finish(contexts)));
  }
  us.import_from(eu);
  asia.import_from(us);
  EXPECT_EQ(asia.import_from(eu, true), Contents());
  eu.import_from(asia);
  for (const TableReplica* one : {&eu, &us, &asia}) EXPECT_EQ(one->log.size(), 2U);
}

class LinkConflicts : public ::testing::TestWithParam<bool> {
 protected:
  Contents conflicts_in_asia(const CompactedPast& past = {}) {
    return asia_.import_from(eu_, GetParam(), past);
  }

  TableReplica eu_{origin_id("eu", {})};
  TableReplica us_{origin_id("us", {})};
  TableReplica asia_{origin_id("asia", {})};
};

TEST_P(LinkConflicts, AWriteThatHasComeByAnotherWayIsNone) {
  eu_.write("ab", "eu", 100);
  eu_.write("ab", "eu again", 110);
  us_.import_from(eu_);
  us_.write("a", "us", 200);
  asia_.import_from(us_);
  asia_.write("ab", "asia", 300);
  EXPECT_EQ(conflicts_in_asia(), Contents());
}

TEST_P(LinkConflicts, ALaterWriteOfTheLosersRegionHidesNone) {
  eu_.write("a", "eu", 100);
  asia_.write("a", "asia", 200);
  eu_.import_from(asia_);
  eu_.write("ab", "eu again", 300);
  us_.import_from(eu_);
  asia_.import_from(us_);
  EXPECT_EQ(conflicts_in_asia(), (Contents{{"a", "eu"}}));
}

TEST_P(LinkConflicts, AfterCompactionOnlyTheWinnersRegionJudges) {
  eu_.write("ab", "eu", 100);
  us_.write("a", "us", 200);
  asia_.write("b", "asia", 200);
  asia_.import_from(us_);
  EXPECT_EQ(conflicts_in_asia(), (Contents{{"a", "eu"}, {"b", "eu"}}));
  EXPECT_EQ(conflicts_in_asia({.until = base::Timestamp(300)}), (Contents{{"b", "eu"}}));
}

TEST_P(LinkConflicts, AnImportThatWasCompactedCountsIfItCameBeforeTheLocalWrite) {
  eu_.write("a", "eu", 100);
  asia_.import_from(eu_);
  asia_.write("a", "asia", 200);
  asia_.log.erase(asia_.log.begin());
  const base::Offset end = eu_.end();
  EXPECT_EQ(conflicts_in_asia({.peer_end = end, .imported_at = base::Offset(0)}), Contents());
  EXPECT_EQ(conflicts_in_asia({.peer_end = end, .imported_at = base::Offset(2)}).size(), 1U);
}

INSTANTIATE_TEST_SUITE_P(WholeAndNarrowed, LinkConflicts, ::testing::Bool());

TEST(LinkVersions, TablesConvergeInAnyOrderOfImports) {
  base::Rng rng(1);
  for (int world = 0; world < 20; ++world) {
    std::array<TableReplica, 3> all{
        {{origin_id("a", {})}, {origin_id("b", {})}, {origin_id("c", {})}}};
    for (int step = 0; step < 20; ++step) {
      TableReplica& one = all.at(rng.below(3));
      one.write(std::string_view("abcdefgh").substr(rng.below(8), 2), std::to_string(step),
                static_cast<std::int64_t>(1 + rng.below(10)));
      const TableReplica& other = all.at(rng.below(3));
      if (&other != &one && rng.chance(1, 2)) one.import_from(other, rng.chance(1, 2));
    }
    for (std::size_t i = 0; i < 4; ++i) all.at((i + 1) % 3).import_from(all.at(i % 3));
    EXPECT_EQ(contents_of(all[0].log), contents_of(all[1].log));
    EXPECT_EQ(contents_of(all[1].log), contents_of(all[2].log));
  }
}

TEST(LinkBatches, AnOriginKeepsAnOffsetBeyondTheSequences) {
  const record::Origin origin{origin_id("eu", {}), base::Offset((std::int64_t{1} << 45) + 5)};
  const auto imported = viewed(as_import(keyed_batch("a", "", {}).stored(), origin, {}));
  EXPECT_EQ(origin_of(imported.header(), {}).end, origin.end);
  EXPECT_EQ(origin_of(imported.header(), {}).id, origin.id);
}

TEST(LinkBatches, APartAtTheEndIsLeftOutAndDamageIsRefused) {
  const auto second = keyed_batch("b", "", {.base_offset = base::Offset(1)});
  const std::string bytes =
      std::string(keyed_batch("a", "", {}).bytes().text()) + std::string(second.bytes().text());
  const auto parsed = [](const std::string& text) {
    base::ByteChain chain;
    chain.append(base::SharedBytes::copy_of(base::as_bytes(text)));
    const auto batches = whole_batches(chain);
    return batches ? std::to_string(batches->size()) : batches.error();
  };
  EXPECT_EQ(parsed(bytes), "2");
  EXPECT_EQ(parsed(bytes.substr(0, bytes.size() - 1)), "1");
  EXPECT_TRUE(parsed(bytes.substr(0, bytes.size() - 1) + "x").contains("checksum at offset 1"));
  EXPECT_TRUE(parsed(bytes + bytes).contains("out of order"));
}

TEST(LinkBatches, OnlyCommittedOnesAreMerged) {
  const base::ProducerId producer(4);
  const auto written = [&](std::string_view key, std::int64_t offset) {
    return keyed_batch(key, "",
                       {.base_offset = base::Offset(offset),
                        .producer_id = producer,
                        .producer_epoch = base::ProducerEpoch(0),
                        .base_sequence = base::Sequence(0),
                        .transactional = true});
  };
  record::StoredBatch marker = record::end_txn_batch({.committed = false, .producer_id = producer});
  marker.header.base_offset = base::Offset(1);
  Batches batches{written("a", 0), viewed(marker), written("b", 2)};
  keep_committed(batches, {{producer, base::Offset(0)}});
  EXPECT_EQ(contents_of(batches), (Contents{{"b", ""}}));
}

}  // namespace
}  // namespace moldau::links
