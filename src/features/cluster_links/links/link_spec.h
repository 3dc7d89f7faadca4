// A link as its operator has defined it, and as the metadata keeps it. Values; any loop.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "config/value.h"
#include "link_state/change.h"
#include "metadata/access_item.h"
#include "metadata/image.h"
#include "wire/link_commands.h"

namespace moldau::links {

inline constexpr std::size_t kLinkSettingsMax = 64;
inline constexpr std::size_t kPatternBytesMax = 4096;
// Tells a link from an earlier one of its name; brokers set it.
inline constexpr std::string_view kLinkIdSetting = wire::link_setting::kId;
inline constexpr std::string_view kPausedSetting = wire::link_setting::kPaused;

inline constexpr std::array kAccessKinds = {
    metadata::AccessKind::kAcls, metadata::AccessKind::kQuotas, metadata::AccessKind::kUsers};
// As the setting "copy" names it; empty for a number without a name.
[[nodiscard]] std::string_view name_of(metadata::AccessKind kind);

struct Address {
  std::string host;
  std::uint16_t port = 0;
};

struct LinkSpec {
  std::string name;
  // With the credentials, which may be encrypted (link_keys.h), and without the ledger.
  config::Values settings;

  [[nodiscard]] std::string_view get(std::string_view key) const [[clang::lifetimebound]];
  [[nodiscard]] bool is_on(std::string_view key) const { return get(key) == "true"; }
  [[nodiscard]] bool merges() const;
  [[nodiscard]] bool paused() const { return is_on(kPausedSetting); }
  [[nodiscard]] std::expected<std::vector<Address>, std::string> source() const;
  [[nodiscard]] bool copies(metadata::AccessKind kind) const;
  // Connections to the source are made anew when this changes. It holds the credentials.
  [[nodiscard]] std::string connection() const;
  // Whether a client may create a link with these settings.
  [[nodiscard]] std::expected<void, std::string> check() const;
  // An empty change. It holds only while the name stands for the link with this id, or for none.
  [[nodiscard]] Change change() const;

  friend bool operator==(const LinkSpec&, const LinkSpec&) = default;
};

// With the ledger. Empty when there is no such link.
[[nodiscard]] const config::Values& stored_link(const metadata::Image& image
                                                [[clang::lifetimebound]],
                                                std::string_view name);
// By name.
[[nodiscard]] std::vector<LinkSpec> links_in(const metadata::Image& image);
[[nodiscard]] std::optional<LinkSpec> find_link(const metadata::Image& image,
                                                std::string_view name);

// What the link says of itself at its source: its own setting, or the region of all brokers.
[[nodiscard]] std::string declared_region(const LinkSpec& link, const metadata::Image& image);

// The broker that compares the links' topics with their sources; -1 while none serves.
[[nodiscard]] base::BrokerId manager_in(const metadata::Image& image);

}  // namespace moldau::links
