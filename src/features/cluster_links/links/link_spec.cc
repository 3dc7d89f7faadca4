// Reads and checks the settings of a link.
#include "links/link_spec.h"

#include <algorithm>
#include <array>
#include <set>

#include "base/number_text.h"
#include "base/result.h"
#include "config/link_settings.h"
#include "config/providers.h"
#include "config/residency.h"
#include "config/table.h"
#include "pattern/pattern.h"
#include "wire/link_commands.h"

namespace moldau::links {
namespace {

namespace setting = wire::link_setting;

constexpr auto kStoredLink = static_cast<metadata::ResourceType>(config::kLinkResourceType);
constexpr std::size_t kSettingBytesMax = 32'767;  // of a ConfigRecord's value

bool is_known_setting(std::string_view key) {
  constexpr std::array kKnown = {
      setting::kMode,   setting::kSource,       setting::kTopics,         setting::kGroups,
      setting::kRegion, setting::kOwnSettings,  setting::kConflicts,      setting::kSkipLost,
      setting::kTls,    setting::kTlsAnyHost,   setting::kTlsTrust,       setting::kTlsIdentity,
      setting::kTlsKey, setting::kTlsKeySecret, setting::kBytesPerSecond, setting::kCopy};
  if (key.starts_with("sasl.")) return config::is_plain_name(key);
  if (key.starts_with("tls.") && key.ends_with(setting::kPassword)) {
    key.remove_suffix(setting::kPassword.size());
  }
  return std::ranges::count(kKnown, key) > 0;
}

bool is_login_with_reference(std::string_view key, std::string_view value) {
  return (key.starts_with("sasl.") || key.starts_with("tls.")) && config::has_reference(value);
}

std::optional<Address> address_of(std::string_view text) {
  if (const std::size_t scheme = text.find("://"); scheme != std::string_view::npos) {
    text.remove_prefix(scheme + 3);
  }
  const std::size_t colon = text.rfind(':');
  if (colon == std::string_view::npos) return std::nullopt;
  std::string_view host = text.substr(0, colon);
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  const std::int64_t port = base::parse_integer(text.substr(colon + 1)).value_or(0);
  const bool printable = std::ranges::all_of(host, [](char c) { return c > ' ' && c <= '~'; });
  if (host.empty() || !printable || port < 1 || port > 65'535) return std::nullopt;
  return Address{.host = std::string(host), .port = static_cast<std::uint16_t>(port)};
}

std::expected<void, std::string> check_own_settings(std::string_view list) {
  for (const std::string& key : config::split_list(list)) {
    if (config::find_key(config::Scope::kTopic, key) == nullptr) {
      return std::unexpected(key + " is not a setting of topics.");
    }
    if (key == config::kResidencyKey || key == "cleanup.policy" || config::is_link_key(key)) {
      return std::unexpected("A mirror cannot have a value of its own for " + key + ".");
    }
  }
  return {};
}

// The empty one matches nothing.
std::expected<void, std::string> check_pattern(std::string_view text) {
  if (text.size() > kPatternBytesMax) {
    return std::unexpected("A regular expression may have " + std::to_string(kPatternBytesMax) +
                           " bytes.");
  }
  const auto compiled = pattern::Pattern::compile(text);
  if (compiled) return {};
  return std::unexpected("'" + std::string(text) + "' is not a regular expression: " +
                         compiled.error() + ". For all names write '.*'.");
}

std::expected<void, std::string> check_copied_kinds(const LinkSpec& link) {
  for (const std::string& word : config::split_list(link.get(setting::kCopy))) {
    const auto is_named = [&word](metadata::AccessKind kind) { return name_of(kind) == word; };
    if (std::ranges::none_of(kAccessKinds, is_named)) {
      return std::unexpected("A link can copy acls, quotas and users, but not '" + word + "'.");
    }
    if (link.merges()) return std::unexpected("Only a mirror copies ACLs, quotas and users.");
  }
  return {};
}

// Each loop reads the links at each change of the metadata, and the ledger may be large.
config::Values without_ledger(const config::Values& stored) {
  config::Values settings;
  for (const auto& [key, value] : stored) {
    if (!key.starts_with(setting::kLedgerPrefix)) settings.emplace(key, value);
  }
  return settings;
}

}  // namespace

std::string_view name_of(metadata::AccessKind kind) {
  constexpr std::array<std::string_view, 3> kNames = {"acls", "quotas", "users"};
  const auto index = static_cast<std::size_t>(kind);
  return index < kNames.size() ? kNames.at(index) : "";
}

std::string_view LinkSpec::get(std::string_view key) const {
  return config::text_at(settings, key);
}

bool LinkSpec::merges() const { return get(setting::kMode) == "merge"; }

bool LinkSpec::copies(metadata::AccessKind kind) const {
  return std::ranges::count(config::split_list(get(setting::kCopy)), name_of(kind)) > 0;
}

std::string LinkSpec::connection() const {
  std::string text;
  for (const auto& [key, value] : settings) {
    if (key == kLinkIdSetting || key == setting::kSource || key.starts_with(setting::kTls) ||
        key.starts_with("sasl.") || key.starts_with(setting::kEncrypted)) {
      text += key + " " + std::to_string(value.size()) + " " + value;
    }
  }
  return text;
}

std::expected<std::vector<Address>, std::string> LinkSpec::source() const {
  std::vector<Address> addresses;
  for (const std::string& text : config::split_list(get(setting::kSource))) {
    std::optional<Address> address = address_of(text);
    if (!address) {
      return std::unexpected("The source '" + text + "' is not HOST:PORT, such as kafka-1:9092.");
    }
    addresses.push_back(std::move(*address));
  }
  if (addresses.empty()) return std::unexpected("A link needs a source, as HOST:PORT.");
  return addresses;
}

std::expected<void, std::string> LinkSpec::check() const {
  constexpr std::string_view kPlain = " has up to 64 letters, digits, '.', '_' and '-'.";
  if (!config::is_plain_name(name)) return std::unexpected("A link's name" + std::string(kPlain));
  if (settings.size() > kLinkSettingsMax) {
    return std::unexpected("A link may have " + std::to_string(kLinkSettingsMax) + " settings.");
  }
  for (const auto& [key, value] : settings) {
    if (!is_known_setting(key)) return std::unexpected(key + " is not a setting of links.");
    if (is_login_with_reference(key, value)) {
      return std::unexpected(key +
                             " has a ${...} reference, which brokers do not resolve. Give the "
                             "secret itself; `moldau link create` resolves those of its file.");
    }
    if (value.size() > kSettingBytesMax) {
      return std::unexpected(key + " is larger than " + std::to_string(kSettingBytesMax) +
                             " bytes; give the link only the certificates that it needs.");
    }
  }
  if (!merges() && get(setting::kMode) != "mirror") {
    return std::unexpected("A link's mode is mirror or merge.");
  }
  // The source is shown to all who may list links, so the error does not repeat it.
  if (get(setting::kSource).contains('@')) {
    return std::unexpected(
        "A source is HOST:PORT, without a user or a password. Give those with "
        "--source-sasl-user and --source-sasl-password-file.");
  }
  TRY(source());
  if (get(setting::kTopics).empty()) return std::unexpected("A link needs a pattern of topics.");
  TRY(check_pattern(get(setting::kTopics)));
  TRY(check_pattern(get(setting::kGroups)));
  if (settings.contains(setting::kRegion) && !config::is_plain_name(get(setting::kRegion))) {
    return std::unexpected("A region" + std::string(kPlain));
  }
  if (!merges() && is_on(setting::kConflicts)) {
    return std::unexpected("Only a link that merges has conflicts.");
  }
  if (const std::string_view limit = get(setting::kBytesPerSecond);
      !limit.empty() && base::parse_integer(limit).value_or(0) < 1) {
    return std::unexpected("'" + std::string(limit) +
                           "' is no limit in bytes a second. Write it like 500000 or 10MB.");
  }
  TRY(check_copied_kinds(*this));
  return check_own_settings(get(setting::kOwnSettings));
}

Change LinkSpec::change() const {
  Change change{.of_link = true, .name = name};
  expect_setting(change, kLinkIdSetting, get(kLinkIdSetting));
  return change;
}

const config::Values& stored_link(const metadata::Image& image, std::string_view name) {
  return image.configs(kStoredLink, name);
}

std::vector<LinkSpec> links_in(const metadata::Image& image) {
  std::vector<LinkSpec> found;
  const auto& configs = image.configs();
  for (auto at = configs.lower_bound(metadata::ConfigResource{.type = kStoredLink, .name = {}});
       at != configs.end() && (*at).key.type == kStoredLink; ++at) {
    found.push_back({.name = (*at).key.name, .settings = without_ledger(*(*at).value)});
  }
  return found;
}

std::optional<LinkSpec> find_link(const metadata::Image& image, std::string_view name) {
  const config::Values& settings = stored_link(image, name);
  if (settings.empty()) return std::nullopt;
  return LinkSpec{.name = std::string(name), .settings = without_ledger(settings)};
}

std::string declared_region(const LinkSpec& link, const metadata::Image& image) {
  if (const std::string_view own = link.get(setting::kRegion); !own.empty()) {
    return std::string(own);
  }
  std::set<std::string_view> regions;
  for (const auto& [id, broker] : image.brokers()) {
    regions.insert(config::region_of_rack(broker.rack));
  }
  const bool one = regions.size() == 1 && config::is_plain_name(*regions.begin());
  return one ? std::string(*regions.begin()) : std::string();
}

base::BrokerId manager_in(const metadata::Image& image) {
  for (const auto& [id, broker] : image.brokers()) {
    if (broker.active()) return id;
  }
  return base::kNoBroker;
}

}  // namespace moldau::links
