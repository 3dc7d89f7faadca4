// What a dead letter has of its record, and which records get none.
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "record/builder.h"
#include "record/reader.h"
#include "share_leader/dead_letters.h"

namespace moldau::broker::share_leader {
namespace {

// For a job at offset 0, and a letter at offset 1.
LetterOrder order_of_two() {
  const std::vector<record::NewHeader> of_job{{"type", base::as_bytes(std::string_view("paid"))},
                                              {"none", std::nullopt}};
  const std::vector<record::NewHeader> of_letter{
      {"__dlq.errors.group", base::as_bytes(std::string_view("other"))}};
  record::BatchBuilder builder(record::BuilderOptions{});
  for (const auto* headers : {&of_job, &of_letter}) {
    EXPECT_TRUE(builder.add({.timestamp = base::Timestamp(1),
                             .key = {},
                             .value = base::as_bytes(std::string_view("job")),
                             .headers = *headers}));
  }
  LetterOrder order{base::GroupId("g"),
                    base::TopicName("t"),
                    base::PartitionIndex(0),
                    {{.offsets = {base::Offset(0), base::Offset(2)}, .count = 1}},
                    {}};
  order.bytes_max = 1 << 20;
  record::CodecContexts contexts;
  builder.finish(contexts).value().append_to(order.source.emplace());
  return order;
}

// Of the first letter, up to the first of its own headers.
std::string copied_by(const LetterOrder& order) {
  record::CodecContexts contexts;
  const auto batch = record::BatchView::parse(build_letters(order).value().bytes).value();
  auto reader = record::RecordReader::open(batch, contexts).value();
  record::RecordView letter;
  EXPECT_TRUE(reader.next(letter).value());
  std::string text(base::as_text(letter.value.value_or(base::Bytes())));
  for (const record::HeaderView& header : letter.headers()) {
    if (header.key == "__dlq.errors.topic") break;
    text += " " + std::string(header.key);
    if (header.value) text += "=" + std::string(base::as_text(*header.value));
  }
  return text;
}

TEST(BuildLetters, OnlyACopyHasTheValueAndTheHeaders) {
  LetterOrder order = order_of_two();
  EXPECT_EQ(copied_by(order), "");
  order.copies = true;
  EXPECT_EQ(copied_by(order), "job type=paid none");
  order.attempt.without_copy = base::Offset(0);
  EXPECT_EQ(copied_by(order), "");
}

TEST(BuildLetters, ALetterMakesNoFurtherOneUntilItIsWrittenToAQueueAgain) {
  LetterOrder order = order_of_two();
  EXPECT_EQ(build_letters(order).value().count, 2);
  order.from_letter_topic = true;
  const LetterBatch batch = build_letters(order).value();
  EXPECT_EQ(batch.count, 1);
  EXPECT_EQ(batch.letters.at(0).offsets, order.letters[0].offsets) << "both are archived";
}

}  // namespace
}  // namespace moldau::broker::share_leader
