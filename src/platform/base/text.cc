#include "base/text.h"

namespace moldau::base {

std::string lower(std::string_view text) {
  std::string changed(text);
  for (char& c : changed) c = lower(c);
  return changed;
}

std::string upper(std::string_view text) {
  std::string changed(text);
  for (char& c : changed) c = upper(c);
  return changed;
}

std::string_view trim(std::string_view text) {
  const auto is_blank = [](char c) { return static_cast<unsigned char>(c) <= ' '; };
  while (!text.empty() && is_blank(text.front())) text.remove_prefix(1);
  while (!text.empty() && is_blank(text.back())) text.remove_suffix(1);
  return text;
}

std::string_view trim(std::string_view text, std::string_view blanks) {
  while (!text.empty() && blanks.contains(text.front())) text.remove_prefix(1);
  while (!text.empty() && blanks.contains(text.back())) text.remove_suffix(1);
  return text;
}

}  // namespace moldau::base
