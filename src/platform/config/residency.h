// A topic's residency rule lists the regions in which its bytes may be. This is the one check that
// replica placement, cluster links, entry nodes and edges share. A rule never allows a region that
// is not known. Pure; any loop.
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
// The prefix of a topic setting that holds the rule which the topic has in a link's source cluster.
// The link's name follows. The prefix is frozen.
inline constexpr std::string_view kSourceRulePrefix = "moldau.link.rule.";
inline constexpr std::size_t kPlainNameBytesMax = 64;

// Reports whether `name` is valid as the name of a region or link, or as a cluster id. Such a name
// has only letters, digits, '.', '_' and '-'.
[[nodiscard]] bool is_plain_name(std::string_view name);

// Returns the part of broker.rack before the slash, or all of it if it has none. The result is
// empty without a rack.
[[nodiscard]] std::string_view region_of_rack(const std::optional<std::string>& rack
                                              [[clang::lifetimebound]]);
// Returns "region eu", or "an unknown region", for messages.
[[nodiscard]] std::string region_text(std::string_view region);

class Residency {
 public:
  Residency() = default;
  explicit Residency(std::string_view list) : regions_(split_list(list)) {}
  [[nodiscard]] static Residency of_topic(const Values& settings);

  [[nodiscard]] bool restricts() const { return !regions_.empty(); }
  [[nodiscard]] bool names_one_region() const { return regions_.size() == 1; }
  [[nodiscard]] bool allows(std::string_view region) const;
  // Reports whether this rule allows every region that `other` allows.
  [[nodiscard]] bool covers(const Residency& other) const;
  // Returns the rule that allows the regions which both rules allow; nothing if they share none.
  [[nodiscard]] std::optional<Residency> within(const Residency& other) const;
  // Returns the regions as text, such as "eu,uk".
  [[nodiscard]] std::string list() const;
  // Returns text for messages, such as "moldau.residency=eu,uk of topic orders".
  [[nodiscard]] std::string rule_of(std::string_view topic) const;
  [[nodiscard]] std::expected<void, std::string> check(std::string_view key = kResidencyKey) const;

  friend bool operator==(const Residency&, const Residency&) = default;

 private:
  std::vector<std::string> regions_;
};

// Returns the region to which `bindings`, such as "User:london=uk;User:edge-1=us", binds the
// principal; empty if there is none.
[[nodiscard]] std::string_view bound_region(std::string_view bindings [[clang::lifetimebound]],
                                            std::string_view principal);
[[nodiscard]] std::expected<void, std::string> check_region_bindings(std::string_view bindings);

// How a link identifies itself to its source cluster. It is encoded in the client id, which each
// request carries.
struct LinkCaller {
  std::string link;
  std::string region;  // the region that the link declares for itself

  [[nodiscard]] std::string client_id() const;
  [[nodiscard]] static std::optional<LinkCaller> of(std::string_view client_id);
};

}  // namespace moldau::config
