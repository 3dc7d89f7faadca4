// The AWS_* variables that AWS's own tools read, as settings of the object store. Pure.
#pragma once

#include "config/properties.h"
#include "config/value.h"

namespace moldau::config {

// Only when moldau.tier.url names S3. A setting beats a variable, and credentials come whole from
// one source: the settings, else the variables' access key, web identity or container endpoint.
void apply_aws_variables(const Values& environment, Properties& properties);

}  // namespace moldau::config
