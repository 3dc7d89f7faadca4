// Which records `moldau consume` gives: by key and by headers, each exactly or by a pattern in
// which a star stands for any bytes and \* for a star. JSON also matches by its meaning.
#pragma once

#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "logformat/search.h"
#include "record/reader.h"

namespace moldau::cmd {

class RecordFilter {
 public:
  // `headers` are NAME, which must be there, or NAME=PATTERN. Any of the keys will do; of the
  // headers all must be there.
  [[nodiscard]] static std::expected<RecordFilter, std::string> parse(
      const std::vector<std::string>& keys, const std::vector<std::string>& headers);

  [[nodiscard]] bool passes(const record::RecordView& record) const {
    return (keys_.empty() && headers_.empty()) || (has_key(record) && has_headers(record));
  }

 private:
  struct Header {
    std::string name;
    std::optional<logformat::WholeMatch> value;
  };
  [[nodiscard]] bool has_key(const record::RecordView& record) const;
  [[nodiscard]] bool has_headers(const record::RecordView& record) const;

  std::vector<logformat::WholeMatch> keys_;
  std::vector<Header> headers_;
};

// For a --header that is written like a condition of `logs --field`, which it is not.
[[nodiscard]] std::optional<std::string> header_filter_warning(std::string_view text);

}  // namespace moldau::cmd
