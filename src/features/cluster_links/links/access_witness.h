// Whether a link's source is still the cluster that its ledger is about. A cluster that was set up
// anew may have the old address and the old id, and lacks every ACL and user; but it has none of
// the old topics. So the ledger names some mirrors as its witnesses. Pure; any thread.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "links/plan.h"

namespace moldau::links {

// The ids that the witnesses have in this cluster, with commas between (frozen).
inline constexpr std::string_view kLedgerWitnessesSetting = "ledger.topics";

struct Testimony {
  bool mirrors = false;                  // the link mirrors some topic
  std::string doubt;                     // why the source may be another cluster all the same
  std::optional<std::string> witnesses;  // to be stored, if the link follows the source
};

// `plans`: of the link's round. `same_id`: the source has the cluster id that the ledger names.
[[nodiscard]] Testimony hear_witnesses(const metadata::Image& image, const std::string& link,
                                       const std::map<base::TopicName, Plan>& plans,
                                       const LeftOut& left_out, std::string_view witnesses,
                                       bool same_id);

// Whether this cluster was set up anew under the id of one that wrote the link's topics. What the
// source has copied "from here" is then of that predecessor, and nobody has revoked it here.
[[nodiscard]] bool replaces_a_writer(const metadata::Image& image, std::string_view link,
                                     std::string_view own_id, std::string_view source_id);

// The id of the cluster from whose store the link's topics were restored here; else empty.
[[nodiscard]] std::string restored_cluster_id(const metadata::Image& image,
                                              const std::map<base::TopicName, Plan>& plans);

}  // namespace moldau::links
