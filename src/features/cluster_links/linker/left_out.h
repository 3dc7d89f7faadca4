// LeftOutTopics knows which topics of a link its present pattern does not match, as after the link
// was altered or created again. No link copies such a topic. One loop; one update() at a time.
#pragma once

#include <map>
#include <string>

#include "links/plan.h"
#include "rt/loop.h"
#include "rt/task.h"

namespace moldau::linker {

class LeftOutTopics {
 public:
  // It matches only what it has not matched before. The image outlives the call.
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
