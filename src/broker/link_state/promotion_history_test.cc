#include "link_state/promotion_history.h"

#include <algorithm>
#include <array>

#include <gtest/gtest.h>

#include "base/rng.h"
#include "config/lineage_settings.h"
#include "link_state/topic_state.h"

namespace moldau::links {
namespace {

using Outcome = Verdict::Action;

Term term_from(std::string id, std::int64_t began, const std::vector<std::int64_t>& starts) {
  Term term{.id = std::move(id), .began = base::Timestamp(began)};
  for (const std::int64_t start : starts) term.starts.emplace_back(start);
  return term;
}

// Without `whole`, as releases up to 0.21.0 may have stored it: the last two terms only.
config::Values stored_lineage(const PromotionHistory& lineage, const config::Values& settings,
                              bool whole) {
  TopicState state = read_state(settings);
  const std::optional<PromotionHistory> before = state.history.lineage;
  lineage.store(state);
  if (!whole) state.history.lineage = before;
  return settings_of(state);
}

std::string boundary_between(const PromotionHistory& own, const PromotionHistory& other) {
  const Verdict verdict = verdict_on(own, other);
  EXPECT_EQ(verdict.action, Outcome::kFailBack);
  return verdict.boundary ? config::offsets_text(*verdict.boundary).value_or("") : "unknown";
}

const PromotionHistory kFirst(Term{.id = "a"});

// Guards: one-writer
TEST(PromotionHistory, AWriterThatMissedTermsKeepsOnlyWhatAllOfThemKept) {
  const PromotionHistory third =
      kFirst.followed_by(term_from("b", 1, {10, 10})).followed_by(term_from("c", 2, {7, 30, 5}));
  EXPECT_EQ(boundary_between(kFirst, third), "7,10,0");
  EXPECT_EQ(verdict_on(third, kFirst).action, Outcome::kStandBy);
  EXPECT_EQ(verdict_on(third, third).action, Outcome::kCopy);
  EXPECT_EQ(verdict_on(third, PromotionHistory(Term{.id = "fork"})).action, Outcome::kRefuse);
}

TEST(PromotionHistory, OfTwoFailoversTheLaterWinsAndWithoutTimesNeither) {
  const PromotionHistory early = kFirst.followed_by(term_from("z", 5, {10}));
  const PromotionHistory late = kFirst.followed_by(term_from("b", 6, {12}));
  EXPECT_EQ(boundary_between(early, late), "10");
  EXPECT_EQ(verdict_on(late, early).action, Outcome::kStandBy);
  const auto as_of_old = [](const PromotionHistory& lineage) {
    return PromotionHistory::of({}, read_state(stored_lineage(lineage, {}, false)), "");
  };
  const Verdict verdict = verdict_on(as_of_old(early), as_of_old(late));
  EXPECT_EQ(verdict.action, Outcome::kRefuse);
  EXPECT_TRUE(verdict.rivals);
}

TEST(PromotionHistory, GoesOnFromWhatAnOlderReleaseHasStored) {
  const PromotionHistory second = kFirst.followed_by(term_from("b", 1, {10}));
  const PromotionHistory third = second.followed_by(term_from("c", 2, {20}));
  config::Values settings = stored_lineage(third, stored_lineage(second, {}, true), false);
  EXPECT_EQ(boundary_between(kFirst, PromotionHistory::of({}, read_state(settings), "")), "10");
  settings.erase(std::string(config::kLineageTermsKey));
  EXPECT_EQ(boundary_between(second, PromotionHistory::of({}, read_state(settings), "")), "20");
  EXPECT_EQ(verdict_on(kFirst, PromotionHistory::of({}, read_state(settings), "")).action,
            Outcome::kRefuse);
  settings.emplace(config::kLinkStateKey, "closing");
  EXPECT_EQ(boundary_between(second, PromotionHistory::of({}, read_state(settings), "")),
            "unknown");
}

TEST(PromotionHistory, AtItsLimitsStillFindsEveryFormerWriterAndInventsNoBoundary) {
  for (const std::size_t partitions : {1U, 2'000U}) {
    std::vector<PromotionHistory> history{kFirst};
    for (std::int64_t i = 1; i < 120; ++i) {
      history.push_back(history.back().followed_by(
          term_from(std::to_string(i), 0, std::vector<std::int64_t>(partitions, 1000 + i))));
    }
    const PromotionHistory& newest = history.back();
    EXPECT_EQ(PromotionHistory::parse(newest.text()), newest);
    std::size_t known = 0;
    for (std::size_t i = 0; i + 1 < history.size(); ++i) {
      const std::string boundary = boundary_between(history[i], newest);
      if (boundary == "unknown") continue;
      EXPECT_TRUE(boundary.starts_with(std::to_string(1001 + i))) << i;
      ++known;
    }
    EXPECT_EQ(known, partitions == 1 ? kLineageTermsMax - 2 : 3);
  }
}

TEST(PromotionHistory, TextsThatAreNotItsOwnAreNotRead) {
  for (const char* text : {"", "1", "2|a;;0;", "1|;;0;", "1|a;;-1;", "1|a;;0;x", "1|a;;0;1;2",
                           "1|a;;0;|a;;1;1", "1|a b;;0;", "1|a;;9223372036854775807;"}) {
    EXPECT_FALSE(PromotionHistory::parse(text).has_value()) << text;
  }
}

// A cluster's topic of one partition, whose records are numbers that occur once.
struct ModelTopic {
  config::Values settings;
  bool writes = false;
  std::vector<int> log;

  [[nodiscard]] PromotionHistory lineage() const {
    return PromotionHistory::of({}, read_state(settings), "");
  }
  [[nodiscard]] std::size_t shared_with(const ModelTopic& other) const {
    return static_cast<std::size_t>(std::ranges::mismatch(log, other.log).in1 - log.begin());
  }

  void meet(const ModelTopic& source, std::size_t fetched) {
    const Verdict verdict = verdict_on(lineage(), source.lineage());
    const Outcome back = verdict_on(source.lineage(), lineage()).action;
    EXPECT_NE(verdict.action, Outcome::kRefuse);
    EXPECT_EQ(verdict.action == Outcome::kStandBy, back == Outcome::kFailBack);
    EXPECT_EQ(verdict.action == Outcome::kCopy, back == Outcome::kCopy);
    if (verdict.action == Outcome::kStandBy) return;
    if (verdict.action == Outcome::kFailBack) {
      const base::Offset boundary = verdict.boundary.value_or(Offsets()).at(0);
      log.resize(std::min(log.size(), static_cast<std::size_t>(boundary.value())));
      settings = stored_lineage(source.lineage().completed_by(lineage()), settings, true);
      writes = false;
    }
    EXPECT_EQ(shared_with(source), std::min(log.size(), source.log.size()));
    for (; !writes && fetched > 0 && log.size() < source.log.size(); --fetched) {
      log.push_back(source.log[log.size()]);
    }
  }
};

TEST(PromotionHistory, ThreeClustersEndWithOneWriterAndOneLogWhateverTheirHistory) {
  int rivalries = 0;
  for (std::uint64_t seed = 1; seed <= 400 && !HasFailure(); ++seed) {
    SCOPED_TRACE(testing::Message() << "seed=" << seed);
    base::Rng rng(seed);
    std::array<ModelTopic, 3> topics{ModelTopic{.writes = true}};
    for (int step = 0; step < 40; ++step) {
      ModelTopic& one = topics.at(rng.below(3));
      const ModelTopic& other = topics.at(rng.below(3));
      if (rng.below(2) == 0) {
        rivalries += verdict_on(one.lineage(), other.lineage()).rivals ? 1 : 0;
        one.meet(other, rng.below(3));
      } else if (one.writes) {
        one.log.push_back(step);
      } else {
        // Clocks are anywhere, and sometimes the same.
        const Term next = term_from(std::to_string(step), static_cast<std::int64_t>(rng.below(9)),
                                    {std::ssize(one.log)});
        one.settings = stored_lineage(one.lineage().followed_by(next), one.settings, true);
        one.writes = true;
      }
    }
    for (std::size_t i = 0; i < 18; ++i) topics.at(i % 3).meet(topics.at(i / 3 % 3), 100);
    EXPECT_EQ(std::ranges::count(topics, true, &ModelTopic::writes), 1);
    EXPECT_EQ(topics[0].log, topics[1].log);
    EXPECT_EQ(topics[0].log, topics[2].log);
  }
  EXPECT_GT(rivalries, 400);
}

TEST(RestoredTerm, GivesWayToAnyPromotionAndTiesWithItsLike) {
  const PromotionHistory first(Term{.id = "first"});
  const auto restored = [&](std::uint64_t number, bool takes_over) {
    return first.restored_as(
        {.id = base::Uuid{.msb = 7, .lsb = number}.to_string(), .starts = {base::Offset(5)}},
        takes_over);
  };
  // A promotion that was stored without the full history has no time.
  for (const char* text : {"1|first;;0;|standby/2;;0;8", "1|first;;0;|standby/2;;99;8"}) {
    const PromotionHistory promoted = PromotionHistory::parse(text).value_or(first);
    EXPECT_EQ(verdict_on(restored(1, true), promoted).boundary, Offsets{base::Offset(5)});
    EXPECT_EQ(verdict_on(promoted, restored(1, true)).action, Verdict::Action::kStandBy);
  }
  EXPECT_EQ(verdict_on(first, restored(1, true)).by, Succession::kTakenOver);
  EXPECT_EQ(verdict_on(first, restored(1, false)).by, Succession::kCopied);
  EXPECT_EQ(verdict_on(restored(2, false), restored(1, true)).action, Verdict::Action::kFailBack);
  EXPECT_EQ(verdict_on(restored(2, false), restored(1, false)).action, Verdict::Action::kRefuse);
}

}  // namespace
}  // namespace moldau::links
