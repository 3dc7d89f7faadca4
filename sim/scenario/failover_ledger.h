// FailoverLedger is what the clients of the scenario "failover" were told, and the rules that hold
// it against the regions after each change of the writer. A problem begins with the name of its
// rule; docs/internals/simulation.md has their table. Outside the seam: no clock, no chance.
#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "sim/scenario/bank_ledger.h"

namespace moldau::sim {

// For each record of the other topics a job writes one here, with this before the value.
inline constexpr std::string_view kJobOutputTopic = "invoices";
inline constexpr std::string_view kJobOutputPrefix = "for ";

using PartitionRecords = std::map<base::TopicPartition, std::vector<Posting>>;

// The regions at rest, as a reader of committed records finds them.
struct RegionsAtRest {
  PartitionRecords writer;
  PartitionRecords mirror;  // empty after a restore
  std::set<std::string> set_aside;
  std::map<base::TopicPartition, base::Offset> term_starts;  // of the writer's term
  // A compacted topic that fails back is copied afresh, so its old records get the present epoch.
  bool mirror_is_recopied = false;
};

// What one change of the writer may cost.
struct Handover {
  // Records that were acknowledged in this time may leave their topic.
  base::Instant loses_from{};
  base::Instant loses_until{};
  bool source_is_gone = false;  // else they are in a side topic
};

// Each record has a value of its own, and is known by it.
struct FailoverLedger {
  // The first problem of each rule. Some pass while the job and the consumers catch up.
  [[nodiscard]] std::vector<std::string> audit(const RegionsAtRest& regions,
                                               const Handover& handover) const;
  // After an audit without problems: what it has excused is owed no more.
  void close_round(const RegionsAtRest& regions);

  struct Transaction {
    std::vector<std::string> values;
    bool may_commit = false;  // that was asked for, and not denied
  };

  std::map<std::string, base::Instant> acknowledged;
  std::map<std::string, Transaction> transactions;
  std::map<base::ProducerId, std::set<std::string>> producers;
  PartitionRecords seen_at_mirror;
  PartitionRecords consumed;  // by the validating consumer, less what it was told is truncated
  std::multimap<base::TopicPartition, base::Offset> went_back;
  std::set<std::string> consumed_by_ours;  // client::Consumer
  std::vector<std::string> resets;
  std::vector<std::string> fatal_errors;
};

}  // namespace moldau::sim
