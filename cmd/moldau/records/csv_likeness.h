// Detects that the input of `produce --key-separator` is really CSV. The command would keep the
// CSV's quotes and send its header as a record. Lines that consist of a key and a plain or JSON
// value do not count as CSV. Pure.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace moldau::cmd::csv {

class Likeness {
 public:
  struct Input {
    std::string_view path;
    std::string_view key_separator;
  };
  explicit Likeness(Input input);

  // Takes the next line of the input. Returns true if the lines so far look like CSV.
  [[nodiscard]] bool shows_in(std::string_view line);

 private:
  [[nodiscard]] bool forms_table(std::string_view line, std::string_view separators);

  std::string separator_;  // the key separator; empty if CSV never uses it
  bool is_named_csv_;
  std::size_t lines_left_;  // Only the first lines are split into fields.
  std::size_t width_ = 0;   // the number of fields in the first row
  std::size_t rows_ = 0;
  bool has_header_ = false;  // The first row has no number, and each later one has one.
};

}  // namespace moldau::cmd::csv
