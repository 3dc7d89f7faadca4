// A path, a line end and a document: our functions of JSON survive them, and agree with SQLite's on
// JSON without escapes.
#include <algorithm>

#include "sql/testing/json_operator.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using moldau::sql::testing::JsonOperator;
  static JsonOperator ours(true);
  static JsonOperator sqlites(false);
  const std::string input(data, data + size);
  const std::size_t end = std::min(input.find('\n'), size);
  const std::string path = input.substr(0, end);
  const std::string document = input.substr(std::min(end + 1, size));
  const std::optional<std::string> result = ours(document, path);
  // SQLite's versions differ in how deep they nest, and in what an index of ten digits means.
  const auto is_digit = [](char letter) { return letter >= '0' && letter <= '9'; };
  if (size > 900 || std::ranges::count_if(path, is_digit) > 9) return 0;
  if (!JsonOperator::comparable(document, path)) return 0;
  if (!moldau::sql::internal::walk_json(moldau::sql::internal::json_text_in(document))) return 0;
  ASSERT(result == sqlites(document, path));
  return 0;
}
