// Finds lines, and lets Boost.JSON judge them.
#include "logformat/body_lines.h"

#include <algorithm>
#include <array>

#include <boost/json.hpp>

#include "base/result.h"
#include "base/text_file.h"

namespace moldau::logformat {
namespace {

class ValueChecker {
 public:
  ValueChecker(bool json, std::size_t bytes_max)
      : json_(json), bytes_max_(bytes_max), parser_({}, options()) {}

  // `line` is 0 for a whole body.
  std::expected<void, BodyProblem> check(std::string_view value, std::size_t line) {
    const auto subject = [line] { return line == 0 ? "The body" : "Line " + std::to_string(line); };
    if (value.size() > bytes_max_) {
      return std::unexpected(
          BodyProblem{true, subject() + " has " + std::to_string(value.size()) +
                                " bytes, and the topic's max.message.bytes leaves room for " +
                                std::to_string(bytes_max_) + "."});
    }
    if (!json_) return {};
    boost::json::error_code error;
    std::size_t read = parse(value, error);
    // The grammar allows half a surrogate pair, and JavaScript writes it for a text that was cut.
    if (error) read = parse(mended_json(value, value.size()), error);
    if (!error) return {};
    return std::unexpected(
        BodyProblem{false, subject() + " is not JSON: " + error.message() + " at byte " +
                               std::to_string(read + 1) + "." +
                               (line == 0 ? "" : " As text/plain, any line is stored.")});
  }

 private:
  std::size_t parse(std::string_view value, boost::json::error_code& error) {
    boost::json::monotonic_resource memory(buffer_.data(), buffer_.size());
    error.clear();
    parser_.reset(&memory);
    const std::size_t read = parser_.write(value.data(), value.size(), error);
    parser_.reset();
    return read;
  }

  static boost::json::parse_options options() {
    boost::json::parse_options deep;
    deep.max_depth = kJsonDepthMax;
    return deep;
  }

  bool json_;
  std::size_t bytes_max_;
  std::array<unsigned char, std::size_t{16} << 10> buffer_{};
  boost::json::parser parser_;
};

std::expected<std::string_view, BodyProblem> without_mark(std::string_view body) {
  const base::ByteOrderMark mark =
      base::byte_order_mark(body.substr(0, base::kByteOrderMarkBytesMax));
  if (mark.encoding == base::TextEncoding::kBytes || mark.encoding == base::TextEncoding::kUtf8) {
    return body.substr(mark.bytes);
  }
  return std::unexpected(BodyProblem{
      false,
      "Line 1 begins with the byte order mark of UTF-16 or UTF-32. Save the file as UTF-8."});
}

}  // namespace

std::expected<std::vector<std::string_view>, BodyProblem> split_body(std::string_view body,
                                                                     BodyKind kind,
                                                                     std::size_t value_bytes_max) {
  const bool json = kind == BodyKind::kJsonLines || kind == BodyKind::kJson;
  ValueChecker checker(json, value_bytes_max);
  if (kind != BodyKind::kBinary) body = TRY(without_mark(body));
  if (kind == BodyKind::kBinary || kind == BodyKind::kJson) {
    TRY(checker.check(body, 0));
    return std::vector{body};
  }
  std::vector<std::string_view> values;
  for (std::size_t number = 1; !body.empty(); ++number) {
    std::string_view line = body.substr(0, body.find('\n'));
    body.remove_prefix(std::min(body.size(), line.size() + 1));
    if (line.ends_with('\r')) line.remove_suffix(1);
    if (json && line.find_first_not_of(" \t") == std::string_view::npos) continue;
    TRY(checker.check(line, number));
    if (values.size() == kBodyRecordsMax) {
      return std::unexpected(BodyProblem{true, "The body has more than " +
                                                   std::to_string(kBodyRecordsMax) +
                                                   " lines. Send it in smaller parts."});
    }
    values.push_back(line);
  }
  return values;
}

}  // namespace moldau::logformat
