// Decides which group configs a link copies from its source. The link's ledger (its settings
// ledger.*) records each value that both clusters last had in common, so that the link never undoes
// a local change. The code does no I/O and runs on any loop.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "link_state/linked_topic.h"
#include "links/access_ledger.h"
#include "links/link_spec.h"

namespace moldau::links {

// The most configs that all groups of a source may have together. The link spreads its record of
// them over several ledger.* settings (pages), and with this limit each page fits into one.
inline constexpr std::size_t kGroupSettingsMax = 10'000;

struct GroupSetting {
  std::string key;
  // The value in the source cluster, and the one in the local cluster; std::nullopt if it is not
  // set.
  std::optional<std::string> there;
  std::optional<std::string> here;
  // True if `here` differs from the value that both clusters last had in common.
  bool changed_here = false;
  bool ever_agreed = false;
};

class GroupLedger {
 public:
  GroupLedger(const metadata::Image& image, std::string_view link);

  // Records the group's configs that are equal in both clusters, and returns those that differ.
  [[nodiscard]] std::vector<GroupSetting> compare(const base::GroupId& group,
                                                  const config::Values& there,
                                                  const config::Values& here);
  // Records that this cluster has adopted the source's value of the config.
  void agree(const base::GroupId& group, const GroupSetting& setting);
  // Returns the change that stores the recorded values in the link's ledger.* settings, and drops
  // the values of configs that compare() has not seen. Returns std::nullopt if those settings are
  // up to date.
  [[nodiscard]] std::optional<Change> change(const LinkSpec& link) const;

 private:
  config::Values pages_;
  Ledger before_;
  Ledger next_;
};

}  // namespace moldau::links
