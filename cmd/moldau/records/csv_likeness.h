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
  // How many more lines may be split into fields. Only the first lines of the input are.
  std::size_t lines_left_;
  std::size_t width_ = 0;  // the number of fields in the first row
  std::size_t rows_ = 0;
  // Whether the first row looks like a header: it has no number, and each later row has one.
  bool has_header_ = false;
};

}  // namespace moldau::cmd::csv
