#include "sim/scenario/operator_view.h"

#include <algorithm>

#include <fmt/core.h>

#include "wire/link_commands.h"

namespace moldau::sim {

bool SeenTopic::has(const std::string& value) const {
  return std::ranges::find(records, value, &SeenRecord::value) != records.end();
}

bool SeenTopic::has_open_transaction() const {
  return std::ranges::any_of(logs, [](const SeenLog& log) { return log.stable < log.end; });
}

bool SeenTopic::keeps_protection_of(const SeenTopic& earlier) const {
  return holds.contains(earlier.holds) &&
         (!earlier.locked || (locked && minimum == earlier.minimum));
}

bool SeenTopic::begins_behind(const SeenTopic& other) const {
  for (std::size_t i = 0; i < std::min(logs.size(), other.logs.size()); ++i) {
    if (logs[i].start > other.logs[i].start) return true;
  }
  return false;
}

bool SeenTopic::awaits_transaction(const std::string& value) const {
  const auto found = std::ranges::find(records, value, &SeenRecord::value);
  return found != records.end() && found->offset >= logs.at(found->partition).stable;
}

std::map<std::string, std::string> SeenTopic::table() const {
  std::map<std::string, std::string> last;
  for (const SeenRecord& one : records) {
    if (one.committed) last[one.key] = one.value;
  }
  return last;
}

bool SeenCopy::is_current() const {
  return (state == wire::link_word::kMirroring || state == wire::link_word::kMerging) && lag == 0;
}

bool SeenCopy::has_skipped(const SeenRecord& one) const {
  return std::ranges::any_of(skipped, [&](const SeenSkip& skip) {
    return skip.partition == one.partition && skip.from <= one.offset && one.offset < skip.upto;
  });
}

bool SeenCopy::is_halted() const {
  return state == wire::link_word::kStopped || state == wire::link_word::kRefused;
}

std::string LinkRoute::text() const {
  return fmt::format("the link from {} into {}", kRegionNames.at(from), kRegionNames.at(into));
}

std::string TopicAt::text() const {
  return fmt::format("{} in {}", topic, kRegionNames.at(region));
}

const SeenTopic* RegionsView::topic(std::size_t region, const std::string& name) const {
  const auto found = topics.find({region, name});
  return found == topics.end() ? nullptr : &found->second;
}

const SeenCopy* RegionsView::copy(LinkRoute route, const std::string& name) const {
  const auto link = links.find(route);
  if (link == links.end()) return nullptr;
  const auto found = link->second.topics.find(name);
  return found == link->second.topics.end() ? nullptr : &found->second;
}

std::string RegionsView::unrest() const {
  namespace word = wire::link_word;
  for (const auto& [place, seen] : topics) {
    if (!seen.led) return place.text() + " has no leader";
  }
  for (const auto& [route, link] : links) {
    if (link.paused) continue;
    if (link.state != word::kRunning && link.state != word::kStopped) {
      return fmt::format("{} is {}. {}", route.text(), link.state, link.problem);
    }
    for (const std::string& name : link.pattern) {
      if (topic(route.from, name) == nullptr || link.topics.contains(name)) continue;
      return fmt::format("{} says nothing of {}", route.text(), name);
    }
    for (const auto& [name, told] : link.topics) {
      const bool idle = told.state == word::kPromoted || told.state == word::kStandby;
      // A merged table imports nothing while a transaction from before the merge is open.
      const SeenTopic* own = topic(route.into, name);
      const bool waits =
          link.merges && own != nullptr && own->compacted && own->has_open_transaction();
      // No mirror begins, or turns to a source, while that is a mirror that is not whole.
      const SeenTopic* source = topic(route.from, name);
      const bool unborn = (own == nullptr || told.problem.contains("not whole yet")) &&
                          source != nullptr && !source->writable;
      // A restore may open a transaction again, behind which the source shows a merge nothing.
      const bool hidden = link.merges && source != nullptr && source->has_open_transaction();
      if (idle || told.is_current() ||
          ((told.is_halted() || waits || unborn || hidden) && !told.problem.empty())) {
        continue;
      }
      return fmt::format("{} says that {} is {} with a lag of {}. {}", route.text(), name,
                         told.state, told.lag, told.problem);
    }
  }
  return "";
}

std::vector<std::string> RegionsView::lines() const {
  std::vector<std::string> all;
  for (const auto& [place, seen] : topics) {
    std::string& line = all.emplace_back(
        fmt::format("{} ({}{}{}{} {}):", place.text(), seen.writable ? "writable" : "read-only",
                    seen.fence.empty() ? "" : " fenced", seen.compacted ? " compacted" : "",
                    seen.merged ? " merged" : "", seen.residency));
    for (std::size_t i = 0; i < seen.logs.size(); ++i) {
      line += fmt::format(" [{}..{}", seen.logs[i].start, seen.logs[i].end);
      for (const SeenRecord& one : seen.records) {
        if (one.partition != i) continue;
        line += fmt::format(" {}:{}{}{}", one.offset, one.value, one.imported ? "*" : "",
                            one.committed ? "" : "?");
      }
      line += "]";
    }
  }
  for (const auto& [route, link] : links) {
    for (const auto& [name, told] : link.topics) {
      all.push_back(fmt::format("{} ({}): {} is {}, lag {}. {}", route.text(), link.state, name,
                                told.state, told.lag, told.problem));
      for (const SeenSkip& skip : told.skipped) {
        all.back() += fmt::format(" Skipped in {}: {}..{}.", skip.partition, skip.from, skip.upto);
      }
    }
  }
  return all;
}

}  // namespace moldau::sim
