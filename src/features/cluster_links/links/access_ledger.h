// What a link knows of the ACLs, quotas and users of its source, by their hashes. The ledger lies
// among the link's settings, and changes together with the items. Pure; any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "config/value.h"
#include "metadata/access_item.h"

namespace moldau::links {

// Of each kind at a source. With it a page of the ledger fits into a setting.
inline constexpr std::size_t kAccessItemsMax = 100'000;
// The id of the cluster that the ledger is about.
inline constexpr std::string_view kLedgerSourceSetting = "ledger.source";

using AccessId = std::uint64_t;     // of an item's identity
using AccessPrint = std::uint64_t;  // of its bytes
inline constexpr AccessPrint kNoItem = 0;
inline constexpr int kLedgerTurns = 128;

[[nodiscard]] AccessId id_of(const metadata::AccessItem& item);

// All items of one kind in one cluster.
struct AccessSet {
  struct Item {
    AccessPrint print = kNoItem;
    std::string bytes;
  };

  [[nodiscard]] static AccessSet of(const std::vector<metadata::AccessItem>& items);

  std::map<AccessId, Item> items;
  std::string digest;
};

struct LedgerEntry {
  AccessPrint print = kNoItem;  // of what the source was last seen to have
  bool copied = false;          // the link has stored that here
  // Of a copy: how often the item has changed sides, modulo kLedgerTurns. When each of two clusters
  // has noted a copy from the other, the later turn counts.
  std::uint8_t turn = 0;

  friend bool operator==(const LedgerEntry&, const LedgerEntry&) = default;
};

using Ledger = std::map<AccessId, LedgerEntry>;

[[nodiscard]] std::string encode_ledger(const Ledger& ledger);
// Empty for bytes of another form.
[[nodiscard]] Ledger decode_ledger(std::string_view bytes);

// The setting that has the entry, and the entries in a setting's value.
[[nodiscard]] std::string ledger_page(metadata::AccessKind kind, AccessId id);
[[nodiscard]] Ledger page_entries(std::string_view value);
[[nodiscard]] std::string page_value(const Ledger& entries);

// The settings of the link that are its ledger.
[[nodiscard]] config::Values ledger_settings(const metadata::Image& image, std::string_view link);
[[nodiscard]] Ledger ledger_in(const config::Values& settings, metadata::AccessKind kind);
// The setting that has the source's mark (access_mark.h).
[[nodiscard]] std::string mark_setting(metadata::AccessKind kind);
// The same for the mark of a QuorumReach.
[[nodiscard]] std::string reach_setting(metadata::AccessKind kind);
// What a source had when it was found to have gone back, and the link therefore does not take.
[[nodiscard]] Ledger outdated_in(const config::Values& settings, metadata::AccessKind kind);
// The pages that store `outdated` and differ from those in `settings`. An empty one is to go.
[[nodiscard]] config::Values outdated_pages(const config::Values& settings,
                                            metadata::AccessKind kind, const Ledger& outdated);
// What the links of this cluster have copied from that one, and keep following.
[[nodiscard]] Ledger taken_from(const metadata::Image& image, std::string_view cluster_id,
                                metadata::AccessKind kind);

}  // namespace moldau::links
