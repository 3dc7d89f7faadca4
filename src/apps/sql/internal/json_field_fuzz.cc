// A path, a line end and a document: the short cut of ->> must give what SQLite's operator gives.
#include <algorithm>

#include "sql/testing/json_operator.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  static moldau::sql::testing::JsonOperator ours(true);
  static moldau::sql::testing::JsonOperator sqlites(false);
  const std::string input(data, data + size);
  const std::size_t end = std::min(input.find('\n'), size);
  const std::string path = input.substr(0, end);
  const std::string document = input.substr(end);
  ASSERT(ours(document, path) == sqlites(document, path));
  return 0;
}
