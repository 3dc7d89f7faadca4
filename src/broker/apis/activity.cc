// The form in which wishes and activity travel.
#include "apis/activity.h"

#include <algorithm>
#include <array>
#include <initializer_list>
#include <string>
#include <string_view>

#include "base/base64.h"
#include "base/bytes.h"
#include "base/number_text.h"
#include "wire/admin_tags.h"

namespace moldau::broker {
namespace {

// A line is its kind, two names or dashes, and numbers. Names are in base64, behind a colon: a
// group's may be empty, or hold any byte.
class ActivityLine {
 public:
  explicit ActivityLine(std::string_view text) {
    for (std::string_view& word : words_) {
      word = text.substr(0, text.find(' '));
      text.remove_prefix(std::min(text.size(), word.size() + 1));
    }
  }
  [[nodiscard]] std::string_view kind() const { return words_[0]; }
  [[nodiscard]] std::string name(std::size_t index) const {
    const std::string_view word = words_.at(1 + index);
    return word.starts_with(':') ? base::from_base64(word.substr(1)).value_or("") : "";
  }
  [[nodiscard]] std::int64_t number(std::size_t index) const {
    const std::int64_t value = base::leading_integer(words_.at(3 + index)).value_or(0);
    // Readers add them up, and multiply them by a thousand.
    constexpr std::int64_t kLargest = std::int64_t{1} << 48;
    return std::clamp<std::int64_t>(value, -1, kLargest);
  }
  [[nodiscard]] Flow flow() const { return {number(0), number(1), number(2), number(3)}; }

 private:
  std::array<std::string_view, 10> words_;
};

void add_activity_line(std::string& out, std::string_view kind,
                       std::initializer_list<std::string_view> names = {},
                       std::initializer_list<std::int64_t> numbers = {}) {
  out += kind;
  for (const std::string_view name : names) out += " :" + base::to_base64(name);
  for (std::size_t i = names.size(); i < 2; ++i) out += " -";
  for (const std::int64_t number : numbers) out += " " + std::to_string(number);
  out += '\n';
}

// False without the field.
template <class Take>
bool read_activity_lines(const wire::UnknownTags& tags, const Take& take) {
  const auto found = std::ranges::find(tags, wire::kActivityTag, &wire::UnknownTag::tag);
  if (found == tags.end()) return false;
  for (std::string_view text = base::as_text(found->bytes.span()); !text.empty();) {
    const std::string_view line = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(text.size(), line.size() + 1));
    take(ActivityLine(line));
  }
  return true;
}

}  // namespace

void ActivityLag::add(const ActivityLag& other) {
  records += other.records;
  lost += other.lost;
  if (other.age_ms != 0 && (age_ms == 0 || other.age_ms > age_ms)) age_ms = other.age_ms;
}

wire::UnknownTag ActivityWish::to_tag() const {
  std::string text;
  if (load) add_activity_line(text, "load");
  if (topics) add_activity_line(text, "topics");
  if (group) add_activity_line(text, "group", {group->view()});
  return {.tag = wire::kActivityTag, .bytes = base::SharedBytes::copy_of(text)};
}

std::optional<ActivityWish> ActivityWish::in(const wire::UnknownTags& tags) {
  ActivityWish wish;
  const bool found = read_activity_lines(tags, [&](const ActivityLine& line) {
    if (line.kind() == "load") wish.load = true;
    if (line.kind() == "topics") wish.topics = true;
    if (line.kind() == "group") wish.group = base::GroupId(line.name(0));
  });
  if (!found) return std::nullopt;
  return wish;
}

wire::UnknownTag Activity::to_tag() const {
  std::string text;
  for (const auto& [at, flow, p50, p99] : load) {
    add_activity_line(
        text, "load", {},
        {flow.millis, flow.bytes_in, flow.bytes_out, flow.records_in, at.value(), p50, p99});
  }
  if (backup_age_ms) add_activity_line(text, "backup", {}, {*backup_age_ms});
  if (has_flows) add_activity_line(text, "flows");
  for (const auto& [topic, flow] : flows) {
    add_activity_line(text, "flow", {topic.view()},
                      {flow.millis, flow.bytes_in, flow.bytes_out, flow.records_in});
  }
  for (const auto& [topic, partition, stored, uncopied] : tiered) {
    add_activity_line(text, "tiered", {topic.view()}, {partition, stored, uncopied});
  }
  for (const base::TopicName& topic : unstable) add_activity_line(text, "unstable", {topic.view()});
  for (const ActivityLag& lag : lags) {
    add_activity_line(text, "lag", {lag.group.view(), lag.topic.view()},
                      {lag.records, lag.age_ms, lag.lost, lag.partition.value(),
                       lag.committed.value(), lag.end.value()});
  }
  for (const LagSample& sample : lag_history) {
    add_activity_line(text, "lagged", {}, {sample.at.value(), sample.records, sample.age_ms});
  }
  return {.tag = wire::kActivityTag, .bytes = base::SharedBytes::copy_of(text)};
}

Activity Activity::in(const wire::UnknownTags& tags) {
  Activity activity;
  read_activity_lines(tags, [&](const ActivityLine& line) {
    const std::string_view kind = line.kind();
    if (kind == "load") {
      activity.load.push_back(
          {base::Timestamp(line.number(4)), line.flow(), line.number(5), line.number(6)});
    } else if (kind == "backup") {
      activity.backup_age_ms = line.number(0);
    } else if (kind == "flows") {
      activity.has_flows = true;
    } else if (kind == "flow") {
      activity.flows.push_back({base::TopicName(line.name(0)), line.flow()});
    } else if (kind == "tiered") {
      activity.tiered.push_back(
          {base::TopicName(line.name(0)), line.number(0), line.number(1), line.number(2)});
    } else if (kind == "unstable") {
      activity.unstable.emplace_back(line.name(0));
    } else if (kind == "lag") {
      const std::int64_t partition = std::min<std::int64_t>(line.number(3), INT32_MAX);
      activity.lags.push_back({base::GroupId(line.name(0)), base::TopicName(line.name(1)),
                               line.number(0), line.number(1), line.number(2),
                               base::PartitionIndex(static_cast<std::int32_t>(partition)),
                               base::Offset(line.number(4)), base::Offset(line.number(5))});
    } else if (kind == "lagged") {
      activity.lag_history.push_back(
          {base::Timestamp(line.number(0)), line.number(1), line.number(2)});
    }
  });
  return activity;
}

}  // namespace moldau::broker
