// EraOperator gives the commands of a world whose storage goes back, does what their findings
// advise, and tells the ledger what that gives up. What yields false has found a problem. Called
// from outside the loops.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "client/group_admin.h"
#include "client/link_admin.h"
#include "client/settings_admin.h"
#include "sim/scenario/era_rules.h"
#include "wire/manage_tier_request.h"
#include "wire/manage_tier_response.h"

namespace moldau::sim {

// The flags of `moldau tier restore`.
struct RestoreFlags {
  std::string from;
  std::int32_t life = -1;
  std::string topic = {};

  friend bool operator==(const RestoreFlags&, const RestoreFlags&) = default;
};

struct EraRestore {
  wire::ManageTierResponse response;
  Served served;
  RecordSet with_aborted;
};

class EraOperator {
 public:
  explicit EraOperator(EraWorld& world) : world_(&world) {}

  [[nodiscard]] bool create_topic(EraSite& site, client::NewTopic topic);
  [[nodiscard]] bool delete_topic(EraSite& site, const std::string& topic);
  [[nodiscard]] bool set(EraSite& site, const std::string& topic,
                         std::vector<client::SettingChange> changes);
  [[nodiscard]] bool grow(EraSite& site, const std::string& topic, std::int32_t partitions);
  [[nodiscard]] bool commit(EraSite& site, const std::string& group,
                            const client::CommittedOffset& offset);
  // It means to delete those of `known` that lie below the offset.
  void trim(EraSite& site, const base::TopicPartition& partition, base::Offset below,
            const RecordSet& known);

  [[nodiscard]] bool command_link(const EraSite& site, const wire::ManageLinkRequest& request);
  [[nodiscard]] bool resume_link(const EraSite& site);

  // A job of `moldau tier`. One that fails has that as an unsafe finding.
  [[nodiscard]] wire::ManageTierResponse run(const EraSite& site,
                                             const wire::ManageTierRequest& request);
  // Into a new cluster, which is read and discarded. `known`: the records of the cluster that has
  // written the store last, if that is the one to be restored.
  [[nodiscard]] std::optional<EraRestore> restore(const RestoreFlags& flags,
                                                  const RecordSet* known = nullptr);
  // Of the folder of the store, a day after its last write.
  [[nodiscard]] bool remove(EraSite& site, const std::string& folder);
  // A new cluster is refused the objects of the running owner, and then copies them.
  [[nodiscard]] bool drill(EraSite& owner);
  // A site that is behind the store is refused, and does not own it afterwards.
  [[nodiscard]] bool take_over(EraSite& site);
  // Yields nothing with a problem, and else the sync's response.
  [[nodiscard]] std::optional<wire::ManageTierResponse> sync(const EraSite& site);
  // Until `moldau tier check` and `sync` pass at the owner. Whenever the check does, all is served.
  [[nodiscard]] bool make_safe(EraSite& site);

  [[nodiscard]] EraRules& rules() { return rules_; }

  // Else no finding may advise to give records up.
  bool may_have_holes = false;
  std::size_t may_be_torn_below = 0;  // the number of a record

 private:
  // It accepts the losses that a first run names.
  [[nodiscard]] std::optional<EraRestore> restore_into(EraSite& spare, const RestoreFlags& flags,
                                                       const RecordSet* known);
  [[nodiscard]] bool follow_give_ups(EraSite& site, const wire::ManageTierResponse& response);
  void accept_gaps(EraSite& site, const base::TopicPartition& id,
                   const wire::ManageTierResponse& response);
  [[nodiscard]] bool save_orphans(const wire::ManageTierResponse& response);

  EraWorld* world_;
  EraRules rules_{*world_};
};

// Its unsafe findings; empty without one.
[[nodiscard]] std::string alarms_of(const wire::ManageTierResponse& response);
// The words behind `phrase`, up to the end of the quotation or clause.
[[nodiscard]] std::vector<std::string> words_behind(std::string_view text, std::string_view phrase);

}  // namespace moldau::sim
