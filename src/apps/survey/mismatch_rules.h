// The rules of `moldau check` that report deny ACLs, quotas and configured principals that can
// never match a client (see metadata/mismatch.h). Pure.
#pragma once

#include "survey/check_facts.h"
#include "survey/finding.h"
#include "survey/settings_rules.h"

namespace moldau::survey {

void unmatched_denials(const CheckFacts& facts, Findings& found);
void unmatched_quotas(const CheckFacts& facts, Findings& found);
void unmatched_principals(const NodeSettings& node, Findings& found);

}  // namespace moldau::survey
