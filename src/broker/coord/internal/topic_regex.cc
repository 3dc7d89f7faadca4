// The one place that uses RE2.
#include "coord/internal/topic_regex.h"

#include <re2/re2.h>

namespace moldau::coord {

std::expected<std::vector<base::TopicName>, std::string> match_topics(std::string_view regex,
                                                                      const metadata::Image& image,
                                                                      const TopicRights& rights) {
  re2::RE2::Options options;
  options.set_log_errors(false);
  options.set_never_capture(true);
  options.set_max_mem(kRegexMemoryMax);
  const re2::RE2 pattern(std::string(regex), options);
  if (!pattern.ok()) {
    // RE2 goes on with the part of the expression, which the caller names as a whole.
    return std::unexpected(pattern.error().substr(0, pattern.error().find(':')));
  }
  std::vector<base::TopicName> topics;
  for (const auto& [name, id] : image.topic_names()) {
    if (!re2::RE2::FullMatch(name, pattern)) continue;
    base::TopicName topic(name);
    if (rights.may_describe(topic)) topics.push_back(std::move(topic));
  }
  return topics;
}

}  // namespace moldau::coord
