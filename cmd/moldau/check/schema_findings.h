// The stored schemas that a topic's rule `full` cannot check, or that clients may read differently.
#pragma once

#include <string>

#include "client/cluster.h"
#include "schema_client/error.h"
#include "survey/check_facts.h"
#include "survey/finding.h"

namespace moldau::cmd {

// Of the subjects that the caller may see. None if the cluster has no registry.
rt::Task<schema_client::Result<survey::Findings>> schema_findings(client::Cluster* cluster,
                                                                  const survey::CheckFacts* facts);

// For a command that has given the topic these settings. It writes to standard error.
rt::Task<> warn_of_unchecked_schemas(client::Cluster* cluster, std::string topic,
                                     config::Values settings);

}  // namespace moldau::cmd
