#include "sql/internal/edited_paths.h"

#include <algorithm>

#include <fmt/core.h>

#include "base/json_escapes.h"
#include "base/text.h"
#include "sql/internal/functions.h"

namespace moldau::sql::internal {
namespace {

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

// Removes the text up to the next name of a member and its colon, and returns that name.
std::optional<std::string_view> take_member_name(std::string_view& text) {
  const char* at = text.begin();
  const char* end = text.end();
  while (at < end) {
    if (*at++ != '"') continue;
    const char* name = at;
    while (at < end && *at != '"') at += *at == '\\' && at + 1 < end ? 2 : 1;
    if (at == end) break;
    const char* name_end = at++;
    while (at < end && static_cast<unsigned char>(*at) <= ' ') ++at;
    if (at == end || *at != ':') continue;
    text = {at + 1, end};
    return std::string_view(name, name_end);
  }
  return std::nullopt;
}

}  // namespace

std::string folded_name(std::string_view spelled) {
  std::string name;
  base::append_json_unescaped(name, spelled);
  std::erase_if(name, [](char one) { return std::string_view("$.\"_- ").contains(one); });
  return base::lower(name);
}

std::optional<SpelledField> field_spelled_like(std::string_view folded,
                                               const JsonMembers& members) {
  for (const JsonMember& member : members) {
    const std::string name = folded_name(member.name);
    if (name.empty() || !folded.starts_with(name)) continue;
    if (name == folded)
      return SpelledField{.path = std::string(member.name), .value = member.value};
    JsonMembers inner;
    if (!member.value.starts_with('{') || !walk_json(member.value, &inner)) continue;
    if (auto found = field_spelled_like(folded.substr(name.size()), inner)) {
      found->path = fmt::format("{}.{}", member.name, found->path);
      return found;
    }
  }
  return std::nullopt;
}

void EditedPaths::add(std::string_view path, Edit edit) {
  // An element that an array lacks hides nothing, so the array's own path is what has to match.
  std::string_view named = path;
  while (named.ends_with(']') && named.contains('[')) named = named.substr(0, named.rfind('['));
  std::optional<JsonPath> parsed = JsonPath::parse(named);
  if (!parsed || !named.contains('.')) return;
  const std::size_t dot = named.rfind('.');
  const std::size_t quote = named.ends_with('"') ? named.rfind(".\"") : dot;
  const auto [entry, added] =
      paths_.emplace(path, Watched{.path = *std::move(parsed),
                                   .edit = edit,
                                   .last_name = folded_name(named.substr(std::min(quote, dot))),
                                   .last_part = folded_name(named.substr(dot)),
                                   .all_names = folded_name(named)});
  entry->second.edit.of_patch |= edit.of_patch;
  if (added) unlike_.clear();
}

bool EditedPaths::needs_check(std::string_view text) {
  if (paths_.empty()) return false;
  text = json_text_in(text);
  while (const std::optional<std::string_view> name = take_member_name(text)) {
    const std::size_t hash = std::hash<std::string_view>()(*name);
    if (unlike_.contains(hash)) continue;
    for (const auto& [path, watched] : paths_) {
      // As "number" may be the end of $.card_number.
      const bool may_end = !watched.edit.may_add && watched.last_name.ends_with(folded_name(*name));
      if (may_end || resembles(watched, *name)) return true;
    }
    if (unlike_.size() < kUnlikeNamesMax) unlike_.insert(hash);
  }
  return false;
}

bool EditedPaths::resembles(const Watched& watched, std::string_view name) {
  const std::string whole = folded_name(name);
  const bool may_add = watched.edit.may_add;
  return whole == watched.last_name || whole == watched.last_part || whole == watched.all_names ||
         is_mistyped(whole, watched.last_name, may_add) ||
         (!may_add && folded_name(name.substr(name.rfind('.') + 1)) == watched.last_name);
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
  const Watched& watched = found->second;
  if (!watched.path.find(root, members).value.empty()) return std::nullopt;
  const auto missed = [&](std::string_view name) {
    return fmt::format(
        "the path {0} matches nothing in a record, so its field {1} would be copied as it is; "
        "correct the path, or add one. If another field is meant, write {2}",
        excerpt_of(path), excerpt_of(name),
        watched.edit.may_add ? "json_insert(), which adds one"
                             : "iif(json_type(value, PATH) IS NULL, value, ...) around the edit");
  };
  std::string_view rest = root;
  while (const std::optional<std::string_view> name = take_member_name(rest)) {
    if (resembles(watched, *name) &&
        !is_edited(base::trim(rest, base::kWhitespace).data(), root, members)) {
      return missed(*name);
    }
  }
  // A new field may well be a nested one that is made flat.
  if (watched.edit.may_add) return std::nullopt;
  const std::optional<SpelledField> nested = field_spelled_like(watched.all_names, members);
  if (!nested || is_edited(nested->value.data(), root, members)) return std::nullopt;
  return missed(nested->path);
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
