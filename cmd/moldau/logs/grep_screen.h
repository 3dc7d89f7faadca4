// Rules out most records for `moldau logs --grep` by one look at their bytes. Reading a record as a
// log line, and trying the expression on each of its fields, costs several times as much.
#pragma once

#include <memory>
#include <string_view>
#include <vector>

namespace re2 {
class RE2;
}

namespace moldau::cmd {

class GrepScreen {
 public:
  GrepScreen() = default;
  explicit GrepScreen(const re2::RE2& grep);

  // If so, logformat::find_in_line() finds no match in any line of the value.
  [[nodiscard]] bool rules_out(std::string_view value) const;

 private:
  // Each match has a word of each list.
  std::vector<std::shared_ptr<const re2::RE2>> lists_;
};

}  // namespace moldau::cmd
