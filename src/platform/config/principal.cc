#include "config/principal.h"

#include <algorithm>
#include <map>
#include <utility>

#include "base/text.h"
#include "config/access_settings.h"
#include "config/mistakes.h"
#include "config/residency.h"
#include "config/value.h"

namespace moldau::config {
namespace {

// The parts between commas. In a certificate's name, a backslash makes the next character plain.
std::vector<std::string> subject_parts(std::string_view name) {
  std::vector<std::string> parts(1);
  for (std::size_t at = 0; at < name.size(); ++at) {
    if (name[at] == '\\') {
      ++at;
    } else if (name[at] == ',') {
      parts.emplace_back();
    } else {
      parts.back() += name[at];
    }
  }
  return parts;
}

// A certificate's name has commas too, but each of its parts has an equals sign.
bool is_list_of_names(std::string_view name) {
  const std::vector<std::string> parts = subject_parts(name);
  return std::ranges::any_of(parts, [&](const std::string& part) {
    return part.find_first_of(";\n") != std::string::npos ||
           (parts.size() > 1 && !part.contains('='));
  });
}

// Of RFC 2253. Other attributes are written in digits, without blanks.
bool is_subject_type(std::string_view type) {
  constexpr std::string_view kTypes[] = {"CN", "L", "ST", "O", "OU", "C", "STREET", "DC", "UID"};
  return std::ranges::count(kTypes, type) > 0;
}

// "CN=ann, O=bank", "CN = ann" and "/CN=ann", as keytool and openssl print it; or "ann=us bob".
bool is_misspelt_subject(std::string_view name) {
  return std::ranges::any_of(subject_parts(name), [](const std::string& part) {
    return part.contains('=') && !is_subject_type(base::upper(part.substr(0, part.find('=')))) &&
           (part.contains(' ') || part.starts_with('/'));
  });
}

// "cn=ann", as LDAP writes it. A mapping rule or an identity provider can give such a name.
bool is_lower_case_subject(std::string_view name) {
  return std::ranges::any_of(subject_parts(name), [](const std::string& part) {
    const std::string type = part.substr(0, part.find('='));
    return part.contains('=') && !is_subject_type(type) && is_subject_type(base::upper(type));
  });
}

// "User:CN=ann" without its region, and "User:CN=ann=us,CN=bob=us", parse as one binding each.
std::optional<Mismatch> binding_mismatch(const RegionBinding& binding) {
  const std::string_view name = parse_principal(binding.principal).value_or(PrincipalParts()).name;
  if (is_subject_type(name)) {
    return Mismatch{.why = "it lacks its region; write User:CN=NAME=REGION", .certain = false};
  }
  std::vector<std::string> parts = subject_parts(name);
  parts.pop_back();
  if (std::ranges::any_of(parts, [](auto& part) { return std::ranges::count(part, '=') > 1; })) {
    return Mismatch{.why = "several bindings are read as one; separate them with semicolons",
                    .certain = false};
  }
  return std::nullopt;
}

// Realms are in capitals by custom, and the domains of mail addresses are not.
bool ends_with_realm(std::string_view name) {
  const std::size_t at = name.rfind('@');
  if (at == std::string_view::npos || name.contains('=')) return false;
  const std::string_view realm = name.substr(at + 1);
  return std::ranges::any_of(realm, [](char c) { return c >= 'A' && c <= 'Z'; }) &&
         std::ranges::none_of(realm, [](char c) { return c >= 'a' && c <= 'z'; });
}

}  // namespace

std::optional<PrincipalParts> parse_principal(std::string_view text) {
  const std::size_t colon = text.find(':');
  if (colon == std::string_view::npos) return std::nullopt;
  return PrincipalParts{.type = text.substr(0, colon), .name = text.substr(colon + 1)};
}

std::optional<RegionBinding> parse_region_binding(std::string_view text) {
  // The last one: the name of a certificate has such signs too.
  const std::size_t equals = text.rfind('=');
  if (equals == std::string_view::npos) return std::nullopt;
  return RegionBinding{base::trim(text.substr(0, equals)), base::trim(text.substr(equals + 1))};
}

std::optional<Mismatch> name_mismatch(std::string_view name) {
  const auto doubt = [](const char* why) { return Mismatch{.why = why, .certain = false}; };
  if (base::trim(name) != name)
    return doubt("the blanks around the name are part of it; remove them");
  if (const auto code = invisible_character(name)) {
    return Mismatch{.why = "the name has the invisible character " + *code + "; type it again",
                    .certain = false};
  }
  if (name.ends_with('*')) return doubt("this star is part of the name, and is no wildcard");
  if (name.ends_with('"') || name.ends_with('\'') || name.ends_with("\u201d") ||
      name.ends_with("\u2019")) {
    return doubt("the quotes are part of the name; remove them");
  }
  if (is_list_of_names(name)) {
    return doubt("the list is read as one name; give each name by itself");
  }
  return std::nullopt;
}

std::optional<Mismatch> user_name_mismatch(std::string_view name) {
  if (name.empty()) return Mismatch{"the user's name is empty; write User:NAME"};
  if (name.starts_with("User:")) {
    return Mismatch{"the user's name begins with User:, which is its type; leave that out"};
  }
  const auto has = [name](std::string_view part) { return name.contains(part); };
  if (has(",User:") || has(" User:") || has(";User:")) {
    return Mismatch{
        "several principals are read as one; a setting separates them with semicolons, and an ACL "
        "or a quota has only one"};
  }
  constexpr const char* kSubjectForm =
      "it is read as one name, and that of a certificate is written as CN=ann,O=bank";
  if (is_misspelt_subject(name)) return Mismatch{.why = kSubjectForm, .certain = false};
  if (auto mismatch = name_mismatch(name)) return mismatch;
  if (is_lower_case_subject(name)) {
    return Mismatch{.why = kSubjectForm, .certain = false, .plausible = true};
  }
  if (ends_with_realm(name)) {
    return Mismatch{.why = "a Kerberos login has a short name without its realm; write that name",
                    .certain = false,
                    .plausible = true};
  }
  return std::nullopt;
}

std::optional<Mismatch> principal_mismatch(std::string_view principal) {
  const auto parts = parse_principal(principal);
  if (parts && parts->type == kUserType) return user_name_mismatch(parts->name);
  return Mismatch{"the built-in logins give only principals of the type User; write User:NAME"};
}

std::vector<Mismatch> setting_mismatches(std::string_view key, std::string_view value) {
  const bool binds = key == kRegionBindingsKey;
  if (!binds && key != "super.users" && key != "moldau.syslog.principal" &&
      !key.ends_with(".moldau.edge.principals")) {
    return {};
  }
  std::vector<Mismatch> all;
  std::map<std::string, std::string> regions;
  for (const std::string& entry : parse_super_users(base::trim(value))) {
    const auto binding = binds ? parse_region_binding(entry) : std::nullopt;
    auto found = principal_mismatch(binding ? binding->principal : std::string_view(entry));
    if (binding) {
      if (!found || found->plausible)
        found = binding_mismatch(*binding).or_else([&] { return found; });
      const std::string& first = regions.emplace(binding->principal, binding->region).first->second;
      if (first != binding->region) {
        found = Mismatch{"an earlier entry binds that principal to " + first + "; keep only one"};
      }
    }
    if (!found) continue;
    found->rule = "\"" + entry + "\" in " + std::string(key);
    all.push_back(std::move(*found));
  }
  return all;
}

}  // namespace moldau::config
