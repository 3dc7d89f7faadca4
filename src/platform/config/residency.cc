// The texts of residency rules, of the regions of principals, and of a link's client id.
#include "config/residency.h"

#include <algorithm>

#include "base/text.h"
#include "config/link_settings.h"
#include "config/principal.h"

namespace moldau::config {
namespace {

constexpr std::string_view kLinkClientPrefix = "moldau-link:";

}  // namespace

bool is_plain_name(std::string_view name) {
  return !name.empty() && name.size() <= kPlainNameBytesMax &&
         std::ranges::all_of(name, [](char c) {
           return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
                  c == '.' || c == '_' || c == '-';
         });
}

std::string_view region_of_rack(const std::optional<std::string>& rack) {
  return rack ? std::string_view(*rack).substr(0, rack->find('/')) : std::string_view();
}

std::string region_text(std::string_view region) {
  return region.empty() ? "an unknown region" : "region " + std::string(region);
}

Residency Residency::of_topic(const Values& settings) {
  return Residency(text_at(settings, kResidencyKey));
}

bool Residency::allows(std::string_view region) const {
  return !restricts() || (!region.empty() && std::ranges::count(regions_, region) > 0);
}

bool Residency::covers(const Residency& other) const {
  if (!restricts()) return true;
  return other.restricts() &&
         std::ranges::all_of(other.regions_, [&](const auto& region) { return allows(region); });
}

std::optional<Residency> Residency::within(const Residency& other) const {
  if (!restricts()) return other;
  Residency both = *this;
  std::erase_if(both.regions_, [&](const std::string& region) { return !other.allows(region); });
  if (!both.restricts()) return std::nullopt;
  return both;
}

std::string Residency::list() const { return join_list(regions_); }

std::string Residency::rule_of(std::string_view topic) const {
  return std::string(kResidencyKey) + "=" + list() + " of topic " + std::string(topic);
}

std::expected<void, std::string> Residency::check(std::string_view key) const {
  if (std::ranges::all_of(regions_, is_plain_name)) return {};
  return std::unexpected("Invalid value " + list() + " for configuration " + std::string(key) +
                         ": each region is what stands before the slash in broker.rack, and has "
                         "letters, digits, '.', '_' and '-'");
}

std::string_view bound_region(std::string_view bindings, std::string_view principal) {
  for (const std::string_view binding : fields_of(bindings, ';')) {
    const auto parsed = parse_region_binding(binding);
    if (parsed && parsed->principal == principal) return parsed->region;
  }
  return {};
}

std::expected<void, std::string> check_region_bindings(std::string_view bindings) {
  for (const std::string_view binding : fields_of(bindings, ';')) {
    if (base::trim(binding).empty()) continue;
    const auto parsed = parse_region_binding(binding);
    if (parsed && parse_principal(parsed->principal) && is_plain_name(parsed->region)) continue;
    return std::unexpected("Invalid value " + std::string(binding) + " for configuration " +
                           std::string(kRegionBindingsKey) +
                           ": each is a principal and its region, such as User:london=uk, and "
                           "semicolons separate them");
  }
  return {};
}

std::string LinkCaller::client_id() const {
  return std::string(kLinkClientPrefix) + link + ":" + region;
}

std::optional<LinkCaller> LinkCaller::of(std::string_view client_id) {
  if (!client_id.starts_with(kLinkClientPrefix)) return std::nullopt;
  std::vector<std::string_view> fields = fields_of(client_id.substr(kLinkClientPrefix.size()), ':');
  fields.resize(2);
  const auto plain = [](std::string_view name) {
    return is_plain_name(name) ? std::string(name) : std::string();
  };
  return LinkCaller{.link = plain(fields[0]), .region = plain(fields[1])};
}

}  // namespace moldau::config
