// The texts of the moldau.link.* settings.
#include "config/link_settings.h"

#include <algorithm>
#include <array>
#include <limits>

#include "base/number_text.h"
#include "base/text.h"

namespace moldau::config {
namespace {

// By the number of the state (frozen).
constexpr std::array<std::string_view, 8> kLinkStateNames = {
    "open", "mirror", "draining", "sealing", "closing", "fenced", "saving", "rewinding"};

// A stored value has 32,767 bytes at most, and some have other fields beside the offsets.
constexpr std::size_t kOffsetsTextBytesMax = 32'000;

}  // namespace

std::string_view to_string(LinkState state) {
  return kLinkStateNames.at(static_cast<std::size_t>(state));
}

base::Offset TopicLink::tombstones_kept_from(base::PartitionIndex partition) const {
  if (!has_peers) return base::Offset(std::numeric_limits<std::int64_t>::max());
  const auto index = static_cast<std::size_t>(partition.value());
  return index < settled.size() ? settled[index] : base::Offset(0);
}

TopicLink topic_link_of(const Values& topic) {
  TopicLink link;
  if (const std::string_view state = text_at(topic, kLinkStateKey); !state.empty()) {
    const auto* found = std::ranges::find(kLinkStateNames, state);
    link.state = found == kLinkStateNames.end()
                     ? LinkState::kFenced
                     : static_cast<LinkState>(found - kLinkStateNames.begin());
  }
  link.step = base::parse_integer(text_at(topic, kLinkStepKey)).value_or(0);
  link.merged = topic.contains(kLinkMergedKey);
  if (!link.merged) return link;
  const auto peer = topic.lower_bound(kLinkPeerPrefix);
  link.has_peers = (peer != topic.end() && peer->first.starts_with(kLinkPeerPrefix)) ||
                   std::ranges::any_of(link_readers_of(topic), &LinkReader::merges);
  link.settled = offsets_of(text_at(topic, kLinkSettledKey));
  return link;
}

std::string LinkReader::value() const {
  return (merges ? "merge;" : "mirror;") + link + ";" + region;
}

std::vector<LinkReader> link_readers_of(const Values& topic) {
  std::vector<LinkReader> readers;
  for (auto at = topic.lower_bound(kLinkReaderPrefix);
       at != topic.end() && at->first.starts_with(kLinkReaderPrefix); ++at) {
    std::vector<std::string_view> fields = fields_of(at->second, ';');
    fields.resize(3);
    readers.push_back({.cluster_id = at->first.substr(kLinkReaderPrefix.size()),
                       .merges = fields[0] == "merge",
                       .link = std::string(fields[1]),
                       .region = std::string(fields[2])});
  }
  return readers;
}

std::string_view text_at(const Values& values, std::string_view key) {
  const auto at = values.find(key);
  return at == values.end() ? std::string_view() : std::string_view(at->second);
}

std::vector<std::string_view> fields_of(std::string_view text, char separator) {
  std::vector<std::string_view> fields;
  while (!text.empty()) {
    fields.push_back(text.substr(0, text.find(separator)));
    text.remove_prefix(std::min(text.size(), fields.back().size() + 1));
  }
  return fields;
}

std::vector<base::Offset> offsets_of(std::string_view text) {
  std::vector<base::Offset> offsets;
  for (const std::string_view field : fields_of(text, ',')) {
    const std::int64_t number = base::parse_integer(field).value_or(-1);
    if (number < 0) return {};
    offsets.emplace_back(number);
  }
  return offsets;
}

std::optional<std::string> offsets_text(const std::vector<base::Offset>& offsets) {
  std::string text = base::join(offsets, ",", &base::Offset::value);
  if (text.size() > kOffsetsTextBytesMax) return std::nullopt;
  return text;
}

}  // namespace moldau::config
