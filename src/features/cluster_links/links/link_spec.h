// The configuration of a cluster link, as its operator has defined it and as the cluster metadata
// stores it. These are plain values, usable on any loop.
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
// This setting holds an id that distinguishes a link from an earlier link of the same name. The
// broker assigns it.
inline constexpr std::string_view kLinkIdSetting = wire::link_setting::kId;
inline constexpr std::string_view kPausedSetting = wire::link_setting::kPaused;

inline constexpr std::array kAccessKinds = {
    metadata::AccessKind::kAcls, metadata::AccessKind::kQuotas, metadata::AccessKind::kUsers};
// Returns the word for `kind` in the link setting "copy", or an empty string for an unknown value.
[[nodiscard]] std::string_view name_of(metadata::AccessKind kind);

struct Address {
  std::string host;
  std::uint16_t port = 0;
};

struct LinkSpec {
  std::string name;
  // The link's settings. They include the credentials, which may be encrypted (link_keys.h), but
  // not the link's own bookkeeping in ledger.*.
  config::Values settings;

  [[nodiscard]] std::string_view get(std::string_view key) const [[clang::lifetimebound]];
  [[nodiscard]] bool is_on(std::string_view key) const { return get(key) == "true"; }
  [[nodiscard]] bool merges() const;
  [[nodiscard]] bool paused() const { return is_on(kPausedSetting); }
  [[nodiscard]] std::expected<std::vector<Address>, std::string> source() const;
  [[nodiscard]] bool copies(metadata::AccessKind kind) const;
  // Returns a text made of all settings that affect connections to the source; the link reconnects
  // when it changes. The text contains the credentials.
  [[nodiscard]] std::string connection() const;
  // Validates the settings of a link that a client wants to create.
  [[nodiscard]] std::expected<void, std::string> check() const;
  // Returns an empty change of this link. The controller applies it only if the link of that name
  // still has this id or, if this link has no id, does not exist.
  [[nodiscard]] Change change() const;

  friend bool operator==(const LinkSpec&, const LinkSpec&) = default;
};

// Returns all settings of the link, including ledger.*. They are empty if there is no such link.
[[nodiscard]] const config::Values& stored_link(const metadata::Image& image
                                                [[clang::lifetimebound]],
                                                std::string_view name);
// Returns all links of the cluster, sorted by name.
[[nodiscard]] std::vector<LinkSpec> links_in(const metadata::Image& image);
[[nodiscard]] std::optional<LinkSpec> find_link(const metadata::Image& image,
                                                std::string_view name);

// Returns the region that the link declares to its source: the link's own setting, or else the
// region that all brokers share. It is empty if there is neither.
[[nodiscard]] std::string declared_region(const LinkSpec& link, const metadata::Image& image);

// Returns the broker that manages the links, which compares their topics with the sources and plans
// changes. That is the active broker with the lowest id, or -1 if none is active.
[[nodiscard]] base::BrokerId manager_in(const metadata::Image& image);

}  // namespace moldau::links
