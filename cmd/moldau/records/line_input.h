// LineInput reads a file or standard input in large pieces off the loop, so that what was read is
// sent while a terminal or a pipe is slow, and cuts it into lines. Input that begins with a byte
// order mark loses it, and is converted to UTF-8 if the mark says UTF-16. Input that cannot be
// decoded fails after the lines before the fault have been handed out.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/text_file.h"
#include "rt/loop.h"
#include "rt/task.h"

namespace moldau::cmd {

inline constexpr std::size_t kInputPieceBytes = std::size_t{1} << 20;
inline constexpr std::size_t kLineBytesMax = std::size_t{64} << 20;

struct LineOptions {
  bool keep_cr = false;    // of a CRLF
  bool raw = false;        // and a byte order mark means nothing
  bool has_zeros = false;  // by design, so they are no sign of UTF-16
  bool is_text = false;    // the lines are parsed; others are stored as they are, and may be binary
  bool has_plain_part = false;  // a key or a value without a schema, beside one with it
  bool is_csv = false;
};

// Whether `line` is text with CRs in it, and so is really several lines that end with CR.
[[nodiscard]] bool has_cr_line_ends(std::string_view line);

class LineInput {
 public:
  // "-" is standard input. Fails with a sentence.
  [[nodiscard]] static std::expected<LineInput, std::string> open(const std::string& path,
                                                                  LineOptions options);
  // Reads a regular file ahead, and fails as reading its lines would for its encoding. A pipe can
  // be read only once, and passes.
  static rt::Task<std::expected<void, std::string>> check_encoding(rt::Loop* loop, std::string path,
                                                                   LineOptions options);
  LineInput(LineInput&& other) noexcept;
  LineInput& operator=(LineInput&&) = delete;
  ~LineInput();

  // A line that is here already, without its end; nothing when more must be read.
  [[nodiscard]] std::optional<std::string_view> next_line() [[clang::lifetimebound]];
  // All that is here already, for a caller that finds the line ends itself.
  [[nodiscard]] std::string_view take_text() [[clang::lifetimebound]];
  // Reads more; false at the end. What the last line, without an end, holds is then next_line().
  rt::Task<std::expected<bool, std::string>> read_more(rt::Loop& loop);
  // All that is left, uncut. A pipe has no size to go by, so this reads until the end.
  rt::Task<std::expected<std::string_view, std::string>> read_all(rt::Loop* loop,
                                                                  std::size_t bytes_max);

  // "orders.txt, line 17": of the line that next_line() gave last.
  [[nodiscard]] std::string place() const;
  [[nodiscard]] const std::string& name() const { return path_; }
  [[nodiscard]] std::uint64_t lines() const { return lines_; }

 private:
  LineInput(int descriptor, std::string path, LineOptions options);
  void make_room();
  void warn_of_cr_line_ends() const;
  rt::Task<std::expected<void, std::string>> read_piece(rt::Loop* loop);
  [[nodiscard]] bool decodes() const { return !options_.raw && !decoder_.passes_bytes(); }
  // Converts the bytes from `fresh` on, which were just read.
  void decode(std::size_t fresh);

  int descriptor_;
  std::string path_;
  LineOptions options_;
  base::TextDecoder decoder_;
  std::string decoded_;  // of the last piece
  std::string fault_;    // of the encoding, at `end_`
  std::unique_ptr<char[]> buffer_;
  std::size_t capacity_ = 0;
  std::size_t at_ = 0;       // what is before was given out
  std::size_t scanned_ = 0;  // no line end between at_ and here
  std::size_t end_ = 0;      // so much was read
  std::uint64_t lines_ = 0;
  bool ended_ = false;
};

}  // namespace moldau::cmd
