// Finds the schema registry's schemas against which a broker cannot check records completely, on
// topics whose moldau.schema.key or moldau.schema.value is `full`. It also finds the schemas that
// clients may read differently.
#pragma once

#include <string>

#include "client/cluster.h"
#include "schema_client/error.h"
#include "survey/check_facts.h"
#include "survey/finding.h"

namespace moldau::cmd {

// Returns the findings for the subjects that the caller may see. There are none if the cluster has
// no schema registry.
rt::Task<schema_client::Result<survey::Findings>> schema_findings(client::Cluster* cluster,
                                                                  const survey::CheckFacts* facts);

// Warns on standard error of the topic's schemas that the rule `full` cannot check completely. A
// command calls this after it has given the topic these settings.
rt::Task<> warn_of_unchecked_schemas(client::Cluster* cluster, std::string topic,
                                     config::Values settings);

}  // namespace moldau::cmd
