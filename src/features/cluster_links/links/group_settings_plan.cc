#include "links/group_settings_plan.h"

#include <map>
#include <utility>

#include "base/sip_hash.h"

namespace moldau::links {
namespace {

// Frozen, as the hashes are.
constexpr std::string_view kGroupPagePrefix = "ledger.groups.";
constexpr std::uint64_t kGroupPages = 16;

AccessPrint group_print_of(const std::optional<std::string>& text) {
  return text ? base::sip_hash({}, base::as_bytes(*text)).high | 1U : kNoItem;
}

AccessId group_setting_id(const base::GroupId& group, const std::string& key) {
  const std::string name = key + "=" + group.value();
  return base::sip_hash({}, base::as_bytes(name)).low;
}

}  // namespace

GroupLedger::GroupLedger(const metadata::Image& image, std::string_view link) {
  for (const auto& [name, page] : ledger_settings(image, link)) {
    if (!name.starts_with(kGroupPagePrefix)) continue;
    pages_[name] = page;
    before_.merge(page_entries(page));
  }
}

std::vector<GroupSetting> GroupLedger::compare(const base::GroupId& group,
                                               const config::Values& there,
                                               const config::Values& here) {
  std::map<std::string, GroupSetting> all;
  for (const auto& [key, value] : there) all[key].there = value;
  for (const auto& [key, value] : here) all[key].here = value;
  std::vector<GroupSetting> different;
  for (auto& [key, setting] : all) {
    setting.key = key;
    if (setting.there == setting.here) {
      agree(group, setting);
      continue;
    }
    const auto agreed = before_.find(group_setting_id(group, key));
    setting.ever_agreed = agreed != before_.end();
    if (setting.ever_agreed) next_.insert(*agreed);
    setting.changed_here =
        group_print_of(setting.here) != (setting.ever_agreed ? agreed->second.print : kNoItem);
    different.push_back(std::move(setting));
  }
  return different;
}

void GroupLedger::agree(const base::GroupId& group, const GroupSetting& setting) {
  const AccessId id = group_setting_id(group, setting.key);
  next_.erase(id);
  if (setting.there) next_[id].print = group_print_of(setting.there);
}

std::optional<Change> GroupLedger::change(const LinkSpec& link) const {
  if (next_ == before_) return std::nullopt;
  Change change = link.change();
  std::vector<Ledger> pages(kGroupPages);
  for (const auto& entry : next_) pages[entry.first % kGroupPages].insert(entry);
  for (std::size_t i = 0; i < pages.size(); ++i) {
    const std::string name = std::string(kGroupPagePrefix) + std::to_string(i);
    const std::string page = page_value(pages[i]);
    if (config::text_at(pages_, name) == page) continue;
    set(change, name, page.empty() ? std::nullopt : std::optional<std::string_view>(page));
  }
  return change;
}

}  // namespace moldau::links
