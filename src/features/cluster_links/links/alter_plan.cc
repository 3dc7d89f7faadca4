#include "links/alter_plan.h"

#include <algorithm>
#include <array>
#include <set>

#include "base/result.h"

namespace moldau::links {
namespace {

enum class SettingGroup : std::uint8_t { kOther, kAddress, kTls, kTrust, kIdentity, kLogin };

SettingGroup group_of(std::string_view key) {
  namespace names = wire::link_setting;
  if (key == names::kSource) return SettingGroup::kAddress;
  if (key == names::kTls) return SettingGroup::kTls;
  if (key == names::kTlsAnyHost || key.starts_with(names::kTlsTrust)) return SettingGroup::kTrust;
  if (key.starts_with("tls.")) return SettingGroup::kIdentity;
  return key.starts_with("sasl.") ? SettingGroup::kLogin : SettingGroup::kOther;
}

bool is_alterable(std::string_view key) {
  namespace names = wire::link_setting;
  constexpr std::array kAlterable = {names::kTopics, names::kGroups, names::kOwnSettings,
                                     names::kRegion, names::kCopy,   names::kBytesPerSecond};
  return group_of(key) != SettingGroup::kOther || std::ranges::count(kAlterable, key) > 0;
}

// Who gets to see the credentials.
config::Values route_of(const LinkSpec& link) {
  config::Values route = link.settings;
  std::erase_if(route, [](const auto& setting) {
    const SettingGroup group = group_of(setting.first);
    return group != SettingGroup::kAddress && group != SettingGroup::kTls &&
           group != SettingGroup::kTrust;
  });
  return route;
}

std::string flags_of(SettingGroup group) {
  if (group == SettingGroup::kTrust) return "trusted certificates again, with --source-tls-ca";
  if (group == SettingGroup::kIdentity) return "certificate again, with --source-tls-cert";
  return "login again, as with --source-sasl-user and --source-sasl-password-file";
}

// Without what brokers and other commands have added.
std::expected<void, std::string> check_altered(LinkSpec link) {
  std::erase_if(link.settings, [](const auto& setting) {
    return !is_alterable(setting.first) && setting.first != wire::link_setting::kMode;
  });
  return link.check();
}

}  // namespace

bool alters_connection(const config::Values& given) {
  return std::ranges::any_of(
      given, [](const auto& setting) { return group_of(setting.first) != SettingGroup::kOther; });
}

std::expected<LinkSpec, std::string> altered_link(LinkSpec link, const config::Values& given,
                                                  const std::string& locked) {
  if (given.empty()) return std::unexpected("The command names no setting to change.");
  std::set<SettingGroup> replaced;
  for (const auto& [key, value] : given) {
    if (!is_alterable(key)) return std::unexpected(key + " is no setting that a link can change.");
    if (group_of(key) != SettingGroup::kOther) replaced.insert(group_of(key));
  }
  const config::Values route = route_of(link);
  std::erase_if(link.settings, [&](const auto& setting) {
    return given.contains(setting.first) || replaced.contains(group_of(setting.first)) ||
           (!locked.empty() && setting.first.starts_with(wire::link_setting::kEncrypted));
  });
  std::set<SettingGroup> kept;
  for (const auto& [key, value] : link.settings) {
    if (wire::link_setting::is_credential(key)) kept.insert(group_of(key));
  }
  kept.erase(SettingGroup::kOther);
  for (const auto& [key, value] : given) {
    if (!value.empty()) link.settings[key] = value;
  }
  TRY(check_altered(link));
  if (!locked.empty() && !kept.empty()) {
    return std::unexpected("Give the link its " + flags_of(*kept.begin()) +
                           ": the stored one cannot be read. " + locked);
  }
  kept.erase(SettingGroup::kTrust);
  if (route_of(link) != route && !kept.empty()) {
    return std::unexpected(
        "A link sends its stored credentials neither to another address nor with other TLS "
        "settings. Give it its " +
        flags_of(*kept.begin()) + ".");
  }
  return link;
}

Change link_replacement(const LinkSpec& stored, const LinkSpec& wanted) {
  Change change;
  change.of_link = true;
  change.name = stored.name;
  config::Values all = stored.settings;
  all.insert(wanted.settings.begin(), wanted.settings.end());
  // Another command may add these to a link that has none of them.
  for (const std::string_view key :
       {wire::link_setting::kEncrypted, wire::link_setting::kTls, wire::link_setting::kTlsTrust,
        wire::link_setting::kTlsIdentity, wire::link_setting::kMechanism,
        wire::link_setting::kMechanisms, wire::link_setting::kCopy}) {
    all.emplace(key, "");
  }
  for (const auto& [key, value] : all) {
    expect_setting(change, key, stored.get(key));
    const bool stays = wanted.settings.contains(key);
    if (stays == stored.settings.contains(key) && wanted.get(key) == stored.get(key)) continue;
    set(change, key, stays ? std::optional(wanted.get(key)) : std::nullopt);
  }
  return change;
}

}  // namespace moldau::links
