#include "sql/internal/json_edit.h"

#include <algorithm>

namespace moldau::sql::internal {
namespace {

bool needs_no_quotes(std::string_view name) {
  return !name.empty() && std::ranges::all_of(name, [](unsigned char letter) {
    return letter >= ' ' && letter != '"' && letter != '\\' && letter != '[';
  });
}

}  // namespace

bool set_json_member(std::string& json, std::string_view path, std::string_view value,
                     JsonMembers& members) {
  if (!path.starts_with("$.")) return false;
  path.remove_prefix(1);
  std::string_view place = json;
  const auto start = [&] { return static_cast<std::size_t>(place.data() - json.data()); };
  while (!path.empty()) {
    path.remove_prefix(1);
    const std::string_view name = path.substr(0, path.find('.'));
    path.remove_prefix(name.size());
    if (!needs_no_quotes(name) || !place.starts_with('{') || !walk_json(place, &members) ||
        std::ranges::any_of(members, &JsonMember::escaped)) {
      return false;
    }
    const auto member = std::ranges::find(members, name, &JsonMember::name);
    if (member != members.end()) {
      place = member->value;
      continue;
    }
    if (!path.empty()) return false;
    std::string added = members.empty() ? "\"" : ",\"";
    json.insert(start() + place.size() - 1, added.append(name).append("\":").append(value));
    return true;
  }
  json.replace(start(), place.size(), value);
  return true;
}

}  // namespace moldau::sql::internal
