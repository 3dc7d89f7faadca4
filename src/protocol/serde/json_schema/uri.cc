#include "serde/json_schema/uri.h"

#include <algorithm>
#include <vector>

#include "base/hex_text.h"
#include "base/number_text.h"
#include "base/text.h"

namespace moldau::serde::json_schema {
namespace {

std::vector<std::string_view> segments_of(std::string_view path) {
  std::vector<std::string_view> segments;
  for (std::size_t from = 0; from <= path.size();) {
    const std::size_t end = std::min(path.find('/', from), path.size());
    segments.push_back(path.substr(from, end - from));
    from = end + 1;
  }
  return segments;
}

std::size_t scheme_bytes(std::string_view uri) {
  const std::size_t end = uri.find_first_of(":/?");
  return end != std::string_view::npos && uri[end] == ':' ? end + 1 : 0;
}

std::string without_dots(std::string_view path) {
  std::vector<std::string_view> kept;
  for (const std::string_view segment : segments_of(path)) {
    if (segment == ".." && !kept.empty() && kept.back() != "..") {
      if (!kept.back().empty()) kept.pop_back();
    } else if (segment != ".") {
      kept.push_back(segment);
    }
  }
  return base::join(kept, "/");
}

}  // namespace

std::string resolve_uri(std::string_view base, std::string_view relative) {
  if (relative.empty()) return std::string(base);
  if (scheme_bytes(relative) > 0) return std::string(relative);
  std::size_t origin = scheme_bytes(base);
  if (relative.starts_with("//")) return std::string(base.substr(0, origin)).append(relative);
  const bool has_host = base.substr(origin).starts_with("//");
  if (has_host) origin = std::min(base.find('/', origin + 2), base.size());
  std::string_view folder = base.substr(origin);
  folder = has_host && folder.empty() ? "/" : folder.substr(0, folder.rfind('/') + 1);
  if (relative.starts_with('/')) folder = "";
  return std::string(base.substr(0, origin)) + without_dots(std::string(folder).append(relative));
}

const json::Value* follow_pointer(const json::Value& root, std::string_view fragment) {
  if (fragment.empty()) return &root;
  const std::string pointer = base::percent_decode(fragment.substr(1)).text;
  const json::Value* value = &root;
  for (const std::string_view segment : segments_of(pointer)) {
    std::string key;
    for (std::size_t i = 0; i < segment.size(); ++i) {
      const std::string_view pair = segment.substr(i, 2);
      key += pair == "~0" || pair == "~1" ? (segment[++i] == '0' ? '~' : '/') : segment[i];
    }
    const std::size_t index = base::parse_integer<std::size_t>(segment).value_or(SIZE_MAX);
    if (!value->is(json::Kind::kArray)) {
      value = value->find(key);
    } else if (index < value->items.size()) {
      value = &value->items[index];
    } else {
      value = nullptr;
    }
    if (value == nullptr) break;
  }
  return value;
}

}  // namespace moldau::serde::json_schema
