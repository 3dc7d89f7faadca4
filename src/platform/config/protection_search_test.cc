// Visits every state that changes, requests and days can lead to, under the real rules and clamps.
// The search follows one record, and keeps its own account of what was promised for it.
#include <algorithm>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "config/layers.h"
#include "config/link_settings.h"
#include "config/protection_rules.h"
#include "config/tier_settings.h"

namespace moldau::config {
namespace {

constexpr std::int64_t kDayMs = 86'400'000;
constexpr int kFirstDay = 10;
constexpr int kLastDay = 15;
constexpr int kNoEnd = 1000;

std::string days_text(int days) { return std::to_string(days * kDayMs); }

// One request. Nothing as a value deletes the key.
struct Alteration {
  std::vector<std::pair<std::string_view, std::optional<std::string>>> settings;
  std::optional<ListEdit> edit = std::nullopt;

  [[nodiscard]] Values applied_to(Values values) const {
    for (const auto& [key, value] : settings) {
      const std::string name(key);
      if (!value) values.erase(name);
      if (value) values[name] = edit ? edit_list(text_at(values, key), *value, *edit) : *value;
    }
    return values;
  }
  [[nodiscard]] std::string text() const {
    std::string text = !edit ? "set" : edit == ListEdit::kAppend ? "append" : "subtract";
    for (const auto& [key, value] : settings)
      text += " " + std::string(key) + "=" + value.value_or("(none)");
    return text;
  }
};

struct Alphabet {
  Values first;
  std::vector<Alteration> alterations;
  // How many days the bounds of the controller's time lie before and after the true day.
  std::vector<std::pair<int, int>> doubts;
};

Alphabet holds_and_storage() {
  return {{{"remote.storage.enable", "true"}, {"retention.ms", "1"}},
          {{{{kHoldsKey, "a"}}, ListEdit::kAppend},
           {{{kHoldsKey, "b"}}, ListEdit::kAppend},
           {{{kHoldsKey, "a"}}, ListEdit::kSubtract},
           {{{kHoldsKey, "b"}}, ListEdit::kSubtract},
           {{{kHoldsKey, "a"}}},
           {{{kHoldsKey, ""}}},
           {{{kHoldsKey, std::nullopt}}},
           {{{kMinRetentionKey, std::nullopt}}},
           {{{kMinRetentionKey, "0"}}},
           {{{kMinRetentionKey, days_text(2)}}},
           {{{"retention.ms", "1"}, {"retention.bytes", std::nullopt}}},
           {{{"retention.ms", "-1"}, {"retention.bytes", "1"}}},
           {{{"cleanup.policy", "compact,delete"}}},
           {{{"cleanup.policy", std::nullopt}}},
           {{{"remote.storage.enable", std::nullopt}}},
           {{{"remote.storage.enable", std::nullopt}, {kMinRetentionKey, std::nullopt}}},
           {{{"remote.storage.enable", std::nullopt}, {kHoldsKey, "a"}}}},
          {{0, 0}}};
}

Alphabet locks_and_clocks() {
  Alphabet all{{{"retention.ms", "1"}}, {}, {{0, 0}, {1, 0}, {0, 1}}};
  using Texts = std::vector<std::optional<std::string>>;
  const Texts minimums{std::nullopt, days_text(2), days_text(3)};
  const Texts locks{std::nullopt, "false", "true", days_text(11), days_text(13), days_text(14)};
  for (const auto& lock : locks) all.alterations.push_back({{{kRetentionLockKey, lock}}});
  for (const auto& minimum : minimums) {
    all.alterations.push_back({{{kMinRetentionKey, minimum}}});
    for (const auto& lock : locks)
      all.alterations.push_back({{{kMinRetentionKey, minimum}, {kRetentionLockKey, lock}}});
  }
  all.alterations.push_back({{{kTimestampTypeKey, "LogAppendTime"}, {kBackdatingKey, {}}}});
  for (const auto& limit : Texts{std::nullopt, days_text(1), days_text(2)})
    all.alterations.push_back({{{kTimestampTypeKey, {}}, {kBackdatingKey, limit}}});
  return all;
}

// Times are days.
struct World {
  std::size_t settings = 0;
  int today = kFirstDay;
  int holds = 0;  // a bit for each that was placed and not released
  // Of the record; 0 before it is written.
  int written = 0;
  int stamped = 0;
  bool written_locked = false;
  int owed_until = 0;  // a lock has promised that

  friend auto operator<=>(const World&, const World&) = default;
};

// The search reads the settings by itself, so that it does not share a mistake of protection_of().
struct Facts {
  explicit Facts(Values stored, std::span<const ProtectionClamp> clamps)
      : values(std::move(stored)), asked(resolve_topic({}, values)), used(protect(asked, clamps)) {
    const auto days_at = [this](std::string_view key) {
      return static_cast<int>(std::stoll(std::string(text_at(values, key))) / kDayMs);
    };
    if (values.contains(kMinRetentionKey)) minimum = days_at(kMinRetentionKey);
    const std::string_view lock = text_at(values, kRetentionLockKey);
    if (!lock.empty() && lock != "false")
      lock_end = lock == "true" ? kNoEnd : days_at(kRetentionLockKey);
    for (const char name : text_at(values, kHoldsKey)) holds |= name == ',' ? 0 : 1 << (name - 'a');
  }

  Values values;
  TopicConfig asked;
  TopicConfig used;
  int minimum = -1;
  int lock_end = 0;
  int holds = 0;
};

class ProtectionSearch {
 public:
  ProtectionSearch(Alphabet alphabet, std::span<const ProtectionRule> rules,
                   std::span<const ProtectionClamp> clamps)
      : alphabet_(std::move(alphabet)), rules_(rules), clamps_(clamps) {}

  // Returns the first broken promise with the steps that lead to it; empty without one.
  std::string run() {
    reach({.settings = id_of(alphabet_.first)}, "");
    for (; !queue_.empty() && broken_.empty(); queue_.pop_front()) {
      here_ = queue_.front();
      clean_up();
      remove(ProtectedRequest::Kind::kDelete, "deletion");
      remove(ProtectedRequest::Kind::kTrim, "trim");
      for (const auto& [next, alteration] : accepted()) alter(next, *alteration);
      write();
      World tomorrow = here_;
      if (++tomorrow.today <= kLastDay) reach(tomorrow, "a day passes");
    }
    return broken_;
  }

  [[nodiscard]] std::size_t states() const { return steps_.size(); }
  std::size_t locked_records_expired = 0;

 private:
  using Accepted = std::vector<std::pair<std::size_t, const Alteration*>>;

  const Facts& facts() const { return facts_[here_.settings]; }

  std::size_t id_of(const Values& values) {
    const auto [at, is_new] = ids_.try_emplace(values, facts_.size());
    if (is_new) facts_.emplace_back(values, clamps_);
    return at->second;
  }

  void reach(World next, std::string step) {
    const Facts& has = facts_[next.settings];
    // A producer may date a record back by a day.
    if (next.written_locked && has.lock_end == kNoEnd)
      next.owed_until = std::max(next.owed_until, next.written + has.minimum - 1);
    if (steps_.try_emplace(next, here_, std::move(step)).second) queue_.push_back(next);
  }

  void fail(const std::string& what) {
    if (!broken_.empty()) return;
    broken_ = what;
    for (World at = here_; !steps_.at(at).second.empty(); at = steps_.at(at).first)
      broken_ += "\n  after: " + steps_.at(at).second;
  }

  [[nodiscard]] bool is_owed() const {
    return here_.written > 0 && (here_.holds != 0 || here_.today < here_.owed_until ||
                                 here_.today - here_.stamped < facts().minimum);
  }

  // What brokers do by themselves. The log is always too large, and the key has a later record.
  void clean_up() {
    const auto removes = [this](const TopicConfig& topic) {
      const base::Milliseconds64 age((here_.today - here_.stamped) * kDayMs + 2);
      const bool is_old = topic.retention_time.count() >= 0 && age > topic.retention_time;
      return (topic.cleanup_delete && (is_old || topic.retention_bytes >= 0)) ||
             (topic.cleanup_compact && age >= topic.min_compaction_lag);
    };
    const Facts& has = facts();
    if (has.holds == 0 && has.minimum <= 0 && has.used != has.asked) fail("a needless clamp");
    if (has.asked.remote_storage && !has.asked.cleanup_compact &&
        (local_time_of(has.used) != local_time_of(has.asked) ||
         local_bytes_of(has.used) != local_bytes_of(has.asked))) {
      fail("tiered segments stay on the disks");
    }
    if (here_.written == 0) return;
    if (removes(has.used) && is_owed()) fail("retention or compaction removes the record");
    if (has.asked.retention_time.count() >= 0 && !is_owed() && !removes(has.used))
      fail("the record does not expire");
    if (removes(has.used) && here_.today < has.lock_end) ++locked_records_expired;
  }

  void remove(ProtectedRequest::Kind kind, const std::string& what) {
    const Facts& has = facts();
    const bool refused =
        check_protection({.kind = kind, .topic = "t", .before = has.values, .after = has.values},
                         rules_)
            .has_value();
    const bool is_protected =
        here_.holds != 0 || has.minimum >= 0 || here_.today < has.lock_end || is_owed();
    if (refused != is_protected) fail(what + (refused ? " is refused" : " removes the record"));
  }

  const Accepted& accepted() {
    const auto [at, is_new] = accepted_.try_emplace({here_.settings, here_.today});
    if (!is_new) return at->second;
    for (const Alteration& alteration : alphabet_.alterations) {
      const Values after = alteration.applied_to(facts().values);
      const auto passes = [&](const std::pair<int, int>& doubt) {
        return !check_protection({.kind = ProtectedRequest::Kind::kConfigure,
                                  .topic = "t",
                                  .before = facts().values,
                                  .after = after,
                                  .releases = alteration.edit == ListEdit::kSubtract,
                                  .earliest = base::Timestamp((here_.today - doubt.first) * kDayMs),
                                  .latest = base::Timestamp((here_.today + doubt.second) * kDayMs)},
                                 rules_);
      };
      if (std::ranges::any_of(alphabet_.doubts, passes)) {
        at->second.emplace_back(id_of(after), &alteration);
      } else if (leaves_protection_alone(alteration, facts_[id_of(after)])) {
        fail(alteration.text() + " is refused");
      }
    }
    return at->second;
  }

  // So the rules leave a way out: a release, a notice, and anything once the lock has ended.
  [[nodiscard]] bool leaves_protection_alone(const Alteration& alteration,
                                             const Facts& next) const {
    const Facts& has = facts();
    if (has.asked.remote_storage && !next.asked.remote_storage) return false;
    if (alteration.edit) return true;
    if ((has.holds & ~next.holds) != 0) return false;
    if (here_.today >= has.lock_end && next.lock_end == 0) return true;
    return here_.today < has.lock_end && alteration.settings.size() == 1 &&
           alteration.settings[0].first == kRetentionLockKey &&
           next.lock_end >= here_.today + has.minimum;
  }

  void alter(std::size_t settings, const Alteration& alteration) {
    const Facts& has = facts_[settings];
    World next = here_;
    next.settings = settings;
    next.holds = alteration.edit == ListEdit::kSubtract ? has.holds : here_.holds | has.holds;
    if (facts().asked.remote_storage && !has.asked.remote_storage) {
      if (here_.written > 0 && (next.holds != 0 || facts().minimum >= 0 || is_owed()))
        fail(alteration.text() + " deletes the record in the store");
      if (here_.written > 0) return;
    }
    reach(next, alteration.text());
  }

  void write() {
    if (here_.written > 0) return;
    const TopicConfig& topic = facts().used;
    for (const int behind : {0, 1, 2, 5}) {
      const bool stamps = topic.timestamp_type == TimestampType::kLogAppendTime;
      if (!stamps && behind * kDayMs > topic.timestamp_before_max.count()) continue;
      World next = here_;
      next.written = here_.today;
      next.stamped = stamps ? here_.today : here_.today - behind;
      next.written_locked = facts().lock_end == kNoEnd;
      reach(next, "a producer that is " + std::to_string(behind) + " days behind writes");
    }
  }

  Alphabet alphabet_;
  std::span<const ProtectionRule> rules_;
  std::span<const ProtectionClamp> clamps_;
  std::map<Values, std::size_t> ids_;
  std::deque<Facts> facts_;
  std::map<std::pair<std::size_t, int>, Accepted> accepted_;
  std::map<World, std::pair<World, std::string>> steps_;  // from where, and how
  std::deque<World> queue_;
  World here_;
  std::string broken_;
};

std::string first_broken_promise(std::span<const ProtectionRule> rules,
                                 std::span<const ProtectionClamp> clamps) {
  const std::string broken = ProtectionSearch(holds_and_storage(), rules, clamps).run();
  return broken.empty() ? ProtectionSearch(locks_and_clocks(), rules, clamps).run() : broken;
}

template <class Row>
std::vector<Row> without_row(std::span<const Row> table, std::size_t row) {
  std::vector<Row> rest(table.begin(), table.end());
  rest.erase(rest.begin() + static_cast<std::ptrdiff_t>(row));
  return rest;
}

// Guards: protected
TEST(ProtectionSearch, NoChangeOfHoldsOrStorageRemovesAProtectedRecord) {
  ProtectionSearch search(holds_and_storage(), protection_rules(), protection_clamps());
  EXPECT_EQ(search.run(), "");
  EXPECT_GT(search.states(), 1'000U);
  RecordProperty("states", std::to_string(search.states()));
}

TEST(ProtectionSearch, NoChangeOfALockOrAClockRemovesAProtectedRecord) {
  ProtectionSearch search(locks_and_clocks(), protection_rules(), protection_clamps());
  EXPECT_EQ(search.run(), "");
  EXPECT_GT(search.states(), 1'000U);
  EXPECT_GT(search.locked_records_expired, 0U);
  RecordProperty("states", std::to_string(search.states()));
}

TEST(ProtectionSearch, FailsWithoutAnyOneRule) {
  for (std::size_t row = 0; row < protection_rules().size(); ++row) {
    EXPECT_NE(first_broken_promise(without_row(protection_rules(), row), protection_clamps()), "")
        << "rule " << row;
  }
}

TEST(ProtectionSearch, FailsWithoutAnyOneClamp) {
  for (std::size_t row = 0; row < protection_clamps().size(); ++row) {
    EXPECT_NE(first_broken_promise(protection_rules(), without_row(protection_clamps(), row)), "")
        << "clamp " << row;
  }
}

}  // namespace
}  // namespace moldau::config
