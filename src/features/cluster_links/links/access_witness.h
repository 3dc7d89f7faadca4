// Checks that a link's source is still the cluster from which the link copied ACLs and users. A
// cluster that was set up again from scratch may have the old address and id, and lack every ACL
// and user. But it has none of the old topics either, so the link records some of its mirrors as
// witnesses of the source's identity. The code does no I/O and runs on any thread.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "links/plan.h"

namespace moldau::links {

// This link setting holds the local topic ids, separated by commas, of the mirrors by which the
// link recognizes its source cluster. The format must not change.
inline constexpr std::string_view kLedgerWitnessesSetting = "ledger.topics";

struct SourceIdentityCheck {
  // True if the link currently mirrors at least one topic.
  bool mirrors = false;
  // Says why the source may be a different cluster although topics are mirrored; empty if nothing
  // suggests that.
  std::string doubt;
  // The new value of kLedgerWitnessesSetting, to be stored if the link applies this source's ACLs
  // and users. It is std::nullopt if the stored value needs no change.
  std::optional<std::string> witnesses;
};

// Checks whether the source still has the topics in `witnesses`, the stored value of
// kLedgerWitnessesSetting. `plans` are the link's current plans for its topics. `same_id` is true
// if the source has the cluster id that the link has recorded.
[[nodiscard]] SourceIdentityCheck check_source_identity(
    const metadata::Image& image, const std::string& link,
    const std::map<base::TopicName, Plan>& plans, const LeftOut& left_out,
    std::string_view witnesses, bool same_id);

// Reports whether this cluster was set up from scratch under the id of a cluster that wrote the
// link's topics. The ACLs, quotas and users that the source has copied from that id then came from
// the earlier cluster, so their absence here does not mean that they were revoked.
[[nodiscard]] bool replaces_a_writer(const metadata::Image& image, std::string_view link,
                                     std::string_view own_id, std::string_view source_id);

// Returns the id of the cluster from whose tiered storage the link's topics were restored, or an
// empty string if they were not restored.
[[nodiscard]] std::string restored_cluster_id(const metadata::Image& image,
                                              const std::map<base::TopicName, Plan>& plans);

}  // namespace moldau::links
