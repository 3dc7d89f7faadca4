#include "link_state/state_texts.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "base/number_text.h"
#include "base/text.h"
#include "config/lineage_settings.h"
#include "config/link_history.h"

namespace moldau::links::texts {
namespace {

// So that no step, sum or difference overflows.
constexpr std::int64_t kCountMax = std::numeric_limits<std::int64_t>::max() / 4;

// Missing ones are empty.
template <std::size_t kCount>
std::array<std::string_view, kCount> first_fields(std::string_view text, char separator = ';') {
  std::array<std::string_view, kCount> fields;
  for (std::string_view& field : fields) {
    field = text.substr(0, text.find(separator));
    text.remove_prefix(std::min(text.size(), field.size() + 1));
  }
  return fields;
}

template <class Number>
bool parse_natural(std::string_view text, Number& value) {
  const std::int64_t number = base::parse_integer(text).value_or(-1);
  value = static_cast<Number>(number);
  return number >= 0 && std::in_range<Number>(number);
}

// A source may call its cluster anything.
std::string as_field(std::string word) {
  std::ranges::replace(word, ';', '_');
  return word;
}

}  // namespace

bool parse(std::string_view text, std::string& value) {
  value = text;
  return true;
}

std::string print(const std::string& value) { return value; }

bool parse(std::string_view text, std::vector<std::string>& value) {
  for (const std::string_view name : config::fields_of(text, ',')) {
    if (!name.empty()) value.emplace_back(name);
  }
  return true;
}

std::string print(const std::vector<std::string>& value) { return config::join_list(value); }

bool parse(std::string_view text, std::int64_t& value) {
  return parse_natural(text, value) && value <= kCountMax;
}

std::string print(std::int64_t value) { return std::to_string(value); }

bool parse(std::string_view text, base::Timestamp& value) {
  value = base::Timestamp(base::parse_integer(text).value_or(kCountMax + 1));
  return value.value() >= -kCountMax && value.value() <= kCountMax;
}

std::string print(base::Timestamp value) { return print(value.value()); }

bool parse(std::string_view text, base::TopicId& value) {
  const std::optional<base::Uuid> id = base::Uuid::parse(text);
  if (id) value = base::TopicId(*id);
  return id.has_value();
}

std::string print(const base::TopicId& value) { return value.to_string(); }

bool parse(std::string_view text, std::vector<base::TopicId>& value) {
  return std::ranges::all_of(config::fields_of(text, ','),
                             [&](std::string_view id) { return parse(id, value.emplace_back()); });
}

std::string print(const std::vector<base::TopicId>& value) {
  return base::join(value, ",", [](const base::TopicId& id) { return print(id); });
}

bool parse(std::string_view text, Offsets& value) {
  value = config::offsets_of(text);
  if (text.size() > kLineageBytesMax || text.ends_with(',')) return false;
  return text.empty() || !value.empty();
}

std::string print(const Offsets& value) { return config::offsets_text(value).value_or(""); }

// "1", and for each origin "|PRODUCER-ID:OFFSETS".
bool parse(std::string_view text, Positions& value) {
  const std::vector<std::string_view> entries = config::fields_of(text, '|');
  if (entries.empty() || entries[0] != "1" || text.size() > kLineageBytesMax) return false;
  return std::all_of(entries.begin() + 1, entries.end(), [&](std::string_view entry) {
    const auto [origin, offsets] = first_fields<2>(entry, ':');
    const std::optional<std::int64_t> id = base::parse_integer(origin);
    return id && entry.contains(':') && parse(offsets, value[*id]);
  });
}

std::string print(const Positions& value) {
  std::string text = "1";
  for (const auto& [origin, offsets] : value) {
    if (!can_store(offsets)) return {};
    text += "|" + print(origin) + ":" + print(offsets);
  }
  return text.size() > kLineageBytesMax ? "" : text;
}

bool parse(std::string_view text, std::optional<PromotionHistory>& value) {
  value = PromotionHistory::parse(text);
  return value || PromotionHistory::is_well_formed(text);
}

std::string print(const std::optional<PromotionHistory>& value) {
  return value ? value->text() : "";
}

bool parse(std::string_view text, config::Residency& value) {
  value = config::Residency(text);
  return value.restricts() && value.check().has_value();
}

std::string print(const config::Residency& value) { return value.list(); }

bool parse(std::string_view text, Fence& value) {
  const auto [cluster, copy, attempt] = first_fields<3>(text);
  value.cluster_id = cluster;
  return parse(copy, value.copy_id) && parse_natural(attempt, value.attempt);
}

std::string print(const Fence& value) {
  return as_field(value.cluster_id) + ";" + print(value.copy_id) + ";" + print(value.attempt);
}

bool parse(std::string_view text, Peer& value) {
  const auto [cluster, topic, checkpoint] = first_fields<3>(text);
  value.cluster_id = cluster;
  return parse(topic, value.topic_id) && parse(checkpoint, value.checkpoint);
}

std::string print(const Peer& value) {
  return as_field(value.cluster_id) + ";" + print(value.topic_id) + ";" + print(value.checkpoint);
}

bool parse(std::string_view text, Reader& value) {
  const auto [mode, link, region] = first_fields<3>(text);
  value = {.merges = mode == "merge", .link = std::string(link), .region = std::string(region)};
  return value.merges || mode == "mirror";
}

std::string print(const Reader& value) {
  return config::LinkReader{.merges = value.merges, .link = value.link, .region = value.region}
      .value();
}

bool parse(std::string_view text, Promotion& value) {
  const auto [command, term, groups, damaged, saw_all, time] = first_fields<6>(text);
  if (!time.empty() && !parse(time, value.own_time.emplace())) return false;
  value.saw_all_groups = saw_all == "1";
  std::int32_t partition = -1;
  if (!damaged.empty() && !parse_natural(damaged, partition)) return false;
  value.damaged = base::PartitionIndex(partition);
  value.term = term;
  return parse_natural(command, value.command) && parse_natural(groups, value.groups_left);
}

std::string print(const Promotion& value) {
  std::string rest = value.damaged.value() < 0 ? "" : print(value.damaged.value());
  if (value.saw_all_groups) rest += ";1";
  if (value.own_time) rest += (value.saw_all_groups ? ";" : ";;") + print(*value.own_time);
  return print(value.command) + ";" + value.term + ";" + print(value.groups_left) +
         (rest.empty() ? "" : ";" + rest);
}

bool parse(std::string_view text, Trim& value) {
  const auto [stage, whole, has_tail] = first_fields<3>(text);
  std::int8_t number = 0;
  if (!parse_natural(stage, number) ||
      std::cmp_greater(number, std::to_underlying(Trim::Stage::kDone)))
    return false;
  value = {.stage = static_cast<Trim::Stage>(number),
           .whole = whole == "1",
           .has_tail = has_tail == "1"};
  return true;
}

std::string print(const Trim& value) {
  return std::to_string(std::to_underlying(value.stage)) + (value.whole ? ";1" : ";0") +
         (value.has_tail ? ";1" : ";0");
}

bool parse(std::string_view text, Tail& value) {
  const std::optional<Tail> tail = Tail::parse(text.substr(0, text.find(';')));
  value = tail.value_or(Tail());
  return tail.has_value();
}

std::string print(const Tail& value) { return value.text(); }

bool parse(std::string_view text, TailOf& value) {
  const auto [name, id] = first_fields<2>(text);
  value.name = name;
  return parse(id, value.id);
}

std::string print(const TailOf& value) { return value.name + ";" + print(value.id); }

bool parse(std::string_view text, RetentionPause& value) {
  const auto [from, until, lapses] = first_fields<3>(text, ',');
  // A very long retention lapses at the largest number.
  std::int64_t time = 0;
  if (!lapses.empty() && !parse_natural(lapses, time)) return false;
  value.lapses = base::Timestamp(time);
  return parse(from, value.from) && parse(until, value.until);
}

std::string print(const RetentionPause& value) {
  return print(value.from) + "," + print(value.until) + "," + print(value.lapses);
}

bool parse(std::string_view text, Compacted& value) {
  return text == config::kCompactedToEnd || parse(text, value.upto);
}
std::string print(const Compacted& value) {
  const std::string text = print(value.upto);
  return text.empty() ? std::string(config::kCompactedToEnd) : text;
}

// The key alone says that the mirror is not whole, and its link finds out the rest again.
bool parse(std::string_view text, Filling& value) {
  value = text == "true" ? Filling::kCopiesWholeSource : Filling::kAwaitsWholeSource;
  return true;
}

std::string print(Filling value) {
  if (value == Filling::kNo) return {};
  return value == Filling::kCopiesWholeSource ? "true" : "source";
}

// The key alone says that the topic is merged.
bool parse(std::string_view text, Merged& value) {
  value = Merged::kAsEither;
  if (text == config::kMergedAsTable) value = Merged::kAsTable;
  if (text == config::kMergedAsUnion) value = Merged::kAsUnion;
  return true;
}

std::string print(Merged value) {
  constexpr std::array<std::string_view, 4> kWords = {"", "true", config::kMergedAsTable,
                                                      config::kMergedAsUnion};
  return std::string(kWords.at(std::to_underlying(value)));
}

}  // namespace moldau::links::texts
