#include "tier/names.h"

#include <algorithm>
#include <cstdint>

#include "base/number_text.h"

namespace moldau::tier {
namespace {

constexpr std::size_t kNumberDigits = 20;
constexpr std::string_view kRescueSuffix = ".rescued";

bool is_plain_name(std::string_view name) {
  const auto is_plain = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' ||
           c == '_' || c == '.';
  };
  return !name.empty() && name.front() != '.' && std::ranges::all_of(name, is_plain);
}

// Takes the number and the separator behind it off the text.
template <class T>
bool take_number(std::string_view& text, T& number, char separator) {
  const auto taken = base::take_integer<T>(text);
  if (!taken || !text.starts_with(separator)) return false;
  number = *taken;
  text.remove_prefix(1);
  return true;
}

}  // namespace

std::string cluster_prefix(std::string_view cluster_id) {
  if (is_plain_name(cluster_id)) return std::string(cluster_id) + "/";
  return "x" + base::to_hex(base::as_bytes(cluster_id)) + "/";
}

std::string rescue_folder(std::string_view cluster_id) {
  std::string name = cluster_prefix(cluster_id);
  name.pop_back();
  return name.append(kRescueSuffix);
}

bool is_rescue_folder(std::string_view name) { return name.ends_with(kRescueSuffix); }

std::string marker_key(std::string_view cluster_id) {
  return cluster_prefix(cluster_id) + "marker";
}

std::string deletions_prefix(std::string_view cluster_id) {
  return cluster_prefix(cluster_id) + "deleted/";
}

std::string forks_prefix(std::string_view cluster_id) {
  return cluster_prefix(cluster_id) + "forks/";
}

std::string topic_prefix(std::string_view cluster_id, const base::TopicId& topic) {
  return cluster_prefix(cluster_id) + topic.to_string() + "/";
}

std::string partition_prefix(std::string_view cluster_id, const base::TopicIdPartition& partition) {
  return topic_prefix(cluster_id, partition.topic_id) +
         std::to_string(partition.partition.value()) + "/";
}

std::string manifest_key(std::string_view prefix) { return std::string(prefix) + "manifest"; }

std::string inheritance_key(std::string_view prefix) {
  return std::string(prefix.substr(0, prefix.size() - 1)).insert(prefix.find('/'), "/inherited");
}

std::string object_key(std::string_view prefix, const ObjectId& id, std::string_view suffix) {
  const std::string base = std::to_string(id.base.value());
  std::string key(id.home.empty() ? prefix : std::string_view(id.home));
  key.append(kNumberDigits - base.size(), '0').append(base);
  key += "-" + std::to_string(id.writer.value()) + "-" + std::to_string(id.nonce);
  return key.append(suffix);
}

std::optional<ObjectId> parse_object_key(std::string_view key) {
  const std::string_view name = key.substr(key.rfind('/') + 1);
  std::string_view rest = name;
  std::int64_t base = 0;
  std::int32_t writer = 0;
  ObjectId id;
  if (!take_number(rest, base, '-') || !take_number(rest, writer, '-') ||
      !take_number(rest, id.nonce, '.') || base < 0 || writer < 0) {
    return std::nullopt;
  }
  id.base = base::Offset(base);
  id.writer = base::LeaderEpoch(writer);
  for (const std::string_view suffix : {kBatchesSuffix, kIndexSuffix, kPageSuffix}) {
    if (object_key("", id, suffix) == name) return id;
  }
  return std::nullopt;
}

bool is_partition_prefix(std::string_view text) {
  for (int names = 0; names < 3; ++names) {
    const std::size_t end = text.find('/');
    if (end == std::string_view::npos || !is_plain_name(text.substr(0, end))) return false;
    text.remove_prefix(end + 1);
  }
  return text.empty();
}

}  // namespace moldau::tier
