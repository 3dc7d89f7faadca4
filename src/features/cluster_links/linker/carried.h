// What one part of a link has carried of a topic's state, and what it has not. Values; loop 0.
#pragma once

#include <map>
#include <string>
#include <utility>

#include "base/ids.h"

namespace moldau::linker {

// Of each kind, for each topic.
inline constexpr std::size_t kRemarksMax = 20;

struct Carried {
  // A lasting problem hides one that passes.
  void hold(std::string why, bool lasts) {
    if (!problem.empty() && (lasting || !lasts)) return;
    problem = std::move(why);
    lasting = lasts;
  }
  // `unless`: there is nothing to say if that topic is promoted too.
  void remark(std::string text, base::TopicName unless = {}) {
    if (remarks.size() >= kRemarksMax) {
      remarks.try_emplace("There is more that the link does not carry.");
    } else {
      remarks.try_emplace(std::move(text), std::move(unless));
    }
  }

  std::string problem;   // a switchover does not end while there is one
  bool lasting = false;  // it will not pass by itself, so a switchover does not begin
  // Those without the source's offsets. The empty id stands for groups whose names are not known.
  std::map<base::GroupId, std::string> groups_left;
  std::map<std::string, base::TopicName> remarks;
};

using CarriedTopics = std::map<base::TopicName, Carried>;

}  // namespace moldau::linker
