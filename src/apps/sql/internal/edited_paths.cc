#include "sql/internal/edited_paths.h"

#include <algorithm>

#include <fmt/core.h>

#include "base/json_escapes.h"
#include "base/text.h"
#include "sql/internal/functions.h"

namespace moldau::sql::internal {
namespace {

// cardNumber, card_number and "Card number" are one name.
std::string folded_name(std::string_view spelled) {
  std::string name;
  base::append_json_unescaped(name, spelled);
  std::erase_if(name, [](char one) { return std::string_view("$.\"_- ").contains(one); });
  return base::lower(name);
}

// Whether the two differ by one slip. Short names do that by chance, as "name" and "game" do. The
// name of a new field has more room, since it is often made from that of another.
bool is_mistyped(std::string_view a, std::string_view b, bool may_add) {
  if (a.size() < b.size()) std::swap(a, b);
  const std::size_t letters = a.size() + (may_add ? 0 : 1);
  const auto same = static_cast<std::size_t>(std::ranges::mismatch(a, b).in1 - a.begin());
  a.remove_prefix(same);
  b.remove_prefix(same);
  if (a.empty() || (a[0] >= '0' && a[0] <= '9')) return false;
  if (a.size() != b.size()) return letters >= 5 && a.substr(1) == b;
  if (a.substr(1) == b.substr(1)) return letters >= 6;
  return letters >= 4 && a[0] == b[1] && a[1] == b[0] && a.substr(2) == b.substr(2);
}

}  // namespace

void EditedPaths::add(std::string_view path, Edit edit) {
  // An element that an array lacks hides nothing, so the array's own path is what has to match.
  std::string_view named = path;
  while (named.ends_with(']') && named.contains('[')) named = named.substr(0, named.rfind('['));
  std::optional<JsonPath> parsed = JsonPath::parse(named);
  if (!parsed || !named.contains('.')) return;
  paths_
      .emplace(path, Watched{.path = *std::move(parsed),
                             .edit = edit,
                             .last_name = folded_name(named.substr(named.rfind('.'))),
                             .all_names = folded_name(named)})
      .first->second.edit.of_patch |= edit.of_patch;
}

bool EditedPaths::is_unmatched(std::string_view path) const {
  const auto found = paths_.find(path);
  return found != paths_.end() && !found->second.matched;
}

bool EditedPaths::resembles(Watched& watched, std::string_view name) {
  const std::size_t hash = std::hash<std::string_view>()(name);
  if (watched.unlike.contains(hash)) return false;
  const std::string whole = folded_name(name);
  const bool may_add = watched.edit.may_add;
  if (whole == watched.last_name || whole == watched.all_names ||
      is_mistyped(whole, watched.last_name, may_add) ||
      (!may_add && folded_name(name.substr(name.rfind('.') + 1)) == watched.last_name)) {
    return true;
  }
  if (watched.unlike.size() < kUnlikeNamesMax) watched.unlike.insert(hash);
  return false;
}

// A query may name each place that a field can have.
bool EditedPaths::is_edited(const char* value, std::string_view root,
                            const JsonMembers& members) const {
  return std::ranges::any_of(paths_, [&](const auto& one) {
    const std::string_view edited = one.second.path.find(root, members).value;
    return !edited.empty() && edited.begin() <= value && value < edited.end();
  });
}

std::optional<std::string> EditedPaths::check(std::string_view path, std::string_view root,
                                              const JsonMembers& members) {
  const auto found = paths_.find(path);
  if (found == paths_.end() || root.empty()) return std::nullopt;
  Watched& watched = found->second;
  watched.matched = watched.matched || !watched.path.find(root, members).value.empty();
  if (watched.matched) return std::nullopt;
  for (std::size_t at = root.find('"'); at != root.npos; at = root.find('"', at)) {
    std::size_t end = at + 1;
    while (root[end] != '"') end += root[end] == '\\' ? 2U : 1U;
    const std::string_view name = root.substr(at + 1, end - at - 1);
    at = root.find_first_not_of(base::kWhitespace, end + 1);
    if (at == root.npos || root[at] != ':' || !resembles(watched, name)) continue;
    if (is_edited(&root[root.find_first_not_of(base::kWhitespace, at + 1)], root, members))
      continue;
    return fmt::format(
        "the path {0} has matched nothing, so the record's field {1} would be copied as it is; "
        "correct the path. If another field is meant, write {2}",
        excerpt_of(path), excerpt_of(name),
        watched.edit.may_add ? "json_insert(), which adds one"
                             : "iif(json_type(value, PATH) IS NULL, value, ...) around the edit");
  }
  return std::nullopt;
}

std::optional<std::string> EditedPaths::check_patches(std::string_view root,
                                                      const JsonMembers& members) {
  for (const auto& [path, watched] : paths_) {
    if (!watched.edit.of_patch) continue;
    if (std::optional<std::string> mistake = check(path, root, members)) return mistake;
  }
  return std::nullopt;
}

}  // namespace moldau::sql::internal
