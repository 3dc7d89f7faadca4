// Which settings of a group a link takes from its source. The link's ledger has each value on which
// both clusters have agreed, so that the link never undoes what was set here. Pure; any loop.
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

// Of all groups at a source. With it a page of the ledger fits into a setting.
inline constexpr std::size_t kGroupSettingsMax = 10'000;

struct GroupSetting {
  std::string key;
  std::optional<std::string> there;
  std::optional<std::string> here;
  bool changed_here = false;  // `here` is not what the clusters have last agreed on
  bool ever_agreed = false;
};

class GroupLedger {
 public:
  GroupLedger(const metadata::Image& image, std::string_view link);

  // Notes the settings that are equal, and yields the others.
  [[nodiscard]] std::vector<GroupSetting> compare(const base::GroupId& group,
                                                  const config::Values& there,
                                                  const config::Values& here);
  // This cluster has taken the source's value.
  void agree(const base::GroupId& group, const GroupSetting& setting);
  // Stores the notes, and forgets the settings that were not compared. Nothing when all is stored.
  [[nodiscard]] std::optional<Change> change(const LinkSpec& link) const;

 private:
  config::Values pages_;
  Ledger before_;
  Ledger next_;
};

}  // namespace moldau::links
