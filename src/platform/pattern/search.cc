#include "pattern/search.h"

#include <algorithm>
#include <array>
#include <vector>

#include <re2/re2.h>

#include "base/result.h"
#include "base/utf8.h"
#include "pattern/internal/compile.h"

namespace moldau::pattern {
namespace {

re2::StringPiece piece_of(std::string_view text) {
  return {text.empty() ? "" : text.data(), text.size()};
}

}  // namespace

std::expected<Search, std::string> Search::compile(std::string_view text) {
  return Search(TRY(internal::compile(text, Origin::kClient, true)));
}

std::size_t Search::groups() const {
  return static_cast<std::size_t>(compiled_->NumberOfCapturingGroups());
}

bool Search::occurs_in(std::string_view text) const {
  return re2::RE2::PartialMatch(piece_of(text), *compiled_);
}

std::optional<std::string_view> Search::first_in(std::string_view text, std::size_t group) const {
  if (group > groups()) return std::nullopt;
  std::vector<re2::StringPiece> parts(group + 1);
  const bool found = compiled_->Match(piece_of(text), 0, text.size(), re2::RE2::UNANCHORED,
                                      parts.data(), static_cast<int>(parts.size()));
  if (!found || parts[group].data() == nullptr) return std::nullopt;
  return std::string_view(parts[group].data(), parts[group].size());
}

std::optional<std::string> Search::why_no_replacement(std::string_view replacement) const {
  std::string why;
  if (compiled_->CheckRewriteString(piece_of(replacement), &why)) return std::nullopt;
  return "has a backslash before neither a backslash nor the number of a group";
}

// RE2's own has no limit.
std::optional<std::string> Search::replaced(std::string_view text, std::string_view replacement,
                                            Replacing how) const {
  const re2::StringPiece all = piece_of(text);
  std::array<re2::StringPiece, 10> parts;
  const int count = std::min<int>(re2::RE2::MaxSubmatch(piece_of(replacement)) + 1, parts.size());
  const auto mentions = static_cast<std::size_t>(std::ranges::count(replacement, '\\'));
  std::string result;
  std::size_t copied = 0;
  for (std::size_t from = 0;
       from <= text.size() &&
       compiled_->Match(all, from, text.size(), re2::RE2::UNANCHORED, parts.data(), count);) {
    const auto at = static_cast<std::size_t>(parts[0].data() - all.data());
    // Nothing matches where the last match ended.
    if (!parts[0].empty() || at > copied || from == 0) {
      if (result.size() + mentions * parts[0].size() > how.bytes_max) return std::nullopt;
      result += text.substr(copied, at - copied);
      compiled_->Rewrite(&result, piece_of(replacement), parts.data(), count);
      copied = at + parts[0].size();
      if (!how.all) break;
    }
    const std::size_t letter = at < text.size() ? base::utf8_character_bytes(text.substr(at)) : 1;
    from = parts[0].empty() ? at + std::max<std::size_t>(letter, 1) : copied;
  }
  result += text.substr(copied);
  return result.size() <= how.bytes_max ? std::optional(std::move(result)) : std::nullopt;
}

}  // namespace moldau::pattern
