// Residency: the regions in which a topic's bytes may be. This is the one check that placement,
// links, entry nodes and edges share. A region that is not known is never allowed. Pure; any loop.
#pragma once

#include <cstddef>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "config/value.h"

namespace moldau::config {

inline constexpr std::string_view kResidencyKey = "moldau.residency";
inline constexpr std::string_view kRegionBindingsKey = "moldau.residency.principals";
// A broker setting: the rule that a topic gets when it is created without one.
inline constexpr std::string_view kDefaultResidencyKey = "moldau.residency.default";
// Followed by a link's name: the rule that the topic has at that link's source (frozen).
inline constexpr std::string_view kSourceRulePrefix = "moldau.link.rule.";
inline constexpr std::size_t kPlainNameBytesMax = 64;

// Of regions, links and cluster ids: letters, digits, '.', '_' and '-'.
[[nodiscard]] bool is_plain_name(std::string_view name);

// What stands before the slash of broker.rack, or all of it; empty without a rack.
[[nodiscard]] std::string_view region_of_rack(const std::optional<std::string>& rack
                                              [[clang::lifetimebound]]);
// "region eu", or "an unknown region".
[[nodiscard]] std::string region_text(std::string_view region);

class Residency {
 public:
  Residency() = default;
  explicit Residency(std::string_view list) : regions_(split_list(list)) {}
  [[nodiscard]] static Residency of_topic(const Values& settings);

  [[nodiscard]] bool restricts() const { return !regions_.empty(); }
  [[nodiscard]] bool allows(std::string_view region) const;
  // Whether it allows every region that the other allows.
  [[nodiscard]] bool covers(const Residency& other) const;
  // What both allow; nothing when that is no region.
  [[nodiscard]] std::optional<Residency> within(const Residency& other) const;
  // "eu,uk"
  [[nodiscard]] std::string list() const;
  // "moldau.residency=eu,uk of topic orders"
  [[nodiscard]] std::string rule_of(std::string_view topic) const;
  [[nodiscard]] std::expected<void, std::string> check(std::string_view key = kResidencyKey) const;

  friend bool operator==(const Residency&, const Residency&) = default;

 private:
  std::vector<std::string> regions_;
};

// `bindings` is like "User:london=uk;User:edge-1=us". Empty when the principal has none.
[[nodiscard]] std::string_view bound_region(std::string_view bindings [[clang::lifetimebound]],
                                            std::string_view principal);
[[nodiscard]] std::expected<void, std::string> check_region_bindings(std::string_view bindings);

// How a link names itself to its source: in the client id, which each request carries.
struct LinkCaller {
  std::string link;
  std::string region;  // as it declares it
  // It imports only what was written at the source, so the source need not send the rest.
  bool skips_imports = false;

  [[nodiscard]] std::string client_id() const;
  [[nodiscard]] static std::optional<LinkCaller> of(std::string_view client_id);
};

}  // namespace moldau::config
