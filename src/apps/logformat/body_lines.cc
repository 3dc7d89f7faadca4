// Finds lines, lets Boost.JSON judge them, and wraps the odd ones.
#include "logformat/body_lines.h"

#include <algorithm>
#include <array>

#include <boost/json.hpp>

#include "base/base64.h"
#include "base/json_text.h"
#include "base/result.h"
#include "base/text_file.h"
#include "base/utf8.h"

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
    return std::unexpected(BodyProblem{false, subject() + " is not JSON: " + error.message() +
                                                  " at byte " + std::to_string(read + 1) + "."});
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

// With the attributes that syslog gives to such a message. `part` is 0 for a whole line.
std::string wrapped_line(std::string_view text, std::size_t part) {
  std::string json = R"({"message":)";
  const bool exact = base::append_json_string(json, text);
  json += R"(,"attributes":{"unparsed":true)";
  if (part > 0) json += R"(,"part":)" + std::to_string(part);
  if (!exact) json += R"(,"raw_base64":")" + base::to_base64(text) + '"';
  return json + "}}";
}

class BodySplitter {
 public:
  explicit BodySplitter(const BodyRules& rules)
      : rules_(rules),
        checker_(rules.kind == BodyKind::kJsonLines || rules.kind == BodyKind::kJson,
                 rules.value_bytes_max) {}

  // `number` is 0 for a whole body.
  std::expected<void, BodyProblem> take(std::string_view line, std::size_t number) {
    auto checked = checker_.check(line, number);
    if (checked) return add(line);
    BodyProblem& problem = checked.error();
    if (rules_.keeps_odd) return keep(line, std::move(problem));
    if (number > 0) problem.sentence += " The option odd=keep stores such a line wrapped in JSON.";
    return checked;
  }

  BodyValues finish() && { return std::move(made_); }

 private:
  std::expected<void, BodyProblem> add(std::string_view value) {
    if (made_.values.size() == rules_.records_max) {
      return std::unexpected(BodyProblem{true, "The body has more than " +
                                                   std::to_string(rules_.records_max) +
                                                   " lines. Send it in smaller parts."});
    }
    made_.values.push_back(value);
    return {};
  }

  std::expected<void, BodyProblem> keep(std::string_view line, BodyProblem problem) {
    if (made_.odd_lines++ == 0) made_.first_odd = problem.sentence;
    std::string_view rest = line;
    // What escapes and base64 add to a piece shows only when it is wrapped.
    for (std::size_t part = 1, size = rules_.value_bytes_max; !rest.empty();) {
      const std::string_view piece = base::utf8_prefix(rest, size);
      if (piece.empty()) {
        problem.sentence += " The topic's max.message.bytes leaves no room to wrap it.";
        return std::unexpected(BodyProblem{true, std::move(problem.sentence)});
      }
      const std::string json = wrapped_line(piece, piece.size() == line.size() ? 0 : part);
      if (json.size() > rules_.value_bytes_max) {
        size = piece.size() * 3 / 4;
        continue;
      }
      made_.wrapped_bytes += json.size();
      if (made_.wrapped_bytes > rules_.wrapped_bytes_max) {
        return std::unexpected(BodyProblem{true, "Wrapped in JSON, the odd lines have more than " +
                                                     std::to_string(rules_.wrapped_bytes_max) +
                                                     " bytes. Send the body in smaller parts."});
      }
      TRY(add(*made_.wrapped.emplace_back(std::make_unique<std::string>(json))));
      rest.remove_prefix(piece.size());
      ++part;
    }
    return {};
  }

  BodyRules rules_;
  ValueChecker checker_;
  BodyValues made_;
};

}  // namespace

std::expected<BodyValues, BodyProblem> split_body(std::string_view body, const BodyRules& rules) {
  BodySplitter splitter(rules);
  if (rules.kind != BodyKind::kBinary) body = TRY(without_mark(body));
  if (rules.kind == BodyKind::kBinary || rules.kind == BodyKind::kJson) {
    TRY(splitter.take(body, 0));
    return std::move(splitter).finish();
  }
  for (std::size_t number = 1; !body.empty(); ++number) {
    std::string_view line = body.substr(0, body.find('\n'));
    body.remove_prefix(std::min(body.size(), line.size() + 1));
    if (line.ends_with('\r')) line.remove_suffix(1);
    const bool blank = line.find_first_not_of(" \t") == std::string_view::npos;
    if (!blank || rules.kind != BodyKind::kJsonLines) TRY(splitter.take(line, number));
  }
  return std::move(splitter).finish();
}

}  // namespace moldau::logformat
