#include "coord/internal/subscription.h"

#include <algorithm>
#include <set>

#include "wire/reader.h"

namespace moldau::coord {

std::optional<ClassicTopics> ClassicTopics::read(std::span<const base::SharedBytes> metadata) {
  std::set<std::string_view> names;  // into `metadata`
  for (const base::SharedBytes& of_member : metadata) {
    wire::Reader in(of_member);
    if (in.i16() < 0) return std::nullopt;
    for (std::size_t left = in.array(false, false).value_or(0); left > 0 && in.ok(); --left) {
      names.insert(in.string(false, false).value_or(""));
      if (names.size() > kClassicTopicsMax) return std::nullopt;
    }
    static_cast<void>(in.sized_bytes(false, true));  // the user's data
    if (!in.ok()) return std::nullopt;
  }
  ClassicTopics topics;
  topics.bounds_.reserve(names.size() + 1);
  for (const std::string_view name : names) {
    topics.text_ += name;
    topics.bounds_.push_back(static_cast<std::uint32_t>(topics.text_.size()));
  }
  topics.text_.shrink_to_fit();
  return topics;
}

bool ClassicTopics::contains(std::string_view topic) const {
  return std::ranges::binary_search(names(), topic);
}

}  // namespace moldau::coord
