// For `moldau tier check`: whether each offset of a partition is on its leader's disk or in its
// manifest, and whether a restore would take it. What is wrong becomes an alarm. Loop 0.
#pragma once

#include <string_view>

#include "backup/copies.h"
#include "backup/job.h"
#include "tier/manifest.h"

namespace moldau::backup {

// Fills in each goal's last report. A leader frees only what the store has, so a manifest that is
// read afterwards must reach the local start of that report.
rt::Task<> hear_leaders(Job* job, Goals* goals);

class Coverage {
 public:
  // The goal and the manifest must outlive it.
  Coverage(Job* job, const Goal* goal, const tier::Manifest* manifest);

  // For each segment, and each page that cannot be read, in their order.
  void add(base::Offset from, base::Offset upto);
  void finish();

 private:
  void tell_nowhere(base::Offset from, base::Offset upto, std::string_view cause);

  Job* job_;
  const Goal* goal_;
  const tier::Manifest* manifest_;
  base::Offset covered_;
  bool may_have_gaps_;
};

void check_restorable(Job& job, const Goals& partitions);

}  // namespace moldau::backup
