// What the commands of `moldau tier` say and do about the cluster's era. Loop 0.
#pragma once

#include "backup/job.h"

namespace moldau::backup {

// Until this broker has seen in the store whether it is a copy, unless the store fails.
rt::Task<> await_tenure(Job* job);
// Makes a copy of the disks the cluster that may change the store. It leaves any other as it is.
rt::Task<Outcome<void>> take_over_store(Job* job, OlderRules* rules);
// In a copy: adds a finding for each step that a topic waits for.
rt::Task<> tell_waiting_topics(Job* job, OlderRules* rules);
// Adds a finding for a copy, and for a cluster that could not tell one. True for a copy.
bool tell_tenure(Job& job);

}  // namespace moldau::backup
