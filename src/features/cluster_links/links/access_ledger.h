// A link's ledger is the bookkeeping that it stores in its own settings, ledger.*. This file has
// the part that records hashes of the source cluster's ACLs, quotas and users (the items). That
// part is updated atomically with this cluster's own items. The code does no I/O and runs on any
// thread.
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
#include "wire/config_record.h"

namespace moldau::links {

// The most ACLs, the most quotas and the most users that a source cluster may have. The link
// spreads their hashes over several settings (pages), and with this limit each page fits into one.
inline constexpr std::size_t kAccessItemsMax = 100'000;
// This link setting holds the id of the source cluster whose ACLs, quotas and users the link's
// ledger.* settings describe.
inline constexpr std::string_view kLedgerSourceSetting = "ledger.source";

// A hash of what identifies an item, such as a user's name.
using AccessId = std::uint64_t;
// A hash of an item's encoded content. kNoItem means that the item does not exist.
using AccessPrint = std::uint64_t;
inline constexpr AccessPrint kNoItem = 0;
inline constexpr int kLedgerTurns = 128;

[[nodiscard]] AccessId id_of(const metadata::AccessItem& item);

// All items of one kind in one cluster.
struct AccessSet {
  struct Item {
    // The hash of `bytes`.
    AccessPrint print = kNoItem;
    std::string bytes;
  };

  [[nodiscard]] static AccessSet of(const std::vector<metadata::AccessItem>& items);

  std::map<AccessId, Item> items;
  std::string digest;
};

struct LedgerEntry {
  // The hash of the item as the link last saw it at the source.
  AccessPrint print = kNoItem;
  // True if the link has stored that version of the item in this cluster.
  bool copied = false;
  // For a copied item, how often the direction of copying has reversed, modulo kLedgerTurns. If
  // each of two clusters has recorded the item as a copy from the other, the later count wins.
  std::uint8_t turn = 0;

  friend bool operator==(const LedgerEntry&, const LedgerEntry&) = default;
};

using Ledger = std::map<AccessId, LedgerEntry>;

[[nodiscard]] std::string encode_ledger(const Ledger& ledger);
// Decodes the result of encode_ledger(). Returns an empty ledger for malformed bytes.
[[nodiscard]] Ledger decode_ledger(std::string_view bytes);

// Returns the key of the link setting (the page) that holds the item's entry.
[[nodiscard]] std::string ledger_page(metadata::AccessKind kind, AccessId id);
// These two convert between the value of a link setting named by ledger_page() and the entries in
// it.
[[nodiscard]] Ledger page_entries(std::string_view value);
[[nodiscard]] std::string page_value(const Ledger& entries);

// Returns the link's ledger.* settings, except those that hold the end offsets for a failover
// (stored_cut.h).
[[nodiscard]] config::Values ledger_settings(const metadata::Image& image, std::string_view link);
[[nodiscard]] Ledger ledger_in(const config::Values& settings, metadata::AccessKind kind);
// Returns the key of the link setting that holds MetadataPast::mark(), the position in the source's
// metadata log at which the items were read (access_mark.h).
[[nodiscard]] std::string mark_setting(metadata::AccessKind kind);
// Returns the key of the link setting that holds QuorumReach::mark(), the end of the source's
// metadata log according to DescribeQuorum (access_mark.h).
[[nodiscard]] std::string reach_setting(metadata::AccessKind kind);
// Returns the item versions that the source had when the link found that its metadata was rolled
// back. The link does not copy these versions.
[[nodiscard]] Ledger outdated_in(const config::Values& settings, metadata::AccessKind kind);
// Returns the link settings that must change so that outdated_in() returns `outdated`. An empty
// value means that the setting has to be removed.
[[nodiscard]] config::Values outdated_pages(const config::Values& settings,
                                            metadata::AccessKind kind, const Ledger& outdated);
// Returns the entries of the items that this cluster's links have copied from the cluster
// `cluster_id`, and still keep up to date.
[[nodiscard]] Ledger taken_from(const metadata::Image& image, std::string_view cluster_id,
                                metadata::AccessKind kind);

// What a link has copied outlives the link, so that the next one knows a revoked item from one that
// was made here. Returns the records that store this when `link` is deleted.
[[nodiscard]] std::vector<wire::ConfigRecord> notes_of_deleted_link(const metadata::Image& image,
                                                                    std::string_view link);
// Returns the entries of the items that deleted links had copied from the cluster `cluster_id`.
[[nodiscard]] Ledger formerly_taken_from(const metadata::Image& image, std::string_view cluster_id,
                                         metadata::AccessKind kind);

}  // namespace moldau::links
