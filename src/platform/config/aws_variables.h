// Turns the AWS_* environment variables that AWS's own tools read into settings of the object
// store. Pure.
#pragma once

#include "config/properties.h"
#include "config/value.h"

namespace moldau::config {

// Sets properties from the variables, but only if moldau.tier.url names S3. A setting takes
// precedence over a variable. All credentials come from one source: the settings, or else the
// variables' access key, web identity or container endpoint.
void apply_aws_variables(const Values& environment, Properties& properties);

}  // namespace moldau::config
