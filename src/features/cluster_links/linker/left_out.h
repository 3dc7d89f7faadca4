// LeftOutTopics tracks the topics that belong to a link but do not match its current topic pattern,
// for example after the link was altered or recreated. No link copies such a topic. The object is
// used on one event loop, and calls of update() must not overlap.
#pragma once

#include <map>
#include <string>

#include "links/plan.h"
#include "rt/loop.h"
#include "rt/task.h"

namespace moldau::linker {

class LeftOutTopics {
 public:
  // Recomputes the set from `image`, which must outlive the call. Results are cached, so each name
  // is matched against a pattern only once.
  rt::Task<> update(rt::Loop* loop, const metadata::Image* image);
  [[nodiscard]] const links::LeftOut& get() const { return left_out_; }

 private:
  struct Matched {
    std::string pattern;
    std::map<std::string, bool> topics;
  };

  std::map<std::string, Matched> by_link_;
  links::LeftOut left_out_;
};

}  // namespace moldau::linker
