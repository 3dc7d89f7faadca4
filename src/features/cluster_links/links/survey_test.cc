// A link's list of its source's topics follows the source, and visits are repeated when needed.
#include "links/survey.h"

#include <chrono>

#include <gtest/gtest.h>

namespace moldau::links {
namespace {

using namespace std::chrono_literals;

std::vector<Surveyed> surveyed_topics(int count) {
  std::vector<Surveyed> topics(static_cast<std::size_t>(count));
  for (Surveyed& topic : topics) topic.name = base::TopicName("t" + std::to_string(count--));
  return topics;
}

// Yields how many topics were sent.
std::size_t bring_up_to_date(Survey& survey, const std::vector<Surveyed>& topics) {
  wire::VisitSourceResponse response;
  response.parts = changed_parts(topics, survey.digests());
  std::size_t sent = 0;
  for (const auto& part : response.parts) sent += part.topics.size();
  survey.take(std::move(response));
  EXPECT_EQ(survey.topics().size(), topics.size());
  for (const Surveyed& topic : topics) EXPECT_TRUE(survey.topics().at(topic.name) == topic);
  return sent;
}

TEST(Survey, OnlyThePartsThatHaveChangedAreSent) {
  Survey survey;
  std::vector<Surveyed> topics = surveyed_topics(1000);
  EXPECT_EQ(bring_up_to_date(survey, topics), 1000U);
  EXPECT_EQ(bring_up_to_date(survey, topics), 0U);
  topics[7].stamp = 1;
  topics[8].settings.push_back({.name = "retention.ms", .value = "5"});
  topics.pop_back();
  EXPECT_LT(bring_up_to_date(survey, topics), 150U);
  EXPECT_EQ(bring_up_to_date(survey, {}), 0U);
}

TEST(Survey, OwnSettingsLieOverTheDefaults) {
  wire::VisitSourceResponse response;
  response.defaults = {{.name = "retention.ms", .value = "1"},
                       {.name = "cleanup.policy", .value = "delete"}};
  Survey survey;
  survey.take(response);
  Surveyed topic;
  topic.settings = {{.name = "retention.ms", .value = "2"}, {.name = "of.tomorrow", .value = "3"}};
  EXPECT_EQ(survey.settings_of(topic),
            (config::Values{{"cleanup.policy", "delete"}, {"retention.ms", "2"}}));
}

TEST(Survey, AStampCoversSettingsAndTermsButNoEnds) {
  VisitResponse answer;
  const std::int64_t plain = stamp_of(answer, "");
  EXPECT_NE(stamp_of(answer, "alters"), plain);
  answer.ends = {base::Offset(4)};
  EXPECT_EQ(stamp_of(answer, ""), plain);
  answer.settings.push_back({.name = "moldau.residency", .value = "eu"});
  EXPECT_NE(stamp_of(answer, ""), plain);
}

bool is_recalled(const VisitMemory::Question& question, const VisitResponse& answer,
                 base::Duration later = 1s) {
  VisitMemory memory;
  memory.keep(question, answer, base::Instant());
  return memory.recall(question, base::Instant() + later).has_value();
}

TEST(VisitMemory, KeepsOnlyWhatARepeatedVisitWouldTellAgain) {
  VisitMemory::Question question{.stamp = 3};
  VisitResponse answer;
  EXPECT_FALSE(is_recalled(question, answer)) << "the response has no stamp";
  answer.stamp = 5;
  EXPECT_FALSE(is_recalled(question, answer)) << "the visit has changed the topic";
  answer.stamp = 3;
  EXPECT_TRUE(is_recalled(question, answer, 1min));
  question.asked.fence = 2;
  EXPECT_FALSE(is_recalled(question, answer)) << "a switchover waits for the ends";
  question.asked.fence = -2;
  question.table.emplace();
  EXPECT_FALSE(is_recalled(question, answer)) << "a table has not heard of the ends";
  answer.ends = {base::Offset(4)};
  EXPECT_TRUE(is_recalled(question, answer));
  answer.error_code = wire::ErrorCode::kRequestTimedOut;
  EXPECT_FALSE(is_recalled(question, answer));
  answer.error_code = wire::ErrorCode::kPolicyViolation;
  EXPECT_TRUE(is_recalled(question, answer));
  EXPECT_FALSE(is_recalled(question, answer, 1min));
}

TEST(VisitMemory, AnotherQuestionOrStampIsAskedAndEndsAreNeverRepeated) {
  const VisitMemory::Question question{.stamp = 3};
  VisitMemory memory;
  memory.keep(question, {.ends = {base::Offset(4)}, .stamp = 3}, {});
  EXPECT_EQ(memory.recall(question, {}), std::optional(VisitResponse{.stamp = 3}));
  EXPECT_FALSE(memory.recall({.stamp = 5}, {}));
  EXPECT_FALSE(memory.recall({.asked = {.copies = true}, .stamp = 3}, {}));
  EXPECT_FALSE(memory.recall({.stamp = 3, .table = config::Values()}, {}));
}

}  // namespace
}  // namespace moldau::links
