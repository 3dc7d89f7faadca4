// The scenarios of links between three clusters.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

#include "sim/scenario/scenario.h"

namespace moldau::sim {

inline constexpr std::uint64_t kLinkedRecordsMin = 50;

// A mirror is a prefix of its source at every look. A switchover under faults loses nothing, and
// its groups go on where they were. After a failover, what the old writer alone had is in its side
// topic, and both are the same again on every replica.
[[nodiscard]] WorldReport run_mirror(const WorldOptions& options);
inline constexpr std::array<std::string_view, 4> kMirrorMarks = {
    "mirror verified", "mirror begun above offset 0", "transaction aborted by a promotion",
    "divergent tail cut"};

// Clients keep running behind one address while it is turned between two regions, for switchovers,
// failovers or a restore. The rules are in failover_ledger.h.
[[nodiscard]] WorldReport run_failover(const WorldOptions& options);
inline constexpr std::array<std::string_view, 7> kFailoverMarks = {
    "failover: switched over", "failover: failed over",        "failover: restored",
    "failover: turned early",  "failover: consumer went back", "transaction aborted by a promotion",
    "divergent tail cut"};

// All regions write a log and a compacted table. Each record of the log comes to each region once,
// in the order of its producer. The tables converge, and a write wins over all that its region had
// seen, whatever the clocks say. One region is lost, and the others fill its empty topics.
[[nodiscard]] WorldReport run_merge(const WorldOptions& options);
inline constexpr std::array<std::string_view, 4> kMergeMarks = {
    "conflict kept", "region rebuilt", "segments replaced", "tombstones removed everywhere"};

// A topic for two regions, and links, replicas and readers that would take it to the third: no byte
// of it comes to a disk or a reader there.
[[nodiscard]] WorldReport run_residency(const WorldOptions& options);
inline constexpr std::array<std::string_view, 2> kResidencyMarks = {"reassignment refused",
                                                                    "link refused"};

// An operator draws from all commands for links and topics, restores regions and elects stale
// replicas. A model checks the records, the groups' offsets, and what each command has claimed.
[[nodiscard]] WorldReport run_operator(const WorldOptions& options);
inline constexpr std::array<std::string_view, 10> kOperatorMarks = {
    "operator: switched over",
    "operator: switchover cancelled",
    "operator: switchover refused",
    "operator: switchover revoked",
    "operator: rehearsed",
    "operator: failed over",
    "operator: stop ended",
    "operator: restore",
    "unclean election",
    "divergent tail cut"};

}  // namespace moldau::sim
