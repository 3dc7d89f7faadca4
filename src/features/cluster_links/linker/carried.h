// The result of copying a mirror topic's secondary state, such as share group offsets and group
// settings, over a link: which errors occurred and what was left uncopied. These are plain values,
// used on event loop 0.
#pragma once

#include <map>
#include <string>
#include <utility>

#include "base/ids.h"

namespace moldau::linker {

// The most remarks, and the most groups of each kind, that are listed for one topic.
inline constexpr std::size_t kRemarksMax = 20;

struct Carried {
  // Records an error that blocks a switchover, the planned promotion of a mirror while its source
  // runs. `lasts` means that the error is permanent. The first error is kept, except that a
  // permanent error replaces a transient one.
  void hold(std::string why, bool lasts) {
    if (!problem.empty() && (lasting || !lasts)) return;
    problem = std::move(why);
    lasting = lasts;
  }
  // Adds a remark for the operator about state that the link does not copy. If `unless` names a
  // topic, the remark does not apply when that topic is promoted (made writable) too.
  void remark(std::string text, base::TopicName unless = {}) {
    if (remarks.size() >= kRemarksMax) {
      remarks.try_emplace("There is more that the link does not carry.");
    } else {
      remarks.try_emplace(std::move(text), std::move(unless));
    }
  }

  // The current error, or an empty string. A switchover cannot complete while there is an error.
  std::string problem;
  // True if `problem` will not go away by itself. A switchover then refuses to begin.
  bool lasting = false;
  // The groups that did not get their offsets from the source, each with the reason. The empty
  // group id stands for groups whose names the link does not know.
  std::map<base::GroupId, std::string> groups_left;
  // Maps the text of each remark to its `unless` topic; see remark().
  std::map<std::string, base::TopicName> remarks;
};

using CarriedTopics = std::map<base::TopicName, Carried>;

}  // namespace moldau::linker
