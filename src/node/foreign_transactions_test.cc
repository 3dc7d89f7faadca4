// Transactions that Apache Kafka left open: the node does not start on them, and leaves everything
// as it lies there.
#include "node/foreign_transactions.h"

#include <map>

#include "node/node_test.h"
#include "record/builder.h"
#include "record/placeholder.h"
#include "wire/transaction_log_key.h"
#include "wire/transaction_log_value.h"
#include "wire/writer.h"

namespace moldau::broker {
namespace {

constexpr std::int8_t kOngoing = 1;
constexpr std::int8_t kPrepareCommit = 2;
constexpr std::int8_t kCompleteCommit = 4;

template <class Message>
base::SharedBytes versioned(std::int16_t version, const Message& message) {
  wire::Writer out;
  out.i16(version);
  encode(message, version, out);
  return out.finish()->flatten();
}

class ForeignTransactionsTest : public NodeTest {
 protected:
  struct Step {
    const char* id;
    std::int8_t state;
  };
  struct File {
    std::string content;
    base::Timestamp modified;
    friend bool operator==(const File&, const File&) = default;
  };

  void SetUp() override { format(); }

  // A segment of a partition of __transaction_state, a batch for each step, and its path.
  std::string put(const std::string& file, std::int64_t offset, const std::vector<Step>& steps) {
    base::ByteChain segment;
    record::CodecContexts contexts;
    for (const Step& step : steps) {
      wire::TransactionLogKey key;
      key.transactional_id = base::TransactionalId(step.id);
      wire::TransactionLogValue value;
      value.transaction_status = step.state;
      const base::SharedBytes key_bytes = versioned(0, key);
      const base::SharedBytes value_bytes = versioned(1, value);
      record::BatchBuilder builder({.base_offset = base::Offset(offset++)});
      const auto added = builder.add({.timestamp = base::Timestamp(1),
                                      .key = key_bytes.span(),
                                      .value = value_bytes.span(),
                                      .headers = {}});
      EXPECT_TRUE(added.has_value());
      builder.finish(contexts)->append_to(segment);
    }
    const std::string path = "/data/__transaction_state-" + file;
    EXPECT_TRUE(run(node_.disk().make_directories(path.substr(0, path.rfind('/')))).has_value());
    EXPECT_TRUE(run(rt::write_file_atomically(node_.disk(), path, segment.flatten())).has_value());
    return path;
  }
  std::map<std::string, File> files() {
    std::map<std::string, File> all;
    for (const std::string& path : node_.files("/data")) {
      all[path] = {.content = std::string(run(rt::read_file(node_.disk(), path))->text()),
                   .modified = run(node_.disk().info(path))->modified};
    }
    return all;
  }
};

TEST_F(ForeignTransactionsTest, AreNamedAndNothingIsTouched) {
  put("3/00000000000000000000.log", 0, {{"done", kOngoing}, {"orders", kOngoing}});
  put("3/00000000000000000002.log", 2, {{"done", kPrepareCommit}, {"done", kCompleteCommit}});
  put("17/00000000000000000000.log", 0, {{"bills", kPrepareCommit}});
  const auto before = files();
  world_.run_for(5s);
  expect_refused(
      "data directory /data holds transactions that are not ended, and this version of Moldau does "
      "not serve transactions: bills (PrepareCommit), orders (Ongoing). Nothing was changed. Start "
      "Apache Kafka on it once more");
  EXPECT_TRUE(files() == before);
}

TEST_F(ForeignTransactionsTest, ThoseThatAreEndedAreNoReason) {
  put("3/00000000000000000000.log", 0,
      {{"orders", kOngoing}, {"orders", kPrepareCommit}, {"orders", kCompleteCommit}});
  EXPECT_EQ(start(), "");
}

// A crash leaves a batch that is not whole; and, while compaction puts a new segment in place, that
// one beside some of the old ones.
TEST_F(ForeignTransactionsTest, AreFoundInWhatACrashLeft) {
  const std::string torn =
      put("3/00000000000000000000.log", 0, {{"orders", kOngoing}, {"orders", kCompleteCommit}});
  const auto whole = run(rt::read_file(node_.disk(), torn));
  ASSERT_TRUE(whole.has_value());
  const auto cut = whole->slice(0, whole->size() - 1);
  ASSERT_TRUE(run(rt::write_file_atomically(node_.disk(), torn, cut)).has_value());
  expect_refused("orders (Ongoing)");
  put("3/00000000000000000000.log.swap", 1, {{"orders", kCompleteCommit}});
  EXPECT_EQ(start(), "");
}

// Regression: a node that had taken damage out of such a log did not start any more.
TEST_F(ForeignTransactionsTest, WhatStandsForDamagedRecordsIsNone) {
  const std::string path = put("3/00000000000000000000.log", 0, {{"orders", kCompleteCommit}});
  const auto whole = run(rt::read_file(node_.disk(), path));
  ASSERT_TRUE(whole.has_value());
  const auto placeholder =
      record::placeholder_batch({.from = base::Offset(1), .upto = base::Offset(3)}, 100);
  base::ByteBuffer segment(whole->size() + placeholder.size());
  segment.append(whole->span());
  segment.append(placeholder.span());
  ASSERT_TRUE(run(rt::write_file_atomically(node_.disk(), path, segment.freeze())).has_value());
  EXPECT_EQ(start(), "");
}

TEST_F(ForeignTransactionsTest, WhatCannotBeReadIsNoProof) {
  put("3/00000000000000000000.log", 0, {{"orders", kCompleteCommit}, {"orders", 9}});
  expect_refused(
      "/data/__transaction_state-3: the batch at offset 1 cannot be read: TransactionLogValue: "
      "state 9 is not known");
}

}  // namespace
}  // namespace moldau::broker
