// The format string of `moldau consume`, kcat's letters: %t topic, %p partition, %o offset,
// %T timestamp in ms, %k key, %K its size (-1 for null), %s value, %S its size, %R the same as four
// bytes in network order, %h headers, %% a percent sign; \n, \t, \r, \0, \xHH and \\ as in C.
#pragma once

#include <expected>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "cmd/moldau/common/text_escape.h"
#include "record/reader.h"

namespace moldau::cmd {

class RecordFormat {
 public:
  // What the record brings along is escaped, the format's own text is not.
  [[nodiscard]] static std::expected<RecordFormat, std::string> parse(
      std::string_view text, Escape escape = Escape::kNone);

  // Whether it has that letter.
  [[nodiscard]] bool shows(char letter) const;
  void append(const base::TopicPartition& partition, const record::RecordView& record,
              std::string& out) const;

 private:
  struct Piece {
    char letter = 0;  // 0: literal text
    std::string text;
  };
  void append_bytes(const std::optional<base::Bytes>& bytes, std::string& out) const;
  void append_headers(const record::RecordView& record, std::string& out) const;

  Escape escape_ = Escape::kNone;
  std::vector<Piece> pieces_;
};

}  // namespace moldau::cmd
