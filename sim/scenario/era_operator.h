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
#include "sim/scenario/era_world.h"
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
  // For the group of the job that purges its input.
  [[nodiscard]] bool commit_job(EraSite& site, const client::CommittedOffset& offset);
  // It means to delete those of `known` that lie below the offset.
  void trim(EraSite& site, const base::TopicPartition& partition, base::Offset below,
            const RecordSet& known);

  [[nodiscard]] bool command_link(const EraSite& site, const wire::ManageLinkRequest& request);
  [[nodiscard]] bool resume_link(const EraSite& site);

  // A job of `moldau tier`. One that fails has that as an unsafe finding.
  [[nodiscard]] wire::ManageTierResponse run(const EraSite& site,
                                             const wire::ManageTierRequest& request);
  // Into a new cluster, which is read and discarded.
  [[nodiscard]] std::optional<EraRestore> restore(const RestoreFlags& flags);
  // A new cluster is refused the objects of the running owner, and then copies them.
  [[nodiscard]] bool drill(EraSite& owner);
  [[nodiscard]] bool take_over(EraSite& site);
  // Until `moldau tier check` and `sync` pass at the owner. Whenever the check does, all is served.
  [[nodiscard]] bool make_safe(EraSite& site);

  // Else no finding may advise to give records up.
  bool may_have_holes = false;
  std::size_t may_be_torn_below = 0;  // the number of a record

 private:
  [[nodiscard]] bool follow_settings(EraSite& site, const wire::ManageTierResponse& response);
  [[nodiscard]] bool follow_partitions(EraSite& site, const wire::ManageTierResponse& response);
  // The command has named the job's group, if that is to skip records in a tiered topic.
  [[nodiscard]] bool names_skipping_job(const EraSite& site,
                                        const wire::ManageTierResponse& response);
  // The site has a tiered partition for each synced record of its topics that the store has.
  [[nodiscard]] bool has_synced_partitions(const EraSite& site);
  [[nodiscard]] bool follow_give_ups(EraSite& site, const wire::ManageTierResponse& response);
  [[nodiscard]] bool save_orphans(const wire::ManageTierResponse& response);

  EraWorld* world_;
  bool paused_link_ = false;
  bool has_job_ = false;
};

// Its unsafe findings; empty without one.
[[nodiscard]] std::string alarms_of(const wire::ManageTierResponse& response);
// The words behind `phrase`, up to the end of the quotation or clause.
[[nodiscard]] std::vector<std::string> words_behind(std::string_view text, std::string_view phrase);

}  // namespace moldau::sim
